import type { TranslationsFromEnglish } from '../../i18n.ts';

/** Translated help for campaigns and SMS. */
export const OUTBOUND_HELP: Record<string, TranslationsFromEnglish> = {
  'campaign.mode': [
    'Progressiv wählt einen Kontakt je reserviertem Agenten. Vorschau zeigt ihn dem Agenten zuerst. Prädiktiv wählt mehr Kontakte, als Agenten frei sind.',
    'Прогрессивный режим набирает один контакт на оператора. Предпросмотр сначала показывает контакт. Предиктивный набирает больше номеров, чем свободно операторов.',
    'El modo progresivo marca un contacto por cada agente reservado. La vista previa se lo muestra antes al agente. El predictivo marca más contactos que agentes libres.',
  ],
  'campaign.queue': ['Die Agenten dieser Warteschlange führen die Gespräche.', 'Звонки обрабатывают операторы этой очереди.', 'Los agentes de esta cola atienden las llamadas.'],
  'campaign.flow': [
    'Der Ablauf für angenommene Anrufe. Die Daten des Kontakts stehen als Anrufvariablen bereit.',
    'Сценарий для принятых звонков. Данные контакта доступны как переменные вызова.',
    'El flujo para las llamadas contestadas. Los datos del contacto están disponibles como variables de la llamada.',
  ],
  'campaign.caller_id': ['Die Rufnummer, die die Kontakte sehen.', 'Номер, который видят контакты.', 'El número que ven los contactos.'],
  'campaign.zone': [
    'Gilt für Kontakte, deren Zeitzone weder importiert wurde noch aus der Vorwahl folgt. Ohne Angabe müssen die Anrufzeiten in allen Zeitzonen ihres Landes gelten.',
    'Для контактов, чей часовой пояс не импортирован и не следует из кода номера. Если пусто, часы обзвона должны действовать во всех поясах их страны.',
    'Se aplica a los contactos cuya zona horaria no se importó ni se deduce del prefijo. Si se omite, el horario de llamadas debe cumplirse en todas las zonas horarias de su país.',
  ],
  'campaign.holidays': [
    'An den geschlossenen Tagen dieser Kalender wird niemand kontaktiert. Es gilt das Datum am Ort des Kontakts.',
    'В нерабочие дни из этих календарей звонки и SMS не выполняются. Учитывается местная дата контакта.',
    'En los días de cierre de estos calendarios no se contacta a nadie. Cuenta la fecha local del contacto.',
  ],
  'centre.opt_out_dispositions': [
    'Diese Ergebniscodes setzen den Kunden auf die Sperrliste, in jeder Kampagne und Warteschlange.',
    'Эти результаты добавляют клиента в стоп-лист в любой кампании и очереди.',
    'Estas tipificaciones agregan al cliente a la lista de no llamar, en cualquier campaña o cola.',
  ],
  'centre.attempts_per_number_max': [
    'Zählt die Anrufe und SMS aller Kampagnen an eine Rufnummer. Rückrufe werden nie verzögert.',
    'Учитываются звонки и SMS всех кампаний на один номер. Обратные звонки не задерживаются.',
    'Cuenta las llamadas y los SMS de todas las campañas a un número. Las devoluciones de llamada nunca se retrasan.',
  ],
  'centre.attempts_per_number_days': [
    'Der gleitende Zeitraum, in dem die Versuche gezählt werden.',
    'Скользящий период, за который считаются попытки.',
    'El periodo móvil en el que se cuentan los intentos.',
  ],
  'centre.attempt_interval_minutes': ['Gilt je Rufnummer, über alle Kampagnen.', 'Действует для каждого номера во всех кампаниях.', 'Se aplica por número, en todas las campañas.'],
  'centre.answered_interval_days': [
    'So lange kontaktiert keine Kampagne eine Rufnummer, nachdem eine Person einen Kampagnenanruf angenommen hat.',
    'Столько времени кампании не используют номер после того, как человек ответил на звонок кампании.',
    'Durante este tiempo, ninguna campaña contacta a un número en el que una persona contestó una llamada de campaña.',
  ],
  'campaign.ring_seconds': [
    'So lange klingelt es, bevor der Versuch als unbeantwortet gilt.',
    'Сколько длится вызов, прежде чем попытка считается неотвеченной.',
    'Cuánto suena la llamada antes de que el intento cuente como sin respuesta.',
  ],
  'campaign.calls_max': [
    'Bleiben Sie unter der Kapazität der Trunks, damit Leitungen für eingehende Anrufe frei bleiben.',
    'Задайте значение ниже ёмкости транков, чтобы оставить линии для входящих звонков.',
    'Manténgase por debajo de la capacidad de las troncales, para dejar líneas libres a las llamadas entrantes.',
  ],
  'campaign.calls_per_second_max': [
    'Die Höchstzahl neuer Anrufe pro Sekunde (CPS).',
    'Максимальное число новых звонков в секунду (CPS).',
    'El máximo de llamadas nuevas por segundo (CPS).',
  ],
  'campaign.blending': [
    'Wie die Kampagne ihre Agenten mit eingehenden Anrufen teilt.',
    'Как кампания делит операторов с входящими звонками.',
    'Cómo comparte la campaña sus agentes con las llamadas entrantes.',
  ],
  'campaign.inbound_reserve_agents': [
    'So viele freie Agenten der Warteschlange nutzt die Kampagne nicht.',
    'Столько свободных операторов очереди кампания не занимает.',
    'Cuántos agentes libres de la cola deja sin usar la campaña.',
  ],
  'campaign.abandon_percent_max': [
    'Die Obergrenze im prädiktiven Modus, als Anteil der Anrufe, die eine Person annimmt.',
    'Предел в предиктивном режиме, в процентах от звонков, на которые ответил человек.',
    'El límite del modo predictivo, como proporción de las llamadas que contesta una persona.',
  ],
  'campaign.abandon_prompt': [
    'Wird abgespielt, wenn 2 Sekunden nach der Annahme kein Agent frei ist. Die eingebaute Ansage nennt Ihr Unternehmen nicht.',
    'Звучит, если через 2 секунды после ответа нет свободного оператора. Встроенный аудиоролик не называет вашу компанию.',
    'Se reproduce si no hay un agente libre 2 segundos después de contestar. La locución integrada no menciona a su empresa.',
  ],
  'campaign.compliance': [
    'Einstellungen, die gegen diese Regeln verstoßen, werden abgelehnt. Ohne Angabe führen riskante Einstellungen nur zu einer Warnung.',
    'Настройки, нарушающие эти правила, отклоняются. Если пусто, рискованные настройки вызывают только предупреждение.',
    'Se rechazan los ajustes que infringen estas normas. Si se omite, los ajustes arriesgados solo generan una advertencia.',
  ],
  'campaign.opt_out_key': [
    'Setzt den Kontakt auf die Sperrliste und beendet den Anruf. Die Taste gilt während der Ansagen, 5 Sekunden danach und im Ablauf ohne Agenten. Nennen Sie sie in den Ansagen.',
    'Добавляет контакт в стоп-лист и завершает звонок. Действует во время сообщений, 5 секунд после них и в сценарии без операторов. Назовите её в сообщениях.',
    'Agrega al contacto a la lista de no llamar y finaliza la llamada. La tecla funciona durante las locuciones, 5 segundos después y en el flujo sin agentes. Menciónela en las locuciones.',
  ],
  'campaign.attempts_max': ['Gilt je Kontakt, über alle seine Rufnummern.', 'На один контакт, по всем его номерам.', 'Se aplica por contacto, sumando todos sus números.'],
  'campaign.retries': [
    'Eine Regel für den Ergebniscode hat Vorrang vor einer für den Ausgang. Ohne Regel wird bei Besetzt nach 15 Minuten wiederholt, ohne Antwort nach 60, bei '
      + 'einem Anrufbeantworter nach 240 und nach Abbruch oder Überspringen nach 1440.',
    'Правило для результата важнее правила для исхода. Без правила повтор выполняется через 15 минут, если занято, через 60, если нет ответа, через 240 после '
      + 'автоответчика и через 1440 после потерянного или пропущенного звонка.',
    'Una regla para la tipificación prevalece sobre una para el resultado. Sin regla, se reintenta a los 15 minutos si está ocupado, a los 60 si no hay respuesta, a los 240 tras un contestador y a los 1440 tras un abandono o una omisión.',
  ],
  'campaign.machine_detection': [
    'Was geschieht, wenn ein Anrufbeantworter annimmt. Im Zweifel gilt der Angerufene als Person.',
    'Что делать, если ответил автоответчик. При сомнении считается, что ответил человек.',
    'Qué ocurre cuando responde un contestador automático. En caso de duda, se considera que es una persona.',
  ],
  'campaign.machine_greeting_seconds': [
    'Eine so lange Begrüßung gilt als Anrufbeantworter. Ein kleinerer Wert erkennt mehr Geräte, trennt aber auch Personen mit langer Begrüßung.',
    'Приветствие такой длины считается автоответчиком. Меньшее значение выявляет больше автоответчиков, но сбрасывает и людей с длинным приветствием.',
    'Un saludo de esta duración se considera un contestador. Un valor menor detecta más contestadores, pero también desconecta a personas con un saludo largo.',
  ],
  'campaign.machine_prompt': [
    'Wird abgespielt, wenn ein Anrufbeantworter erkannt wurde.',
    'Звучит, если распознан автоответчик.',
    'Se reproduce cuando se detecta un contestador automático.',
  ],
  'campaign.machine_false_positive_percent': [
    'Ihre Schätzung, wie viel Prozent der Personen für Anrufbeantworter gehalten werden. Der Compliance-Bericht zählt sie als abgebrochene Anrufe.',
    'Ваша оценка доли людей, которых принимают за автоответчик. В отчёте о соблюдении правил они считаются потерянными звонками.',
    'Su estimación del porcentaje de personas que se confunden con contestadores. El informe de cumplimiento las cuenta como llamadas abandonadas.',
  ],
  'campaign.preview_seconds': [
    'Nach dieser Zeit wird automatisch gewählt. Ohne Angabe muss der Agent wählen oder überspringen.',
    'По истечении этого времени номер набирается автоматически. Если пусто, оператор сам набирает или пропускает контакт.',
    'Pasado este tiempo, se marca automáticamente. Si no se indica, el agente debe marcar u omitir el contacto.',
  ],
  'campaign.return_abandoned': [
    'Anrufer, die in diesen Warteschlangen auflegen, werden dieser Kampagne hinzugefügt.',
    'Абоненты, не дождавшиеся ответа в этих очередях, добавляются в эту кампанию.',
    'Los llamantes que cuelgan en estas colas se agregan a esta campaña.',
  ],
  'campaign.sms_template': [
    'Die Platzhalter werden mit den Daten des Kontakts gefüllt.',
    'Поля шаблона заполняются данными контакта.',
    'Los marcadores se completan con los datos del contacto.',
  ],
  'campaign.sms_provider': [
    'Ohne Angabe wird der Standardanbieter verwendet.',
    'Если пусто, используется провайдер по умолчанию.',
    'Si se omite, se usa el proveedor predeterminado.',
  ],
  'trunk.campaign_percent': [
    'Kampagnen beginnen Anrufe nur, solange der Trunk unter diesem Anteil seiner Limits liegt. Der Rest bleibt für andere Anrufe frei.',
    'Кампании начинают звонки, только пока загрузка транка ниже этой доли его лимитов. Остальное остаётся для других звонков.',
    'Las campañas solo inician llamadas mientras la troncal esté por debajo de esta parte de sus límites. El resto queda libre para otras llamadas.',
  ],

  'smsprovider.sender': [
    'Eine Rufnummer im Format E.164, eine Kurzwahl oder ein Name mit bis zu 11 Buchstaben und Ziffern. Auf einen Namen kann niemand antworten.',
    'Номер в формате E.164, короткий номер или имя до 11 букв и цифр. На имя ответить нельзя.',
    'Un número en formato E.164, un número corto o un nombre de hasta 11 letras y dígitos. Nadie puede responder a un nombre.',
  ],
  'smsprovider.smpp': ['Verbindet sich über SMPP 3.4 mit einem SMSC.', 'Подключение к SMSC по SMPP 3.4.', 'Se conecta a un SMSC por SMPP 3.4.'],
  'smsprovider.http': ['Sendet jede Nachricht in einer HTTP-Anfrage.', 'Каждое сообщение отправляется HTTP-запросом.', 'Envía cada mensaje en una solicitud HTTP.'],
  'smsprovider.default': [
    'Gilt für Nachrichten, die keinen Anbieter nennen.',
    'Используется для сообщений, в которых провайдер не указан.',
    'Se usa para los mensajes que no indican un proveedor.',
  ],
  'smsprovider.segments_per_second_max': [
    'Eine lange Nachricht besteht aus mehreren Segmenten.',
    'Длинное сообщение состоит из нескольких сегментов.',
    'Un mensaje largo consta de varios segmentos.',
  ],
  'smsprovider.concurrency_max': [
    'So viele Anfragen dürfen auf eine Antwort warten. Bei SMPP ist das die Fenstergröße.',
    'Сколько запросов может ожидать ответа. В SMPP это размер окна.',
    'Cuántas solicitudes pueden esperar respuesta. En SMPP es el tamaño de la ventana.',
  ],
  'smsprovider.timeout_seconds': [
    'Antwortet der Anbieter nicht in dieser Zeit, ist der Ausgang unbekannt, und die Nachricht wird nicht erneut gesendet.',
    'Если провайдер не ответил за это время, исход неизвестен и сообщение повторно не отправляется.',
    'Si el proveedor no responde en este tiempo, el resultado es desconocido y el mensaje no se reenvía.',
  ],
  'smsprovider.opt_out_keywords': [
    'Antworten, die den Absender auf die Sperrliste setzen, zusätzlich zu STOP, STOPP und ähnlichen englischen Wörtern.',
    'Ответы, по которым отправитель попадает в стоп-лист, в дополнение к STOP и похожим английским словам.',
    'Respuestas que agregan al remitente a la lista de no llamar, además de STOP, STOPP y palabras similares en inglés.',
  ],
  'smsprovider.opt_in_keywords': [
    'Antworten, die die eigene SMS-Abmeldung aufheben, zusätzlich zu START und UNSTOP.',
    'Ответы, отменяющие собственный отказ от SMS, в дополнение к START и UNSTOP.',
    'Respuestas que anulan la propia baja por SMS, además de START y UNSTOP.',
  ],
  'smsprovider.help_keywords': ['Gilt zusätzlich zu HELP, INFO und HILFE.', 'В дополнение к HELP, INFO и HILFE.', 'Se aplican además de HELP, INFO y HILFE.'],
  'smsprovider.opt_out_reply': [
    'Die einmalige Bestätigung einer Abmeldung. Sie darf keine Werbung enthalten.',
    'Однократное подтверждение отказа. В нём не должно быть рекламы.',
    'La única confirmación de una baja. No puede contener publicidad.',
  ],
  'smsprovider.opt_in_reply': ['Bestätigt, dass START eine Abmeldung aufgehoben hat.', 'Подтверждает, что START отменил отказ.', 'Confirma que START anuló una baja.'],
  'smsprovider.help_reply': [
    'Sollte den Absender und eine Kontaktmöglichkeit nennen.',
    'Укажите отправителя и способ связаться с ним.',
    'Debería indicar el remitente y una forma de contacto.',
  ],
  'smsprovider.provider_keywords': [
    'Sie wirken, aber Cordboard sendet keine zweite Antwort.',
    'Они действуют, но Cordboard не отправляет второй ответ.',
    'Surten efecto, pero Cordboard no envía una segunda respuesta.',
  ],
  'smpp-settings.separate_binds': [
    'Öffnet zwei Verbindungen statt eines Transceivers.',
    'Открывает два подключения вместо одного transceiver.',
    'Abre dos conexiones en lugar de un transceptor.',
  ],
  'smpp-settings.receiver_port': [
    'Nur nötig, wenn der Receiver einen eigenen Port hat.',
    'Нужен, только если у receiver отдельный порт.',
    'Solo es necesario si el receptor tiene su propio puerto.',
  ],
  'smpp-settings.host': ['Der Hostname oder die IP-Adresse des SMSC.', 'Имя хоста или IP-адрес SMSC.', 'El nombre de host o la dirección IP del SMSC.'],
  'smpp-settings.port': ['Der TCP-Port des SMSC.', 'TCP-порт SMSC.', 'El puerto TCP del SMSC.'],
  'smpp-settings.tls': [
    'Verschlüsselt die Verbindung und prüft das Zertifikat des SMSC.',
    'Шифрует соединение и проверяет сертификат SMSC.',
    'Cifra la conexión y verifica el certificado del SMSC.',
  ],
  'smpp-settings.system_id': ['Der Benutzername des Zugangs.', 'Имя пользователя учётной записи.', 'El nombre de usuario de la cuenta.'],
  'smpp-settings.secret': [
    'Der Name des Secrets mit dem Passwort des Zugangs.',
    'Имя секрета с паролем учётной записи.',
    'El nombre del secreto que contiene la contraseña de la cuenta.',
  ],
  'smpp-settings.system_type': ['Nur nötig, wenn der Anbieter einen verlangt.', 'Нужен, только если его требует провайдер.', 'Solo es necesario si el proveedor lo exige.'],
  'http-provider-settings.headers': [
    'Jeder Wert ist ein Text oder ein gespeichertes Secret.',
    'Каждое значение — текст или сохранённый секрет.',
    'Cada valor es un texto o un secreto guardado.',
  ],
  'http-provider-settings.form': [
    'Die Felder einer URL-codierten Anfrage. Jeder Wert ist ein Text oder ein Secret.',
    'Поля запроса в URL-кодировке. Каждое значение — текст или секрет.',
    'Los campos de una solicitud con codificación URL. Cada valor es un texto o un secreto.',
  ],
  'http-provider-settings.body': [
    'Der Anfragetext als JSON, anstelle der Formularfelder.',
    'Тело запроса в формате JSON, вместо полей формы.',
    'El cuerpo de la solicitud en JSON, en lugar de los campos del formulario.',
  ],
  'http-provider-settings.user': [
    'Der Benutzername für die HTTP-Basic-Authentifizierung.',
    'Имя пользователя для HTTP Basic.',
    'El nombre de usuario para la autenticación HTTP Basic.',
  ],
  'http-provider-settings.secret': [
    'Der Name des Secrets mit dem Passwort für die HTTP-Basic-Authentifizierung.',
    'Имя секрета с паролем для HTTP Basic.',
    'El nombre del secreto que contiene la contraseña para la autenticación HTTP Basic.',
  ],
  'http-provider-settings.id_path': [
    'Der Pfad in der JSON-Antwort, etwa messages.0.id. Zustellberichte benötigen ihn.',
    'Путь в JSON-ответе, например messages.0.id. Нужен для отчётов о доставке.',
    'La ruta en la respuesta JSON, como messages.0.id. Los acuses de entrega la necesitan.',
  ],
  'http-provider-settings.callback': [
    'Nimmt Antworten und Zustellberichte des Anbieters an.',
    'Приём входящих сообщений и отчётов о доставке от провайдера.',
    'Recibe las respuestas y los acuses de entrega del proveedor.',
  ],
  'http-provider-settings.error_path': [
    'Der Pfad in der JSON-Antwort auf eine abgelehnte Nachricht, etwa code.',
    'Путь в JSON-ответе на отклонённое сообщение, например code.',
    'La ruta en la respuesta JSON a un mensaje rechazado, como code.',
  ],
  'http-provider-settings.opt_out_errors': [
    'Diese Codes setzen den Empfänger auf die Sperrliste.',
    'По этим кодам получатель попадает в стоп-лист.',
    'Estos códigos agregan al destinatario a la lista de no llamar.',
  ],
  'http-provider-settings.invalid_number_errors': [
    'Nach diesen Codes versucht eine Kampagne die Nummer nicht erneut.',
    'После этих кодов кампания больше не использует номер.',
    'Tras estos códigos, una campaña no vuelve a intentar el número.',
  ],
  'provider-callbacks.error_field': [
    'Das Feld mit dem Fehlercode in einem Zustellbericht.',
    'Поле с кодом ошибки в отчёте о доставке.',
    'El campo con el código de error en un acuse de entrega.',
  ],
  'provider-callbacks.keyword_field': [
    'Das Feld, in dem der Anbieter STOP, START oder HELP meldet, etwa OptOutType.',
    'Поле, в котором провайдер сообщает о STOP, START или HELP, например OptOutType.',
    'El campo en el que el proveedor informa de STOP, START o HELP, como OptOutType.',
  ],
  'provider-callbacks.twilio_signature_url': [
    'Die Callback-URL genau wie bei Twilio. Jede Anfrage braucht dann eine gültige Signatur, und das Secret enthält das Auth-Token.',
    'URL для уведомлений точно как в Twilio. Тогда каждому запросу нужна верная подпись, а секрет содержит auth token.',
    'La URL de callback exactamente como figura en Twilio. Cada solicitud necesita entonces una firma válida, y el secreto contiene el Auth Token.',
  ],
  'provider-callbacks.secret': [
    'Der Name des Secrets mit dem Schlüssel, der mindestens 16 Zeichen haben muss.',
    'Имя секрета с ключом длиной не менее 16 символов.',
    'El nombre del secreto que contiene la clave, que debe tener al menos 16 caracteres.',
  ],
  'provider-callbacks.id_field': ['Das Feld mit der Nachrichten-ID des Anbieters.', 'Поле с ID сообщения у провайдера.', 'El campo con el ID de mensaje del proveedor.'],
  'provider-callbacks.from_field': [
    'Das Feld mit dem Absender einer eingehenden Nachricht.',
    'Поле с отправителем входящего сообщения.',
    'El campo con el remitente de un mensaje entrante.',
  ],
  'provider-callbacks.to_field': [
    'Das Feld mit dem Empfänger einer eingehenden Nachricht.',
    'Поле с получателем входящего сообщения.',
    'El campo con el destinatario de un mensaje entrante.',
  ],
  'provider-callbacks.text_field': ['Das Feld mit dem Text einer eingehenden Nachricht.', 'Поле с текстом входящего сообщения.', 'El campo con el texto de un mensaje entrante.'],
  'provider-callbacks.status_field': [
    'Das Feld mit dem Status in einem Zustellbericht.',
    'Поле со статусом в отчёте о доставке.',
    'El campo con el estado en un acuse de entrega.',
  ],
  'provider-callbacks.delivered': ['Gilt zusätzlich zu delivered.', 'В дополнение к delivered.', 'Se aplican además de delivered.'],
  'provider-callbacks.undelivered': [
    'Gilt zusätzlich zu undelivered, failed, rejected und expired.',
    'В дополнение к undelivered, failed, rejected и expired.',
    'Se aplican además de undelivered, failed, rejected y expired.',
  ],
  'smstemplate.text': [
    'Ein Platzhalter {NAME} wird durch die gleichnamige Anrufvariable oder Spalte des Kontakts ersetzt. Fehlt der Wert, wird die Nachricht nicht gesendet.',
    'Подстановка {NAME} заменяется переменной вызова или столбцом контакта с этим именем. Если значения нет, сообщение не отправляется.',
    'Un marcador {NAME} se reemplaza por la variable de la llamada o la columna del contacto del mismo nombre. Si falta el valor, el mensaje no se envía.',
  ],
  'actions.do-not-call': [
    'Setzt die Nummer des Kunden auf die Sperrliste. Der Ablauf geht danach weiter.',
    'Добавляет номер клиента в стоп-лист. Затем сценарий продолжается.',
    'Agrega el número del cliente a la lista de no llamar. Después, el flujo continúa.',
  ],
  'flow-step.sms': ['Sendet eine SMS nach einer Vorlage.', 'Отправляет SMS по шаблону.', 'Envía un SMS a partir de una plantilla.'],
  'sms-step.to': [
    'Ohne Angabe geht die Nachricht an den Kunden dieses Anrufs.',
    'Если пусто, сообщение получает клиент этого звонка.',
    'Si se omite, el mensaje va al cliente de esta llamada.',
  ],
};
