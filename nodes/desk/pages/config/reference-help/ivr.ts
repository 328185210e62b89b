import type { TranslationsFromEnglish } from '../../i18n.ts';

/** Translated help for prompts and IVR flows. */
export const IVR_HELP: Record<string, TranslationsFromEnglish> = {
  'prompt.text': ['Diesen Text liest die Sprachsynthese (TTS) vor.', 'Этот текст озвучивает синтез речи (TTS).', 'El texto que lee la síntesis de voz (TTS).'],
  'prompt.file': [
    'Der Pfad einer Audiodatei relativ zur YAML-Datei. „cordctl apply“ lädt sie hoch.',
    'Путь к аудиофайлу относительно файла YAML. Его загружает команда «cordctl apply».',
    'La ruta de un archivo de audio, relativa al archivo YAML. «cordctl apply» lo sube.',
  ],
  'prompt.sound': [
    'Der SHA-256-Hash einer im Cluster gespeicherten Audiodatei.',
    'Хеш SHA-256 аудиофайла, сохранённого в кластере.',
    'El hash SHA-256 de un archivo de audio guardado en el clúster.',
  ],

  'flow.steps': [
    'Laufen von oben nach unten, danach endet der Anruf. Unerreichbare Schritte und Endlosschleifen sind nicht erlaubt.',
    'Выполняются сверху вниз, затем звонок завершается. Недостижимые шаги и бесконечные циклы запрещены.',
    'Se ejecutan de arriba abajo, y después la llamada finaliza. No se permiten pasos inalcanzables ni bucles infinitos.',
  ],

  'flow-step.label': [
    'Ein Name, über den „Zu Schritt springen“ diesen Schritt erreicht.',
    'Имя шага для действия «Перейти к шагу».',
    'Un nombre con el que «Ir al paso» llega a este paso.',
  ],
  'flow-step.when': [
    'Trifft die Bedingung nicht zu, wird der Schritt übersprungen.',
    'Если условие не выполнено, шаг пропускается.',
    'Si la condición no se cumple, se omite el paso.',
  ],
  'flow-step.say': [
    'Spielt Ansagen ab und liest Variablen vor. Eine Taste unterbricht nur, wenn eine folgende Abfrage sie annimmt.',
    'Проигрывает аудиоролики и озвучивает переменные. Клавиша прерывает их, только если её принимает последующий запрос ввода.',
    'Reproduce locuciones y lee variables en voz alta. Una tecla solo interrumpe si una pregunta posterior la acepta.',
  ],
  'flow-step.otherwise': [
    'Gilt, wenn ein Ausdruck kein Ergebnis hat, das Ziel den Anruf nicht annimmt oder eine Variable nicht vorgelesen werden kann. Ohne Angabe entfällt der Schritt.',
    'Действует, если у выражения нет результата, адресат не принял звонок или переменную нельзя озвучить. Если пусто, шаг пропускается.',
    'Se aplica si una expresión no tiene resultado, el destino no contesta o una variable no se puede leer en voz alta. Si no se indica, se omite el paso.',
  ],
  'flow-step.ask': [
    'Spielt Ansagen ab und wartet dann auf eine Tasteneingabe.',
    'Проигрывает аудиоролики, затем ждёт ввода с клавиатуры.',
    'Reproduce locuciones y después espera a que se marque una tecla.',
  ],
  'flow-step.wait': [
    'Hält den Ablauf an. Der Anrufer hört Stille, in einer Warteschlange die Wartemusik.',
    'Приостанавливает сценарий. Абонент слышит тишину, а в очереди — музыку ожидания.',
    'Pausa el flujo. El llamante oye silencio o, en una cola, la música de espera.',
  ],
  'flow-step.set': [
    'Legt Eigenschaften des Anrufs fest, etwa Priorität, Sprache oder Variablen.',
    'Задаёт свойства звонка, например приоритет, язык или переменные.',
    'Define atributos de la llamada, como la prioridad, el idioma o las variables.',
  ],
  'flow-step.http-lookup': [
    'Ruft Daten von einem externen Dienst ab, etwa einem CRM.',
    'Получает данные из внешнего сервиса, например CRM.',
    'Obtiene datos de un servicio externo, como un CRM.',
  ],
  'flow-step.bot': ['Verbindet den Anrufer mit einem Sprachbot.', 'Соединяет абонента с голосовым ботом.', 'Conecta al llamante con un bot de voz.'],
  'flow-step.ring': [
    'Nimmt das Ziel nicht in dieser Zeit an, folgt der nächste Schritt. Ohne Angabe gilt die Klingeldauer bei Weiterleitung.',
    'Если адресат не ответит за это время, выполняется следующий шаг. Если пусто, действует длительность вызова при переводе.',
    'Si el destino no contesta en este tiempo, sigue el paso siguiente. Si se omite, se aplica el tiempo de timbre al transferir.',
  ],
  'flow-step.press-a-key': [
    'Der extern Angerufene muss eine Taste drücken, damit keine Mobilbox den Anruf annimmt.',
    'Внешний адресат должен нажать клавишу, чтобы звонок не приняла его голосовая почта.',
    'El destinatario externo debe marcar una tecla, para que no conteste un buzón de voz.',
  ],

  'ask-step.ask': [
    'Die Ansagen und Variablen, die der Anrufer vor der Eingabe hört.',
    'Аудиоролики и переменные, которые абонент слышит перед вводом.',
    'Las locuciones y variables que oye el llamante antes de responder.',
  ],
  'ask-step.keys': [
    'Eine Aktion je Taste. „Menü wiederholen“ ist bis zu 10-mal möglich und zählt nicht als Versuch.',
    'Действие для каждой клавиши. «Повторить меню» доступно до 10 раз и не тратит попытки.',
    'Una acción por tecla. «Repetir el menú» se puede usar hasta 10 veces y no cuenta como intento.',
  ],
  'ask-step.extensions': [
    'Anrufer können Nebenstellen bis zu dieser Länge wählen. Diese dürfen nicht mit einer Menütaste beginnen.',
    'Абонент может набрать внутренний номер не длиннее этого. Номер не должен начинаться с клавиши меню.',
    'Los llamantes pueden marcar extensiones de hasta esta longitud. No pueden empezar por una tecla del menú.',
  ],
  'ask-step.digits': [
    'Die Eingabe endet mit der Höchstzahl an Ziffern, mit # oder nach einer Pause. Mit * beginnt sie neu.',
    'Ввод завершается по максимуму цифр, клавише # или паузе. Клавиша * начинает его заново.',
    'La entrada termina con el máximo de dígitos, con # o tras una pausa. Con * empieza de nuevo.',
  ],
  'ask-step.secret': [
    'Die Ziffern werden überall maskiert und nie auf einen Datenträger geschrieben.',
    'Цифры везде маскируются и никогда не записываются на диск.',
    'Los dígitos se enmascaran en todas partes y nunca se escriben en disco.',
  ],
  'ask-step.csat': [
    'Fragt die Kundenzufriedenheit ab: 5 für 1 bis 5, 0-10 für 0 bis 10. Skalen mit 0 oder 10 erfordern Cluster-Version 14.',
    'Запрашивает оценку клиента: 5 — от 1 до 5, 0-10 — от 0 до 10. Для шкал с 0 или 10 нужна версия кластера 14.',
    'Pregunta por la satisfacción del cliente: 5 para una escala de 1 a 5, y 0-10 para una de 0 a 10. Las escalas con 0 o 10 requieren la versión 14 del clúster.',
  ],
  'ask-step.intents': [
    'Was Anrufer sagen können, mit einer Aktion je Intent. Die Tasten funktionieren weiterhin.',
    'Что может сказать абонент, с действием для каждого намерения. Клавиши тоже работают.',
    'Lo que pueden decir los llamantes, con una acción por intención. Las teclas siguen funcionando.',
  ],
  'ask-step.speech': [
    'Anrufer können die Ziffern oder die Bewertung auch sprechen. Nicht mit vertraulicher Eingabe kombinierbar.',
    'Абонент может произнести цифры или оценку. Несовместимо с секретным вводом.',
    'Los llamantes también pueden decir los dígitos o la puntuación. No se puede combinar con una entrada confidencial.',
  ],
  'ask-step.wait': [
    'Wie lange nach den Ansagen auf die erste Ziffer gewartet wird.',
    'Сколько ждать первую цифру после аудиороликов.',
    'Cuánto se espera el primer dígito después de las locuciones.',
  ],
  'ask-step.tries': [
    'Jede ausbleibende oder ungültige Eingabe zählt als Versuch.',
    'Отсутствие ввода или неверная цифра тратит одну попытку.',
    'Cada entrada ausente o no válida cuenta como un intento.',
  ],
  'ask-step.otherwise': [
    'Gilt, wenn alle Versuche scheitern oder eine angesagte Variable ungültig oder mehrdeutig ist. Ohne Angabe folgt der nächste Schritt.',
    'Действует, если попытки исчерпаны либо озвучиваемая переменная неверна или неоднозначна. Если пусто — следующий шаг.',
    'Se aplica si fallan todos los intentos, o si una variable que se lee no es válida o es ambigua. Si se omite, sigue el paso siguiente.',
  ],

  'set-step.priority': ['1 wird zuerst bedient, 9 zuletzt.', '1 обслуживается первым, 9 — последним.', '1 se atiende primero y 9, al final.'],
  'set-step.boost': [
    'Wird zur Wartezeit addiert, damit der Anruf früher bedient wird.',
    'Прибавляется ко времени ожидания, чтобы звонок обслужили раньше.',
    'Se suma al tiempo de espera para que la llamada se atienda antes.',
  ],
  'set-step.language': ['Die Sprache der folgenden Ansagen, etwa de.', 'Язык последующих аудиороликов, например ru.', 'El idioma de las locuciones siguientes, como es.'],
  'set-step.data': [
    'Variablen erscheinen beim Agenten und im Anrufdatensatz (CDR).',
    'Переменные видны оператору и попадают в детализацию звонка (CDR).',
    'Las variables se muestran al agente y aparecen en el registro de la llamada (CDR).',
  ],

  'secret-header.secret': [
    'Der Name des Secrets, das den Wert des Headers enthält.',
    'Имя секрета, который содержит значение заголовка.',
    'El nombre del secreto que contiene el valor del encabezado.',
  ],

  'http-lookup-step.http-lookup': [
    'Die URL. {NAME} steht für eine Variable, {caller} für die Anrufernummer und {number} für die gewählte Nummer.',
    'URL запроса. {NAME} заменяется переменной, {caller} — номером абонента, {number} — набранным номером.',
    'La URL. {NAME} representa una variable; {caller}, el número del llamante; y {number}, el número marcado.',
  ],
  'http-lookup-step.method': ['Die HTTP-Methode der Anfrage.', 'Метод HTTP-запроса.', 'El método HTTP de la solicitud.'],
  'http-lookup-step.headers': [
    'Jeder Wert ist ein Text oder verweist auf ein gespeichertes Secret.',
    'Каждое значение — текст или ссылка на сохранённый секрет.',
    'Cada valor es un texto o hace referencia a un secreto guardado.',
  ],
  'http-lookup-step.send': [
    'Ordnet den JSON-Feldern einer POST- oder PUT-Anfrage Variablen zu. Nicht gesetzte Variablen entfallen.',
    'Сопоставляет полям JSON в запросе POST или PUT переменные. Незаданные переменные не отправляются.',
    'Asigna variables a los campos JSON de una solicitud POST o PUT. Las variables sin valor se omiten.',
  ],
  'http-lookup-step.body': [
    'JSON-Text für POST oder PUT. {NAME} in einer Zeichenkette steht für eine Variable. Fehlt ihr Wert, scheitert die Abfrage.',
    'Текст JSON для POST или PUT. {NAME} в строке заменяется переменной. Без её значения запрос завершается ошибкой.',
    'Texto JSON para POST o PUT. {NAME} dentro de una cadena representa una variable. Si no tiene valor, la consulta falla.',
  ],
  'http-lookup-step.oauth': [
    'Authentifiziert die Anfrage mit einem OAuth-2.0-Zugriffstoken.',
    'Добавляет к запросу токен доступа OAuth 2.0.',
    'Autentica la solicitud con un token de acceso de OAuth 2.0.',
  ],
  'http-lookup-step.within': [
    'Wie lange auf die Antwort gewartet wird. Währenddessen gedrückte Tasten gelten für die nächste Eingabe.',
    'Сколько ждать ответа. Нажатые в это время клавиши передаются следующему запросу ввода.',
    'Cuánto se espera la respuesta. Las teclas marcadas mientras tanto cuentan para la entrada siguiente.',
  ],
  'http-lookup-step.keep': [
    'Ordnet Variablen Pfade in der JSON-Antwort zu, etwa orders.0.agent. Gespeichert werden Zahlen, Wahrheitswerte und Texte bis 256 Zeichen.',
    'Сопоставляет переменным пути в ответе JSON, например orders.0.agent. Сохраняются числа, логические значения и строки до 256 символов.',
    'Asigna a variables rutas de la respuesta JSON, como orders.0.agent. Se guardan números, valores booleanos y textos de hasta 256 caracteres.',
  ],
  'http-lookup-step.otherwise': [
    'Gilt bei Fehler, Zeitüberschreitung oder wenn kein Wert gefunden wird. Ohne Angabe folgt der nächste Schritt.',
    'Действует при ошибке, тайм-ауте или если значение не найдено. Если пусто — следующий шаг.',
    'Se aplica si hay un error, se agota el tiempo o no se encuentra ningún valor. Si se omite, sigue el paso siguiente.',
  ],

  'oauth-client.token_url': [
    'Außer bei Loopback-Adressen ist HTTPS erforderlich. Erlaubte und gesperrte Netzwerkziele gelten auch hier.',
    'HTTPS обязателен, кроме адресов loopback. Списки разрешённых и запрещённых сетевых адресов действуют и здесь.',
    'Requiere HTTPS, salvo en direcciones de loopback. También se aplican los destinos de red permitidos y bloqueados.',
  ],
  'oauth-client.client': ['Die Client-ID beim OAuth-Anbieter.', 'ID клиента у провайдера OAuth.', 'El ID de cliente en el proveedor de OAuth.'],
  'oauth-client.secret': [
    'Der Name des Secrets, das das Client-Secret enthält.',
    'Имя, под которым сохранён секрет клиента.',
    'El nombre del secreto que contiene el secreto de cliente.',
  ],
  'oauth-client.scope': [
    'Durch Leerzeichen getrennt. Microsoft Entra ID erwartet die URL der API mit /.default am Ende.',
    'Через пробел. Для Microsoft Entra ID укажите URL API с /.default в конце.',
    'Separados por espacios. Microsoft Entra ID espera la URL de la API terminada en /.default.',
  ],
  'oauth-client.audience': [
    'Der Parameter „audience“ der Token-Anfrage, den Auth0 verlangt.',
    'Параметр «audience» запроса токена, обязательный для Auth0.',
    'El parámetro «audience» de la solicitud de token, que exige Auth0.',
  ],
  'oauth-client.resource': [
    'Der Parameter „resource“ der Token-Anfrage (RFC 8707), den AD FS verwendet.',
    'Параметр «resource» запроса токена (RFC 8707), который использует AD FS.',
    'El parámetro «resource» de la solicitud de token (RFC 8707), que usa AD FS.',
  ],
  'oauth-client.auth_method': [
    'Wie Client-ID und Client-Secret an die Token-URL gesendet werden.',
    'Как ID и секрет клиента передаются на URL токена.',
    'Cómo se envían el ID y el secreto de cliente a la URL del token.',
  ],

  'voice-bot-step.bot': [
    'Die WebSocket-URL des Bots. Zugangsdaten gehören in den Pfad oder die Query-Parameter.',
    'URL WebSocket бота. Учётные данные укажите в пути или параметрах URL.',
    'La URL de WebSocket del bot. Las credenciales van en la ruta o en los parámetros de consulta.',
  ],
  'voice-bot-step.send': [
    'Ordnet zusätzlichen Parametern für den Bot Variablen zu.',
    'Сопоставляет дополнительным параметрам бота переменные.',
    'Asigna variables a parámetros adicionales para el bot.',
  ],
  'voice-bot-step.wait': [
    'Die Antwortfrist des Bots für einen WebSocket-Ping. Schweigen beide Seiten sechsmal so lange, endet der Schritt ebenfalls.',
    'Срок ответа бота на ping WebSocket. Шаг завершается и тогда, когда обе стороны молчат в шесть раз дольше.',
    'El plazo del bot para responder a un ping de WebSocket. El paso también finaliza si ambas partes callan durante seis veces ese tiempo.',
  ],
  'voice-bot-step.at-most': [
    'Wie lange das Gespräch mit dem Bot höchstens dauert.',
    'Наибольшая длительность разговора с ботом.',
    'Cuánto dura como máximo la conversación con el bot.',
  ],
  'voice-bot-step.keep': [
    'Die Namen der vom Bot gelieferten Werte, die als Variablen gespeichert werden.',
    'Имена значений от бота, которые сохраняются в переменных.',
    'Los nombres de los valores que devuelve el bot y se guardan como variables.',
  ],
  'voice-bot-step.intents': [
    'Eine Aktion je Intent. Schließt der Bot die Verbindung regulär ohne Ergebnis, gilt „stream-closed“.',
    'Действие для каждого намерения. Если бот штатно закрыл соединение без решения, намерение — «stream-closed».',
    'Una acción por intención. Si el bot cierra la conexión con normalidad y sin resultado, se aplica «stream-closed».',
  ],
  'voice-bot-step.otherwise': [
    'Gilt, wenn der Bot ausfällt oder einen nicht aufgeführten Intent liefert. Ohne Angabe folgt der nächste Schritt.',
    'Действует при сбое бота или намерении не из списка. Если пусто — следующий шаг.',
    'Se aplica si el bot falla o devuelve una intención que no está en la lista. Si se omite, sigue el paso siguiente.',
  ],
};
