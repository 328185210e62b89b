// The texts of the browser phone, which the header and the test call page need too.
import { defineMessages } from '../i18n.ts';

export const phoneTexts = defineMessages({
  phone: ['Phone', 'Telefon', 'Телефон', 'Teléfono'],
  call: ['Call', 'Anrufen', 'Позвонить', 'Llamar'],
  answer: ['Answer', 'Annehmen', 'Ответить', 'Contestar'],
  decline: ['Decline', 'Ablehnen', 'Отклонить', 'Rechazar'],
  hangUp: ['Hang up', 'Auflegen', 'Завершить', 'Colgar'],
  mute: ['Mute', 'Stumm', 'Выкл. микрофон', 'Silenciar'],
  keypad: ['Keypad', 'Tastenfeld', 'Клавиатура', 'Teclado'],
  number: ['Number', 'Nummer', 'Номер', 'Número'],
  useBrowserPhone: ['Use browser phone', 'Browser-Telefon verwenden', 'Использовать веб-телефон', 'Usar teléfono web'],
  useExternalPhone: ['Use external phone', 'Externes Telefon verwenden', 'Использовать внешний телефон', 'Usar teléfono externo'],
  enableRingtone: [
    'Click anywhere on this page to enable the ringtone.',
    'Klicken Sie auf die Seite, um den Klingelton zu aktivieren.',
    'Нажмите в любом месте страницы, чтобы включить звук вызова.',
    'Haga clic en cualquier parte de esta página para activar el timbre.',
  ],
  audioSettings: ['Audio settings', 'Audioeinstellungen', 'Настройки звука', 'Ajustes de audio'],
  microphone: ['Microphone', 'Mikrofon', 'Микрофон', 'Micrófono'],
  speaker: ['Speaker', 'Lautsprecher', 'Динамик', 'Altavoz'],
  secondaryRinger: ['Secondary ringer', 'Zusätzlich klingeln auf', 'Дополнительное устройство для звонка', 'Timbre secundario'],
  testSpeaker: ['Test speaker', 'Lautsprecher testen', 'Проверить динамик', 'Probar altavoz'],
  microphoneLevel: [
    'Microphone level (speak to test)',
    'Mikrofonpegel (zum Testen sprechen)',
    'Уровень микрофона (скажите что-нибудь)',
    'Nivel del micrófono (hable para probarlo)',
  ],
  noMicrophone: [
    'No microphone is available. Connect one and allow microphone access in the browser.',
    'Kein Mikrofon verfügbar. Schließen Sie eines an und erlauben Sie den Zugriff im Browser.',
    'Микрофон недоступен. Подключите его и разрешите доступ в браузере.',
    'No hay ningún micrófono disponible. Conecte uno y permita el acceso al micrófono en el navegador.',
  ],
  microphoneDenied: [
    'The browser blocks the microphone. Allow it in the site settings to take calls.',
    'Der Browser blockiert das Mikrofon. Erlauben Sie es in den Website-Einstellungen, um Anrufe anzunehmen.',
    'Браузер блокирует микрофон. Чтобы принимать звонки, разрешите доступ в настройках сайта.',
    'El navegador bloquea el micrófono. Permítalo en los ajustes del sitio para atender llamadas.',
  ],
  defaultDevice: ['System default', 'Systemstandard', 'По умолчанию', 'Predeterminado del sistema'],
  noDevice: ['None', 'Keines', 'Нет', 'Ninguno'],
});

export const phoneStateLabels = defineMessages({
  off: ['Off', 'Aus', 'Выключен', 'Apagado'],
  elsewhere: ['Active in another tab', 'In anderem Tab aktiv', 'Открыт в другой вкладке', 'Activo en otra pestaña'],
  connecting: ['Connecting', 'Verbinden …', 'Подключение', 'Conectando'],
  ready: ['Connected', 'Verbunden', 'Подключён', 'Conectado'],
  ringing: ['Ringing', 'Klingelt', 'Вызов', 'Sonando'],
  talking: ['On a call', 'Im Gespräch', 'Разговор', 'En llamada'],
  lost: ['No connection: you cannot receive calls', 'Keine Verbindung: Sie erhalten keine Anrufe', 'Нет связи: звонки не поступают', 'Sin conexión: no puede recibir llamadas'],
});

