// The texts about the legs of a call: why they ended, and how they sounded.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  connection: ['Connection and audio quality', 'Verbindung und Sprachqualität', 'Соединение и качество связи'],
  dropped: ['Dropped', 'Abgebrochen', 'Обрыв'],
  party: ['Party', 'Teilnehmer', 'Участник'],
  trunk: ['Trunk', 'Trunk', 'Транк'],
  codec: ['Codec', 'Codec', 'Кодек'],
  end: ['End', 'Ende', 'Завершение'],
  failovers: ['Failovers', 'Failover', 'Переключения'],
  roundTrip: ['Round trip', 'Umlaufzeit', 'Задержка (RTT)'],
  fromParty: ['Audio from the party', 'Ton vom Teilnehmer', 'Звук от участника'],
  toParty: ['Audio to the party', 'Ton zum Teilnehmer', 'Звук к участнику'],
  allLegs: ['All call legs', 'Alle Teilverbindungen', 'Все плечи вызова'],
  sipMessages: [(party: string) => `SIP messages: ${party}`, (party: string) => `SIP-Nachrichten: ${party}`, (party: string) => `Сообщения SIP: ${party}`],
  goodAudio: ['The audio was good.', 'Die Sprachqualität war gut.', 'Качество связи было хорошим.'],
  hungUp: [(party: string) => `${party} hung up.`, (party: string) => `${party} hat aufgelegt.`, (party: string) => `${party}: трубка положена.`],
  wasDropped: [
    (party: string, time: string, why: string) => `${party} was cut off at ${time}: ${why}.`,
    (party: string, time: string, why: string) => `${party} wurde um ${time} getrennt: ${why}.`,
    (party: string, time: string, why: string) => `${party}: связь оборвалась в ${time}, ${why}.`,
  ],
  notConnected: [
    (party: string, why: string) => `${party} could not be connected: ${why}.`,
    (party: string, why: string) => `${party} konnte nicht verbunden werden: ${why}.`,
    (party: string, why: string) => `${party}: соединить не удалось, ${why}.`,
  ],
  soundedBad: [
    (party: string, facts: string) => `${party} sounded bad because of the network on that side: ${facts}.`,
    (party: string, facts: string) => `${party} war wegen des Netzwerks auf dieser Seite schlecht zu hören: ${facts}.`,
    (party: string, facts: string) => `${party}: участника было плохо слышно из-за сети на его стороне, ${facts}.`,
  ],
  heardBadly: [
    (party: string, facts: string) => `${party} heard the others badly because of the network on that side: ${facts}.`,
    (party: string, facts: string) => `${party} hörte die anderen wegen des Netzwerks auf dieser Seite schlecht: ${facts}.`,
    (party: string, facts: string) => `${party}: участник плохо слышал собеседников из-за сети на его стороне, ${facts}.`,
  ],
  sentNoAudio: [
    (party: string, time: string) => `${party} could not be heard for ${time}, because no audio arrived.`,
    (party: string, time: string) => `${party} war ${time} lang nicht zu hören, weil kein Ton ankam.`,
    (party: string, time: string) => `${party}: звук от участника не поступал в течение ${time}.`,
  ],
  gotNoAudio: [
    (party: string, time: string) => `${party} heard nothing for ${time}, because the audio did not arrive there.`,
    (party: string, time: string) => `${party} hörte ${time} lang nichts, weil der Ton dort nicht ankam.`,
    (party: string, time: string) => `${party}: звук не доходил до участника в течение ${time}.`,
  ],
  lost: [(share: string) => `${share} lost`, (share: string) => `${share} verloren`, (share: string) => `потеряно ${share}`],
  late: [(share: string) => `${share} late`, (share: string) => `${share} verspätet`, (share: string) => `опоздало ${share}`],
  jitter: [(ms: number) => `jitter ${ms} ms`, (ms: number) => `Jitter ${ms} ms`, (ms: number) => `джиттер ${ms} мс`],
  delay: [(ms: number) => `round trip ${ms} ms`, (ms: number) => `Umlaufzeit ${ms} ms`, (ms: number) => `задержка ${ms} мс`],
  noAudioFor: [(time: string) => `no audio for ${time}`, (time: string) => `${time} ohne Ton`, (time: string) => `без звука ${time}`],
  worst: [
    (mos: string, time: string) => `worst ${mos} at ${time}`,
    (mos: string, time: string) => `schlechtester Wert ${mos} um ${time}`,
    (mos: string, time: string) => `худший ${mos} в ${time}`,
  ],
  notReported: ['not reported', 'nicht gemeldet', 'нет данных'],
});

