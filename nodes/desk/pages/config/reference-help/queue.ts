/** German and Russian help for phone numbers, queues and routing rules. */
export const QUEUE_HELP: Record<string, readonly [de: string, ru: string]> = {
  'number.route': ['Wohin Anrufe an diese Nummer gehen.', 'Куда поступают звонки на этот номер.'],
  'number.boost_seconds': [
    'Wird zur Wartezeit addiert, damit diese Anrufe bei gleicher Priorität früher bedient werden.',
    'Прибавляется ко времени ожидания, чтобы при равном приоритете эти звонки обслуживались раньше.',
  ],

  'timed-route.schedule': ['Die Route gilt während dieser Öffnungszeiten.', 'Маршрут действует в эти часы работы.'],
  'timed-route.queue': ['Erhält die Anrufe während dieser Öffnungszeiten.', 'Принимает звонки в эти часы работы.'],

  'queue.busy_delay_seconds': [
    'So lange erhält ein Agent nach Besetzt oder Ablehnung keine Anrufe. 0 gilt als 1 Sekunde.',
    'Сколько оператор не получает звонков после «занято» или отклонения вызова. 0 считается за 1 секунду.',
  ],
  'queue.unreachable_delay_seconds': [
    'So lange erhält ein Agent keine Anrufe, nachdem sein Telefon nicht erreichbar war.',
    'Сколько оператор не получает звонков после того, как его телефон был недоступен.',
  ],
  'queue.idle_since': ['Ab wann Strategien wie „Am längsten frei“ die Leerlaufzeit messen.', 'С какого момента считают простой такие стратегии, как «Дольше всех свободен».'],
  'queue.rona': ['Was mit einem Agenten geschieht, der einen angebotenen Anruf nicht annimmt.', 'Что происходит с оператором, который не ответил на звонок.'],
  'queue.rona_delay_seconds': [
    'So lange erhält ein Agent nach einem verpassten Anruf keine Anrufe. Nur bei „Bereit bleiben“.',
    'Сколько оператор не получает звонков после пропущенного. Только для варианта «Оставаться готовым».',
  ],
  'queue.rona_max': [
    'Nach so vielen verpassten Anrufen in Folge wird der Agent abgemeldet. 0 bedeutet nie.',
    'После стольких пропущенных подряд звонков оператор выводится из системы. 0 — никогда.',
  ],
  'queue.ageing_permille': [
    'Gewichtet die Wartezeit gegenüber anderen Warteschlangen. Bei 2000 zählt jede Sekunde doppelt.',
    'Вес времени ожидания относительно других очередей. При 2000 каждая секунда считается за две.',
  ],
  'queue.ring_max': [
    'Bei wie vielen Agenten ein Anruf gleichzeitig klingelt. Nur für die Strategie „Alle rufen“.',
    'Скольким операторам звонок поступает одновременно. Только для стратегии «Звонить всем».',
  ],
  'queue.ring_one_tier': [
    'Ruft nur die niedrigste Stufe mit einem freien Agenten. Nur für die Strategie „Alle rufen“.',
    'Вызывается только наименьший уровень со свободным оператором. Только для стратегии «Звонить всем».',
  ],
  'queue.progressive': [
    'Ob die bisherigen Telefone in der nächsten Klingelstufe weiterklingeln. Nur für die Strategie „Stufenweise“.',
    'Продолжают ли прежние телефоны звонить на следующем этапе. Только для стратегии «Поэтапно».',
  ],
  'queue.order': [
    'Bestimmt, wen „Alle rufen“ und „Stufenweise“ zuerst rufen. Gilt auch bei Ausfall des externen Routings.',
    'Определяет, кого первым вызывают стратегии «Звонить всем» и «Поэтапно». Действует и при сбое внешней маршрутизации.',
  ],
  'queue.closing': [
    'Was am Ende der Öffnungszeiten mit wartenden Anrufen geschieht. Erfordert Öffnungszeiten.',
    'Что происходит с ожидающими звонками в конце рабочего времени. Нужны часы работы.',
  ],
  'queue.short_abandon_seconds': [
    'Wer in dieser Zeit auflegt, gilt als Kurzaufleger und zählt nicht zum Servicelevel.',
    'Звонки, потерянные за это время, не учитываются в уровне обслуживания.',
  ],
  'queue.wrap_up_max_seconds': ['Bis zu dieser Dauer können Agenten die Nachbearbeitung verlängern.', 'До какой длительности оператор может продлить постобработку.'],
  'queue.reorder': [
    'Änderungen an Priorität oder Wartezeitbonus gelten auch für bereits wartende Anrufe.',
    'Изменения приоритета и бонуса ко времени ожидания действуют и на уже ожидающие звонки.',
  ],
  'queue.staffing_teams': [
    'Die Supervisoren dieser Teams dürfen ihre Agenten hinzufügen, auch wenn noch keiner die Warteschlange bedient. Ohne Angabe darf das jeder Teamsupervisor, aber nur befristet.',
    'Супервизоры этих команд могут добавлять своих операторов, даже если те ещё не обслуживают очередь. Если пусто, это может любой супервизор команды, но только на время.',
  ],
  'queue.short_talk_seconds': [
    'Nach kürzeren Gesprächen entfällt die Nachbearbeitung. Bei 0 entfällt sie nie.',
    'После более коротких разговоров постобработки нет. 0 — постобработка после каждого звонка.',
  ],
  'queue.going': ['Die Warteschlange nimmt keine neuen Anrufe an und wird gelöscht, sobald sie leer ist.', 'Очередь не принимает новые звонки и будет удалена, когда опустеет.'],
  'queue.while_waiting': ['Läuft während des Wartens. Der Anrufer behält seine Warteposition.', 'Выполняется во время ожидания. Абонент сохраняет место в очереди.'],
  'queue.after_talk': ['Läuft, nachdem der Agent aufgelegt hat, etwa für eine Kundenbefragung.', 'Выполняется после того, как оператор положил трубку, например для опроса.'],
  'queue.mail_to': ['Diese E-Mail-Adressen erhalten die Voicemails der Warteschlange.', 'Адреса эл. почты, на которые приходят голосовые сообщения очереди.'],
  'queue.screen_pop': ['Ersetzt die Screen-Pop-URL des Centers und erlaubt dieselben Platzhalter.', 'Заменяет URL карточки клиента из настроек центра. Подстановки те же.'],
  'queue.recording_retention_days': [
    'Ohne Angabe gilt die Frist des Centers, bei mehreren Warteschlangen die längste. Nur Administratoren können dies ändern.',
    'Если пусто, действует срок центра. Для звонка из нескольких очередей — наибольший срок. Меняет только администратор.',
  ],
  'queue.recording_minimum_retention_days': [
    'So lange lassen sich Aufzeichnungen nicht löschen. Ohne Angabe gilt die Mindestfrist des Centers. Nur Administratoren können dies ändern.',
    'В течение этого срока записи нельзя удалить. Если пусто, действует минимальный срок центра. Меняет только администратор.',
  ],
  'queue.window': [
    'Der Zeitraum, in dem die Strategien Anrufzahl, Gesprächszeit oder Auslastung der Agenten messen.',
    'Период, за который стратегии учитывают число звонков, время разговоров или загрузку операторов.',
  ],
  'queue.steps': [
    'In jeder Klingelstufe werden weitere Agenten gerufen. Für die Strategie „Stufenweise“ erforderlich.',
    'На каждом этапе вызываются новые операторы. Обязательно для стратегии «Поэтапно».',
  ],
  'queue.chooser': [
    'Der gRPC-Dienst, der den Agenten wählt. Für die Strategie „Externer Dienst“ erforderlich.',
    'Сервис gRPC, который выбирает оператора. Обязательно для стратегии «Внешний сервис».',
  ],
  'queue.tiers': [
    'Nach welcher Wartezeit die Stufen ab 2 einen Anruf erhalten. Jede genannte Stufe braucht Agenten und eine längere Zeit als die vorige.',
    'После какого ожидания звонок доступен уровням начиная со 2-го. Каждому указанному уровню нужны операторы и задержка больше предыдущей.',
  ],
  'queue.leave': [
    'Leitet alle wartenden Anrufe um, sobald die Bedingung zutrifft, etwa wenn niemand angemeldet ist.',
    'Перенаправляет все ожидающие звонки, как только выполнено условие, например если в системе нет операторов.',
  ],

  'leave-rule.when': ['Die Bedingung, unter der alle wartenden Anrufe umgeleitet werden.', 'Условие, при котором перенаправляются все ожидающие звонки.'],
  'leave-rule.do': ['Was mit den wartenden Anrufen geschieht.', 'Что сделать с ожидающими звонками.'],

  'progressive-stage.agents': ['Wie viele weitere Agenten in dieser Klingelstufe gerufen werden.', 'Сколько ещё операторов вызывается на этом этапе.'],
  'progressive-stage.for': ['Wie lange die Telefone in dieser Klingelstufe klingeln.', 'Сколько звонят телефоны на этом этапе.'],

  'external-routing.endpoint': [
    'Die gRPC-Adresse als http://HOST:PORT oder https://HOST:PORT. HTTPS erfordert Cluster-Version 14.',
    'Адрес gRPC вида http://HOST:PORT или https://HOST:PORT. Для HTTPS нужна версия кластера 14.',
  ],
  'external-routing.deadline_ms': [
    'Antwortet der Dienst nicht in dieser Zeit, wählt die zweite Strategie den Agenten.',
    'Если сервис не ответит за это время, оператора выберет дополнительная стратегия.',
  ],

  'sticky-routing.window_seconds': [
    'So lange nach einem Gespräch erreicht der Anrufer wieder denselben Agenten.',
    'Сколько времени после разговора повторный звонок направляется тому же оператору.',
  ],
  'sticky-routing.wait_seconds': [
    'So lange wartet der Anrufer, wenn sein letzter Agent besetzt ist. Bei 0 wartet er nicht auf ihn.',
    'Сколько абонент ждёт прежнего оператора, если тот занят. 0 — не ждёт.',
  ],

  'callbacks.attempts_max': ['Wie oft ein Rückruf höchstens versucht wird.', 'Сколько раз пытаться перезвонить абоненту.'],
  'callbacks.retry_seconds': ['Die Pause zwischen zwei Rückrufversuchen.', 'Пауза между попытками перезвонить.'],
  'callbacks.expiry_seconds': ['Wird der Anrufer in dieser Zeit nicht erreicht, verfällt der Rückrufwunsch.', 'Если за это время дозвониться не удалось, заявка отменяется.'],
  'callbacks.ring_seconds': ['Wie lange es bei jedem Versuch beim Anrufer klingelt.', 'Сколько звонит телефон абонента при каждой попытке.'],

  'entry-rule.when': ['Eine Regel ohne Bedingung gilt immer und muss daher zuletzt stehen.', 'Правило без условия действует всегда, поэтому должно быть последним.'],
  'entry-rule.do': ['Was mit dem eintreffenden Anruf geschieht.', 'Что сделать с поступившим звонком.'],

  'overflow-rule.after': ['Die Wartezeit, nach der die Regel greift.', 'Время ожидания, после которого срабатывает правило.'],
  'overflow-rule.when': [
    'Bis die Bedingung zutrifft, greift weder diese noch eine spätere Überlaufregel.',
    'Пока условие не выполнено, не срабатывает ни это правило, ни следующие.',
  ],
  'overflow-rule.do': ['Was mit dem wartenden Anruf geschieht.', 'Что сделать с ожидающим звонком.'],

  'announcement.say': ['Was der wartende Anrufer hört.', 'Что услышит ожидающий абонент.'],
  'announcement.prompt': ['Erforderlich, sofern nicht Warteposition oder Wartezeit angesagt wird.', 'Обязателен, если не объявляется место в очереди или время ожидания.'],
  'announcement.after': ['Die Wartezeit bis zur ersten Wiedergabe.', 'Время ожидания до первого воспроизведения.'],
  'announcement.every': ['Ohne Angabe wird die Warteansage nur einmal abgespielt.', 'Если пусто, объявление звучит один раз.'],

  'caller.boost_seconds': ['Wird zusätzlich zum Bonus der gewählten Rufnummer zur Wartezeit addiert.', 'Прибавляется ко времени ожидания вместе с бонусом набранного номера.'],
  'caller.agent': [
    'Gilt in Warteschlangen mit Last-Agent-Routing als letzter Agent des Anrufers.',
    'В очередях, которые соединяют с прежним оператором, считается прежним оператором абонента.',
  ],
  'caller.language': [
    'Ein zusätzlich benötigter Skill. Ist sein Name ein Sprachcode wie de, bestimmt er auch die Sprache der Ansagen.',
    'Дополнительный обязательный навык. Если его имя — код языка, например ru, он задаёт и язык аудиороликов.',
  ],

  'schedule.seasons': [
    'Ersetzen jedes Jahr in diesem Zeitraum die wöchentlichen Zeiten. Saisons dürfen sich nicht überschneiden.',
    'Ежегодно заменяют в эти даты часы по дням недели. Сезоны не должны пересекаться.',
  ],

  'conditions.waiting-over': ['Trifft zu, wenn mehr Anrufe warten als angegeben.', 'Выполняется, если ожидающих звонков больше указанного.'],
  'conditions.some-wait': ['Trifft zu, wenn mindestens ein Anruf wartet.', 'Выполняется, если ожидает хотя бы один звонок.'],
  'conditions.estimate-over': [
    'Vergleicht die Obergrenze der geschätzten Wartezeit ohne Kalibrierung. Trifft ohne Schätzung nicht zu.',
    'Сравнивается верхняя граница расчётного ожидания без калибровки. Пока расчёта нет, условие не выполняется.',
  ],
  'conditions.waiting-per-agent-over': [
    'Trifft zu, wenn je angemeldetem Agenten mehr Anrufe warten als angegeben.',
    'Выполняется, если ожидающих звонков на одного оператора в системе больше указанного.',
  ],
  'conditions.nobody': ['Trifft zu, wenn kein Agent der Warteschlange einen dieser Status hat.', 'Выполняется, если в этих статусах нет ни одного оператора очереди.'],
  'conditions.of': [
    'Die Warteschlange, deren Anrufe und Agenten geprüft werden. In IVR-Abläufen erforderlich.',
    'Очередь, звонки и операторы которой проверяются. В сценариях IVR обязательна.',
  ],
  'conditions.open': ['Trifft während dieser Öffnungszeiten zu.', 'Выполняется в эти часы работы.'],
  'conditions.closed': ['Trifft außerhalb dieser Öffnungszeiten zu.', 'Выполняется вне этих часов работы.'],
  'conditions.region': [
    'Trifft zu, wenn die Anrufernummer zu dieser Region gehört, jedoch nie bei „Alle wartenden Anrufe umleiten“.',
    'Выполняется, если номер абонента относится к этому региону. Не действует в правиле «Перенаправить все ожидающие звонки».',
  ],
  'conditions.caller': ['Trifft zu, wenn die Anrufernummer auf dieser Anruferliste steht.', 'Выполняется, если номер есть в этом списке абонентов.'],
  'conditions.forwarded-from': [
    'Trifft zu, wenn eine dieser Rufnummern den Anruf zuletzt weitergeleitet hat. Das Format ist beliebig, und +4930* steht für eine Vorwahl.',
    'Выполняется, если последним звонок переадресовал один из этих номеров. Формат любой, а +7495* означает префикс.',
  ],
  'conditions.kept': [
    'Trifft zu, wenn jede Variable einen der Werte hat. 49* passt auf alles, was mit 49 beginnt.',
    'Выполняется, если каждая переменная имеет одно из значений. 49* — любое значение, начинающееся с 49.',
  ],

  'destinations.queue': ['Leitet den Anruf in diese Warteschlange.', 'Направляет звонок в эту очередь.'],
  'destinations.agent': ['Ruft diesen Agenten an.', 'Вызывает этого оператора.'],
  'destinations.number': [
    'Eigene Rufnummern folgen ihrer Route. Andere werden über einen SIP-Trunk gewählt.',
    'Звонок на собственный номер идёт по его маршруту, на остальные — через SIP-транк.',
  ],
  'destinations.sip': ['Ruft diese SIP-URI an. Der Host muss eine IP-Adresse sein.', 'Вызывает этот SIP URI. Хост должен быть IP-адресом.'],
  'destinations.flow': ['Leitet den Anruf in diesen IVR-Ablauf.', 'Направляет звонок в этот сценарий IVR.'],
  'destinations.voicemail': ['Der Anrufer kann eine Voicemail hinterlassen.', 'Абонент может оставить голосовое сообщение.'],

  'voicemail-box.queue': ['Die Warteschlange, die die Voicemail erhält.', 'Очередь, которая получит голосовое сообщение.'],
  'voicemail-box.agent': ['Der Agent, der die Voicemail erhält.', 'Оператор, который получит голосовое сообщение.'],
  'voicemail-box.greeting': ['Ohne Angabe gilt die Voicemail-Begrüßung der Warteschlange.', 'Если пусто, звучит приветствие голосовой почты очереди.'],

  'actions.hang-up': ['Beendet den Anruf, auf Wunsch nach einer Ansage.', 'Завершает звонок. Перед этим можно проиграть аудиоролик.'],
  'actions.move-to': ['Verschiebt den Anruf in eine andere Warteschlange. Die Wartezeit bleibt erhalten.', 'Перемещает звонок в другую очередь с сохранением времени ожидания.'],
  'actions.forward': ['Leitet den Anruf weiter. In einer Warteschlange wird er hinten eingereiht.', 'Переадресует звонок. При переадресации в очередь он встаёт в её конец.'],
  'actions.add-queue': ['Auch die Agenten dieser Warteschlange können den Anruf annehmen.', 'Звонок смогут принять и операторы этой очереди.'],
  'actions.open-tier': ['Agenten aller Stufen bis einschließlich dieser können den Anruf annehmen.', 'Звонок смогут принять операторы всех уровней до этого включительно.'],
  'actions.relax': ['Ändert die Mindeststufe eines Skills. Bei 0 wird er nicht mehr benötigt.', 'Меняет минимальный уровень одного навыка. 0 — навык больше не нужен.'],
  'actions.priority': ['1 wird zuerst bedient, 9 zuletzt.', '1 обслуживается первым, 9 — последним.'],
  'actions.boost': ['Wird zur Wartezeit addiert, damit der Anruf früher bedient wird.', 'Прибавляется ко времени ожидания, чтобы звонок обслужили раньше.'],
  'actions.announce': ['Spielt eine Ansage einmal ab.', 'Проигрывает аудиоролик один раз.'],
  'actions.offer-callback': [
    'Weist auf den Rückruf hin. Die Warteschlange braucht dafür „Rückruf“ und eine Taste mit „Rückruf anfordern“.',
    'Сообщает об обратном звонке. В очереди нужно включить его и назначить клавише действие «Заказать обратный звонок».',
  ],
  'actions.take-callback': [
    'Nimmt den Rückrufwunsch an. In der Warteschlange muss „Rückruf“ aktiviert sein.',
    'Принимает заявку на обратный звонок. Он должен быть включён в очереди.',
  ],
  'actions.callback': [
    'Beendet den Anruf und ruft zurück, sobald der Anrufer in dieser Warteschlange an der Reihe ist.',
    'Завершает звонок и перезванивает абоненту, когда подойдёт его место в этой очереди.',
  ],
  'actions.call': ['Führt diesen Ablauf aus. Danach folgt der nächste Schritt.', 'Выполняет этот сценарий. Затем выполняется следующий шаг.'],
  'actions.return': ['Kehrt zum aufrufenden Ablauf zurück.', 'Возвращается в вызвавший сценарий.'],
  'actions.jump': ['Springt zum Schritt mit dieser Sprungmarke im selben Ablauf.', 'Переходит к шагу с этой меткой в том же сценарии.'],
  'actions.recording': [
    'Startet oder beendet die Aufzeichnung oder vermerkt einen Widerspruch. Danach folgt der nächste Schritt.',
    'Начинает или останавливает запись либо фиксирует отказ от неё. Затем выполняется следующий шаг.',
  ],

  'hang-up-settings.prompt': ['Wird vor dem Auflegen abgespielt, falls der Anruf bereits angenommen wurde.', 'Звучит перед завершением, если соединение уже установлено.'],
  'hang-up-settings.sip_status': [
    'Gilt für noch nicht angenommene Anrufe. Ohne Angabe 480, bei gesperrten Anrufern 603.',
    'Отправляется, если соединение ещё не установлено. Если пусто — 480, для заблокированных — 603.',
  ],
};