export const qualityProblemLabels = defineMessages({
  disconnected: [
    'Connection lost. Reconnecting…',
    'Verbindung unterbrochen. Sie wird wiederhergestellt …',
    'Связь прервана. Идёт переподключение…',
    'Se perdió la conexión. Reconectando…',
  ],
  silentMicrophone: ['No audio from your microphone.', 'Ihr Mikrofon liefert kein Signal.', 'Нет сигнала с микрофона.', 'No llega audio de su micrófono.'],
  packetLoss: ['Poor audio quality: packet loss.', 'Schlechte Sprachqualität: Paketverlust.', 'Плохое качество связи: потеря пакетов.', 'Audio deficiente: pérdida de paquetes.'],
  ownNetwork: [
    'Poor audio quality: packet loss on your network. Use a cable, or move closer to the router.',
    'Schlechte Sprachqualität: Paketverlust in Ihrem Netzwerk. Nutzen Sie ein Kabel, oder gehen Sie näher zum Router.',
    'Плохое качество связи: потеря пакетов в вашей сети. Подключитесь кабелем или подойдите ближе к роутеру.',
    'Audio deficiente: pérdida de paquetes en su red. Use un cable o acérquese al router.',
  ],
  otherNetwork: [
    'Poor audio quality: packet loss on the other party’s line.',
    'Schlechte Sprachqualität: Paketverlust auf der Leitung der Gegenseite.',
    'Плохое качество связи: потеря пакетов на линии собеседника.',
    'Audio deficiente: pérdida de paquetes en la línea del interlocutor.',
  ],
  jitter: ['Poor audio quality: jitter.', 'Schlechte Sprachqualität: Jitter.', 'Плохое качество связи: джиттер.', 'Audio deficiente: jitter.'],
  highLatency: ['Poor audio quality: high latency.', 'Schlechte Sprachqualität: hohe Latenz.', 'Плохое качество связи: большая задержка.', 'Audio deficiente: latencia alta.'],
});

export const mediaFailureLabels = defineMessages({
  noTurn: [
    'The last call had no audio, probably because a firewall blocks UDP. Ask your administrator to set up a TURN server.',
    'Der letzte Anruf hatte keinen Ton, vermutlich weil eine Firewall UDP blockiert. Bitten Sie Ihren Administrator, einen TURN-Server einzurichten.',
    'В последнем звонке не было звука: вероятно, брандмауэр блокирует UDP. Попросите администратора настроить TURN-сервер.',
    'La última llamada no tuvo audio, probablemente porque un firewall bloquea UDP. Pida a su administrador que configure un servidor TURN.',
  ],
  turnUnreachable: [
    'The last call had no audio: the TURN server is unreachable or rejected the login. Contact your administrator.',
    'Der letzte Anruf hatte keinen Ton: Der TURN-Server ist nicht erreichbar oder hat die Anmeldung abgelehnt. Wenden Sie sich an Ihren Administrator.',
    'В последнем звонке не было звука: TURN-сервер недоступен или отклонил вход. Обратитесь к администратору.',
    'La última llamada no tuvo audio: el servidor TURN no responde o rechazó las credenciales. Consulte a su administrador.',
  ],
  relayBlocked: [
    'The last call had no audio: the TURN server cannot reach the gateway. Contact your administrator.',
    'Der letzte Anruf hatte keinen Ton: Der TURN-Server erreicht das Gateway nicht. Wenden Sie sich an Ihren Administrator.',
    'В последнем звонке не было звука: TURN-сервер не может связаться со шлюзом. Обратитесь к администратору.',
    'La última llamada no tuvo audio: el servidor TURN no llega al gateway. Consulte a su administrador.',
  ],
  firefoxLoopback: [
    'The last call had no audio: Firefox does not connect to a gateway on 127.0.0.1. Use another browser, or set media.peerconnection.ice.loopback to true in about:config and allow the microphone permanently.',
    'Der letzte Anruf hatte keinen Ton: Firefox verbindet sich nicht mit einem Gateway auf 127.0.0.1. Verwenden Sie einen anderen Browser, oder setzen Sie media.peerconnection.ice.loopback in about:config auf true und erlauben Sie das Mikrofon dauerhaft.',
    'В последнем звонке не было звука: Firefox не подключается к шлюзу на 127.0.0.1. Используйте другой браузер или установите media.peerconnection.ice.loopback в true в about:config и разрешите постоянный доступ к микрофону.',
    'La última llamada no tuvo audio: Firefox no se conecta a un gateway en 127.0.0.1. Use otro navegador, o cambie media.peerconnection.ice.loopback a true en about:config y permita el micrófono de forma permanente.',
  ],
  lost: [
    'The audio connection of the last call was lost. Check your network connection.',
    'Die Audioverbindung des letzten Anrufs ist abgebrochen. Prüfen Sie Ihre Netzwerkverbindung.',
    'Аудиосоединение последнего звонка прервалось. Проверьте подключение к сети.',
    'Se perdió la conexión de audio de la última llamada. Revise su conexión de red.',
  ],
});
