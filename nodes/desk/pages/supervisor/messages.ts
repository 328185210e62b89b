// The texts of the Supervisor page. The wallboard shares some of them.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  search: ['Search callers, agents and queues', 'Anrufer, Agenten und Warteschlangen suchen', 'Поиск абонентов, операторов и очередей'],
  summary: ['Summary', 'Übersicht', 'Сводка'],
  calls: ['Calls', 'Anrufe', 'Звонки'],
  waiting: ['Waiting', 'Wartend', 'Ожидают'],
  longestWait: ['Longest wait', 'Längste Wartezeit', 'Дольше всех'],
  ringing: ['Ringing', 'Klingelt', 'Вызов'],
  ready: ['Ready', 'Bereit', 'Готовы'],
  callbacks: ['Callbacks', 'Rückrufe', 'Обратные звонки'],
  offered: ['Offered', 'Angeboten', 'Поступило'],
  answered: ['Answered', 'Angenommen', 'Принято'],
  abandoned: ['Abandoned', 'Abgebrochen', 'Потеряно'],
  serviceLevel: ['Service level', 'Servicelevel', 'Уровень обслуживания'],
  priority: ['Priority', 'Priorität', 'Приоритет'],
  unknownCaller: ['Unknown number', 'Unbekannte Nummer', 'Неизвестный номер'],
  outbound: ['Outbound', 'Ausgehend', 'Исходящий'],
  noQueues: ['There are no queues.', 'Es gibt keine Warteschlangen.', 'Очередей нет.'],
  noCalls: ['There are no active calls.', 'Es gibt keine aktiven Anrufe.', 'Активных звонков нет.'],
  noAgents: ['There are no agents.', 'Es gibt keine Agenten.', 'Операторов нет.'],

  open: ['Open', 'Geöffnet', 'Открыто'],
  closed: ['Closed', 'Geschlossen', 'Закрыто'],
  closedManually: ['Closed manually', 'Manuell geschlossen', 'Закрыто вручную'],
  untilTime: ['until', 'bis', 'до'],
  until: ['Until', 'Bis', 'До'],
  closeTemporarily: ['Close temporarily', 'Vorübergehend schließen', 'Временно закрыть'],
  reopen: ['Reopen', 'Wieder öffnen', 'Открыть снова'],
  businessHours: ['Business hours', 'Geschäftszeiten', 'Часы работы'],

  assign: ['Assign', 'Zuweisen', 'Назначить'],
  assignToAgent: ['Assign to agent', 'Einem Agenten zuweisen', 'Назначить оператору'],
  move: ['Move', 'Verschieben', 'Переместить'],
  moveToQueue: ['Move to queue', 'In Warteschlange verschieben', 'Переместить в очередь'],
  changePriority: ['Change priority', 'Priorität ändern', 'Изменить приоритет'],
  priorityRange: ['Priority (1 is highest, 9 is lowest)', 'Priorität (1 ist die höchste, 9 die niedrigste)', 'Приоритет (1 — высший, 9 — низший)'],
  hangUp: ['Hang up', 'Auflegen', 'Завершить'],
  hangUpWarning: ['The caller will be disconnected.', 'Die Verbindung zum Anrufer wird getrennt.', 'Абонент будет отключён.'],
  follow: ['Follow from call to call', 'Von Anruf zu Anruf begleiten', 'Сопровождать все звонки'],
  monitors: ['Monitoring', 'Hört mit', 'Прослушивает'],
  logOut: ['Log out', 'Abmelden', 'Выйти'],

  broadcast: ['Broadcast', 'Mitteilung an alle', 'Объявление'],
  message: ['Message', 'Nachricht', 'Текст объявления'],
  send: ['Send', 'Senden', 'Отправить'],

  voicemail: ['Voicemail', 'Voicemail', 'Голосовая почта'],
  noVoicemail: ['There are no open voicemails.', 'Es gibt keine offenen Voicemails.', 'Необработанных сообщений нет.'],
  mailbox: ['Mailbox', 'Mailbox', 'Ящик'],
  length: ['Length', 'Dauer', 'Длительность'],
  assignToMe: ['Assign to me', 'Übernehmen', 'Взять в работу'],
  unassign: ['Unassign', 'Zuweisung aufheben', 'Снять назначение'],
  callBack: ['Call back', 'Zurückrufen', 'Перезвонить'],
  done: ['Done', 'Erledigt', 'Готово'],

  onlyAlerts: ['Only rows with alerts', 'Nur Zeilen mit Alarmen', 'Только строки с оповещениями'],
});

export const callStateLabels = defineMessages({
  'in-flow': ['In IVR', 'Im IVR', 'В IVR'],
  waiting: ['Waiting', 'Wartet', 'В очереди'],
  asking: ['Waiting', 'Wartet', 'В очереди'],
  offered: ['Ringing', 'Klingelt', 'Вызов'],
  calling: ['Calling back', 'Rückruf läuft', 'Обратный звонок'],
  moving: ['Transferring', 'Wird weitergeleitet', 'Перевод'],
  talking: ['Talking', 'Im Gespräch', 'Разговор'],
  held: ['On hold', 'Gehalten', 'На удержании'],
  consulting: ['Consulting', 'Rückfrage', 'Консультация'],
  conference: ['Conference', 'Konferenz', 'Конференция'],
  leaving: ['Ending', 'Wird beendet', 'Завершается'],
  ended: ['Ended', 'Beendet', 'Завершён'],
});

export const voicemailStateLabels = defineMessages({
  MESSAGE_STATE_NEW: ['New', 'Neu', 'Новое'],
  MESSAGE_STATE_TAKEN: ['Assigned', 'Übernommen', 'В работе'],
  MESSAGE_STATE_CALLED_BACK: ['Called back', 'Zurückgerufen', 'Перезвонили'],
});
