// The texts of the guided setup.
import type { RefusedCall } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';

export const stepTitles = defineMessages({
  location: ['Country and time zone', 'Land und Zeitzone', 'Страна и часовой пояс', 'País y zona horaria'],
  trunk: ['SIP trunk', 'SIP-Trunk', 'SIP-транк', 'Troncal SIP'],
  number: ['Phone number', 'Rufnummer', 'Номер телефона', 'Número de teléfono'],
  hours: ['Business hours', 'Öffnungszeiten', 'Часы работы', 'Horario de atención'],
  queue: ['Queue', 'Warteschlange', 'Очередь', 'Cola'],
  users: ['Agents', 'Agenten', 'Операторы', 'Agentes'],
  test: ['Test call', 'Testanruf', 'Тестовый звонок', 'Llamada de prueba'],
});

export const stepIntroductions = defineMessages({
  location: [
    'Seven steps lead to your first answered call. Each is saved at once, so you can stop and continue later.',
    'Sieben Schritte führen zu Ihrem ersten angenommenen Anruf. Jeder wird sofort gespeichert, sodass Sie später fortfahren können.',
    'Семь шагов приведут к первому принятому звонку. Каждый шаг сохраняется сразу, поэтому продолжить можно позже.',
    'Siete pasos llevan a su primera llamada atendida. Cada uno se guarda de inmediato, así que puede parar y continuar más tarde.',
  ],
  trunk: [
    'A SIP trunk connects the centre to your telephone carrier.',
    'Ein SIP-Trunk verbindet das Center mit Ihrem Telefonanbieter.',
    'SIP-транк соединяет центр с вашим провайдером телефонии.',
    'Una troncal SIP conecta el centro con su proveedor de telefonía.',
  ],
  number: [
    'Enter the number that customers dial, with its area code.',
    'Geben Sie die Nummer, die Kunden wählen, mit Vorwahl ein.',
    'Введите номер, который набирают клиенты, с кодом города.',
    'Escriba el número que marcan los clientes, con su código de área.',
  ],
  hours: [
    'Callers wait for an agent only during these hours.',
    'Nur zu diesen Zeiten warten Anrufer auf einen Agenten.',
    'Только в эти часы абоненты ждут ответа оператора.',
    'Los llamantes solo esperan a un agente durante este horario.',
  ],
  queue: [
    'Callers wait in the queue until an agent is free.',
    'Anrufer warten in der Warteschlange, bis ein Agent frei ist.',
    'Абоненты ждут в очереди, пока не освободится оператор.',
    'Los llamantes esperan en la cola hasta que un agente queda libre.',
  ],
  users: [
    'Agents answer the queue’s calls in their browser. They need only a headset.',
    'Agenten nehmen die Anrufe der Warteschlange im Browser an. Sie brauchen nur ein Headset.',
    'Операторы принимают звонки очереди в браузере. Им нужна только гарнитура.',
    'Los agentes atienden las llamadas de la cola en su navegador. Solo necesitan unos auriculares.',
  ],
  test: [
    'This page follows your call as it arrives. If the call is rejected, it tells you why.',
    'Diese Seite verfolgt Ihren Anruf. Wird er abgewiesen, nennt sie den Grund.',
    'Эта страница следит за вашим звонком. Если он отклонён, она покажет причину.',
    'Esta página sigue su llamada a medida que llega. Si se rechaza, le indica el motivo.',
  ],
});

