import type { TranslationsFromEnglish } from '../../i18n.ts';

/** Translated help for chat, SMS and e-mail. */
export const CONVERSATION_HELP: Record<string, TranslationsFromEnglish> = {
  'queue.channel': [
    'Eine Warteschlange für Chat, SMS oder E-Mail erhält ihre Konversationen aus Posteingängen. Der Kanal lässt sich später nicht ändern.',
    'Очередь для чата, SMS или почты получает диалоги из входящих каналов. Позже канал изменить нельзя.',
    'Una cola de chat, SMS o correo recibe sus conversaciones de las bandejas de entrada. El canal no se puede cambiar después.',
  ],
  'queue.customer_idle_seconds': [
    'Antwortet der Kunde so lange nicht, wird der Agent frei. Standard: 300 für Chat, 120 für SMS, 30 für E-Mail.',
    'Если клиент не отвечает столько времени, оператор освобождается. По умолчанию: 300 для чата, 120 для SMS, 30 для почты.',
    'Si el cliente no responde en este tiempo, el agente queda libre. Predeterminado: 300 para chat, 120 para SMS y 30 para correo.',
  ],
  'queue.auto_close_seconds': [
    'So lange wartet eine Konversation auf den Kunden. Standard: 30 Minuten für Chat, ein Tag für SMS, drei Tage für E-Mail.',
    'Сколько диалог ждёт клиента. По умолчанию: 30 минут для чата, сутки для SMS, трое суток для почты.',
    'Cuánto espera una conversación al cliente. Predeterminado: 30 minutos para chat, un día para SMS y tres días para correo.',
  ],
  'queue.preferred_agent_seconds': [
    'So lange wartet die Antwort eines Kunden auf den bisherigen Agenten. Standard: 30 für Chat, 120 für SMS, 1800 für E-Mail.',
    'Сколько ответ клиента ждёт прежнего оператора. По умолчанию: 30 для чата, 120 для SMS, 1800 для почты.',
    'Cuánto espera la respuesta de un cliente al agente anterior. Predeterminado: 30 para chat, 120 para SMS y 1800 para correo.',
  ],
  'queue.agent_idle_seconds': [
    'Antwortet der Agent so lange nicht, kehrt die Konversation in die Warteschlange zurück, und der Agent wird pausiert. Standard: 600 für Chat, 1800 für SMS, kein Limit für E-Mail.',
    'Если оператор не отвечает столько времени, диалог возвращается в очередь, а оператор ставится на паузу. По умолчанию 600 для чата, 1800 для SMS, для почты без ограничения.',
    'Si el agente no responde en este tiempo, la conversación vuelve a la cola y el agente pasa a pausa. Predeterminado: 600 para chat, 1800 para SMS y sin límite para correo.',
  ],
  'queue.disable_picking': [
    'Agenten können wartende Konversationen dann weder suchen noch selbst übernehmen.',
    'Операторы не смогут искать и брать ожидающие диалоги.',
    'Los agentes no pueden buscar conversaciones en espera ni tomarlas por su cuenta.',
  ],
  'inbox.mask_card_data': [
    'Kartennummern und Prüfnummern werden vor dem Speichern maskiert. Anhänge werden nicht geprüft.',
    'Номера карт и коды безопасности маскируются до сохранения. Вложения не проверяются.',
    'Los números de tarjeta y los códigos de seguridad se enmascaran antes de guardarse. Los archivos adjuntos no se revisan.',
  ],
  'inbox.outbound_queues': [
    'Die Agenten der eigenen Warteschlange dürfen es immer.',
    'Операторам собственной очереди это разрешено всегда.',
    'Los agentes de la cola propia siempre pueden hacerlo.',
  ],
  'chat-settings.ask_name': ['Fragt vor dem Chat nach dem Namen des Besuchers.', 'Перед чатом у посетителя спрашивают имя.', 'Pide el nombre del visitante antes del chat.'],
  'chat-settings.ask_email': [
    'Fragt vor dem Chat nach der E-Mail-Adresse des Besuchers.',
    'Перед чатом у посетителя спрашивают адрес эл. почты.',
    'Pide la dirección de correo del visitante antes del chat.',
  ],
  'chat-settings.questions': [
    'Etwa die Bestellnummer. Besucher müssen nicht antworten.',
    'Например, номер заказа. Отвечать необязательно.',
    'Por ejemplo, el número de pedido. Los visitantes no están obligados a responder.',
  ],
  'chat-settings.abandon_seconds': [
    'Gilt, solange kein Agent den Chat angenommen hat.',
    'Действует, пока оператор не принял чат.',
    'Se aplica mientras ningún agente haya aceptado el chat.',
  ],
  'mailbox-settings.aliases': [
    'Eine Antwort geht von der Adresse aus, an die der Kunde geschrieben hat.',
    'Ответ уходит с того адреса, на который написал клиент.',
    'La respuesta sale de la dirección a la que escribió el cliente.',
  ],
  'smsprovider.other_senders': [
    'Eine Antwort geht von der Nummer aus, an die der Kunde geschrieben hat.',
    'Ответ уходит с того номера, на который написал клиент.',
    'La respuesta sale del número al que escribió el cliente.',
  ],
  'smpp-settings.default_alphabet': ['Was das SMSC unter data_coding 0 versteht.', 'Что SMS-центр понимает под data_coding 0.', 'Lo que el SMSC entiende por data_coding 0.'],
  'provider-callbacks.media_field': [
    'Der Anfang der ab 0 nummerierten Felder mit den Dateien einer MMS.',
    'Начало имён полей с файлами MMS, которые нумеруются с 0.',
    'El comienzo del nombre de los campos, numerados desde 0, que contienen los archivos de un MMS.',
  ],
  'smstemplate.purpose': [
    'Sperrlisteneinträge für Werbung gelten nicht für Servicenachrichten.',
    'Запреты на рекламу не действуют на сервисные сообщения.',
    'Las entradas de la lista de no llamar para publicidad no se aplican a los mensajes de servicio.',
  ],
  'campaign.purpose': [
    'Sperrlisteneinträge für Werbung gelten nicht für Servicekampagnen.',
    'Запреты на рекламу не действуют на сервисные кампании.',
    'Las entradas de la lista de no llamar para publicidad no se aplican a las campañas de servicio.',
  ],
  'agent.channels': [
    'So viele Konversationen je Kanal kann der Agent gleichzeitig bearbeiten.',
    'Сколько диалогов каждого канала оператор может вести одновременно.',
    'Cuántas conversaciones de cada canal puede atender el agente a la vez.',
  ],
  'team.channels': [
    'So viele Konversationen je Kanal kann jedes Mitglied gleichzeitig bearbeiten.',
    'Сколько диалогов каждого канала может одновременно вести каждый участник.',
    'Cuántas conversaciones de cada canal puede atender cada miembro a la vez.',
  ],
  'channel-capacity.chat': [
    'Ohne Angabe gilt der Wert des Teams, sonst 1.',
    'Если пусто, действует значение команды, иначе 1.',
    'Si se omite, se aplica el valor del equipo o, en su defecto, 1.',
  ],
  'channel-capacity.sms': [
    'Ohne Angabe gilt der Wert des Teams, sonst 1.',
    'Если пусто, действует значение команды, иначе 1.',
    'Si se omite, se aplica el valor del equipo o, en su defecto, 1.',
  ],
  'channel-capacity.email': [
    'Ohne Angabe gilt der Wert des Teams, sonst 1.',
    'Если пусто, действует значение команды, иначе 1.',
    'Si se omite, se aplica el valor del equipo o, en su defecto, 1.',
  ],
  'centre.interrupted_by': [
    'Welche Kanäle einem Agenten angeboten werden, der schon in einem Kanal arbeitet.',
    'Какие каналы предлагаются оператору, который уже занят в одном из каналов.',
    'Qué canales se ofrecen a un agente que ya trabaja en un canal.',
  ],
  'interruption-rules.voice': ['Standard: keine.', 'По умолчанию: никакие.', 'Predeterminado: ninguno.'],
  'interruption-rules.chat': ['Standard: Anrufe und SMS.', 'По умолчанию: звонки и SMS.', 'Predeterminado: llamadas y SMS.'],
  'interruption-rules.sms': ['Standard: Anrufe und Chat.', 'По умолчанию: звонки и чат.', 'Predeterminado: llamadas y chat.'],
  'interruption-rules.email': ['Standard: Anrufe, Chat und SMS.', 'По умолчанию: звонки, чат и SMS.', 'Predeterminado: llamadas, chat y SMS.'],
  'savedreply.text': ['Der Text, den Agenten in ihre Antwort einfügen.', 'Текст, который операторы вставляют в ответ.', 'El texto que los agentes insertan en su respuesta.'],
  'savedreply.shortcut': [
    'Agenten tippen dieses Wort nach „/“, um den Text einzufügen.',
    'Чтобы вставить текст, оператор вводит это слово после «/».',
    'Los agentes escriben esta palabra después de «/» para insertar el texto.',
  ],
  'savedreply.queues': [
    'Ohne Angabe wird der Text in allen Warteschlangen angeboten.',
    'Если пусто, текст предлагается во всех очередях.',
    'Si se omite, el texto se ofrece en todas las colas.',
  ],

  'inbox.type': [
    'Wie die Nachrichten ankommen. Die Art lässt sich später nicht ändern.',
    'Как поступают сообщения. Позже тип изменить нельзя.',
    'Cómo llegan los mensajes. El tipo no se puede cambiar después.',
  ],
  'inbox.route': ['Wohin neue Konversationen gehen.', 'Куда поступают новые диалоги.', 'Adónde van las conversaciones nuevas.'],
  'inbox.origins': ['Die Websites, die das Widget zeigen dürfen.', 'Сайты, на которых можно показывать виджет.', 'Los sitios web que pueden mostrar el widget.'],
  'inbox.provider': [
    'Der Anbieter, der die Nachrichten empfängt und die Antworten sendet.',
    'Провайдер, который принимает сообщения и отправляет ответы.',
    'El proveedor que recibe los mensajes y envía las respuestas.',
  ],
  'inbox.priority': ['1 wird zuerst bedient, 9 zuletzt.', '1 обслуживается первым, 9 — последним.', '1 se atiende primero y 9, al final.'],
  'inbox.skills': [
    'Diese Skills braucht ein Agent zusätzlich zu denen der Warteschlange.',
    'Эти навыки нужны оператору в дополнение к требованиям очереди.',
    'Las habilidades que necesita un agente además de las de la cola.',
  ],
  'inbox.chat': ['Texte, Farbe und Regeln des Widgets.', 'Тексты, цвет и правила виджета.', 'Los textos, el color y las reglas del widget.'],
  'inbox.email': ['Das Postfach wird über IMAP gelesen und nie verändert.', 'Ящик читается по IMAP и никогда не изменяется.', 'El buzón se lee por IMAP y nunca se modifica.'],
  'inbox-route.queue': ['Eine Warteschlange für Chat, SMS oder E-Mail.', 'Очередь для чата, SMS или почты.', 'Una cola de chat, SMS o correo.'],
  'chat-settings.title': [
    'Ohne Angabe steht dort „Chat“ in der Sprache des Besuchers.',
    'Если пусто, показывается «Чат» на языке посетителя.',
    'Si se omite, dice «Chat» en el idioma del visitante.',
  ],
  'chat-settings.greeting': [
    'Diesen Text sehen Besucher vor ihrer ersten Nachricht.',
    'Этот текст посетители видят до своего первого сообщения.',
    'Los visitantes ven este texto antes de su primer mensaje.',
  ],
  'chat-settings.colour': [
    'Die Farbe von Schaltfläche und Überschrift, etwa #1d4ed8.',
    'Цвет кнопки и заголовка, например #1d4ed8.',
    'El color del botón y del título, como #1d4ed8.',
  ],
  'chat-settings.after_hours_text': [
    'Steht über dem Formular, das Besucher bei geschlossener Warteschlange erhalten.',
    'Показывается над формой, которую посетители видят, когда очередь закрыта.',
    'Aparece sobre el formulario que ven los visitantes cuando la cola está cerrada.',
  ],
  'chat-settings.after_hours_inbox': [
    'Ein Posteingang der Art E-Mail. Ohne Angabe wartet die Nachricht als Chat.',
    'Входящий канал типа «Эл. почта». Если пусто, сообщение ждёт в очереди как чат.',
    'Una bandeja de entrada de correo. Si se omite, el mensaje espera como chat.',
  ],
  'chat-settings.identity_secret': [
    'Damit signiert die Website die Identität ihrer Besucher (JWT mit HS256). Mindestens 32 Zeichen.',
    'Им сайт подписывает данные посетителей (JWT с HS256). Не менее 32 символов.',
    'Con él, el sitio web firma la identidad de sus visitantes (JWT con HS256). Al menos 32 caracteres.',
  ],
  'chat-settings.identity_required': [
    'Weist Besucher ohne signierte Identität ab.',
    'Посетители без подписанных данных не допускаются.',
    'Rechaza a los visitantes sin identidad firmada.',
  ],
  'chat-settings.disable_attachments': [
    'Agenten können weiterhin Dateien senden.',
    'Операторы по-прежнему могут отправлять файлы.',
    'Los agentes pueden seguir enviando archivos.',
  ],
  'chat-settings.survey': [
    'Besucher antworten nach dem Chat mit 1 bis 5 Punkten. Ohne Angabe gibt es keine Umfrage.',
    'После чата посетители ставят оценку от 1 до 5. Если пусто, опроса нет.',
    'Tras el chat, los visitantes responden con una puntuación de 1 a 5. Si se omite, no hay encuesta.',
  ],
  'mailbox-settings.address': [
    'An diese Adresse schreiben Kunden. Sie ist der Absender aller Antworten.',
    'На этот адрес пишут клиенты. С него отправляются все ответы.',
    'La dirección a la que escriben los clientes. Es el remitente de todas las respuestas.',
  ],
  'mailbox-settings.sender_name': ['Diesen Namen sehen Kunden neben der Adresse.', 'Это имя клиенты видят рядом с адресом.', 'Los clientes ven este nombre junto a la dirección.'],
  'mailbox-settings.imap': ['Standard: Port 993 mit TLS.', 'По умолчанию: порт 993 с TLS.', 'Predeterminado: puerto 993 con TLS.'],
  'mailbox-settings.smtp': ['Standard: Port 587 mit STARTTLS.', 'По умолчанию: порт 587 с STARTTLS.', 'Predeterminado: puerto 587 con STARTTLS.'],
  'mailbox-settings.oauth': [
    'Meldet sich mit OAuth 2.0 bei jedem Server an, der kein Secret hat.',
    'Вход по OAuth 2.0 на каждый сервер, для которого не задан секрет.',
    'Inicia sesión con OAuth 2.0 en cada servidor que no tenga un secreto.',
  ],
  'mailbox-settings.folder': [
    'Aus diesem IMAP-Ordner werden E-Mails importiert.',
    'Папка IMAP, из которой импортируются письма.',
    'La carpeta IMAP de la que se importan los correos.',
  ],
  'mailbox-settings.import_days': [
    'Importiert auch E-Mails aus so vielen Tagen vor dem Anlegen. Sie erhalten keine Eingangsbestätigung.',
    'Импортирует и письма за столько дней до создания. Подтверждения на них не отправляются.',
    'Importa también los correos de estos días anteriores a la creación de la bandeja. No reciben acuse de recibo.',
  ],
  'mailbox-settings.signature': [
    'Steht unter jeder Antwort. {agent} wird durch den Namen des Agenten ersetzt.',
    'Добавляется к каждому ответу. {agent} заменяется именем оператора.',
    'Aparece al final de cada respuesta. {agent} se reemplaza por el nombre del agente.',
  ],
  'mailbox-settings.acknowledgement': [
    'Die automatische Antwort auf eine neue Konversation. Eine Adresse erhält höchstens eine in 24 Stunden.',
    'Автоответ на новый диалог. Один адрес получает не более одного за 24 часа.',
    'La respuesta automática a una conversación nueva. Cada dirección recibe como máximo una en 24 horas.',
  ],
  'mail-server.host': ['Der Hostname oder die IP-Adresse des Servers.', 'Имя хоста или IP-адрес сервера.', 'El nombre de host o la dirección IP del servidor.'],
  'mail-server.port': [
    'Standard mit TLS: 993 für IMAP und 465 für SMTP, sonst 143 und 587.',
    'По умолчанию с TLS: 993 для IMAP и 465 для SMTP, иначе 143 и 587.',
    'Predeterminado con TLS: 993 para IMAP y 465 para SMTP; en otro caso, 143 y 587.',
  ],
  'mail-server.tls': ['Ohne Angabe richtet sie sich nach dem Port.', 'Если пусто, выбирается по номеру порта.', 'Si se omite, depende del puerto.'],
  'mail-server.user': ['Ohne Angabe wird die E-Mail-Adresse verwendet.', 'Если пусто, используется адрес эл. почты.', 'Si se omite, se usa la dirección de correo.'],
  'mail-server.secret': ['Der Name des Secrets mit dem Passwort.', 'Имя секрета с паролем.', 'El nombre del secreto que contiene la contraseña.'],
  'mailbox-oauth.token_url': ['Die HTTPS-Adresse des Token-Endpunkts.', 'HTTPS-адрес для получения токенов.', 'La dirección HTTPS del endpoint de tokens.'],
  'mailbox-oauth.client': ['Die Client-ID der Anwendung.', 'ID клиентского приложения.', 'El ID de cliente de la aplicación.'],
  'mailbox-oauth.secret': ['Der Name des Secrets mit dem Client-Secret.', 'Имя секрета с секретом клиента.', 'El nombre del secreto que contiene el secreto de cliente.'],
  'mailbox-oauth.refresh_token_secret': [
    'Gmail erfordert es. Ohne Angabe werden die Client-Zugangsdaten verwendet.',
    'Требуется для Gmail. Если пусто, используются учётные данные клиента.',
    'Gmail lo exige. Si se omite, se usan las credenciales de cliente.',
  ],
  'mailbox-oauth.scope': [
    'Durch Leerzeichen getrennt. Ohne Refresh-Token gilt der Standard für Microsoft 365.',
    'Через пробел. Без токена обновления действует значение для Microsoft 365.',
    'Separados por espacios. Sin token de actualización, se aplica el predeterminado de Microsoft 365.',
  ],
};
