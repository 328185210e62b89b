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

  alertThresholds: ['Alert thresholds', 'Alarmschwellen', 'Пороги оповещений'],
  aboutAlerts: ['Alerts appear above every page. Leave a field empty to turn it off. Your thresholds are stored in this browser.', 'Alarme erscheinen über jeder Seite. Ein leeres Feld schaltet die Schwelle aus. Ihre Schwellenwerte werden in diesem Browser gespeichert.', 'Оповещения показываются на каждой странице. Чтобы отключить порог, оставьте поле пустым. Ваши пороги хранятся в этом браузере.'],
  onlyAlerts: ['Only rows with alerts', 'Nur Zeilen mit Alarmen', 'Только строки с оповещениями'],
  warning: ['Warning', 'Warnung', 'Внимание'],
  critical: ['Critical', 'Kritisch', 'Критично'],
  levelOrder: ['The critical level must not be reached before the warning level.', 'Die kritische Schwelle darf nicht vor der Warnschwelle erreicht werden.', 'Критический порог не должен достигаться раньше предупреждения.'],
  alertOnNoAgents: ['Alert when an open queue has no ready agent', 'Alarm, wenn in einer geöffneten Warteschlange kein Agent bereit ist', 'Оповещать, если в открытой очереди нет готовых операторов'],
  notify: ['Show browser notifications', 'Browser-Benachrichtigungen anzeigen', 'Показывать уведомления браузера'],
  notificationsBlocked: ['The browser blocks notifications. Allow them in the settings for this site.', 'Der Browser blockiert Benachrichtigungen. Erlauben Sie sie in den Einstellungen dieser Website.', 'Браузер блокирует уведомления. Разрешите их в настройках сайта.'],
  useSuggested: ['Use suggested values', 'Vorschlagswerte verwenden', 'Типовые значения'],
});

export const thresholdLabels = defineMessages({
  waiting: ['Waiting calls', 'Wartende Anrufe', 'Ожидающие звонки'],
  longest: ['Longest wait (seconds)', 'Längste Wartezeit (Sekunden)', 'Макс. ожидание (секунды)'],
  level: ['Service level below (%)', 'Servicelevel unter (%)', 'Уровень обслуживания ниже (%)'],
  call: ['Time in a call (minutes)', 'Gesprächsdauer (Minuten)', 'Время разговора (минуты)'],
  wrapUp: ['Time in wrap-up (minutes)', 'Nachbearbeitungszeit (Minuten)', 'Время постобработки (минуты)'],
  break: ['Time on a break (minutes)', 'Pausendauer (Minuten)', 'Время перерыва (минуты)'],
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