export const roles = defineMessages({
  customer: ['The customer', 'Der Kunde', 'Клиент'],
  agent: ['The agent', 'Der Agent', 'Оператор'],
  supervisor: ['The supervisor', 'Der Supervisor', 'Супервизор'],
  external: ['The called party', 'Der Angerufene', 'Вызываемый абонент'],
});

export const dropCauses = defineMessages({
  'media-timeout': ['the audio stopped arriving (media timeout)', 'es kam kein Ton mehr an (Medien-Timeout)', 'звук перестал поступать (тайм-аут медиа)'],
  'media-failed': ['the audio connection failed', 'die Audioverbindung ist ausgefallen', 'аудиосоединение прервалось'],
  'no-response': ['the phone or the carrier stopped responding', 'das Telefon oder der Netzbetreiber antwortete nicht mehr', 'телефон или оператор связи перестал отвечать'],
  'network-error': ['that side reported a network failure', 'diese Seite meldete einen Netzfehler', 'та сторона сообщила о сбое сети'],
  'failover-failed': ['the next gateway could not reach that side after a failover', 'das nächste Gateway erreichte diese Seite nach dem Failover nicht', 'новый шлюз не связался с участником после переключения'],
  'gateway-failed': ['the gateway failed, and no other took the call over', 'das Gateway fiel aus, und kein anderes übernahm den Anruf', 'шлюз отказал, и другой не принял вызов'],
});

export const endCauses = defineMessages({
  hangup: ['hung up', 'aufgelegt', 'трубка положена'],
  cancelled: ['gave up', 'aufgegeben', 'вызов отменён'],
  busy: ['the line was busy', 'die Leitung war besetzt', 'линия занята'],
  rejected: ['the call was rejected', 'der Anruf wurde abgewiesen', 'вызов отклонён'],
  'no-answer': ['nobody answered', 'niemand hat abgenommen', 'нет ответа'],
  unreachable: ['the phone or the carrier was unreachable', 'das Telefon oder der Netzbetreiber war nicht erreichbar', 'телефон или оператор связи недоступен'],
  media: ['no audio could be set up', 'es kam keine Audioverbindung zustande', 'не удалось согласовать звук'],
  'no-media': ['the audio did not connect', 'die Audioverbindung kam nicht zustande', 'аудиосоединение не установилось'],
  ordered: ['hung up by Cordboard', 'von Cordboard beendet', 'завершено Cordboard'],
  failed: ['the SIP signalling failed', 'die SIP-Signalisierung ist fehlgeschlagen', 'сбой сигнализации SIP'],
  lost: ['the gateway lost the call', 'das Gateway hat den Anruf verloren', 'шлюз потерял вызов'],
  moved: ['the call was forwarded', 'der Anruf wurde weitergeleitet', 'вызов переадресован'],
});

export const refusals = defineMessages({
  unknownNumber: ['the number does not exist or is incomplete', 'die Nummer existiert nicht oder ist unvollständig', 'номер не существует или неполный'],
  forbidden: ['the call was not permitted', 'der Anruf war nicht erlaubt', 'вызов запрещён'],
  blocked: ['the caller ID was blocked as unwanted', 'die Rufnummer wurde als unerwünscht gesperrt', 'номер заблокирован как нежелательный'],
  unavailable: ['the phone was temporarily unavailable', 'das Telefon war vorübergehend nicht erreichbar', 'абонент временно недоступен'],
  media: ['there was no common codec or encryption', 'es gab keinen gemeinsamen Codec oder keine gemeinsame Verschlüsselung', 'нет общего кодека или шифрования'],
  declined: ['the call was declined', 'der Anruf wurde abgelehnt', 'вызов отклонён абонентом'],
});
