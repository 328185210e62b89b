// The texts of the call quality report.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  agents: ['Agents, worst first', 'Agenten, schlechteste zuerst', 'Операторы, начиная с худших', 'Agentes, de peor a mejor'],
  trunks: ['Trunks, worst first', 'Trunks, schlechteste zuerst', 'Транки, начиная с худших', 'Troncales, de peor a mejor'],
  problemCalls: ['Calls with problems', 'Anrufe mit Problemen', 'Звонки с проблемами', 'Llamadas con problemas'],
  problem: ['Problem', 'Problem', 'Проблема', 'Problema'],
  cause: ['Cause', 'Ursache', 'Причина', 'Causa'],
  ended: ['Ended', 'Beendet', 'Завершён', 'Fin'],
  legs: ['Call legs', 'Teilverbindungen', 'Плечи вызовов', 'Tramos de llamada'],
  legsDefinition: [
    'The connections to this agent or over this trunk that were answered or failed.',
    'Die Verbindungen zu diesem Agenten oder über diesen Trunk, die angenommen wurden oder fehlschlugen.',
    'Соединения с этим оператором или через этот транк, которые состоялись или завершились ошибкой.',
    'Las conexiones con este agente o por esta troncal que se contestaron o fallaron.',
  ],
  mosDefinition: [
    'The estimated mean opinion score, from 1 to 4.4. Below 4, people notice the network. Only the network between the gateway and this party counts.',
    'Der geschätzte Mean Opinion Score von 1 bis 4,4. Unter 4 fällt das Netzwerk auf. Es zählt nur das Netzwerk zwischen dem Gateway und diesem Teilnehmer.',
    'Оценка качества речи от 1 до 4,4. Ниже 4 помехи заметны. Учитывается только сеть между шлюзом и этим участником.',
    'La puntuación media de opinión estimada, de 1 a 4,4. Por debajo de 4, la red se nota. Solo cuenta la red entre el gateway y este participante.',
  ],
  poorDefinition: [
    'The legs with a MOS below 4, five very bad seconds, or five seconds without audio.',
    'Die Teilverbindungen mit einem MOS unter 4, fünf sehr schlechten Sekunden oder fünf Sekunden ohne Ton.',
    'Плечи с MOS ниже 4, пятью очень плохими секундами или пятью секундами без звука.',
    'Los tramos con un MOS inferior a 4, cinco segundos muy malos o cinco segundos sin audio.',
  ],
  lostFrom: ['Incoming packets lost', 'Eingehende Pakete verloren', 'Потери от участника', 'Paquetes entrantes perdidos'],
  lateFrom: ['Incoming packets late', 'Eingehende Pakete verspätet', 'Опоздания от участника', 'Paquetes entrantes tardíos'],
  lateDefinition: [
    'The packets that arrived too late to be played, which is typical of Wi-Fi.',
    'Die Pakete, die zu spät zum Abspielen ankamen. Das ist typisch für WLAN.',
    'Пакеты, пришедшие слишком поздно для воспроизведения. Это типично для Wi-Fi.',
    'Los paquetes que llegaron demasiado tarde para reproducirse, algo típico del wifi.',
  ],
  lostTo: ['Outgoing packets lost', 'Ausgehende Pakete verloren', 'Потери к участнику', 'Paquetes salientes perdidos'],
  noAudio: ['Time without audio', 'Zeit ohne Ton', 'Время без звука', 'Tiempo sin audio'],
  roundTrip: ['Round trip (ms)', 'Umlaufzeit (ms)', 'Задержка (мс)', 'Ida y vuelta (ms)'],
  worstOnly: [
    (count: string) => `Only the worst ${count} are shown.`,
    (count: string) => `Nur die schlechtesten ${count} werden angezeigt.`,
    (count: string) => `Показаны только ${count} худших.`,
    (count: string) => `Solo se muestran los ${count} peores casos.`,
  ],
  loadAll: ['Load all', 'Alle laden', 'Загрузить всех', 'Cargar todo'],
  latestOnly: [
    (count: string) => `Only the latest ${count} are shown.`,
    (count: string) => `Nur die neuesten ${count} werden angezeigt.`,
    (count: string) => `Показаны только ${count} последних.`,
    (count: string) => `Solo se muestran las últimas ${count}.`,
  ],
  showAll: ['Show all agents and trunks', 'Alle Agenten und Trunks anzeigen', 'Показать всех операторов и транки', 'Mostrar todos los agentes y troncales'],
  needsHistory: [
    'This report needs a history database and cluster version 16.',
    'Dieser Bericht braucht eine Verlaufsdatenbank und Cluster-Version 16.',
    'Для этого отчёта нужны база данных истории и версия кластера 16.',
    'Este informe requiere una base de datos de historial y la versión 16 del clúster.',
  ],
});

export const problems = defineMessages({
  dropped: ['Dropped', 'Abgebrochen', 'Обрывы', 'Cortadas'],
  'poor-audio': ['Poor audio', 'Schlechter Ton', 'Плохой звук', 'Audio deficiente'],
  failed: ['Not connected', 'Nicht verbunden', 'Не соединены', 'Sin conectar'],
});
