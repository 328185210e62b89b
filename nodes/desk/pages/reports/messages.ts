// The texts of the reports.
import { defineMessages } from '../i18n.ts';

export const tabTitles = defineMessages({
  performance: ['Performance', 'Leistung', 'Эффективность'],
  agents: ['Agent activity', 'Agentenaktivität', 'Работа операторов'],
  counts: ['Dispositions, breaks and IVR', 'Ergebniscodes, Pausen und IVR', 'Результаты, перерывы и IVR'],
  categories: ['Categories', 'Kategorien', 'Категории'],
  'unmatched-speech': ['Unmatched speech', 'Nicht zugeordnete Äußerungen', 'Фразы без совпадений'],
  'call-quality': ['Call quality', 'Verbindungsqualität', 'Качество связи'],
  saved: ['Saved', 'Gespeichert', 'Сохранённые'],
  scheduled: ['Scheduled', 'Geplant', 'По расписанию'],
});

/** The names of the reports that can be saved, in which those of the performance report's presets replace its own. */
export const reportTitles = {
  ...tabTitles,
  ...defineMessages({
    performance: ['Key figures', 'Kennzahlen', 'Ключевые показатели'],
    outcomes: ['Outcomes', 'Ausgänge', 'Исходы'],
    'agent-time': ['Agents’ time', 'Zeit der Agenten', 'Время операторов'],
    overview: ['Resolution', 'Lösungsquote', 'Решение обращений'],
    statistics: ['Live statistics', 'Live-Statistik', 'Текущая статистика'],
    'heat-map': ['Heat map', 'Heatmap', 'Тепловая карта'],
  }),
};

/** What each report is for. */
export const tabPurposes = defineMessages({
  performance: ['Are you meeting your goals?', 'Erreichen Sie Ihre Ziele?', 'Достигаете ли вы целей?'],
  outcomes: ['What became of the offered calls?', 'Was wurde aus den angebotenen Anrufen?', 'Чем закончились поступившие звонки?'],
  'agent-time': ['Where did the logged-in time go?', 'Wofür wurde die Anmeldezeit verwendet?', 'На что ушло время в системе?'],
  overview: ['Do callers get what they need, or do they call again?', 'Bekommen Anrufer, was sie brauchen, oder rufen sie erneut an?', 'Получают ли абоненты нужное или звонят повторно?'],
  statistics: ['How is it going, including the calls in progress?', 'Wie läuft es, einschließlich der laufenden Anrufe?', 'Как идут дела с учётом текущих звонков?'],
  'heat-map': ['When do you need more agents? Calls by weekday and hour.', 'Wann brauchen Sie mehr Agenten? Anrufe nach Wochentag und Stunde.', 'Когда нужно больше операторов? Звонки по дням недели и часам.'],
  agents: ['Who worked when? Logins, breaks and dispositions of each agent.', 'Wer hat wann gearbeitet? Anmeldungen, Pausen und Ergebniscodes je Agent.', 'Кто когда работал? Входы, перерывы и результаты каждого оператора.'],
  counts: [
    'Which dispositions and break reasons do agents choose, and where do callers leave the IVR?',
    'Welche Ergebniscodes und Pausengründe wählen die Agenten, und wo verlassen Anrufer das IVR?',
    'Какие результаты и причины перерывов выбирают операторы и где абоненты покидают IVR?',
  ],
  categories: ['What do callers talk about? Transcribed calls by category.', 'Worüber sprechen Anrufer? Transkribierte Anrufe nach Kategorie.', 'О чём говорят абоненты? Расшифрованные звонки по категориям.'],
  'call-quality': [
    'Whose network is bad, and why were calls dropped? Audio quality by agent and trunk.',
    'Wessen Netzwerk ist schlecht, und warum brachen Anrufe ab? Sprachqualität nach Agent und Trunk.',
    'У кого плохая сеть и почему обрывались звонки? Качество связи по операторам и транкам.',
  ],
  'unmatched-speech': ['What did the IVR not understand?', 'Was hat das IVR nicht verstanden?', 'Что не понял IVR?'],
});

export const presetTitles = defineMessages({
  today: ['Today', 'Heute', 'Сегодня'],
  yesterday: ['Yesterday', 'Gestern', 'Вчера'],
  'this-week': ['This week', 'Diese Woche', 'Эта неделя'],
  'last-week': ['Last week', 'Letzte Woche', 'Прошлая неделя'],
  'last-7-days': ['Last 7 days', 'Letzte 7 Tage', 'Последние 7 дней'],
  '4-weeks-to-date': ['4 weeks to date', '4 Wochen', '4 недели'],
  'this-month': ['This month', 'Dieser Monat', 'Этот месяц'],
  'last-month': ['Last month', 'Letzter Monat', 'Прошлый месяц'],
});

