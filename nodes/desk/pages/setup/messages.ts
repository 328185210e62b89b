// The texts of the guided setup.
import type { RefusedCall } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';

export const stepTitles = defineMessages({
  location: ['Country and time zone', 'Land und Zeitzone', 'Страна и часовой пояс'],
  trunk: ['SIP trunk', 'SIP-Trunk', 'SIP-транк'],
  number: ['Phone number', 'Rufnummer', 'Номер телефона'],
  hours: ['Business hours', 'Öffnungszeiten', 'Часы работы'],
  queue: ['Queue', 'Warteschlange', 'Очередь'],
  users: ['Agents', 'Agenten', 'Операторы'],
  test: ['Test call', 'Testanruf', 'Тестовый звонок'],
});

export const stepIntroductions = defineMessages({
  location: [
    'Seven steps lead to your first answered call. Each is saved at once, so you can stop and continue later.',
    'Sieben Schritte führen zu Ihrem ersten angenommenen Anruf. Jeder wird sofort gespeichert, sodass Sie später fortfahren können.',
    'Семь шагов приведут к первому принятому звонку. Каждый шаг сохраняется сразу, поэтому продолжить можно позже.',
  ],
  trunk: [
    'A SIP trunk connects the centre to your telephone carrier.',
    'Ein SIP-Trunk verbindet das Center mit Ihrem Telefonanbieter.',
    'SIP-транк соединяет центр с вашим провайдером телефонии.',
  ],
  number: [
    'Enter the number that customers dial, with its area code.',
    'Geben Sie die Nummer, die Kunden wählen, mit Vorwahl ein.',
    'Введите номер, который набирают клиенты, с кодом города.',
  ],
  hours: [
    'Callers wait for an agent only during these hours.',
    'Nur zu diesen Zeiten warten Anrufer auf einen Agenten.',
    'Только в эти часы абоненты ждут ответа оператора.',
  ],
  queue: [
    'Callers wait in the queue until an agent is free.',
    'Anrufer warten in der Warteschlange, bis ein Agent frei ist.',
    'Абоненты ждут в очереди, пока не освободится оператор.',
  ],
  users: [
    'Agents answer the queue’s calls in their browser. They need only a headset.',
    'Agenten nehmen die Anrufe der Warteschlange im Browser an. Sie brauchen nur ein Headset.',
    'Операторы принимают звонки очереди в браузере. Им нужна только гарнитура.',
  ],
  test: [
    'This page follows your call as it arrives. If the call is rejected, it tells you why.',
    'Diese Seite verfolgt Ihren Anruf. Wird er abgewiesen, nennt sie den Grund.',
    'Эта страница следит за вашим звонком. Если он отклонён, она покажет причину.',
  ],
});

