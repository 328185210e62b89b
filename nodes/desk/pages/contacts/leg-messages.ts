// The texts about the legs of a call: why they ended, and how they sounded.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  connection: ['Connection and audio quality', 'Verbindung und Sprachqualität', 'Соединение и качество связи', 'Conexión y calidad del audio'],
  dropped: ['Dropped', 'Abgebrochen', 'Обрыв', 'Cortada'],
  party: ['Party', 'Teilnehmer', 'Участник', 'Participante'],
  trunk: ['Trunk', 'Trunk', 'Транк', 'Troncal'],
  codec: ['Codec', 'Codec', 'Кодек', 'Códec'],
  end: ['End', 'Ende', 'Завершение', 'Fin'],
  failovers: ['Failovers', 'Failover', 'Переключения', 'Conmutaciones por error'],
  roundTrip: ['Round trip', 'Umlaufzeit', 'Задержка (RTT)', 'Ida y vuelta'],
  fromParty: ['Audio from the party', 'Ton vom Teilnehmer', 'Звук от участника', 'Audio del participante'],
  toParty: ['Audio to the party', 'Ton zum Teilnehmer', 'Звук к участнику', 'Audio hacia el participante'],
  allLegs: ['All call legs', 'Alle Teilverbindungen', 'Все плечи вызова', 'Todos los tramos de la llamada'],
  sipMessages: [
    (party: string) => `SIP messages: ${party}`,
    (party: string) => `SIP-Nachrichten: ${party}`,
    (party: string) => `Сообщения SIP: ${party}`,
    (party: string) => `Mensajes SIP: ${party}`,
  ],
  goodAudio: ['The audio was good.', 'Die Sprachqualität war gut.', 'Качество связи было хорошим.', 'El audio fue bueno.'],
  hungUp: [
    (party: string) => `${party} hung up.`,
    (party: string) => `${party} hat aufgelegt.`,
    (party: string) => `${party}: трубка положена.`,
    (party: string) => `${party} colgó.`,
  ],
  wasDropped: [
    (party: string, time: string, why: string) => `${party} was cut off at ${time}: ${why}.`,
    (party: string, time: string, why: string) => `${party} wurde um ${time} getrennt: ${why}.`,
    (party: string, time: string, why: string) => `${party}: связь оборвалась в ${time}, ${why}.`,
    (party: string, time: string, why: string) => `${party} perdió la conexión en ${time}: ${why}.`,
  ],
  notConnected: [
    (party: string, why: string) => `${party} could not be connected: ${why}.`,
    (party: string, why: string) => `${party} konnte nicht verbunden werden: ${why}.`,
    (party: string, why: string) => `${party}: соединить не удалось, ${why}.`,
    (party: string, why: string) => `${party} no se pudo conectar: ${why}.`,
  ],
  soundedBad: [
    (party: string, facts: string) => `${party} sounded bad because of the network on that side: ${facts}.`,
    (party: string, facts: string) => `${party} war wegen des Netzwerks auf dieser Seite schlecht zu hören: ${facts}.`,
    (party: string, facts: string) => `${party}: участника было плохо слышно из-за сети на его стороне, ${facts}.`,
    (party: string, facts: string) => `${party} se oía mal debido a la red de su lado: ${facts}.`,
  ],
  heardBadly: [
    (party: string, facts: string) => `${party} heard the others badly because of the network on that side: ${facts}.`,
    (party: string, facts: string) => `${party} hörte die anderen wegen des Netzwerks auf dieser Seite schlecht: ${facts}.`,
    (party: string, facts: string) => `${party}: участник плохо слышал собеседников из-за сети на его стороне, ${facts}.`,
    (party: string, facts: string) => `${party} oía mal a los demás debido a la red de su lado: ${facts}.`,
  ],
  sentNoAudio: [
    (party: string, time: string) => `${party} could not be heard for ${time}, because no audio arrived.`,
    (party: string, time: string) => `${party} war ${time} lang nicht zu hören, weil kein Ton ankam.`,
    (party: string, time: string) => `${party}: звук от участника не поступал в течение ${time}.`,
    (party: string, time: string) => `${party} no se oyó durante ${time}, porque no llegaba audio.`,
  ],
  gotNoAudio: [
    (party: string, time: string) => `${party} heard nothing for ${time}, because the audio did not arrive there.`,
    (party: string, time: string) => `${party} hörte ${time} lang nichts, weil der Ton dort nicht ankam.`,
    (party: string, time: string) => `${party}: звук не доходил до участника в течение ${time}.`,
    (party: string, time: string) => `${party} no oyó nada durante ${time}, porque no le llegaba el audio.`,
  ],
  lost: [(share: string) => `${share} lost`, (share: string) => `${share} verloren`, (share: string) => `потеряно ${share}`, (share: string) => `${share} de pérdida`],
  late: [(share: string) => `${share} late`, (share: string) => `${share} verspätet`, (share: string) => `опоздало ${share}`, (share: string) => `${share} con retraso`],
  jitter: [(ms: number) => `jitter ${ms} ms`, (ms: number) => `Jitter ${ms} ms`, (ms: number) => `джиттер ${ms} мс`, (ms: number) => `jitter de ${ms} ms`],
  delay: [(ms: number) => `round trip ${ms} ms`, (ms: number) => `Umlaufzeit ${ms} ms`, (ms: number) => `задержка ${ms} мс`, (ms: number) => `ida y vuelta de ${ms} ms`],
  noAudioFor: [
    (time: string) => `no audio for ${time}`,
    (time: string) => `${time} ohne Ton`,
    (time: string) => `без звука ${time}`,
    (time: string) => `sin audio durante ${time}`,
  ],
  worst: [
    (mos: string, time: string) => `worst ${mos} at ${time}`,
    (mos: string, time: string) => `schlechtester Wert ${mos} um ${time}`,
    (mos: string, time: string) => `худший ${mos} в ${time}`,
    (mos: string, time: string) => `peor valor: ${mos} en ${time}`,
  ],
  notReported: ['not reported', 'nicht gemeldet', 'нет данных', 'sin datos'],
});