export const groupTitles = defineMessages({
  name: ['Name', 'Name', 'Название'],
  quarter: ['15 minutes', '15 Minuten', '15 минут'],
  half: ['30 minutes', '30 Minuten', '30 минут'],
  hour: ['Hour', 'Stunde', 'Час'],
  day: ['Day', 'Tag', 'День'],
  week: ['Week', 'Woche', 'Неделя'],
  month: ['Month', 'Monat', 'Месяц'],
});

export const comparisonTitles = defineMessages({
  none: ['None', 'Kein Vergleich', 'Без сравнения'],
  previous: ['Previous period', 'Vorheriger Zeitraum', 'Предыдущий период'],
  week: ['1 week earlier', '1 Woche zuvor', 'Неделей ранее'],
  '4-weeks': ['4 weeks earlier', '4 Wochen zuvor', '4 неделями ранее'],
  year: ['1 year earlier', '1 Jahr zuvor', 'Годом ранее'],
});

export const t = defineMessages({
  reports: ['Reports', 'Berichte', 'Отчёты'],
  report: ['Report', 'Bericht', 'Отчёт'],
  filters: ['Filters', 'Filter', 'Фильтры'],
  period: ['Period', 'Zeitraum', 'Период'],
  customPeriod: ['Custom', 'Benutzerdefiniert', 'Другой'],
  from: ['From', 'Von', 'С'],
  to: ['To', 'Bis', 'По'],
  periodTooLong: [
    (days: number) => `A report can cover at most ${days} days. Choose a shorter period.`,
    (days: number) => `Ein Bericht kann höchstens ${days} Tage umfassen. Wählen Sie einen kürzeren Zeitraum.`,
    (days: number) => `Отчёт может охватывать не более ${days} дней. Выберите более короткий период.`,
  ],
  day: ['Day', 'Tag', 'День'],
  groupBy: ['Group by', 'Gruppieren nach', 'Группировка'],
  compareWith: ['Compare with', 'Vergleichen mit', 'Сравнить с'],
  comparison: ['comparison', 'Vergleich', 'сравнение'],
  previousPeriod: ['Previous period', 'Vorperiode', 'Прошлый период'],
  secondValue: ['Second value in each cell:', 'Zweiter Wert in jeder Zelle:', 'Второе значение в ячейке:'],
  definitions: ['Metric definitions', 'Definitionen der Kennzahlen', 'Описание показателей'],
  noData: ['There is no data for this period.', 'Für diesen Zeitraum gibt es keine Daten.', 'За этот период нет данных.'],
  incomplete: ['Some data for this period is missing.', 'Die Daten für diesen Zeitraum sind unvollständig.', 'Данные за этот период неполные.'],
  needsHistory: [
    'This report needs a history database, and none is configured.',
    'Dieser Bericht benötigt eine Verlaufsdatenbank, aber es ist keine eingerichtet.',
    'Для этого отчёта нужна база данных истории, но она не настроена.',
  ],
  showStatistics: ['Show statistics', 'Statistik anzeigen', 'Показать статистику'],
  showContacts: ['Show contacts', 'Kontakte anzeigen', 'Показать обращения'],
  showFigure: [(figure: string) => `Show contacts: ${figure}`, (figure: string) => `Kontakte anzeigen: ${figure}`, (figure: string) => `Показать обращения: ${figure}`],

  metric: ['Metric', 'Kennzahl', 'Показатель'],
  averageWait: ['Average wait', 'Mittlere Wartezeit', 'Среднее ожидание'],
  byWeekdayAndHour: [(metric: string) => `${metric} by weekday and hour`, (metric: string) => `${metric} nach Wochentag und Stunde`, (metric: string) => `${metric} по дням недели и часам`],
  heatMapNote: [
    (zone: string) => `Each cell covers all such hours of the period, in the time zone ${zone}. To compare weekdays, choose whole weeks.`,
    (zone: string) => `Jede Zelle umfasst alle entsprechenden Stunden des Zeitraums in der Zeitzone ${zone}. Wählen Sie ganze Wochen, um Wochentage zu vergleichen.`,
    (zone: string) => `Каждая ячейка охватывает все такие часы периода в часовом поясе ${zone}. Чтобы сравнивать дни недели, выбирайте целые недели.`,
  ],

  dispositions: ['Dispositions', 'Ergebniscodes', 'Результаты'],
  calls: ['Calls', 'Anrufe', 'Звонки'],
  breaks: ['Breaks', 'Pausen', 'Перерывы'],
  reason: ['Reason', 'Grund', 'Причина'],
  count: ['Count', 'Anzahl', 'Количество'],
  totalTime: ['Total time', 'Gesamtdauer', 'Общее время'],
  startedEarlier: ['Started before this period', 'Vor dem Zeitraum begonnen', 'Начат до этого периода'],
  ivrSteps: ['IVR steps', 'IVR-Schritte', 'Шаги IVR'],
  step: ['step', 'Schritt', 'шаг'],
  entered: ['Entered', 'Aufrufe', 'Входы'],
  digitsPressed: ['Keys and intents', 'Tasten und Intents', 'Клавиши и намерения'],
  multipleDigits: ['multiple digits', 'mehrere Ziffern', 'несколько цифр'],

  timePerAgent: ['Time per agent', 'Zeiten je Agent', 'Время по операторам'],
  dispositionsPerAgent: ['Dispositions per agent', 'Ergebniscodes je Agent', 'Результаты по операторам'],
  activityLog: ['Logins, logouts and breaks', 'Anmeldungen, Abmeldungen und Pausen', 'Входы, выходы и перерывы'],
  logins: ['Logins', 'Anmeldungen', 'Входы'],
  break: ['Break', 'Pause', 'Перерыв'],
  breakTime: ['Break time', 'Pausenzeit', 'Время перерывов'],
  noReason: ['Break: no reason', 'Pause: ohne Grund', 'Перерыв: без причины'],
  activity: ['Activity', 'Aktivität', 'Событие'],
  loggedIn: ['Logged in', 'Angemeldet', 'В системе'],
  start: ['Start', 'Beginn', 'Начало'],
  end: ['End', 'Ende', 'Конец'],
  duration: ['Duration', 'Dauer', 'Длительность'],
  ongoing: ['Ongoing', 'Läuft noch', 'Продолжается'],
  loginsLength: ['Length of these logins', 'Dauer dieser Anmeldungen', 'Длительность этих сеансов'],
  activityNote: [
    'Each login and break counts in full for the period in which it started. For the time within a period, use Agents’ time in the Performance report.',
    'Jede Anmeldung und jede Pause zählt vollständig für den Zeitraum, in dem sie begonnen hat. Die Zeit innerhalb eines Zeitraums zeigt die Vorlage „Zeit der Agenten“.',
    'Каждый сеанс и перерыв целиком относится к периоду, в котором он начался. Время внутри периода показывает шаблон «Время операторов».',
  ],
  latestRows: [
    (rows: string) => `The table shows the latest ${rows} rows. Export it to get the earlier ones too.`,
    (rows: string) => `Die Tabelle zeigt die neuesten ${rows} Zeilen. Der Export enthält auch die früheren.`,
    (rows: string) => `В таблице последние ${rows} строк. Более ранние есть в экспорте.`,
  ],
  exportTruncated: [
    (rows: string) => `The file contains only the latest ${rows} rows. Choose a shorter period.`,
    (rows: string) => `Die Datei enthält nur die neuesten ${rows} Zeilen. Wählen Sie einen kürzeren Zeitraum.`,
    (rows: string) => `В файле только последние ${rows} строк. Выберите более короткий период.`,
  ],

  presets: ['Presets', 'Vorlagen', 'Шаблоны'],
  schedule: ['Schedule', 'Planen', 'Рассылка'],
  saveReport: ['Save report', 'Bericht speichern', 'Сохранить отчёт'],

  deliveryStatus: ['Delivery status', 'Zustellstatus', 'Статус доставки'],
  recipient: ['Recipient', 'Empfänger', 'Получатель'],
  dueOn: ['Latest e-mail', 'Letzte E-Mail', 'Последнее письмо'],
  attempts: ['Attempts', 'Versuche', 'Попытки'],
  lastError: ['Last error', 'Letzter Fehler', 'Последняя ошибка'],
  notDue: ['Not due yet', 'Noch nicht fällig', 'Срок не наступил'],
  pending: ['Pending', 'Ausstehend', 'В очереди'],
  sent: ['Sent', 'Gesendet', 'Отправлено'],
  rejected: ['Rejected', 'Abgelehnt', 'Отклонено'],
  failed: ['Failed', 'Fehlgeschlagen', 'Не доставлено'],
  resend: ['Resend', 'Erneut senden', 'Отправить снова'],
  resending: ['The failed e-mails will be sent again.', 'Die fehlgeschlagenen E-Mails werden erneut gesendet.', 'Недоставленные письма будут отправлены снова.'],
  noScheduledReports: ['No reports are scheduled.', 'Es sind keine Berichte geplant.', 'Отчётов по расписанию нет.'],
  scheduledByAdministrators: [
    'Operators and administrators can schedule reports.',
    'Betreiber und Administratoren können Berichte planen.',
    'Настраивать отчёты по расписанию могут администраторы и инженеры эксплуатации.',
  ],
});