export const t = defineMessages({
  steps: ['Steps', 'Schritte', 'Шаги'],
  done: ['(done)', '(erledigt)', '(готово)'],
  progress: [
    (done: number, all: number) => `${done} of ${all} steps done`,
    (done: number, all: number) => `${done} von ${all} Schritten erledigt`,
    (done: number, all: number) => `Выполнено шагов: ${done} из ${all}`,
  ],
  allSettings: ['All settings', 'Alle Einstellungen', 'Все настройки'],
  saveAndContinue: ['Save and continue', 'Speichern und weiter', 'Сохранить и продолжить'],

  ownSipPassword: [
    'You log in with your SIP password. Change it to a login password before you save, so that SIP passwords can be limited to phones.',
    'Sie melden sich mit Ihrem SIP-Passwort an. Wählen Sie vor dem Speichern ein Anmeldepasswort, damit SIP-Passwörter auf Telefone beschränkt werden können.',
    'Вы входите с паролем SIP. Перед сохранением задайте пароль для входа, чтобы пароли SIP действовали только в телефонах.',
  ],
  countryHelp: [
    'Phone numbers without a country code belong to this country.',
    'Rufnummern ohne Ländervorwahl gehören zu diesem Land.',
    'Номера без кода страны относятся к этой стране.',
  ],
  zoneHelp: ['Business hours and reports use this time zone.', 'Öffnungszeiten und Berichte verwenden diese Zeitzone.', 'Этот пояс используется в часах работы и отчётах.'],
  languageHelp: ['Callers hear announcements in this language.', 'Anrufer hören Ansagen in dieser Sprache.', 'На этом языке абоненты слышат сообщения.'],

  defaultTrunk: ['Carrier', 'Telefonanbieter', 'Провайдер'],
  authentication: ['How your carrier identifies you', 'Wie Ihr Anbieter Sie erkennt', 'Как провайдер вас опознаёт'],
  otherRealm: [
    (realm: string) => `Your carrier asks for a login in the realm “${realm}”.`,
    (realm: string) => `Ihr Anbieter verlangt eine Anmeldung im Realm „${realm}“.`,
    (realm: string) => `Провайдер требует входа с realm «${realm}».`,
  ],
  useRealm: ['Use this realm', 'Diesen Realm verwenden', 'Использовать этот realm'],
  passwordAgain: [
    'Enter the password again, because the saved one works only in the previous realm.',
    'Geben Sie das Passwort erneut ein, denn das gespeicherte gilt nur im bisherigen Realm.',
    'Введите пароль ещё раз: сохранённый действует только с прежним realm.',
  ],
  byAddress: ['IP authentication: you have no password', 'IP-Authentifizierung: Sie haben kein Passwort', 'По IP-адресу: пароля у вас нет'],
  byRegistration: ['Registration: you have a username and a password', 'Registrierung: Sie haben Benutzername und Passwort', 'Регистрация: у вас есть логин и пароль'],
  giveAddresses: ['Ask your carrier to send calls to:', 'Bitten Sie Ihren Anbieter, Anrufe hierhin zu senden:', 'Попросите провайдера направлять звонки на:'],
  noGateway: [
    'No gateway is running, so no call can arrive. Tell the person who installed Cordboard.',
    'Es läuft kein Gateway, daher kann kein Anruf ankommen. Informieren Sie die Person, die Cordboard installiert hat.',
    'Ни один шлюз не работает, поэтому звонки не поступают. Сообщите тому, кто устанавливал Cordboard.',
  ],
  acceptsEveryone: [
    'This trunk accepts calls from every address, which is safe only for a trial on one machine. To connect a carrier, enter its SIP server and replace the addresses with the carrier’s.',
    'Dieser Trunk nimmt Anrufe von jeder Adresse an. Das ist nur für einen Test auf einem Rechner sicher. Um einen Anbieter anzubinden, tragen Sie seinen SIP-Server ein und ersetzen Sie die Adressen durch seine.',
    'Этот транк принимает звонки с любого адреса. Это безопасно только при пробном запуске на одном компьютере. Чтобы подключить провайдера, укажите его SIP-сервер и замените адреса на адреса провайдера.',
  ],
  noAddresses: [
    'Until you enter your carrier’s addresses, every inbound call is rejected. If you do not know them, continue: the test call will show one.',
    'Solange Sie die Adressen Ihres Anbieters nicht eintragen, wird jeder eingehende Anruf abgewiesen. Wenn Sie sie nicht kennen, fahren Sie fort: Der Testanruf zeigt eine an.',
    'Пока адреса провайдера не указаны, все входящие звонки отклоняются. Если вы их не знаете, продолжайте: тестовый звонок покажет один из них.',
  ],
  saveAndCheck: ['Save and check', 'Speichern und prüfen', 'Сохранить и проверить'],
  askForTrunk: [
    'Trunks are shared by all tenants, so only the operator of this Cordboard cluster can connect a carrier. Ask the operator:',
    'Trunks werden von allen Mandanten gemeinsam genutzt. Daher kann nur der Betreiber dieses Cordboard-Clusters einen Anbieter anbinden. Bitten Sie den Betreiber um Folgendes:',
    'Транки общие для всех арендаторов, поэтому подключить провайдера может только владелец этого кластера Cordboard. Попросите его:',
  ],
  askForNumbers: [
    'To have the calls to your phone numbers delivered over a trunk. If you have your own carrier, pass on its SIP settings.',
    'Die Anrufe an Ihre Rufnummern über einen Trunk zustellen zu lassen. Wenn Sie einen eigenen Anbieter haben, geben Sie dessen SIP-Daten weiter.',
    'Направить звонки на ваши номера через транк. Если у вас свой провайдер, передайте его настройки SIP.',
  ],
  askForFormat: [
    'To tell you these numbers as the carrier sends them. You enter one in the next step.',
    'Ihnen diese Nummern so zu nennen, wie der Anbieter sie sendet. Eine davon geben Sie im nächsten Schritt ein.',
    'Сообщить эти номера в том виде, в каком их передаёт провайдер. Один из них вы введёте на следующем шаге.',
  ],
  askForOutbound: [
    'To confirm that the trunk accepts outbound calls from these numbers, if your agents call customers.',
    'Zu bestätigen, dass der Trunk ausgehende Anrufe mit diesen Nummern annimmt, falls Ihre Agenten Kunden anrufen.',
    'Подтвердить, что транк принимает исходящие звонки с этих номеров, если ваши операторы звонят клиентам.',
  ],

  defaultQueue: ['Customer service', 'Kundenservice', 'Служба поддержки'],
  firstQueue: ['Queue for its calls', 'Warteschlange für die Anrufe', 'Очередь для звонков'],
  firstQueueHelp: ['A queue with this name is created.', 'Eine Warteschlange mit diesem Namen wird angelegt.', 'Будет создана очередь с этим названием.'],
  defaultHours: ['Office hours', 'Bürozeiten', 'Рабочее время'],
  alwaysOpen: ['Open around the clock', 'Rund um die Uhr geöffnet', 'Круглосуточно'],
  needsQueue: [
    'This step needs a phone number and its queue.',
    'Dieser Schritt braucht eine Rufnummer und ihre Warteschlange.',
    'Для этого шага нужны номер телефона и его очередь.',
  ],
  addNumber: ['Add phone number', 'Rufnummer hinzufügen', 'Добавить номер'],

  members: [(queue: string) => `Agents of “${queue}”:`, (queue: string) => `Agenten von „${queue}“:`, (queue: string) => `Операторы очереди «${queue}»:`],
  noMembers: [
    (queue: string) => `“${queue}” has no agents yet.`,
    (queue: string) => `„${queue}“ hat noch keine Agenten.`,
    (queue: string) => `В очереди «${queue}» пока нет операторов.`,
  ],
  answerMyself: ['I answer calls myself, for example the test call', 'Ich nehme selbst Anrufe an, etwa den Testanruf', 'Я тоже принимаю звонки, например тестовый'],
  inviteColleague: ['Invite a colleague', 'Kollegen einladen', 'Пригласить коллегу'],
  addAndInvite: ['Add and invite', 'Hinzufügen und einladen', 'Добавить и пригласить'],

  dial: ['Take your mobile phone and call', 'Rufen Sie mit Ihrem Mobiltelefon an:', 'Позвоните с мобильного телефона на'],
  isOpen: ['The queue is open.', 'Die Warteschlange ist geöffnet.', 'Очередь открыта.'],
  isClosed: [
    'The queue is closed now, so no agent will get the call.',
    'Die Warteschlange ist gerade geschlossen, daher erhält kein Agent den Anruf.',
    'Очередь сейчас закрыта, поэтому звонок не попадёт к оператору.',
  ],
  readyCount: [(count: number) => `Agents who are ready: ${count}`, (count: number) => `Bereite Agenten: ${count}`, (count: number) => `Готовых операторов: ${count}`],
  nobodyReady: ['No agent is ready. A call waits until one is.', 'Kein Agent ist bereit. Ein Anruf wartet so lange.', 'Нет готовых операторов. Звонок будет ждать.'],
  noAgents: ['The queue has no agents.', 'Die Warteschlange hat keine Agenten.', 'В очереди нет операторов.'],
  callWaits: ['A call has arrived and is waiting in the queue.', 'Ein Anruf ist angekommen und wartet in der Warteschlange.', 'Звонок поступил и ждёт в очереди.'],
  yourStatus: ['Your status:', 'Ihr Status:', 'Ваш статус:'],
  becomeReady: ['Ready', 'Bereit', 'Готов'],
  noRejections: [
    'No call was rejected. If your call does not appear on this page within ten seconds, it has not reached Cordboard. Check the firewall, and ask your carrier where it sends calls.',
    'Kein Anruf wurde abgewiesen. Erscheint Ihr Anruf nicht binnen zehn Sekunden auf dieser Seite, hat er Cordboard nicht erreicht. Prüfen Sie die Firewall, und fragen Sie Ihren Anbieter, wohin er Anrufe sendet.',
    'Отклонённых звонков нет. Если звонок не появился на этой странице за десять секунд, он не дошёл до Cordboard. Проверьте межсетевой экран и узнайте у провайдера, куда он направляет звонки.',
  ],
  noRejectionsOfTenant: [
    'No call to your numbers was rejected. If your call does not appear on this page, ask the cluster’s operator, who also sees calls to unknown numbers and from unknown addresses.',
    'Kein Anruf an Ihre Nummern wurde abgewiesen. Erscheint Ihr Anruf nicht auf dieser Seite, fragen Sie den Betreiber des Clusters. Er sieht auch Anrufe an unbekannte Nummern und von unbekannten Adressen.',
    'Звонки на ваши номера не отклонялись. Если звонка нет на этой странице, обратитесь к владельцу кластера: он видит и звонки на неизвестные номера, и звонки с неизвестных адресов.',
  ],
  allRejections: ['All rejected calls', 'Alle abgewiesenen Anrufe', 'Все отклонённые звонки'],
  finished: ['Your centre has answered its first call.', 'Ihr Center hat seinen ersten Anruf angenommen.', 'Ваш центр принял первый звонок.'],
  nextSupervisor: ['watch your queues and agents.', 'Beobachten Sie Warteschlangen und Agenten.', 'следите за очередями и операторами.'],
  nextIvr: ['greet callers and offer them a menu.', 'Begrüßen Sie Anrufer und bieten Sie ein Menü an.', 'добавьте приветствие и голосовое меню.'],
  nextUsers: [
    'import the rest of your staff from a spreadsheet.',
    'Importieren Sie Ihr übriges Personal aus einer Tabelle.',
    'импортируйте остальных сотрудников из таблицы.',
  ],
});

