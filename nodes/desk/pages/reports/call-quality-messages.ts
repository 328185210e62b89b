// The texts of the call quality report.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  agents: ['Agents, worst first', 'Agenten, schlechteste zuerst', 'Операторы, начиная с худших'],
  trunks: ['Trunks, worst first', 'Trunks, schlechteste zuerst', 'Транки, начиная с худших'],
  problemCalls: ['Calls with problems', 'Anrufe mit Problemen', 'Звонки с проблемами'],
  problem: ['Problem', 'Problem', 'Проблема'],
  cause: ['Cause', 'Ursache', 'Причина'],
  ended: ['Ended', 'Beendet', 'Завершён'],
  legs: ['Call legs', 'Teilverbindungen', 'Плечи вызовов'],
  legsDefinition: [
    'The connections to this agent or over this trunk that were answered or failed.',
    'Die Verbindungen zu diesem Agenten oder über diesen Trunk, die angenommen wurden oder fehlschlugen.',
    'Соединения с этим оператором или через этот транк, которые состоялись или завершились ошибкой.',
  ],
  mosDefinition: [
    'The estimated mean opinion score, from 1 to 4.4. Below 4, people notice the network. Only the network between the gateway and this party counts.',
    'Der geschätzte Mean Opinion Score von 1 bis 4,4. Unter 4 fällt das Netzwerk auf. Es zählt nur das Netzwerk zwischen dem Gateway und diesem Teilnehmer.',
    'Оценка качества речи от 1 до 4,4. Ниже 4 помехи заметны. Учитывается только сеть между шлюзом и этим участником.',
  ],
  poorDefinition: [
    'The legs with a MOS below 4, five very bad seconds, or five seconds without audio.',
    'Die Teilverbindungen mit einem MOS unter 4, fünf sehr schlechten Sekunden oder fünf Sekunden ohne Ton.',
    'Плечи с MOS ниже 4, пятью очень плохими секундами или пятью секундами без звука.',
  ],
  lostFrom: ['Incoming packets lost', 'Eingehende Pakete verloren', 'Потери от участника'],
  lateFrom: ['Incoming packets late', 'Eingehende Pakete verspätet', 'Опоздания от участника'],
  lateDefinition: [
    'The packets that arrived too late to be played, which is typical of Wi-Fi.',
    'Die Pakete, die zu spät zum Abspielen ankamen. Das ist typisch für WLAN.',
    'Пакеты, пришедшие слишком поздно для воспроизведения. Это типично для Wi-Fi.',
  ],
  lostTo: ['Outgoing packets lost', 'Ausgehende Pakete verloren', 'Потери к участнику'],
  noAudio: ['Time without audio', 'Zeit ohne Ton', 'Время без звука'],
  roundTrip: ['Round trip (ms)', 'Umlaufzeit (ms)', 'Задержка (мс)'],
  worstOnly: [(count: string) => `Only the worst ${count} are shown.`, (count: string) => `Nur die schlechtesten ${count} werden angezeigt.`, (count: string) => `Показаны только ${count} худших.`],
  loadAll: ['Load all', 'Alle laden', 'Загрузить всех'],
  latestOnly: [(count: string) => `Only the latest ${count} are shown.`, (count: string) => `Nur die neuesten ${count} werden angezeigt.`, (count: string) => `Показаны только ${count} последних.`],
  showAll: ['Show all agents and trunks', 'Alle Agenten und Trunks anzeigen', 'Показать всех операторов и транки'],
  needsHistory: [
    'This report needs a history database and cluster version 16.',
    'Dieser Bericht braucht eine Verlaufsdatenbank und Cluster-Version 16.',
    'Для этого отчёта нужны база данных истории и версия кластера 16.',
  ],
});

export const problems = defineMessages({
  dropped: ['Dropped', 'Abgebrochen', 'Обрывы'],
  'poor-audio': ['Poor audio', 'Schlechter Ton', 'Плохой звук'],
  failed: ['Not connected', 'Nicht verbunden', 'Не соединены'],
});