export const t = defineMessages({
  steps: ['Steps', 'Schritte', 'Шаги', 'Pasos'],
  done: ['(done)', '(erledigt)', '(готово)', '(completado)'],
  progress: [
    (done: number, all: number) => `${done} of ${all} steps done`,
    (done: number, all: number) => `${done} von ${all} Schritten erledigt`,
    (done: number, all: number) => `Выполнено шагов: ${done} из ${all}`,
    (done: number, all: number) => `Pasos completados: ${done} de ${all}`,
  ],
  allSettings: ['All settings', 'Alle Einstellungen', 'Все настройки', 'Todos los ajustes'],
  saveAndContinue: ['Save and continue', 'Speichern und weiter', 'Сохранить и продолжить', 'Guardar y continuar'],

  ownSipPassword: [
    'You log in with your SIP password. Change it to a login password before you save, so that SIP passwords can be limited to phones.',
    'Sie melden sich mit Ihrem SIP-Passwort an. Wählen Sie vor dem Speichern ein Anmeldepasswort, damit SIP-Passwörter auf Telefone beschränkt werden können.',
    'Вы входите с паролем SIP. Перед сохранением задайте пароль для входа, чтобы пароли SIP действовали только в телефонах.',
    'Usted inicia sesión con su contraseña SIP. Cámbiela por una contraseña de acceso antes de guardar, para que las contraseñas SIP puedan limitarse a los teléfonos.',
  ],
  countryHelp: [
    'Phone numbers without a country code belong to this country.',
    'Rufnummern ohne Ländervorwahl gehören zu diesem Land.',
    'Номера без кода страны относятся к этой стране.',
    'Los números de teléfono sin código de país pertenecen a este país.',
  ],
  zoneHelp: [
    'Business hours and reports use this time zone.',
    'Öffnungszeiten und Berichte verwenden diese Zeitzone.',
    'Этот пояс используется в часах работы и отчётах.',
    'Los horarios de atención y los informes usan esta zona horaria.',
  ],
  languageHelp: [
    'Callers hear announcements in this language.',
    'Anrufer hören Ansagen in dieser Sprache.',
    'На этом языке абоненты слышат сообщения.',
    'Los llamantes oyen los anuncios en este idioma.',
  ],

  defaultTrunk: ['Carrier', 'Telefonanbieter', 'Провайдер', 'Proveedor de telefonía'],
  authentication: ['How your carrier identifies you', 'Wie Ihr Anbieter Sie erkennt', 'Как провайдер вас опознаёт', 'Cómo lo identifica su proveedor'],
  otherRealm: [
    (realm: string) => `Your carrier asks for a login in the realm “${realm}”.`,
    (realm: string) => `Ihr Anbieter verlangt eine Anmeldung im Realm „${realm}“.`,
    (realm: string) => `Провайдер требует входа с realm «${realm}».`,
    (realm: string) => `Su proveedor pide credenciales en el realm «${realm}».`,
  ],
  useRealm: ['Use this realm', 'Diesen Realm verwenden', 'Использовать этот realm', 'Usar este realm'],
  passwordAgain: [
    'Enter the password again, because the saved one works only in the previous realm.',
    'Geben Sie das Passwort erneut ein, denn das gespeicherte gilt nur im bisherigen Realm.',
    'Введите пароль ещё раз: сохранённый действует только с прежним realm.',
    'Vuelva a escribir la contraseña, porque la guardada solo funciona en el realm anterior.',
  ],
  byAddress: [
    'IP authentication: you have no password',
    'IP-Authentifizierung: Sie haben kein Passwort',
    'По IP-адресу: пароля у вас нет',
    'Autenticación por IP: no tiene contraseña',
  ],
  byRegistration: [
    'Registration: you have a username and a password',
    'Registrierung: Sie haben Benutzername und Passwort',
    'Регистрация: у вас есть логин и пароль',
    'Registro: tiene un nombre de usuario y una contraseña',
  ],
  giveAddresses: [
    'Ask your carrier to send calls to:',
    'Bitten Sie Ihren Anbieter, Anrufe hierhin zu senden:',
    'Попросите провайдера направлять звонки на:',
    'Pida a su proveedor que envíe las llamadas a:',
  ],
  noGateway: [
    'No gateway is running, so no call can arrive. Tell the person who installed Cordboard.',
    'Es läuft kein Gateway, daher kann kein Anruf ankommen. Informieren Sie die Person, die Cordboard installiert hat.',
    'Ни один шлюз не работает, поэтому звонки не поступают. Сообщите тому, кто устанавливал Cordboard.',
    'No hay ningún gateway en marcha, así que no puede llegar ninguna llamada. Avise a la persona que instaló Cordboard.',
  ],
  acceptsEveryone: [
    'This trunk accepts calls from every address, which is safe only for a trial on one machine. To connect a carrier, enter its SIP server and replace the addresses with the carrier’s.',
    'Dieser Trunk nimmt Anrufe von jeder Adresse an. Das ist nur für einen Test auf einem Rechner sicher. Um einen Anbieter anzubinden, tragen Sie seinen SIP-Server ein und ersetzen Sie die Adressen durch seine.',
    'Этот транк принимает звонки с любого адреса. Это безопасно только при пробном запуске на одном компьютере. Чтобы подключить провайдера, укажите его SIP-сервер и замените адреса на адреса провайдера.',
    'Esta troncal acepta llamadas de cualquier dirección, lo que solo es seguro para una prueba en una sola máquina. Para conectar un proveedor, indique su servidor SIP y reemplace las direcciones por las del proveedor.',
  ],
  noAddresses: [
    'Until you enter your carrier’s addresses, every inbound call is rejected. If you do not know them, continue: the test call will show one.',
    'Solange Sie die Adressen Ihres Anbieters nicht eintragen, wird jeder eingehende Anruf abgewiesen. Wenn Sie sie nicht kennen, fahren Sie fort: Der Testanruf zeigt eine an.',
    'Пока адреса провайдера не указаны, все входящие звонки отклоняются. Если вы их не знаете, продолжайте: тестовый звонок покажет один из них.',
    'Hasta que indique las direcciones de su proveedor, se rechazan todas las llamadas entrantes. Si no las conoce, continúe: la llamada de prueba mostrará una.',
  ],
  saveAndCheck: ['Save and check', 'Speichern und prüfen', 'Сохранить и проверить', 'Guardar y comprobar'],
  askForTrunk: [
    'Trunks are shared by all tenants, so only the operator of this Cordboard cluster can connect a carrier. Ask the operator:',
    'Trunks werden von allen Mandanten gemeinsam genutzt. Daher kann nur der Betreiber dieses Cordboard-Clusters einen Anbieter anbinden. Bitten Sie den Betreiber um Folgendes:',
    'Транки общие для всех арендаторов, поэтому подключить провайдера может только владелец этого кластера Cordboard. Попросите его:',
    'Todas las organizaciones comparten las troncales, así que solo el operador de este clúster de Cordboard puede conectar un proveedor. Pida al operador:',
  ],
  askForNumbers: [
    'To have the calls to your phone numbers delivered over a trunk. If you have your own carrier, pass on its SIP settings.',
    'Die Anrufe an Ihre Rufnummern über einen Trunk zustellen zu lassen. Wenn Sie einen eigenen Anbieter haben, geben Sie dessen SIP-Daten weiter.',
    'Направить звонки на ваши номера через транк. Если у вас свой провайдер, передайте его настройки SIP.',
    'Que las llamadas a sus números de teléfono se entreguen por una troncal. Si tiene su propio proveedor, facilite sus ajustes SIP.',
  ],
  askForFormat: [
    'To tell you these numbers as the carrier sends them. You enter one in the next step.',
    'Ihnen diese Nummern so zu nennen, wie der Anbieter sie sendet. Eine davon geben Sie im nächsten Schritt ein.',
    'Сообщить эти номера в том виде, в каком их передаёт провайдер. Один из них вы введёте на следующем шаге.',
    'Que le indique estos números tal como los envía el proveedor. Escribirá uno en el paso siguiente.',
  ],
  askForOutbound: [
    'To confirm that the trunk accepts outbound calls from these numbers, if your agents call customers.',
    'Zu bestätigen, dass der Trunk ausgehende Anrufe mit diesen Nummern annimmt, falls Ihre Agenten Kunden anrufen.',
    'Подтвердить, что транк принимает исходящие звонки с этих номеров, если ваши операторы звонят клиентам.',
    'Que confirme que la troncal acepta llamadas salientes desde estos números, si sus agentes llaman a clientes.',
  ],

  defaultQueue: ['Customer service', 'Kundenservice', 'Служба поддержки', 'Atención al cliente'],
  firstQueue: ['Queue for its calls', 'Warteschlange für die Anrufe', 'Очередь для звонков', 'Cola para sus llamadas'],
  firstQueueHelp: [
    'A queue with this name is created.',
    'Eine Warteschlange mit diesem Namen wird angelegt.',
    'Будет создана очередь с этим названием.',
    'Se crea una cola con este nombre.',
  ],
  defaultHours: ['Office hours', 'Bürozeiten', 'Рабочее время', 'Horario de oficina'],
  alwaysOpen: ['Open around the clock', 'Rund um die Uhr geöffnet', 'Круглосуточно', 'Abierto las 24 horas'],
  needsQueue: [
    'This step needs a phone number and its queue.',
    'Dieser Schritt braucht eine Rufnummer und ihre Warteschlange.',
    'Для этого шага нужны номер телефона и его очередь.',
    'Este paso necesita un número de teléfono y su cola.',
  ],
  addNumber: ['Add phone number', 'Rufnummer hinzufügen', 'Добавить номер', 'Agregar número de teléfono'],

  members: [
    (queue: string) => `Agents of “${queue}”:`,
    (queue: string) => `Agenten von „${queue}“:`,
    (queue: string) => `Операторы очереди «${queue}»:`,
    (queue: string) => `Agentes de «${queue}»:`,
  ],
  noMembers: [
    (queue: string) => `“${queue}” has no agents yet.`,
    (queue: string) => `„${queue}“ hat noch keine Agenten.`,
    (queue: string) => `В очереди «${queue}» пока нет операторов.`,
    (queue: string) => `«${queue}» aún no tiene agentes.`,
  ],
  answerMyself: [
    'I answer calls myself, for example the test call',
    'Ich nehme selbst Anrufe an, etwa den Testanruf',
    'Я тоже принимаю звонки, например тестовый',
    'Yo también atiendo llamadas, por ejemplo la de prueba',
  ],
  inviteColleague: ['Invite a colleague', 'Kollegen einladen', 'Пригласить коллегу', 'Invitar a un compañero'],
  addAndInvite: ['Add and invite', 'Hinzufügen und einladen', 'Добавить и пригласить', 'Agregar e invitar'],

  dial: ['Take your mobile phone and call', 'Rufen Sie mit Ihrem Mobiltelefon an:', 'Позвоните с мобильного телефона на', 'Tome su teléfono móvil y llame al'],
  isOpen: ['The queue is open.', 'Die Warteschlange ist geöffnet.', 'Очередь открыта.', 'La cola está abierta.'],
  isClosed: [
    'The queue is closed now, so no agent will get the call.',
    'Die Warteschlange ist gerade geschlossen, daher erhält kein Agent den Anruf.',
    'Очередь сейчас закрыта, поэтому звонок не попадёт к оператору.',
    'La cola está cerrada ahora, así que ningún agente recibirá la llamada.',
  ],
  readyCount: [
    (count: number) => `Agents who are ready: ${count}`,
    (count: number) => `Bereite Agenten: ${count}`,
    (count: number) => `Готовых операторов: ${count}`,
    (count: number) => `Agentes disponibles: ${count}`,
  ],
  nobodyReady: [
    'No agent is ready. A call waits until one is.',
    'Kein Agent ist bereit. Ein Anruf wartet so lange.',
    'Нет готовых операторов. Звонок будет ждать.',
    'No hay ningún agente disponible. La llamada espera hasta que haya uno.',
  ],
  noAgents: ['The queue has no agents.', 'Die Warteschlange hat keine Agenten.', 'В очереди нет операторов.', 'La cola no tiene agentes.'],
  callWaits: [
    'A call has arrived and is waiting in the queue.',
    'Ein Anruf ist angekommen und wartet in der Warteschlange.',
    'Звонок поступил и ждёт в очереди.',
    'Llegó una llamada y está esperando en la cola.',
  ],
  yourStatus: ['Your status:', 'Ihr Status:', 'Ваш статус:', 'Su estado:'],
  becomeReady: ['Ready', 'Bereit', 'Готов', 'Disponible'],
  noRejections: [
    'No call was rejected. If your call does not appear on this page within ten seconds, it has not reached Cordboard. Check the firewall, and ask your carrier where it sends calls.',
    'Kein Anruf wurde abgewiesen. Erscheint Ihr Anruf nicht binnen zehn Sekunden auf dieser Seite, hat er Cordboard nicht erreicht. Prüfen Sie die Firewall, und fragen Sie Ihren Anbieter, wohin er Anrufe sendet.',
    'Отклонённых звонков нет. Если звонок не появился на этой странице за десять секунд, он не дошёл до Cordboard. Проверьте межсетевой экран и узнайте у провайдера, куда он направляет звонки.',
    'No se rechazó ninguna llamada. Si la suya no aparece en esta página en diez segundos, no ha llegado a Cordboard. Revise el firewall y pregunte a su proveedor adónde envía las llamadas.',
  ],
  noRejectionsOfTenant: [
    'No call to your numbers was rejected. If your call does not appear on this page, ask the cluster’s operator, who also sees calls to unknown numbers and from unknown addresses.',
    'Kein Anruf an Ihre Nummern wurde abgewiesen. Erscheint Ihr Anruf nicht auf dieser Seite, fragen Sie den Betreiber des Clusters. Er sieht auch Anrufe an unbekannte Nummern und von unbekannten Adressen.',
    'Звонки на ваши номера не отклонялись. Если звонка нет на этой странице, обратитесь к владельцу кластера: он видит и звонки на неизвестные номера, и звонки с неизвестных адресов.',
    'No se rechazó ninguna llamada a sus números. Si la suya no aparece en esta página, consulte al operador del clúster, que también ve las llamadas a números desconocidos y desde direcciones desconocidas.',
  ],
  allRejections: ['All rejected calls', 'Alle abgewiesenen Anrufe', 'Все отклонённые звонки', 'Todas las llamadas rechazadas'],
  finished: [
    'Your centre has answered its first call.',
    'Ihr Center hat seinen ersten Anruf angenommen.',
    'Ваш центр принял первый звонок.',
    'Su centro atendió su primera llamada.',
  ],
  nextSupervisor: ['watch your queues and agents.', 'Beobachten Sie Warteschlangen und Agenten.', 'следите за очередями и операторами.', 'supervise sus colas y agentes.'],
  nextIvr: [
    'greet callers and offer them a menu.',
    'Begrüßen Sie Anrufer und bieten Sie ein Menü an.',
    'добавьте приветствие и голосовое меню.',
    'salude a los llamantes y ofrézcales un menú.',
  ],
  nextUsers: [
    'import the rest of your staff from a spreadsheet.',
    'Importieren Sie Ihr übriges Personal aus einer Tabelle.',
    'импортируйте остальных сотрудников из таблицы.',
    'importe el resto de su personal desde una hoja de cálculo.',
  ],
});