export const roles = defineMessages({
  customer: ['The customer', 'Der Kunde', 'Клиент', 'El cliente'],
  agent: ['The agent', 'Der Agent', 'Оператор', 'El agente'],
  supervisor: ['The supervisor', 'Der Supervisor', 'Супервизор', 'El supervisor'],
  external: ['The called party', 'Der Angerufene', 'Вызываемый абонент', 'El destinatario'],
});

export const dropCauses = defineMessages({
  'media-timeout': [
    'the audio stopped arriving (media timeout)',
    'es kam kein Ton mehr an (Medien-Timeout)',
    'звук перестал поступать (тайм-аут медиа)',
    'dejó de llegar el audio (tiempo límite de medios)',
  ],
  'media-failed': ['the audio connection failed', 'die Audioverbindung ist ausgefallen', 'аудиосоединение прервалось', 'falló la conexión de audio'],
  'no-response': [
    'the phone or the carrier stopped responding',
    'das Telefon oder der Netzbetreiber antwortete nicht mehr',
    'телефон или оператор связи перестал отвечать',
    'el teléfono o el proveedor dejó de responder',
  ],
  'network-error': ['that side reported a network failure', 'diese Seite meldete einen Netzfehler', 'та сторона сообщила о сбое сети', 'ese lado notificó un fallo de red'],
  'failover-failed': [
    'the next gateway could not reach that side after a failover',
    'das nächste Gateway erreichte diese Seite nach dem Failover nicht',
    'новый шлюз не связался с участником после переключения',
    'el siguiente gateway no pudo llegar a ese lado tras una conmutación por error',
  ],
  'gateway-failed': [
    'the gateway failed, and no other took the call over',
    'das Gateway fiel aus, und kein anderes übernahm den Anruf',
    'шлюз отказал, и другой не принял вызов',
    'el gateway falló y ningún otro asumió la llamada',
  ],
});

export const endCauses = defineMessages({
  hangup: ['hung up', 'aufgelegt', 'трубка положена', 'colgó'],
  cancelled: ['gave up', 'aufgegeben', 'вызов отменён', 'desistió'],
  busy: ['the line was busy', 'die Leitung war besetzt', 'линия занята', 'la línea estaba ocupada'],
  rejected: ['the call was rejected', 'der Anruf wurde abgewiesen', 'вызов отклонён', 'la llamada fue rechazada'],
  'no-answer': ['nobody answered', 'niemand hat abgenommen', 'нет ответа', 'nadie contestó'],
  unreachable: [
    'the phone or the carrier was unreachable',
    'das Telefon oder der Netzbetreiber war nicht erreichbar',
    'телефон или оператор связи недоступен',
    'el teléfono o el proveedor estaba inaccesible',
  ],
  media: ['no audio could be set up', 'es kam keine Audioverbindung zustande', 'не удалось согласовать звук', 'no se pudo establecer el audio'],
  'no-media': ['the audio did not connect', 'die Audioverbindung kam nicht zustande', 'аудиосоединение не установилось', 'el audio no se conectó'],
  ordered: ['hung up by Cordboard', 'von Cordboard beendet', 'завершено Cordboard', 'Cordboard colgó'],
  failed: ['the SIP signalling failed', 'die SIP-Signalisierung ist fehlgeschlagen', 'сбой сигнализации SIP', 'falló la señalización SIP'],
  lost: ['the gateway lost the call', 'das Gateway hat den Anruf verloren', 'шлюз потерял вызов', 'el gateway perdió la llamada'],
  moved: ['the call was forwarded', 'der Anruf wurde weitergeleitet', 'вызов переадресован', 'la llamada se desvió'],
});

export const refusals = defineMessages({
  unknownNumber: [
    'the number does not exist or is incomplete',
    'die Nummer existiert nicht oder ist unvollständig',
    'номер не существует или неполный',
    'el número no existe o está incompleto',
  ],
  forbidden: ['the call was not permitted', 'der Anruf war nicht erlaubt', 'вызов запрещён', 'la llamada no estaba permitida'],
  blocked: [
    'the caller ID was blocked as unwanted',
    'die Rufnummer wurde als unerwünscht gesperrt',
    'номер заблокирован как нежелательный',
    'el ID de llamante se bloqueó como no deseado',
  ],
  unavailable: [
    'the phone was temporarily unavailable',
    'das Telefon war vorübergehend nicht erreichbar',
    'абонент временно недоступен',
    'el teléfono no estaba disponible temporalmente',
  ],
  media: [
    'there was no common codec or encryption',
    'es gab keinen gemeinsamen Codec oder keine gemeinsame Verschlüsselung',
    'нет общего кодека или шифрования',
    'no había un códec o un cifrado en común',
  ],
  declined: ['the call was declined', 'der Anruf wurde abgelehnt', 'вызов отклонён абонентом', 'la llamada fue rechazada'],
});
