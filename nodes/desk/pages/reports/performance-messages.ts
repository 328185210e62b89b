// The texts of the performance report.
import { defineMessages } from '../i18n.ts';

export const performance = defineMessages({
  interval: ['Interval', 'Intervall', 'Интервал'],
  automatic: ['Automatic', 'Automatisch', 'Автоматически'],
  wholePeriod: ['Whole period', 'Ganzer Zeitraum', 'Весь период'],
  noGroups: ['No grouping', 'Keine', 'Без группировки'],
  details: ['Details', 'Details', 'Подробно'],
  chartMetric: ['Figure in the chart', 'Kennzahl im Diagramm', 'Показатель на графике'],
  note: [
    'Click a figure to list its calls. A transferred call counts in each of its queues.',
    'Klicken Sie auf eine Kennzahl, um ihre Anrufe zu sehen. Ein weitergeleiteter Anruf zählt in jeder seiner Warteschlangen.',
    'Нажмите на показатель, чтобы увидеть его звонки. Переведённый звонок учитывается в каждой своей очереди.',
  ],
  channelNote: [
    'Click a figure to list its contacts. A conversation counts once it has been closed, and again if the customer reopens it.',
    'Klicken Sie auf eine Kennzahl, um ihre Kontakte zu sehen. Eine Konversation zählt, sobald sie geschlossen ist, und erneut, wenn der Kunde sie wieder öffnet.',
    'Нажмите на показатель, чтобы увидеть его обращения. Диалог учитывается после закрытия и ещё раз, если клиент его возобновит.',
  ],
  firstRows: [
    (rows: string) => `The table and its export have only the first ${rows} rows. Choose a shorter period or a longer interval.`,
    (rows: string) => `Die Tabelle und ihr Export enthalten nur die ersten ${rows} Zeilen. Wählen Sie einen kürzeren Zeitraum oder ein längeres Intervall.`,
    (rows: string) => `В таблице и экспорте только первые ${rows} строк. Выберите более короткий период или более длинный интервал.`,
  ],
  lacksHistory: [
    'Columns such as FCR stay empty, because they need a history database. After an upgrade, an administrator must also have run “cordctl upgrade finish”.',
    'Spalten wie FCR bleiben leer, weil sie eine Verlaufsdatenbank benötigen. Nach einem Upgrade muss ein Administrator außerdem „cordctl upgrade finish“ ausgeführt haben.',
    'Столбцы вроде FCR пусты, так как для них нужна база данных истории. После обновления администратор также должен выполнить «cordctl upgrade finish».',
  ],
  otherOutcomes: [
    (count: string) => `Offered, but neither answered nor abandoned: ${count}.`,
    (count: string) => `Angeboten, aber weder angenommen noch abgebrochen: ${count}.`,
    (count: string) => `Поступили, но не приняты и не потеряны: ${count}.`,
  ],
  unknownOutcomes: [
    (count: string) => `Offered before the last upgrade, and without a recorded outcome: ${count}.`,
    (count: string) => `Vor dem letzten Upgrade angeboten und ohne erfassten Ausgang: ${count}.`,
    (count: string) => `Поступили до последнего обновления, исход не записан: ${count}.`,
  ],
  showOutcomes: ['Show all outcomes', 'Alle Ausgänge anzeigen', 'Показать все исходы'],

  subject: ['Report on', 'Bericht über', 'Отчёт по'],
  columns: ['Columns', 'Spalten', 'Столбцы'],
  chosen: [(count: string) => `${count} chosen`, (count: string) => `${count} gewählt`, (count: string) => `Выбрано: ${count}`],
  apply: ['Apply', 'Übernehmen', 'Применить'],
  search: ['Search', 'Suchen', 'Поиск'],
  clear: ['Clear the choice', 'Auswahl aufheben', 'Снять выбор'],
  chooseAll: ['Choose all', 'Alle wählen', 'Выбрать все'],
  noneMeansAll: ['If you choose none, all count.', 'Ohne Auswahl zählen alle.', 'Если ничего не выбрано, учитываются все.'],
  noneMeansPreset: ['If you choose none, the preset’s columns return.', 'Ohne Auswahl gelten wieder die Spalten der Vorlage.', 'Если ничего не выбрано, вернутся столбцы шаблона.'],
});

/** The groups of the columns from which a user chooses, each named after its first column. */
export const columnGroups = defineMessages({
  offered: ['Outcomes', 'Ausgänge', 'Исходы'],
  short_abandons: ['Waiting', 'Warten', 'Ожидание'],
  handled: ['Work', 'Arbeit', 'Работа'],
  signed_in: ['Agents’ time', 'Zeit der Agenten', 'Время операторов'],
  first_reply: ['Customers', 'Kunden', 'Клиенты'],
});

export const schedule = defineMessages({
  title: ['Send this report by e-mail', 'Diesen Bericht per E-Mail senden', 'Отправлять этот отчёт по эл. почте'],
  subject: ['Subject', 'Betreff', 'Тема'],
  every: ['Send', 'Senden', 'Отправлять'],
  day: ['Every day, for the day before', 'Täglich, für den Vortag', 'Ежедневно, за предыдущий день'],
  week: ['Every Monday, for the week before', 'Jeden Montag, für die Vorwoche', 'По понедельникам, за предыдущую неделю'],
  month: ['On the 1st, for the month before', 'Am Monatsersten, für den Vormonat', '1-го числа, за предыдущий месяц'],
  recipients: ['Recipients', 'Empfänger', 'Получатели'],
  recipientsHelp: ['Separate several addresses with commas.', 'Trennen Sie mehrere Adressen durch Kommas.', 'Разделяйте адреса запятыми.'],
  unit: ['Business unit', 'Geschäftsbereich', 'Подразделение'],
  about: [
    'The e-mail gets this report’s filters, grouping and columns as they are now.',
    'Die E-Mail erhält die Filter, die Gruppierung und die Spalten, die dieser Bericht jetzt hat.',
    'В письме будут текущие фильтры, группировка и столбцы этого отчёта.',
  ],
  aboutTotals: [
    'The e-mail gets this report’s totals, without its list of single events or calls.',
    'Die E-Mail erhält die Summen dieses Berichts, ohne die Liste einzelner Ereignisse oder Anrufe.',
    'В письме будут итоги этого отчёта без списка отдельных событий или звонков.',
  ],
  needsNames: [
    'The report of a business unit must name its queues, agents or teams. Choose them in the report first.',
    'Der Bericht eines Geschäftsbereichs muss seine Warteschlangen, Agenten oder Teams nennen. Wählen Sie sie zuerst im Bericht.',
    'В отчёте подразделения должны быть указаны его очереди, операторы или команды. Сначала выберите их в отчёте.',
  ],
  scheduled: [(name: string) => `Scheduled “${name}”.`, (name: string) => `„${name}“ wurde geplant.`, (name: string) => `Рассылка «${name}» создана.`],
});

/** The heading of the rows' names. */
export const rowTitles = defineMessages({
  queue: ['Queue', 'Warteschlange', 'Очередь'],
  agent: ['Agent', 'Agent', 'Оператор'],
  team: ['Team', 'Team', 'Команда'],
  number: ['Number', 'Rufnummer', 'Номер'],
  region: ['Region', 'Region', 'Регион'],
});
