import type { TranslationsFromEnglish } from '../../i18n.ts';

/** Translated help for phone numbers, queues and routing rules. */
export const QUEUE_HELP: Record<string, TranslationsFromEnglish> = {
  'number.route': ['Wohin Anrufe an diese Nummer gehen.', 'Куда поступают звонки на этот номер.', 'Adónde van las llamadas a este número.'],
  'number.boost_seconds': [
    'Wird zur Wartezeit addiert, damit diese Anrufe bei gleicher Priorität früher bedient werden.',
    'Прибавляется ко времени ожидания, чтобы при равном приоритете эти звонки обслуживались раньше.',
    'Se suma al tiempo de espera para que, a igual prioridad, estas llamadas se atiendan antes.',
  ],

  'timed-route.schedule': ['Die Route gilt während dieser Öffnungszeiten.', 'Маршрут действует в эти часы работы.', 'La ruta se aplica durante este horario de atención.'],
  'timed-route.queue': ['Erhält die Anrufe während dieser Öffnungszeiten.', 'Принимает звонки в эти часы работы.', 'Recibe las llamadas durante este horario de atención.'],

  'queue.busy_delay_seconds': [
    'So lange erhält ein Agent nach Besetzt oder Ablehnung keine Anrufe. 0 gilt als 1 Sekunde.',
    'Сколько оператор не получает звонков после «занято» или отклонения вызова. 0 считается за 1 секунду.',
    'Cuánto tiempo deja de recibir llamadas un agente tras dar ocupado o rechazar una. 0 equivale a 1 segundo.',
  ],
  'queue.unreachable_delay_seconds': [
    'So lange erhält ein Agent keine Anrufe, nachdem sein Telefon nicht erreichbar war.',
    'Сколько оператор не получает звонков после того, как его телефон был недоступен.',
    'Cuánto tiempo deja de recibir llamadas un agente después de que su teléfono estuviera inaccesible.',
  ],
  'queue.idle_since': [
    'Ab wann Strategien wie „Am längsten frei“ die Leerlaufzeit messen.',
    'С какого момента считают простой такие стратегии, как «Дольше всех свободен».',
    'Desde cuándo miden el tiempo libre estrategias como «Más tiempo libre».',
  ],
  'queue.rona': [
    'Was mit einem Agenten geschieht, der einen angebotenen Anruf nicht annimmt.',
    'Что происходит с оператором, который не ответил на звонок.',
    'Qué ocurre con un agente que no contesta una llamada ofrecida.',
  ],
  'queue.rona_delay_seconds': [
    'So lange erhält ein Agent nach einem verpassten Anruf keine Anrufe. Nur bei „Bereit bleiben“.',
    'Сколько оператор не получает звонков после пропущенного. Только для варианта «Оставаться готовым».',
    'Cuánto tiempo deja de recibir llamadas un agente tras una llamada perdida. Solo con «Seguir disponible».',
  ],
  'queue.rona_max': [
    'Nach so vielen verpassten Anrufen in Folge wird der Agent abgemeldet. 0 bedeutet nie.',
    'После стольких пропущенных подряд звонков оператор выводится из системы. 0 — никогда.',
    'Tras esta cantidad de llamadas perdidas seguidas, se desconecta al agente. 0 significa nunca.',
  ],
  'queue.ageing_permille': [
    'Gewichtet die Wartezeit gegenüber anderen Warteschlangen. Bei 2000 zählt jede Sekunde doppelt.',
    'Вес времени ожидания относительно других очередей. При 2000 каждая секунда считается за две.',
    'Pondera el tiempo de espera frente a otras colas. Con 2000, cada segundo cuenta el doble.',
  ],
  'queue.ring_max': [
    'Bei wie vielen Agenten ein Anruf gleichzeitig klingelt. Nur für die Strategie „Alle rufen“.',
    'Скольким операторам звонок поступает одновременно. Только для стратегии «Звонить всем».',
    'A cuántos agentes les suena una llamada a la vez. Solo para la estrategia «Llamar a todos».',
  ],
  'queue.ring_one_tier': [
    'Ruft nur die niedrigste Stufe mit einem freien Agenten. Nur für die Strategie „Alle rufen“.',
    'Вызывается только наименьший уровень со свободным оператором. Только для стратегии «Звонить всем».',
    'Solo llama al escalón más bajo que tenga un agente libre. Solo para la estrategia «Llamar a todos».',
  ],
  'queue.progressive': [
    'Ob die bisherigen Telefone in der nächsten Klingelstufe weiterklingeln. Nur für die Strategie „Stufenweise“.',
    'Продолжают ли прежние телефоны звонить на следующем этапе. Только для стратегии «Поэтапно».',
    'Si los teléfonos anteriores siguen sonando en la etapa siguiente. Solo para la estrategia «Progresiva».',
  ],
  'queue.order': [
    'Bestimmt, wen „Alle rufen“ und „Stufenweise“ zuerst rufen. Gilt auch bei Ausfall des externen Routings.',
    'Определяет, кого первым вызывают стратегии «Звонить всем» и «Поэтапно». Действует и при сбое внешней маршрутизации.',
    'Determina a quién llaman primero «Llamar a todos» y «Progresiva». También se aplica si falla el enrutamiento externo.',
  ],
  'queue.closing': [
    'Was am Ende der Öffnungszeiten mit wartenden Anrufen geschieht. Erfordert Öffnungszeiten.',
    'Что происходит с ожидающими звонками в конце рабочего времени. Нужны часы работы.',
    'Qué ocurre con las llamadas en espera al terminar el horario de atención. Requiere un horario de atención.',
  ],
  'queue.short_abandon_seconds': [
    'Wer in dieser Zeit auflegt, gilt als Kurzaufleger und zählt nicht zum Servicelevel.',
    'Звонки, потерянные за это время, не учитываются в уровне обслуживания.',
    'Colgar dentro de este tiempo es un abandono corto, que no cuenta para el nivel de servicio.',
  ],
  'queue.wrap_up_max_seconds': [
    'Bis zu dieser Dauer können Agenten die Nachbearbeitung verlängern.',
    'До какой длительности оператор может продлить постобработку.',
    'Los agentes pueden ampliar el trabajo posterior hasta esta duración.',
  ],
  'queue.reorder': [
    'Änderungen an Priorität oder Wartezeitbonus gelten auch für bereits wartende Anrufe.',
    'Изменения приоритета и бонуса ко времени ожидания действуют и на уже ожидающие звонки.',
    'Los cambios de prioridad o de bonificación de espera se aplican también a las llamadas que ya esperan.',
  ],
  'queue.staffing_teams': [
    'Die Supervisoren dieser Teams dürfen ihre Agenten hinzufügen, auch wenn noch keiner die Warteschlange bedient. Ohne Angabe darf das jeder Teamsupervisor, aber nur befristet.',
    'Супервизоры этих команд могут добавлять своих операторов, даже если те ещё не обслуживают очередь. Если пусто, это может любой супервизор команды, но только на время.',
    'Los supervisores de estos equipos pueden agregar a sus agentes aunque ninguno atienda aún la cola. Si se omite, puede hacerlo cualquier supervisor de equipo, pero solo temporalmente.',
  ],
  'queue.short_talk_seconds': [
    'Nach kürzeren Gesprächen entfällt die Nachbearbeitung. Bei 0 entfällt sie nie.',
    'После более коротких разговоров постобработки нет. 0 — постобработка после каждого звонка.',
    'Tras conversaciones más cortas no hay trabajo posterior. Con 0, siempre lo hay.',
  ],
  'queue.going': [
    'Die Warteschlange nimmt keine neuen Anrufe an und wird gelöscht, sobald sie leer ist.',
    'Очередь не принимает новые звонки и будет удалена, когда опустеет.',
    'La cola no acepta llamadas nuevas y se elimina en cuanto queda vacía.',
  ],
  'queue.while_waiting': [
    'Läuft während des Wartens. Der Anrufer behält seine Warteposition.',
    'Выполняется во время ожидания. Абонент сохраняет место в очереди.',
    'Se ejecuta durante la espera. El llamante conserva su posición.',
  ],
  'queue.after_talk': [
    'Läuft, nachdem der Agent aufgelegt hat, etwa für eine Kundenbefragung.',
    'Выполняется после того, как оператор положил трубку, например для опроса.',
    'Se ejecuta después de que el agente cuelga, por ejemplo para una encuesta.',
  ],
  'queue.mail_to': [
    'Diese E-Mail-Adressen erhalten die Voicemails der Warteschlange.',
    'Адреса эл. почты, на которые приходят голосовые сообщения очереди.',
    'Estas direcciones de correo reciben los mensajes de voz de la cola.',
  ],
  'queue.screen_pop': [
    'Ersetzt die Screen-Pop-URL des Centers und erlaubt dieselben Platzhalter.',
    'Заменяет URL карточки клиента из настроек центра. Подстановки те же.',
    'Reemplaza la URL de la ficha emergente del centro y admite los mismos marcadores.',
  ],
  'queue.recording_retention_days': [
    'Ohne Angabe gilt die Frist des Centers, bei mehreren Warteschlangen die längste. Nur Administratoren können dies ändern.',
    'Если пусто, действует срок центра. Для звонка из нескольких очередей — наибольший срок. Меняет только администратор.',
    'Si se omite, se aplica el plazo del centro; con varias colas, el más largo. Solo los administradores pueden cambiarlo.',
  ],
  'queue.recording_minimum_retention_days': [
    'So lange lassen sich Aufzeichnungen nicht löschen. Ohne Angabe gilt die Mindestfrist des Centers. Nur Administratoren können dies ändern.',
    'В течение этого срока записи нельзя удалить. Если пусто, действует минимальный срок центра. Меняет только администратор.',
    'Durante este tiempo no se pueden eliminar las grabaciones. Si se omite, se aplica el plazo mínimo del centro. Solo los administradores pueden cambiarlo.',
  ],
  'queue.window': [
    'Der Zeitraum, in dem die Strategien Anrufzahl, Gesprächszeit oder Auslastung der Agenten messen.',
    'Период, за который стратегии учитывают число звонков, время разговоров или загрузку операторов.',
    'El periodo en el que las estrategias miden las llamadas, el tiempo hablado o la ocupación de los agentes.',
  ],
  'queue.steps': [
    'In jeder Klingelstufe werden weitere Agenten gerufen. Für die Strategie „Stufenweise“ erforderlich.',
    'На каждом этапе вызываются новые операторы. Обязательно для стратегии «Поэтапно».',
    'En cada etapa se llama a más agentes. Obligatorio para la estrategia «Progresiva».',
  ],
  'queue.chooser': [
    'Der gRPC-Dienst, der den Agenten wählt. Für die Strategie „Externer Dienst“ erforderlich.',
    'Сервис gRPC, который выбирает оператора. Обязательно для стратегии «Внешний сервис».',
    'El servicio gRPC que elige al agente. Obligatorio para la estrategia «Servicio externo».',
  ],
  'queue.tiers': [
    'Nach welcher Wartezeit die Stufen ab 2 einen Anruf erhalten. Jede genannte Stufe braucht Agenten und eine längere Zeit als die vorige.',
    'После какого ожидания звонок доступен уровням начиная со 2-го. Каждому указанному уровню нужны операторы и задержка больше предыдущей.',
    'Tras cuánta espera reciben una llamada los escalones a partir del 2. Cada escalón indicado necesita agentes y un tiempo mayor que el anterior.',
  ],
  'queue.leave': [
    'Leitet alle wartenden Anrufe um, sobald die Bedingung zutrifft, etwa wenn niemand angemeldet ist.',
    'Перенаправляет все ожидающие звонки, как только выполнено условие, например если в системе нет операторов.',
    'Redirige todas las llamadas en espera en cuanto se cumple la condición, por ejemplo si no hay nadie conectado.',
  ],

  'leave-rule.when': [
    'Die Bedingung, unter der alle wartenden Anrufe umgeleitet werden.',
    'Условие, при котором перенаправляются все ожидающие звонки.',
    'La condición con la que se redirigen todas las llamadas en espera.',
  ],
  'leave-rule.do': ['Was mit den wartenden Anrufen geschieht.', 'Что сделать с ожидающими звонками.', 'Qué ocurre con las llamadas en espera.'],

  'progressive-stage.agents': [
    'Wie viele weitere Agenten in dieser Klingelstufe gerufen werden.',
    'Сколько ещё операторов вызывается на этом этапе.',
    'A cuántos agentes más se llama en esta etapa.',
  ],
  'progressive-stage.for': ['Wie lange die Telefone in dieser Klingelstufe klingeln.', 'Сколько звонят телефоны на этом этапе.', 'Cuánto suenan los teléfonos en esta etapa.'],

  'external-routing.endpoint': [
    'Die gRPC-Adresse als http://HOST:PORT oder https://HOST:PORT. HTTPS erfordert Cluster-Version 14.',
    'Адрес gRPC вида http://HOST:PORT или https://HOST:PORT. Для HTTPS нужна версия кластера 14.',
    'La dirección gRPC, como http://HOST:PORT o https://HOST:PORT. HTTPS requiere la versión 14 del clúster.',
  ],
  'external-routing.deadline_ms': [
    'Antwortet der Dienst nicht in dieser Zeit, wählt die zweite Strategie den Agenten.',
    'Если сервис не ответит за это время, оператора выберет дополнительная стратегия.',
    'Si el servicio no responde en este tiempo, la estrategia secundaria elige al agente.',
  ],

  'sticky-routing.window_seconds': [
    'So lange nach einem Gespräch erreicht der Anrufer wieder denselben Agenten.',
    'Сколько времени после разговора повторный звонок направляется тому же оператору.',
    'Durante cuánto tiempo después de una conversación vuelve a llegar el llamante al mismo agente.',
  ],
  'sticky-routing.wait_seconds': [
    'So lange wartet der Anrufer, wenn sein letzter Agent besetzt ist. Bei 0 wartet er nicht auf ihn.',
    'Сколько абонент ждёт прежнего оператора, если тот занят. 0 — не ждёт.',
    'Cuánto espera el llamante si su último agente está ocupado. Con 0, no lo espera.',
  ],

  'callbacks.attempts_max': [
    'Wie oft ein Rückruf höchstens versucht wird.',
    'Сколько раз пытаться перезвонить абоненту.',
    'Cuántas veces se intenta como máximo una devolución de llamada.',
  ],
  'callbacks.retry_seconds': ['Die Pause zwischen zwei Rückrufversuchen.', 'Пауза между попытками перезвонить.', 'La pausa entre dos intentos de devolver la llamada.'],
  'callbacks.expiry_seconds': [
    'Wird der Anrufer in dieser Zeit nicht erreicht, verfällt der Rückrufwunsch.',
    'Если за это время дозвониться не удалось, заявка отменяется.',
    'Si no se localiza al llamante en este tiempo, la solicitud de devolución de llamada vence.',
  ],
  'callbacks.ring_seconds': [
    'Wie lange es bei jedem Versuch beim Anrufer klingelt.',
    'Сколько звонит телефон абонента при каждой попытке.',
    'Cuánto suena el teléfono del llamante en cada intento.',
  ],

  'entry-rule.when': [
    'Eine Regel ohne Bedingung gilt immer und muss daher zuletzt stehen.',
    'Правило без условия действует всегда, поэтому должно быть последним.',
    'Una regla sin condición se aplica siempre, por lo que debe ser la última.',
  ],
  'entry-rule.do': ['Was mit dem eintreffenden Anruf geschieht.', 'Что сделать с поступившим звонком.', 'Qué ocurre con la llamada que llega.'],

  'overflow-rule.after': [
    'Die Wartezeit, nach der die Regel greift.',
    'Время ожидания, после которого срабатывает правило.',
    'El tiempo de espera tras el cual se aplica la regla.',
  ],
  'overflow-rule.when': [
    'Bis die Bedingung zutrifft, greift weder diese noch eine spätere Überlaufregel.',
    'Пока условие не выполнено, не срабатывает ни это правило, ни следующие.',
    'Hasta que se cumpla la condición, no se aplica esta regla de desborde ni ninguna posterior.',
  ],
  'overflow-rule.do': ['Was mit dem wartenden Anruf geschieht.', 'Что сделать с ожидающим звонком.', 'Qué ocurre con la llamada en espera.'],

  'announcement.say': ['Was der wartende Anrufer hört.', 'Что услышит ожидающий абонент.', 'Lo que oye el llamante en espera.'],
  'announcement.prompt': [
    'Erforderlich, sofern nicht Warteposition oder Wartezeit angesagt wird.',
    'Обязателен, если не объявляется место в очереди или время ожидания.',
    'Obligatoria, salvo que se anuncie la posición o el tiempo de espera.',
  ],
  'announcement.after': ['Die Wartezeit bis zur ersten Wiedergabe.', 'Время ожидания до первого воспроизведения.', 'El tiempo de espera hasta la primera reproducción.'],
  'announcement.every': [
    'Ohne Angabe wird die Warteansage nur einmal abgespielt.',
    'Если пусто, объявление звучит один раз.',
    'Si se omite, el anuncio se reproduce una sola vez.',
  ],

  'caller.boost_seconds': [
    'Wird zusätzlich zum Bonus der gewählten Rufnummer zur Wartezeit addiert.',
    'Прибавляется ко времени ожидания вместе с бонусом набранного номера.',
    'Se suma al tiempo de espera, además de la bonificación del número marcado.',
  ],
  'caller.agent': [
    'Gilt in Warteschlangen mit Last-Agent-Routing als letzter Agent des Anrufers.',
    'В очередях, которые соединяют с прежним оператором, считается прежним оператором абонента.',
    'En las colas con enrutamiento al último agente, cuenta como el último agente del llamante.',
  ],
  'caller.language': [
    'Ein zusätzlich benötigter Skill. Ist sein Name ein Sprachcode wie de, bestimmt er auch die Sprache der Ansagen.',
    'Дополнительный обязательный навык. Если его имя — код языка, например ru, он задаёт и язык аудиороликов.',
    'Una habilidad requerida adicional. Si su nombre es un código de idioma como es, también determina el idioma de las locuciones.',
  ],

  'schedule.seasons': [
    'Ersetzen jedes Jahr in diesem Zeitraum die wöchentlichen Zeiten. Saisons dürfen sich nicht überschneiden.',
    'Ежегодно заменяют в эти даты часы по дням недели. Сезоны не должны пересекаться.',
    'Reemplazan cada año el horario semanal en este periodo. Las temporadas no pueden superponerse.',
  ],

  'conditions.waiting-over': [
    'Trifft zu, wenn mehr Anrufe warten als angegeben.',
    'Выполняется, если ожидающих звонков больше указанного.',
    'Se cumple si hay más llamadas en espera que las indicadas.',
  ],
  'conditions.some-wait': ['Trifft zu, wenn mindestens ein Anruf wartet.', 'Выполняется, если ожидает хотя бы один звонок.', 'Se cumple si hay al menos una llamada en espera.'],
  'conditions.estimate-over': [
    'Vergleicht die Obergrenze der geschätzten Wartezeit ohne Kalibrierung. Trifft ohne Schätzung nicht zu.',
    'Сравнивается верхняя граница расчётного ожидания без калибровки. Пока расчёта нет, условие не выполняется.',
    'Compara el límite superior de la espera estimada, sin calibrar. Sin estimación, no se cumple.',
  ],
  'conditions.waiting-per-agent-over': [
    'Trifft zu, wenn je angemeldetem Agenten mehr Anrufe warten als angegeben.',
    'Выполняется, если ожидающих звонков на одного оператора в системе больше указанного.',
    'Se cumple si hay más llamadas en espera por agente conectado que las indicadas.',
  ],
  'conditions.nobody': [
    'Trifft zu, wenn kein Agent der Warteschlange einen dieser Status hat.',
    'Выполняется, если в этих статусах нет ни одного оператора очереди.',
    'Se cumple si ningún agente de la cola tiene uno de estos estados.',
  ],
  'conditions.of': [
    'Die Warteschlange, deren Anrufe und Agenten geprüft werden. In IVR-Abläufen erforderlich.',
    'Очередь, звонки и операторы которой проверяются. В сценариях IVR обязательна.',
    'La cola cuyas llamadas y agentes se comprueban. Obligatoria en los flujos IVR.',
  ],
  'conditions.open': ['Trifft während dieser Öffnungszeiten zu.', 'Выполняется в эти часы работы.', 'Se cumple durante este horario de atención.'],
  'conditions.closed': ['Trifft außerhalb dieser Öffnungszeiten zu.', 'Выполняется вне этих часов работы.', 'Se cumple fuera de este horario de atención.'],
  'conditions.region': [
    'Trifft zu, wenn die Anrufernummer zu dieser Region gehört, jedoch nie bei „Alle wartenden Anrufe umleiten“.',
    'Выполняется, если номер абонента относится к этому региону. Не действует в правиле «Перенаправить все ожидающие звонки».',
    'Se cumple si el número del llamante pertenece a esta región, pero nunca en «Redirigir todas las llamadas en espera».',
  ],
  'conditions.caller': [
    'Trifft zu, wenn die Anrufernummer auf dieser Anruferliste steht.',
    'Выполняется, если номер есть в этом списке абонентов.',
    'Se cumple si el número del llamante está en esta lista de llamantes.',
  ],
  'conditions.forwarded-from': [
    'Trifft zu, wenn eine dieser Rufnummern den Anruf zuletzt weitergeleitet hat. Das Format ist beliebig, und +4930* steht für eine Vorwahl.',
    'Выполняется, если последним звонок переадресовал один из этих номеров. Формат любой, а +7495* означает префикс.',
    'Se cumple si uno de estos números fue el último en desviar la llamada. Vale cualquier formato, y +4930* representa un prefijo.',
  ],
  'conditions.kept': [
    'Trifft zu, wenn jede Variable einen der Werte hat. 49* passt auf alles, was mit 49 beginnt.',
    'Выполняется, если каждая переменная имеет одно из значений. 49* — любое значение, начинающееся с 49.',
    'Se cumple si cada variable tiene uno de los valores. 49* coincide con todo lo que empieza por 49.',
  ],

  'destinations.queue': ['Leitet den Anruf in diese Warteschlange.', 'Направляет звонок в эту очередь.', 'Envía la llamada a esta cola.'],
  'destinations.agent': ['Ruft diesen Agenten an.', 'Вызывает этого оператора.', 'Llama a este agente.'],
  'destinations.number': [
    'Eigene Rufnummern folgen ihrer Route. Andere werden über einen SIP-Trunk gewählt.',
    'Звонок на собственный номер идёт по его маршруту, на остальные — через SIP-транк.',
    'Los números propios siguen su ruta. Los demás se marcan por una troncal SIP.',
  ],
  'destinations.sip': [
    'Ruft diese SIP-URI an. Der Host muss eine IP-Adresse sein.',
    'Вызывает этот SIP URI. Хост должен быть IP-адресом.',
    'Llama a esta URI SIP. El host debe ser una dirección IP.',
  ],
  'destinations.flow': ['Leitet den Anruf in diesen IVR-Ablauf.', 'Направляет звонок в этот сценарий IVR.', 'Envía la llamada a este flujo IVR.'],
  'destinations.voicemail': ['Der Anrufer kann eine Voicemail hinterlassen.', 'Абонент может оставить голосовое сообщение.', 'El llamante puede dejar un mensaje de voz.'],

  'voicemail-box.queue': ['Die Warteschlange, die die Voicemail erhält.', 'Очередь, которая получит голосовое сообщение.', 'La cola que recibe el mensaje de voz.'],
  'voicemail-box.agent': ['Der Agent, der die Voicemail erhält.', 'Оператор, который получит голосовое сообщение.', 'El agente que recibe el mensaje de voz.'],
  'voicemail-box.greeting': [
    'Ohne Angabe gilt die Voicemail-Begrüßung der Warteschlange.',
    'Если пусто, звучит приветствие голосовой почты очереди.',
    'Si se omite, se usa el saludo del buzón de voz de la cola.',
  ],

  'actions.hang-up': [
    'Beendet den Anruf, auf Wunsch nach einer Ansage.',
    'Завершает звонок. Перед этим можно проиграть аудиоролик.',
    'Finaliza la llamada, opcionalmente tras una locución.',
  ],
  'actions.move-to': [
    'Verschiebt den Anruf in eine andere Warteschlange. Die Wartezeit bleibt erhalten.',
    'Перемещает звонок в другую очередь с сохранением времени ожидания.',
    'Traslada la llamada a otra cola. Conserva su tiempo de espera.',
  ],
  'actions.forward': [
    'Leitet den Anruf weiter. In einer Warteschlange wird er hinten eingereiht.',
    'Переадресует звонок. При переадресации в очередь он встаёт в её конец.',
    'Desvía la llamada. En una cola, se coloca al final.',
  ],
  'actions.add-queue': [
    'Auch die Agenten dieser Warteschlange können den Anruf annehmen.',
    'Звонок смогут принять и операторы этой очереди.',
    'Los agentes de esta cola también pueden atender la llamada.',
  ],
  'actions.open-tier': [
    'Agenten aller Stufen bis einschließlich dieser können den Anruf annehmen.',
    'Звонок смогут принять операторы всех уровней до этого включительно.',
    'Pueden atender la llamada los agentes de todos los escalones hasta este, inclusive.',
  ],
  'actions.relax': [
    'Ändert die Mindeststufe eines Skills. Bei 0 wird er nicht mehr benötigt.',
    'Меняет минимальный уровень одного навыка. 0 — навык больше не нужен.',
    'Cambia el nivel mínimo de una habilidad. Con 0, deja de ser necesaria.',
  ],
  'actions.priority': ['1 wird zuerst bedient, 9 zuletzt.', '1 обслуживается первым, 9 — последним.', '1 se atiende primero y 9, al final.'],
  'actions.boost': [
    'Wird zur Wartezeit addiert, damit der Anruf früher bedient wird.',
    'Прибавляется ко времени ожидания, чтобы звонок обслужили раньше.',
    'Se suma al tiempo de espera para que la llamada se atienda antes.',
  ],
  'actions.announce': ['Spielt eine Ansage einmal ab.', 'Проигрывает аудиоролик один раз.', 'Reproduce una locución una vez.'],
  'actions.offer-callback': [
    'Weist auf den Rückruf hin. Die Warteschlange braucht dafür „Rückruf“ und eine Taste mit „Rückruf anfordern“.',
    'Сообщает об обратном звонке. В очереди нужно включить его и назначить клавише действие «Заказать обратный звонок».',
    'Anuncia la devolución de llamada. La cola necesita «Devolución de llamada» y una tecla con «Solicitar devolución de llamada».',
  ],
  'actions.take-callback': [
    'Nimmt den Rückrufwunsch an. In der Warteschlange muss „Rückruf“ aktiviert sein.',
    'Принимает заявку на обратный звонок. Он должен быть включён в очереди.',
    'Acepta la solicitud. La cola debe tener activada «Devolución de llamada».',
  ],
  'actions.callback': [
    'Beendet den Anruf und ruft zurück, sobald der Anrufer in dieser Warteschlange an der Reihe ist.',
    'Завершает звонок и перезванивает абоненту, когда подойдёт его место в этой очереди.',
    'Finaliza la llamada y la devuelve cuando llega el turno del llamante en esta cola.',
  ],
  'actions.call': [
    'Führt diesen Ablauf aus. Danach folgt der nächste Schritt.',
    'Выполняет этот сценарий. Затем выполняется следующий шаг.',
    'Ejecuta este flujo. Después sigue el paso siguiente.',
  ],
  'actions.return': ['Kehrt zum aufrufenden Ablauf zurück.', 'Возвращается в вызвавший сценарий.', 'Vuelve al flujo que llamó a este.'],
  'actions.jump': [
    'Springt zum Schritt mit dieser Sprungmarke im selben Ablauf.',
    'Переходит к шагу с этой меткой в том же сценарии.',
    'Salta al paso con esta etiqueta en el mismo flujo.',
  ],
  'actions.recording': [
    'Startet oder beendet die Aufzeichnung oder vermerkt einen Widerspruch. Danach folgt der nächste Schritt.',
    'Начинает или останавливает запись либо фиксирует отказ от неё. Затем выполняется следующий шаг.',
    'Inicia o detiene la grabación, o registra que se denegó el consentimiento. Después sigue el paso siguiente.',
  ],

  'hang-up-settings.prompt': [
    'Wird vor dem Auflegen abgespielt, falls der Anruf bereits angenommen wurde.',
    'Звучит перед завершением, если соединение уже установлено.',
    'Se reproduce antes de colgar, si la llamada ya se había contestado.',
  ],
  'hang-up-settings.sip_status': [
    'Gilt für noch nicht angenommene Anrufe. Ohne Angabe 480, bei gesperrten Anrufern 603.',
    'Отправляется, если соединение ещё не установлено. Если пусто — 480, для заблокированных — 603.',
    'Se aplica a las llamadas aún no contestadas. Si se omite, 480, o 603 para los llamantes bloqueados.',
  ],
};
