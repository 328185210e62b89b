import type { TranslationsFromEnglish } from '../../i18n.ts';

/** Translated help for tenants, centre settings, SIP trunks, SSO and webhooks. */
export const SYSTEM_HELP: Record<string, TranslationsFromEnglish> = {
  'common-fields.kind': ['Die Art des Dokuments.', 'Тип документа.', 'El tipo de documento.'],
  'common-fields.tenant': [
    'Der Mandant, dem das Dokument gehört. Ohne Angabe Ihr eigener.',
    'Арендатор, которому принадлежит документ. Если пусто — ваш арендатор.',
    'La organización a la que pertenece el documento. Si se omite, la suya.',
  ],

  'tenant.placement': [
    'Ob der Mandant einen Shard (eine Datenpartition des Clusters) mit anderen teilt oder einen eigenen erhält.',
    'Делит ли арендатор шард (раздел данных кластера) с другими или получает выделенный.',
    'Si la organización comparte un shard (una partición de datos del clúster) con otras o recibe uno propio.',
  ],

  'centre.outside': [
    'Die Nummer, die ein externes Ziel bei Weiterleitung oder Rufumleitung sieht.',
    'Номер, который видит внешний адресат при переводе или переадресации.',
    'El número que ve un destino externo en una transferencia o un desvío.',
  ],
  'centre.hops_max': [
    'Wie oft ein Anruf insgesamt weitergeleitet oder umgeleitet werden darf.',
    'Сколько всего переводов и переадресаций допускается для одного звонка.',
    'Cuántas veces se puede transferir o desviar una llamada en total.',
  ],
  'centre.target_ring_seconds': [
    'Wie lange es beim Ziel einer Weiterleitung oder Rückfrage klingelt.',
    'Сколько длится вызов адресата при переводе или консультации.',
    'Cuánto suena el destino de una transferencia o una consulta.',
  ],
  'centre.blind_code': [
    'Startet eine Weiterleitung ohne Rückfrage, etwa *8 oder #1.',
    'Начинает перевод без консультации, например *8 или #1.',
    'Inicia una transferencia sin consulta, como *8 o #1.',
  ],
  'centre.consult_code': ['Startet eine Weiterleitung mit Rückfrage.', 'Начинает перевод с консультацией.', 'Inicia una transferencia con consulta.'],
  'centre.transfer_prompt': [
    'Der Anrufer hört diese Ansage, bevor er weitergeleitet wird.',
    'Абонент слышит этот аудиоролик перед переводом.',
    'El llamante oye esta locución antes de la transferencia.',
  ],
  'centre.callback_digits_min': [
    'Kürzere Anrufernummern werden nicht zurückgerufen.',
    'На более короткие номера обратный звонок невозможен.',
    'No se devuelven llamadas a números más cortos.',
  ],
  'centre.egress_deny': [
    'An diese IP-Adressen oder CIDR-Blöcke gehen weder SIP-Nachrichten noch Audio.',
    'На эти IP-адреса и блоки CIDR не отправляются ни сообщения SIP, ни звук.',
    'No se envían mensajes SIP ni audio a estas direcciones IP o bloques CIDR.',
  ],
  'centre.egress_allow': [
    'IP-Adressen, CIDR-Blöcke oder Hostnamen (nur HTTP). Jeder Eintrag sperrt alle übrigen Ziele für HTTP-Abfragen und SSO, eine Adresse oder ein Block auch für Anrufe. Erlaubte Adressen haben Vorrang vor gesperrten, Hostnamen nicht.',
    'IP-адреса, блоки CIDR или имена хостов (только HTTP). Любая запись запрещает HTTP-запросы и SSO на прочие адреса, а адрес или блок — ещё и звонки. Разрешённые адреса важнее запрещённых, имена хостов — нет.',
    'Direcciones IP, bloques CIDR o nombres de host (solo HTTP). Cualquier entrada bloquea los demás destinos para las consultas HTTP y el SSO; una dirección o un bloque, también para las llamadas. Las direcciones permitidas prevalecen sobre las bloqueadas, pero los nombres de host no.',
  ],
  'centre.names': [
    'Namen und Adressen, unter denen Telefone die SIP-Gateways erreichen. Weiterleitungen dorthin bleiben im Cluster.',
    'Имена и адреса, по которым телефоны обращаются к шлюзам SIP. Переводы на них остаются внутри кластера.',
    'Los nombres y direcciones con los que los teléfonos llegan a los gateways SIP. Las transferencias a ellos se quedan en el clúster.',
  ],
  'centre.messages_days': [
    'Nach so vielen Tagen werden Voicemails gelöscht.',
    'Через столько дней голосовые сообщения удаляются.',
    'Tras estos días se eliminan los mensajes de voz.',
  ],
  'centre.screen_pop': [
    'Öffnet sich bei jedem Anruf, sofern alle Platzhalter einen Wert haben: {caller}, {number}, {agent} oder Variablen.',
    'Открывается при каждом звонке, если у всех подстановок есть значения: {caller}, {number}, {agent} или переменные.',
    'Se abre con cada llamada si todos los marcadores tienen valor: {caller}, {number}, {agent} o variables.',
  ],
  'centre.offline_logout_seconds': [
    'Gilt für Agenten, deren Browser so lange getrennt ist und die kein anderes Telefon haben.',
    'Действует, если браузер оператора не в сети столько времени, а другого телефона у него нет.',
    'Se aplica a los agentes cuyo navegador lleva este tiempo sin conexión y que no tienen otro teléfono.',
  ],
  'centre.history_retention_days': [
    'Ohne Angabe unbegrenzt. Nur Administratoren können dies ändern.',
    'Если пусто — бессрочно. Меняет только администратор.',
    'Si se omite, sin límite. Solo los administradores pueden cambiarlo.',
  ],
  'centre.recording_minimum_retention_days': [
    'So lange lassen sich Aufzeichnungen nicht löschen, auch nicht auf Antrag der Person. Nur Administratoren können dies ändern.',
    'В течение этого срока записи нельзя удалить, даже по запросу клиента. Меняет только администратор.',
    'Durante este tiempo no se pueden eliminar las grabaciones, ni siquiera a petición del interesado. Solo los administradores pueden cambiarlo.',
  ],
  'centre.service_level_short_abandons': [
    'Wie kurze Abbrüche im Servicelevel zählen. Standardmäßig zählen sie nicht.',
    'Как короткие отказы учитываются в уровне обслуживания. По умолчанию они не учитываются.',
    'Cómo cuentan los abandonos cortos en el nivel de servicio. De forma predeterminada, no cuentan.',
  ],
  'centre.service_level_overflow': [
    'Wie ein Überlauf im Servicelevel der verlassenen Warteschlange zählt. Standardmäßig senkt er ihn nur, wenn die Zielzeit schon überschritten war.',
    'Как переполнение учитывается в уровне обслуживания покинутой очереди. По умолчанию оно снижает его, только если порог уже превышен.',
    'Cómo cuenta un desborde en el nivel de servicio de la cola de origen. De forma predeterminada, solo lo reduce si ya se había superado el tiempo objetivo.',
  ],
  'centre.service_level_voicemail': [
    'Wie Anrufe zählen, die eine geöffnete Warteschlange zur Voicemail schickt. Standardmäßig senken sie den Servicelevel.',
    'Как учитываются звонки, которые открытая очередь направляет в голосовую почту. По умолчанию они снижают уровень обслуживания.',
    'Cómo cuentan las llamadas que una cola abierta envía al buzón de voz. De forma predeterminada, reducen el nivel de servicio.',
  ],
  'centre.service_level_callbacks': [
    'Wie Rückrufwünsche zählen. Standardmäßig senken sie den Servicelevel nur, wenn die Zielzeit schon überschritten war.',
    'Как учитываются запросы обратного звонка. По умолчанию они снижают уровень обслуживания, только если порог уже превышен.',
    'Cómo cuentan las solicitudes de devolución de llamada. De forma predeterminada, solo reducen el nivel de servicio si ya se había superado el tiempo objetivo.',
  ],
  'centre.recording_format': [
    'Opus komprimiert die Aufzeichnungen. Das Originalformat speichert G.711-Anrufe unverändert als WAV, mit weniger Rechenzeit und mehrfachem Speicherbedarf.',
    'Opus сжимает записи. Исходный формат сохраняет звонки G.711 без изменений в WAV: меньше нагрузка на процессор, но в несколько раз больше места.',
    'Opus comprime las grabaciones. El códec original guarda las llamadas G.711 sin cambios como WAV, con menos uso de CPU y varias veces más espacio.',
  ],
  'centre.recording_retention_grace_days': [
    'Eine kürzere Frist gilt erst nach so vielen Tagen und lässt sich bis dahin zurücknehmen. Nur Administratoren können dies ändern.',
    'Более короткий срок вступает в силу через столько дней, и до тех пор его можно отменить. Меняет только администратор.',
    'Un plazo más corto solo se aplica tras estos días, y hasta entonces se puede deshacer. Solo los administradores pueden cambiarlo.',
  ],
  'centre.alert_resolve_seconds': [
    'So lange muss ein Wert normal bleiben. Erreicht er die Schwelle früher wieder, läuft derselbe Alarm ohne neue Meldung weiter.',
    'Столько времени значение должно оставаться в норме. Если оно раньше вернётся к порогу, продолжится то же оповещение без нового письма.',
    'Cuánto tiempo debe mantenerse normal un valor. Si vuelve a alcanzar el umbral antes, continúa la misma alerta sin un aviso nuevo.',
  ],
  'centre.alert_mail_interval_seconds': [
    'Gilt je Adresse. Die Ereignisse dazwischen werden in der nächsten E-Mail zusammengefasst.',
    'Действует для каждого адреса. События за это время объединяются в следующем письме.',
    'Se aplica por dirección. Los eventos intermedios se resumen en el correo siguiente.',
  ],
  'centre.show_monitoring': [
    'Agenten sehen, welche Supervisoren ihr Gespräch mithören.',
    'Операторы видят, кто из супервизоров слушает их разговор.',
    'Los agentes ven qué supervisores escuchan su llamada.',
  ],
  'centre.restrict_transfers': [
    'Agenten dürfen Anrufe nur an externe Nummern weiterleiten oder dort rückfragen, die sie auch wählen dürfen. Notrufnummern sind immer erlaubt.',
    'Операторы могут переводить звонки и консультироваться только по тем внешним номерам, которые им разрешено набирать. Экстренные номера разрешены всегда.',
    'Los agentes solo pueden transferir o consultar a los números externos que tienen permiso para marcar. Los números de emergencia siempre se permiten.',
  ],
  'centre.external_call_minutes_max': [
    'Danach werden Anrufe an externe Teilnehmer beendet. Ohne Angabe unbegrenzt. Gilt nicht für Notrufe, Kampagnen und Rückrufe.',
    'После этого звонок внешнему абоненту завершается. По умолчанию без ограничения. Не действует для экстренных вызовов, кампаний и обратных звонков.',
    'Después finalizan las llamadas a interlocutores externos. Si se omite, sin límite. No se aplica a las llamadas de emergencia, las campañas ni las devoluciones de llamada.',
  ],
  'centre.external_parties_max': [
    'So viele externe Teilnehmer, die ein Agent gewählt, hinzugezogen oder als Weiterleitungsziel genutzt hat, dürfen gleichzeitig verbunden sein.',
    'Столько внешних абонентов, которым оператор позвонил или перевёл звонки, могут быть на линии одновременно.',
    'Cuántos interlocutores externos a los que un agente llamó, consultó o transfirió pueden estar conectados a la vez.',
  ],
  'centre.transfer_failed': [
    'Das Ersatzziel, wenn der weiterleitende Agent nicht mehr frei ist und der Anruf in keine Warteschlange zurückkehren kann.',
    'Резервное направление, если переводивший оператор уже не свободен и нет очереди, в которую можно вернуть звонок.',
    'El destino alternativo si el agente que transfiere ya no está libre y la llamada no puede volver a ninguna cola.',
  ],
  'centre.recording': [
    'Gilt, wenn Rufnummer, Warteschlange und Agenten keine Richtlinie haben. „Nie“ und „Verpflichtend“ gelten immer.',
    'Действует, если у номера, очереди и операторов нет своего правила. «Никогда» и «Обязательно» действуют всегда.',
    'Se aplica si el número, la cola y los agentes no tienen una política. «Nunca» y «Obligatoria» se aplican siempre.',
  ],
  'centre.codes': [
    'Ersetzen alle Standardcodes. Kein Code darf der Anfang eines anderen sein.',
    'Заменяют все стандартные коды. Один код не может быть началом другого.',
    'Reemplazan todos los códigos predeterminados. Ningún código puede ser el comienzo de otro.',
  ],
  'centre.callback_allow': [
    '„national“ erlaubt alle Inlandsnummern. Ohne Angabe sind alle außer Mehrwert- und Satellitennummern erlaubt.',
    '«national» разрешает все номера по стране. Если пусто, разрешены все, кроме платных и спутниковых.',
    '«national» permite todos los números nacionales. Si se omite, se permiten todos salvo los de tarifa especial y los satelitales.',
  ],
  'centre.callback_allow_premium': [
    'Vorwahlen von Mehrwert- und Satellitennummern, die zurückgerufen werden dürfen.',
    'Префиксы платных и спутниковых номеров, на которые можно перезванивать.',
    'Prefijos de números de tarifa especial y satelitales a los que se pueden devolver llamadas.',
  ],
  'centre.sso': [
    'Erlaubt die Anmeldung per SSO zusätzlich zum Passwort. Nur Administratoren können dies ändern.',
    'Разрешает вход через SSO наряду с паролем. Меняет только администратор.',
    'Permite iniciar sesión con SSO además de con contraseña. Solo los administradores pueden cambiarlo.',
  ],

  'single-sign-on.issuer': [
    'Genau wie im Discovery-Dokument des Anbieters. Außer bei Loopback-Adressen ist HTTPS erforderlich.',
    'В точности как в документе обнаружения провайдера. HTTPS обязателен, кроме адресов loopback.',
    'Exactamente como en el documento de descubrimiento del proveedor. Requiere HTTPS, salvo en direcciones de loopback.',
  ],
  'single-sign-on.client': [
    'Die OIDC-Client-ID, unter der Cordboard beim Anbieter registriert ist.',
    'ID клиента OIDC, под которым Cordboard зарегистрирован у провайдера.',
    'El ID de cliente de OIDC con el que Cordboard está registrado en el proveedor.',
  ],
  'single-sign-on.discovery_url': [
    'Nur nötig, wenn sie von der Issuer-URL mit /.well-known/openid-configuration abweicht.',
    'Нужен, только если отличается от URL издателя с /.well-known/openid-configuration.',
    'Solo es necesaria si difiere de la URL del emisor seguida de /.well-known/openid-configuration.',
  ],
  'single-sign-on.title': [
    'Der Name auf der Anmeldeschaltfläche. Ohne Angabe der Hostname des Issuers.',
    'Название на кнопке входа. Если пусто — имя хоста издателя.',
    'El nombre en el botón de inicio de sesión. Si se omite, el nombre de host del emisor.',
  ],
  'single-sign-on.secret': [
    'Der Name des Secrets mit dem OIDC-Client-Secret. Für einen öffentlichen Client leer lassen.',
    'Имя, под которым сохранён секрет клиента OIDC. Для публичного клиента оставьте пустым.',
    'El nombre del secreto que contiene el secreto de cliente de OIDC. Déjelo vacío para un cliente público.',
  ],
  'single-sign-on.claim': [
    'Der OIDC-Claim, der den Namen des Benutzers enthält.',
    'Утверждение OIDC, которое содержит имя пользователя.',
    'El claim de OIDC que contiene el nombre del usuario.',
  ],
  'single-sign-on.domain': [
    'Die E-Mail-Domain der Benutzer. Erforderlich, wenn der Claim eine E-Mail-Adresse ist. Vor dem @ muss der Benutzername stehen.',
    'Почтовый домен пользователей. Обязателен, если утверждение — адрес эл. почты. Перед @ должно стоять имя пользователя.',
    'El dominio de correo de los usuarios. Obligatorio si el claim es una dirección de correo. El nombre de usuario debe preceder a la @.',
  ],
  'single-sign-on.trust_email': [
    'Nur aktivieren, wenn Benutzer ihre E-Mail-Adresse beim Anbieter nicht selbst wählen können.',
    'Включайте, только если пользователи не могут сами выбирать адрес эл. почты у провайдера.',
    'Actívelo solo si los usuarios no pueden elegir su propia dirección de correo en el proveedor.',
  ],

  'trunk.prefixes': [
    'Nummern mit diesen Vorwahlen (wie gewählt oder in E.164) gehen über diesen Trunk. Ohne Angabe alle.',
    'Через транк вызываются номера с этими префиксами (как набрано или в E.164). Если пусто — любые.',
    'Los números con estos prefijos (tal como se marcan o en E.164) salen por esta troncal. Si se omite, todos.',
  ],
  'trunk.login': [
    'Die Zugangsdaten für die SIP-Authentifizierung beim Anbieter.',
    'Учётные данные для аутентификации SIP у провайдера.',
    'Las credenciales para la autenticación SIP ante el proveedor.',
  ],
  'trunk.registration': [
    'Registriert den Trunk beim Anbieter. Andernfalls muss dieser den Cluster an der IP-Adresse erkennen.',
    'Регистрирует транк у провайдера. Иначе провайдер должен определять кластер по IP-адресу.',
    'Registra la troncal en el proveedor. De lo contrario, este debe reconocer el clúster por su dirección IP.',
  ],
  'trunk.codecs': [
    'In bevorzugter Reihenfolge. Ohne Angabe G.711 µ-law und A-law.',
    'В порядке предпочтения. Если пусто — G.711 µ-law и A-law.',
    'En orden de preferencia. Si se omite, G.711 µ-law y A-law.',
  ],
  'trunk.country': [
    'Ein Code wie DE, um eingehende nationale Nummern zu deuten. Ohne Angabe das Land des Mandanten „main“.',
    'Код страны, например RU, для разбора входящих национальных номеров. Если пусто — страна арендатора «main».',
    'Un código como MX, para interpretar los números nacionales entrantes. Si se omite, el país de la organización «main».',
  ],
  'trunk.priority': [
    'Für ausgehende Anrufe wird der Trunk mit dem niedrigsten Wert zuerst versucht.',
    'Для исходящих звонков сначала выбирается транк с наименьшим значением.',
    'Para las llamadas salientes se prueba primero la troncal con el valor más bajo.',
  ],
  'trunk.weight': [
    'Der Anteil an ausgehenden Anrufen unter Trunks gleicher Priorität.',
    'Доля исходящих звонков среди транков с равным приоритетом.',
    'La proporción de llamadas salientes entre troncales de igual prioridad.',
  ],
  'trunk.calls_max': [
    'Ein- und ausgehende Anrufe je Gateway. Ohne Angabe unbegrenzt.',
    'Входящие и исходящие звонки на один шлюз. Если пусто — без ограничения.',
    'Llamadas entrantes y salientes por gateway. Si se omite, sin límite.',
  ],
  'trunk.calls_per_second_max': [
    'Neue ein- und ausgehende Anrufe je Gateway. Ohne Angabe unbegrenzt.',
    'Новые входящие и исходящие звонки на один шлюз. Если пусто — без ограничения.',
    'Llamadas nuevas, entrantes y salientes, por gateway. Si se omite, sin límite.',
  ],
  'trunk.options_seconds': [
    'In diesem Abstand wird jeder Server mit SIP OPTIONS geprüft.',
    'С этим интервалом каждый сервер проверяется запросом SIP OPTIONS.',
    'Cada servidor se comprueba con SIP OPTIONS con este intervalo.',
  ],
  'trunk.assert_identity': [
    'Sendet den Header (RFC 3325) bei ausgehenden Anrufen und vertraut ihm bei eingehenden.',
    'Заголовок (RFC 3325) отправляется в исходящих звонках и считается достоверным во входящих.',
    'Envía el encabezado (RFC 3325) en las llamadas salientes y confía en él en las entrantes.',
  ],
  'trunk.diversion': [
    'Sendet Diversion (RFC 5806) zusätzlich zu History-Info.',
    'Отправляет Diversion (RFC 5806) в дополнение к History-Info.',
    'Envía Diversion (RFC 5806) además de History-Info.',
  ],
  'trunk.domain': [
    'Die Domain in From-Header und Request-URI ausgehender Anrufe. Ohne Angabe der jeweilige SIP-Server. Beim Fortsetzen eines Anrufs gilt ein TLS-Zertifikat für diesen Namen.',
    'Домен в заголовке From и Request-URI исходящих звонков. Если пусто — вызываемый сервер SIP. При продолжении звонка принимается TLS-сертификат на это имя.',
    'El dominio del encabezado From y de la Request-URI en las llamadas salientes. Si se omite, el servidor SIP correspondiente. Al reanudar una llamada, se acepta un certificado TLS para este nombre.',
  ],
  'trunk.srtp': ['Ob Gespräche über diesen Trunk verschlüsselt werden.', 'Шифруется ли звук в этом транке.', 'Si se cifran las llamadas por esta troncal.'],
  'trunk.numbers': [
    'In diesem Format erhält der Anbieter die gewählte und die angezeigte Nummer.',
    'В этом формате провайдер получает набранный номер и номер звонящего.',
    'El formato en el que el proveedor recibe el número marcado y el ID de llamante.',
  ],
  'trunk.dtmf_mode': [
    'Wie DTMF gesendet wird und ob Inband-Töne erkannt werden. RFC 4733 und SIP INFO werden immer angenommen.',
    'Как передаётся DTMF и распознаются ли тоны в звуке. RFC 4733 и SIP INFO принимаются всегда.',
    'Cómo se envía el DTMF y si se detectan los tonos en banda. RFC 4733 y SIP INFO se aceptan siempre.',
  ],
  'trunk.inbound_e164': [
    'Für Anbieter, die Nummern wie 4930123456 senden. Nummern mit führender 0 werden weiter als gewählte Nummern gedeutet.',
    'Для провайдеров, которые передают номера вида 74951234567. Номера с 0 в начале по-прежнему разбираются как набранные.',
    'Para proveedores que envían números como 4930123456. Los que empiezan por 0 se siguen interpretando como números marcados.',
  ],
  'trunk.from_user': [
    'Gilt für ausgehende Anrufe. Ohne Angabe die angezeigte Rufnummer.',
    'Действует для исходящих звонков. По умолчанию номер звонящего.',
    'Se aplica a las llamadas salientes. Si se omite, el ID de llamante.',
  ],
  'trunk.preferred_identity': [
    'Sendet die Rufnummer bei ausgehenden Anrufen in diesem Header (RFC 3325).',
    'При исходящих звонках номер передаётся в этом заголовке (RFC 3325).',
    'Envía el número en este encabezado (RFC 3325) en las llamadas salientes.',
  ],
  'trunk.user_phone': [
    'Ergänzt die SIP-Adressen von Rufnummern bei ausgehenden Anrufen.',
    'Дополняет SIP-адреса телефонных номеров при исходящих звонках.',
    'Se agrega a las direcciones SIP de los números de teléfono en las llamadas salientes.',
  ],
  'trunk.account_header': [
    'Dieser Header, etwa X-Telnyx-Username, enthält bei jedem ausgehenden Anruf den Benutzernamen.',
    'В этом заголовке, например X-Telnyx-Username, при каждом исходящем звонке передаётся имя пользователя.',
    'Este encabezado, como X-Telnyx-Username, lleva el nombre de usuario en cada llamada saliente.',
  ],
  'trunk.agent_domain': [
    'Für Telefone, die Cordboard über dieselben Adressen erreichen. Ein Anruf mit dieser Domain im From-Header muss sich als Agent authentifizieren.',
    'Для телефонов, которые обращаются к Cordboard с тех же адресов. Звонок с этим доменом в заголовке From должен пройти аутентификацию как оператор.',
    'Para teléfonos que llegan a Cordboard desde las mismas direcciones. Una llamada con este dominio en el encabezado From debe autenticarse como agente.',
  ],
  'trunk.accept_headers': [
    'Diese Header eines INVITE oder REFER werden zu Anrufvariablen. Andere werden nicht gelesen.',
    'Эти заголовки INVITE или REFER становятся переменными звонка. Остальные не читаются.',
    'Estos encabezados de un INVITE o REFER se convierten en variables de la llamada. Los demás no se leen.',
  ],
  'trunk.send_headers': [
    'Diese Header übermitteln Anrufvariablen an den Trunk. Andere Variablen werden nicht gesendet.',
    'В этих заголовках транку передаются переменные звонка. Остальные переменные не отправляются.',
    'Estos encabezados transmiten variables de la llamada a la troncal. Las demás variables no se envían.',
  ],
  'trunk.transfer': [
    'Wie ein Anruf von diesem Trunk an eine Nummer desselben Trunks weitergeleitet wird.',
    'Как звонок из этого транка переводится на номер того же транка.',
    'Cómo se transfiere una llamada de esta troncal a un número de la misma troncal.',
  ],
  'trunk.accept_refer': [
    'Erlaubt sind nur eigene Rufnummern, Nebenstellen und Warteschlangen des Mandanten.',
    'Допускаются только собственные номера, внутренние номера и очереди арендатора.',
    'Solo se permiten los números, extensiones y colas de la propia organización.',
  ],

  'site.street': ['Ohne Hausnummer.', 'Без номера дома.', 'Sin el número del edificio.'],
  'site.house_number': ['Die Nummer des Gebäudes.', 'Номер здания.', 'El número del edificio.'],
  'site.floor': ['Die Etage, auf der die Agenten arbeiten.', 'Этаж, на котором работают операторы.', 'El piso en el que trabajan los agentes.'],
  'site.room': [
    'Was im Gebäude sonst zum Agenten führt, etwa „Ostflügel“.',
    'Что ещё поможет найти оператора в здании, например «офис 400».',
    'Otros datos para encontrar al agente en el edificio, como «Ala este».',
  ],
  'site.city': ['Die Stadt oder Gemeinde.', 'Город или населённый пункт.', 'La ciudad o el municipio.'],
  'site.state': ['Bundesland, Bundesstaat oder Provinz, etwa IL.', 'Штат, провинция или регион, например IL.', 'El estado, la provincia o la región, como IL.'],
  'site.postal_code': ['Die Postleitzahl der Adresse.', 'Почтовый индекс адреса.', 'El código postal de la dirección.'],
  'site.notify': [
    'Diese Adressen, etwa die des Empfangs, erfahren von jedem Notruf an diesem Standort.',
    'На эти адреса, например адрес охраны, сообщается о каждом экстренном вызове с площадки.',
    'Estas direcciones, como la de recepción, reciben un aviso de cada llamada de emergencia en esta sede.',
  ],

  'destination.sip': ['Der Host muss eine IP-Adresse sein.', 'Хост должен быть IP-адресом.', 'El host debe ser una dirección IP.'],

  'trunk-host.priority': [
    'Der Server mit dem niedrigsten Wert wird zuerst versucht. Ohne Angabe 1.',
    'Сначала выбирается сервер с наименьшим значением. Если пусто — 1.',
    'Se prueba primero el servidor con el valor más bajo. Si se omite, 1.',
  ],
  'trunk-host.weight': [
    'Der Anteil an Anrufen unter Servern gleicher Priorität. Ohne Angabe 1.',
    'Доля звонков среди серверов с равным приоритетом. Если пусто — 1.',
    'La proporción de llamadas entre servidores de igual prioridad. Si se omite, 1.',
  ],

  'trunk-login.user': [
    'Der Benutzername für die Authentifizierung beim Anbieter.',
    'Логин для аутентификации у провайдера.',
    'El nombre de usuario para autenticarse ante el proveedor.',
  ],
  'trunk-login.ha1_md5': [
    'Der MD5-Hash (HA1), den „cordctl get“ statt des Passworts ausgibt.',
    'Хеш MD5 (HA1), который «cordctl get» выводит вместо пароля.',
    'El hash MD5 (HA1) que «cordctl get» muestra en lugar de la contraseña.',
  ],
  'trunk-login.ha1_sha256': [
    'Der SHA-256-Hash (HA1), den „cordctl get“ statt des Passworts ausgibt.',
    'Хеш SHA-256 (HA1), который «cordctl get» выводит вместо пароля.',
    'El hash SHA-256 (HA1) que «cordctl get» muestra en lugar de la contraseña.',
  ],

  'trunk-registration.aor': ['Im Format sip:USER@DOMAIN.', 'В формате sip:USER@DOMAIN.', 'Con el formato sip:USER@DOMAIN.'],
  'trunk-registration.expires_seconds': [
    'Die beim Anbieter angefragte Gültigkeit der Registrierung.',
    'Срок регистрации, который запрашивается у провайдера.',
    'La vigencia del registro que se solicita al proveedor.',
  ],

  'webhook.timeout_seconds': [
    'Kommt in dieser Zeit keine Antwort, gilt der Versuch als fehlgeschlagen.',
    'Если за это время нет ответа, попытка считается неудачной.',
    'Si no llega una respuesta en este tiempo, el intento cuenta como fallido.',
  ],
  'webhook.concurrency_max': [
    'Die Anzahl beginnt bei höchstens 16 und steigt bis zu diesem Wert, solange die Anfragen gelingen.',
    'Сначала запросов не больше 16. Пока они успешны, их число растёт до этого значения.',
    'La cantidad empieza en 16 como máximo y sube hasta este valor mientras las solicitudes tengan éxito.',
  ],
};