/** What to do about a rejected call, by its cause. */
export const remedies = defineMessages({
  'unknown-source': [
    ({ source }: RefusedCall) => `A call came from ${source}, which no trunk listed at that time. If that address belongs to your carrier, add it to the trunk. Otherwise ignore the call.`,
    ({ source }: RefusedCall) => `Ein Anruf kam von ${source}, das zu dieser Zeit kein Trunk aufführte. Gehört die Adresse Ihrem Anbieter, tragen Sie sie im Trunk ein. Andernfalls ignorieren Sie den Anruf.`,
    ({ source }: RefusedCall) => `Звонок пришёл с адреса ${source}, которого тогда не было ни в одном транке. Если это адрес вашего провайдера, добавьте его в транк. Иначе не обращайте на звонок внимания.`,
    ({ source }: RefusedCall) => `Llegó una llamada desde ${source}, que no figuraba en ninguna troncal en ese momento. Si esa dirección es de su proveedor, agréguela a la troncal. De lo contrario, ignore la llamada.`,
  ],
  'unknown-number': [
    ({ number }: RefusedCall) => `The carrier sent a call to ${number}, which was not one of your phone numbers at that time. Add the number exactly like this.`,
    ({ number }: RefusedCall) => `Der Anbieter hat einen Anruf an ${number} gesendet, was zu dieser Zeit keine Ihrer Rufnummern war. Fügen Sie die Nummer genau so hinzu.`,
    ({ number }: RefusedCall) => `Провайдер передал звонок на ${number}, но такого номера у вас тогда не было. Добавьте номер именно в таком виде.`,
    ({ number }: RefusedCall) => `El proveedor envió una llamada al ${number}, que no era uno de sus números de teléfono en ese momento. Agregue el número exactamente así.`,
  ],
  'queue-closed': [
    () => `The call came outside business hours.`,
    () => `Der Anruf kam außerhalb der Öffnungszeiten.`,
    () => `Звонок поступил в нерабочее время.`,
    () => 'La llamada llegó fuera del horario de atención.',
  ],
  media: [
    () => `The carrier and the trunk have no codec in common, or disagree about encryption (SRTP). Compare these settings of the trunk with your carrier’s.`,
    () => `Anbieter und Trunk haben keinen gemeinsamen Codec oder erwarten eine andere Verschlüsselung (SRTP). Vergleichen Sie diese Einstellungen des Trunks mit denen Ihres Anbieters.`,
    () => `У провайдера и транка нет общего кодека или не совпадают настройки шифрования (SRTP). Сверьте эти настройки транка с данными провайдера.`,
    () => 'El proveedor y la troncal no tienen ningún códec en común, o no coinciden en el cifrado (SRTP). Compare estos ajustes de la troncal con los de su proveedor.',
  ],
});
