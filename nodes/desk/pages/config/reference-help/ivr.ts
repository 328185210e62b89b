/** German and Russian help for prompts and IVR flows. */
export const IVR_HELP: Record<string, readonly [de: string, ru: string]> = {
  'prompt.text': ['Diesen Text liest die Sprachsynthese (TTS) vor.', 'Этот текст озвучивает синтез речи (TTS).'],
  'prompt.file': [
    'Der Pfad einer Audiodatei relativ zur YAML-Datei. „cordctl apply“ lädt sie hoch.',
    'Путь к аудиофайлу относительно файла YAML. Его загружает команда «cordctl apply».',
  ],
  'prompt.sound': ['Der SHA-256-Hash einer im Cluster gespeicherten Audiodatei.', 'Хеш SHA-256 аудиофайла, сохранённого в кластере.'],

  'flow.steps': [
    'Laufen von oben nach unten, danach endet der Anruf. Unerreichbare Schritte und Endlosschleifen sind nicht erlaubt.',
    'Выполняются сверху вниз, затем звонок завершается. Недостижимые шаги и бесконечные циклы запрещены.',
  ],

  'flow-step.label': ['Ein Name, über den „Zu Schritt springen“ diesen Schritt erreicht.', 'Имя шага для действия «Перейти к шагу».'],
  'flow-step.when': ['Trifft die Bedingung nicht zu, wird der Schritt übersprungen.', 'Если условие не выполнено, шаг пропускается.'],
  'flow-step.say': [
    'Spielt Ansagen ab und liest Variablen vor. Eine Taste unterbricht nur, wenn eine folgende Abfrage sie annimmt.',
    'Проигрывает аудиоролики и озвучивает переменные. Клавиша прерывает их, только если её принимает последующий запрос ввода.',
  ],
  'flow-step.otherwise': [
    'Gilt, wenn ein Ausdruck kein Ergebnis hat, das Ziel den Anruf nicht annimmt oder eine Variable nicht vorgelesen werden kann. Ohne Angabe entfällt der Schritt.',
    'Действует, если у выражения нет результата, адресат не принял звонок или переменную нельзя озвучить. Если пусто, шаг пропускается.',
  ],
  'flow-step.ask': ['Spielt Ansagen ab und wartet dann auf eine Tasteneingabe.', 'Проигрывает аудиоролики, затем ждёт ввода с клавиатуры.'],
  'flow-step.wait': [
    'Hält den Ablauf an. Der Anrufer hört Stille, in einer Warteschlange die Wartemusik.',
    'Приостанавливает сценарий. Абонент слышит тишину, а в очереди — музыку ожидания.',
  ],
  'flow-step.set': ['Legt Eigenschaften des Anrufs fest, etwa Priorität, Sprache oder Variablen.', 'Задаёт свойства звонка, например приоритет, язык или переменные.'],
  'flow-step.http-lookup': ['Ruft Daten von einem externen Dienst ab, etwa einem CRM.', 'Получает данные из внешнего сервиса, например CRM.'],
  'flow-step.bot': ['Verbindet den Anrufer mit einem Sprachbot.', 'Соединяет абонента с голосовым ботом.'],
  'flow-step.ring': [
    'Nimmt das Ziel nicht in dieser Zeit an, folgt der nächste Schritt. Ohne Angabe gilt die Klingeldauer bei Weiterleitung.',
    'Если адресат не ответит за это время, выполняется следующий шаг. Если пусто, действует длительность вызова при переводе.',
  ],
  'flow-step.press-a-key': [
    'Der extern Angerufene muss eine Taste drücken, damit keine Mobilbox den Anruf annimmt.',
    'Внешний адресат должен нажать клавишу, чтобы звонок не приняла его голосовая почта.',
  ],

  'ask-step.ask': ['Die Ansagen und Variablen, die der Anrufer vor der Eingabe hört.', 'Аудиоролики и переменные, которые абонент слышит перед вводом.'],
  'ask-step.keys': [
    'Eine Aktion je Taste. „Menü wiederholen“ ist bis zu 10-mal möglich und zählt nicht als Versuch.',
    'Действие для каждой клавиши. «Повторить меню» доступно до 10 раз и не тратит попытки.',
  ],
  'ask-step.extensions': [
    'Anrufer können Nebenstellen bis zu dieser Länge wählen. Diese dürfen nicht mit einer Menütaste beginnen.',
    'Абонент может набрать внутренний номер не длиннее этого. Номер не должен начинаться с клавиши меню.',
  ],
  'ask-step.digits': [
    'Die Eingabe endet mit der Höchstzahl an Ziffern, mit # oder nach einer Pause. Mit * beginnt sie neu.',
    'Ввод завершается по максимуму цифр, клавише # или паузе. Клавиша * начинает его заново.',
  ],
  'ask-step.secret': ['Die Ziffern werden überall maskiert und nie auf einen Datenträger geschrieben.', 'Цифры везде маскируются и никогда не записываются на диск.'],
  'ask-step.csat': [
    'Fragt die Kundenzufriedenheit ab: 5 für 1 bis 5, 0-10 für 0 bis 10. Skalen mit 0 oder 10 erfordern Cluster-Version 14.',
    'Запрашивает оценку клиента: 5 — от 1 до 5, 0-10 — от 0 до 10. Для шкал с 0 или 10 нужна версия кластера 14.',
  ],
  'ask-step.intents': [
    'Was Anrufer sagen können, mit einer Aktion je Intent. Die Tasten funktionieren weiterhin.',
    'Что может сказать абонент, с действием для каждого намерения. Клавиши тоже работают.',
  ],
  'ask-step.speech': [
    'Anrufer können die Ziffern oder die Bewertung auch sprechen. Nicht mit vertraulicher Eingabe kombinierbar.',
    'Абонент может произнести цифры или оценку. Несовместимо с секретным вводом.',
  ],
  'ask-step.wait': ['Wie lange nach den Ansagen auf die erste Ziffer gewartet wird.', 'Сколько ждать первую цифру после аудиороликов.'],
  'ask-step.tries': ['Jede ausbleibende oder ungültige Eingabe zählt als Versuch.', 'Отсутствие ввода или неверная цифра тратит одну попытку.'],
  'ask-step.otherwise': [
    'Gilt, wenn alle Versuche scheitern oder eine angesagte Variable ungültig oder mehrdeutig ist. Ohne Angabe folgt der nächste Schritt.',
    'Действует, если попытки исчерпаны либо озвучиваемая переменная неверна или неоднозначна. Если пусто — следующий шаг.',
  ],

  'set-step.priority': ['1 wird zuerst bedient, 9 zuletzt.', '1 обслуживается первым, 9 — последним.'],
  'set-step.boost': ['Wird zur Wartezeit addiert, damit der Anruf früher bedient wird.', 'Прибавляется ко времени ожидания, чтобы звонок обслужили раньше.'],
  'set-step.language': ['Die Sprache der folgenden Ansagen, etwa de.', 'Язык последующих аудиороликов, например ru.'],
  'set-step.data': ['Variablen erscheinen beim Agenten und im Anrufdatensatz (CDR).', 'Переменные видны оператору и попадают в детализацию звонка (CDR).'],

  'secret-header.secret': ['Der Name des Secrets, das den Wert des Headers enthält.', 'Имя секрета, который содержит значение заголовка.'],

  'http-lookup-step.http-lookup': [
    'Die URL. {NAME} steht für eine Variable, {caller} für die Anrufernummer und {number} für die gewählte Nummer.',
    'URL запроса. {NAME} заменяется переменной, {caller} — номером абонента, {number} — набранным номером.',
  ],
  'http-lookup-step.method': ['Die HTTP-Methode der Anfrage.', 'Метод HTTP-запроса.'],
  'http-lookup-step.headers': ['Jeder Wert ist ein Text oder verweist auf ein gespeichertes Secret.', 'Каждое значение — текст или ссылка на сохранённый секрет.'],
  'http-lookup-step.send': [
    'Ordnet den JSON-Feldern einer POST- oder PUT-Anfrage Variablen zu. Nicht gesetzte Variablen entfallen.',
    'Сопоставляет полям JSON в запросе POST или PUT переменные. Незаданные переменные не отправляются.',
  ],
  'http-lookup-step.body': [
    'JSON-Text für POST oder PUT. {NAME} in einer Zeichenkette steht für eine Variable. Fehlt ihr Wert, scheitert die Abfrage.',
    'Текст JSON для POST или PUT. {NAME} в строке заменяется переменной. Без её значения запрос завершается ошибкой.',
  ],
  'http-lookup-step.oauth': ['Authentifiziert die Anfrage mit einem OAuth-2.0-Zugriffstoken.', 'Добавляет к запросу токен доступа OAuth 2.0.'],
  'http-lookup-step.within': [
    'Wie lange auf die Antwort gewartet wird. Währenddessen gedrückte Tasten gelten für die nächste Eingabe.',
    'Сколько ждать ответа. Нажатые в это время клавиши передаются следующему запросу ввода.',
  ],
  'http-lookup-step.keep': [
    'Ordnet Variablen Pfade in der JSON-Antwort zu, etwa orders.0.agent. Gespeichert werden Zahlen, Wahrheitswerte und Texte bis 256 Zeichen.',
    'Сопоставляет переменным пути в ответе JSON, например orders.0.agent. Сохраняются числа, логические значения и строки до 256 символов.',
  ],
  'http-lookup-step.otherwise': [
    'Gilt bei Fehler, Zeitüberschreitung oder wenn kein Wert gefunden wird. Ohne Angabe folgt der nächste Schritt.',
    'Действует при ошибке, тайм-ауте или если значение не найдено. Если пусто — следующий шаг.',
  ],

  'oauth-client.token_url': [
    'Außer bei Loopback-Adressen ist HTTPS erforderlich. Erlaubte und gesperrte Netzwerkziele gelten auch hier.',
    'HTTPS обязателен, кроме адресов loopback. Списки разрешённых и запрещённых сетевых адресов действуют и здесь.',
  ],
  'oauth-client.client': ['Die Client-ID beim OAuth-Anbieter.', 'ID клиента у провайдера OAuth.'],
  'oauth-client.secret': ['Der Name des Secrets, das das Client-Secret enthält.', 'Имя, под которым сохранён секрет клиента.'],
  'oauth-client.scope': [
    'Durch Leerzeichen getrennt. Microsoft Entra ID erwartet die URL der API mit /.default am Ende.',
    'Через пробел. Для Microsoft Entra ID укажите URL API с /.default в конце.',
  ],
  'oauth-client.audience': ['Der Parameter „audience“ der Token-Anfrage, den Auth0 verlangt.', 'Параметр «audience» запроса токена, обязательный для Auth0.'],
  'oauth-client.resource': [
    'Der Parameter „resource“ der Token-Anfrage (RFC 8707), den AD FS verwendet.',
    'Параметр «resource» запроса токена (RFC 8707), который использует AD FS.',
  ],
  'oauth-client.auth_method': ['Wie Client-ID und Client-Secret an die Token-URL gesendet werden.', 'Как ID и секрет клиента передаются на URL токена.'],

  'voice-bot-step.bot': [
    'Die WebSocket-URL des Bots. Zugangsdaten gehören in den Pfad oder die Query-Parameter.',
    'URL WebSocket бота. Учётные данные укажите в пути или параметрах URL.',
  ],
  'voice-bot-step.send': ['Ordnet zusätzlichen Parametern für den Bot Variablen zu.', 'Сопоставляет дополнительным параметрам бота переменные.'],
  'voice-bot-step.wait': [
    'Die Antwortfrist des Bots für einen WebSocket-Ping. Schweigen beide Seiten sechsmal so lange, endet der Schritt ebenfalls.',
    'Срок ответа бота на ping WebSocket. Шаг завершается и тогда, когда обе стороны молчат в шесть раз дольше.',
  ],
  'voice-bot-step.at-most': ['Wie lange das Gespräch mit dem Bot höchstens dauert.', 'Наибольшая длительность разговора с ботом.'],
  'voice-bot-step.keep': ['Die Namen der vom Bot gelieferten Werte, die als Variablen gespeichert werden.', 'Имена значений от бота, которые сохраняются в переменных.'],
  'voice-bot-step.intents': [
    'Eine Aktion je Intent. Schließt der Bot die Verbindung regulär ohne Ergebnis, gilt „stream-closed“.',
    'Действие для каждого намерения. Если бот штатно закрыл соединение без решения, намерение — «stream-closed».',
  ],
  'voice-bot-step.otherwise': [
    'Gilt, wenn der Bot ausfällt oder einen nicht aufgeführten Intent liefert. Ohne Angabe folgt der nächste Schritt.',
    'Действует при сбое бота или намерении не из списка. Если пусто — следующий шаг.',
  ],
};
