// The texts of the browser phone, which the header and the test call page need too.
import { defineMessages } from '../i18n.ts';

export const phoneTexts = defineMessages({
  phone: ['Phone', 'Telefon', 'Телефон'],
  call: ['Call', 'Anrufen', 'Позвонить'],
  answer: ['Answer', 'Annehmen', 'Ответить'],
  decline: ['Decline', 'Ablehnen', 'Отклонить'],
  hangUp: ['Hang up', 'Auflegen', 'Завершить'],
  mute: ['Mute', 'Stumm', 'Выкл. микрофон'],
  keypad: ['Keypad', 'Tastenfeld', 'Клавиатура'],
  number: ['Number', 'Nummer', 'Номер'],
  useBrowserPhone: ['Use browser phone', 'Browser-Telefon verwenden', 'Использовать веб-телефон'],
  useExternalPhone: ['Use external phone', 'Externes Telefon verwenden', 'Использовать внешний телефон'],
  enableRingtone: ['Click anywhere on this page to enable the ringtone.', 'Klicken Sie auf die Seite, um den Klingelton zu aktivieren.', 'Нажмите в любом месте страницы, чтобы включить звук вызова.'],
  audioSettings: ['Audio settings', 'Audioeinstellungen', 'Настройки звука'],
  microphone: ['Microphone', 'Mikrofon', 'Микрофон'],
  speaker: ['Speaker', 'Lautsprecher', 'Динамик'],
  secondaryRinger: ['Secondary ringer', 'Zusätzlich klingeln auf', 'Дополнительное устройство для звонка'],
  testSpeaker: ['Test speaker', 'Lautsprecher testen', 'Проверить динамик'],
  microphoneLevel: ['Microphone level (speak to test)', 'Mikrofonpegel (zum Testen sprechen)', 'Уровень микрофона (скажите что-нибудь)'],
  noMicrophone: ['No microphone is available. Connect one and allow microphone access in the browser.', 'Kein Mikrofon verfügbar. Schließen Sie eines an und erlauben Sie den Zugriff im Browser.', 'Микрофон недоступен. Подключите его и разрешите доступ в браузере.'],
  microphoneDenied: ['The browser blocks the microphone. Allow it in the site settings to take calls.', 'Der Browser blockiert das Mikrofon. Erlauben Sie es in den Website-Einstellungen, um Anrufe anzunehmen.', 'Браузер блокирует микрофон. Чтобы принимать звонки, разрешите доступ в настройках сайта.'],
  defaultDevice: ['System default', 'Systemstandard', 'По умолчанию'],
  noDevice: ['None', 'Keines', 'Нет'],
});

export const phoneStateLabels = defineMessages({
  off: ['Off', 'Aus', 'Выключен'],
  elsewhere: ['Active in another tab', 'In anderem Tab aktiv', 'Открыт в другой вкладке'],
  connecting: ['Connecting', 'Verbinden …', 'Подключение'],
  ready: ['Connected', 'Verbunden', 'Подключён'],
  ringing: ['Ringing', 'Klingelt', 'Вызов'],
  talking: ['On a call', 'Im Gespräch', 'Разговор'],
  lost: ['No connection: you cannot receive calls', 'Keine Verbindung: Sie erhalten keine Anrufe', 'Нет связи: звонки не поступают'],
});

export const qualityProblemLabels = defineMessages({
  disconnected: ['Connection lost. Reconnecting…', 'Verbindung unterbrochen. Sie wird wiederhergestellt …', 'Связь прервана. Идёт переподключение…'],
  silentMicrophone: ['No audio from your microphone.', 'Ihr Mikrofon liefert kein Signal.', 'Нет сигнала с микрофона.'],
  packetLoss: ['Poor audio quality: packet loss.', 'Schlechte Sprachqualität: Paketverlust.', 'Плохое качество связи: потеря пакетов.'],
  ownNetwork: [
    'Poor audio quality: packet loss on your network. Use a cable, or move closer to the router.',
    'Schlechte Sprachqualität: Paketverlust in Ihrem Netzwerk. Nutzen Sie ein Kabel, oder gehen Sie näher zum Router.',
    'Плохое качество связи: потеря пакетов в вашей сети. Подключитесь кабелем или подойдите ближе к роутеру.',
  ],
  otherNetwork: [
    'Poor audio quality: packet loss on the other party’s line.',
    'Schlechte Sprachqualität: Paketverlust auf der Leitung der Gegenseite.',
    'Плохое качество связи: потеря пакетов на линии собеседника.',
  ],
  jitter: ['Poor audio quality: jitter.', 'Schlechte Sprachqualität: Jitter.', 'Плохое качество связи: джиттер.'],
  highLatency: ['Poor audio quality: high latency.', 'Schlechte Sprachqualität: hohe Latenz.', 'Плохое качество связи: большая задержка.'],
});

export const mediaFailureLabels = defineMessages({
  noTurn: ['The last call had no audio, probably because a firewall blocks UDP. Ask your administrator to set up a TURN server.', 'Der letzte Anruf hatte keinen Ton, vermutlich weil eine Firewall UDP blockiert. Bitten Sie Ihren Administrator, einen TURN-Server einzurichten.', 'В последнем звонке не было звука: вероятно, брандмауэр блокирует UDP. Попросите администратора настроить TURN-сервер.'],
  turnUnreachable: ['The last call had no audio: the TURN server is unreachable or rejected the login. Contact your administrator.', 'Der letzte Anruf hatte keinen Ton: Der TURN-Server ist nicht erreichbar oder hat die Anmeldung abgelehnt. Wenden Sie sich an Ihren Administrator.', 'В последнем звонке не было звука: TURN-сервер недоступен или отклонил вход. Обратитесь к администратору.'],
  relayBlocked: ['The last call had no audio: the TURN server cannot reach the gateway. Contact your administrator.', 'Der letzte Anruf hatte keinen Ton: Der TURN-Server erreicht das Gateway nicht. Wenden Sie sich an Ihren Administrator.', 'В последнем звонке не было звука: TURN-сервер не может связаться со шлюзом. Обратитесь к администратору.'],
  firefoxLoopback: ['The last call had no audio: Firefox does not connect to a gateway on 127.0.0.1. Use another browser, or set media.peerconnection.ice.loopback to true in about:config and allow the microphone permanently.', 'Der letzte Anruf hatte keinen Ton: Firefox verbindet sich nicht mit einem Gateway auf 127.0.0.1. Verwenden Sie einen anderen Browser, oder setzen Sie media.peerconnection.ice.loopback in about:config auf true und erlauben Sie das Mikrofon dauerhaft.', 'В последнем звонке не было звука: Firefox не подключается к шлюзу на 127.0.0.1. Используйте другой браузер или установите media.peerconnection.ice.loopback в true в about:config и разрешите постоянный доступ к микрофону.'],
  lost: ['The audio connection of the last call was lost. Check your network connection.', 'Die Audioverbindung des letzten Anrufs ist abgebrochen. Prüfen Sie Ihre Netzwerkverbindung.', 'Аудиосоединение последнего звонка прервалось. Проверьте подключение к сети.'],
});