/** What to do about a rejected call, by its cause. */
export const remedies = defineMessages({
  'unknown-source': [
    ({ source }: RefusedCall) => `A call came from ${source}, which no trunk listed at that time. If that address belongs to your carrier, add it to the trunk. Otherwise ignore the call.`,
    ({ source }: RefusedCall) => `Ein Anruf kam von ${source}, das zu dieser Zeit kein Trunk aufführte. Gehört die Adresse Ihrem Anbieter, tragen Sie sie im Trunk ein. Andernfalls ignorieren Sie den Anruf.`,
    ({ source }: RefusedCall) => `Звонок пришёл с адреса ${source}, которого тогда не было ни в одном транке. Если это адрес вашего провайдера, добавьте его в транк. Иначе не обращайте на звонок внимания.`,
  ],
  'unknown-number': [
    ({ number }: RefusedCall) => `The carrier sent a call to ${number}, which was not one of your phone numbers at that time. Add the number exactly like this.`,
    ({ number }: RefusedCall) => `Der Anbieter hat einen Anruf an ${number} gesendet, was zu dieser Zeit keine Ihrer Rufnummern war. Fügen Sie die Nummer genau so hinzu.`,
    ({ number }: RefusedCall) => `Провайдер передал звонок на ${number}, но такого номера у вас тогда не было. Добавьте номер именно в таком виде.`,
  ],
  'queue-closed': [() => `The call came outside business hours.`, () => `Der Anruf kam außerhalb der Öffnungszeiten.`, () => `Звонок поступил в нерабочее время.`],
  media: [
    () => `The carrier and the trunk have no codec in common, or disagree about encryption (SRTP). Compare these settings of the trunk with your carrier’s.`,
    () => `Anbieter und Trunk haben keinen gemeinsamen Codec oder erwarten eine andere Verschlüsselung (SRTP). Vergleichen Sie diese Einstellungen des Trunks mit denen Ihres Anbieters.`,
    () => `У провайдера и транка нет общего кодека или не совпадают настройки шифрования (SRTP). Сверьте эти настройки транка с данными провайдера.`,
  ],
});
