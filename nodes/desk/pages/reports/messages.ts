// The texts of the reports.
import { defineMessages } from '../i18n.ts';

export const tabTitles = defineMessages({
  performance: ['Performance', 'Leistung', 'Эффективность', 'Rendimiento'],
  agents: ['Agent activity', 'Agentenaktivität', 'Работа операторов', 'Actividad de agentes'],
  counts: ['Dispositions, breaks and IVR', 'Ergebniscodes, Pausen und IVR', 'Результаты, перерывы и IVR', 'Tipificaciones, pausas e IVR'],
  categories: ['Categories', 'Kategorien', 'Категории', 'Categorías'],
  suggestions: ['Suggestions', 'Vorschläge', 'Подсказки', 'Sugerencias'],
  'unmatched-speech': ['Unmatched speech', 'Nicht zugeordnete Äußerungen', 'Фразы без совпадений', 'Frases no reconocidas'],
  'call-quality': ['Call quality', 'Verbindungsqualität', 'Качество связи', 'Calidad de llamadas'],
  saved: ['Saved', 'Gespeichert', 'Сохранённые', 'Guardados'],
  scheduled: ['Scheduled', 'Geplant', 'По расписанию', 'Programados'],
});

/** The names of the reports that can be saved, in which those of the performance report's presets replace its own. */
export const reportTitles = {
  ...tabTitles,
  ...defineMessages({
    performance: ['Key figures', 'Kennzahlen', 'Ключевые показатели', 'Indicadores clave'],
    outcomes: ['Outcomes', 'Ausgänge', 'Исходы', 'Resultados'],
    'agent-time': ['Agents’ time', 'Zeit der Agenten', 'Время операторов', 'Tiempo de los agentes'],
    overview: ['Resolution', 'Lösungsquote', 'Решение обращений', 'Resolución'],
    statistics: ['Live statistics', 'Live-Statistik', 'Текущая статистика', 'Estadísticas en vivo'],
    'heat-map': ['Heat map', 'Heatmap', 'Тепловая карта', 'Mapa de calor'],
  }),
};

/** What each report is for. */
export const tabPurposes = defineMessages({
  performance: ['Are you meeting your goals?', 'Erreichen Sie Ihre Ziele?', 'Достигаете ли вы целей?', '¿Cumple sus objetivos?'],
  outcomes: ['What became of the offered calls?', 'Was wurde aus den angebotenen Anrufen?', 'Чем закончились поступившие звонки?', '¿Qué pasó con las llamadas ofrecidas?'],
  'agent-time': ['Where did the logged-in time go?', 'Wofür wurde die Anmeldezeit verwendet?', 'На что ушло время в системе?', '¿En qué se empleó el tiempo conectado?'],
  overview: [
    'Do callers get what they need, or do they call again?',
    'Bekommen Anrufer, was sie brauchen, oder rufen sie erneut an?',
    'Получают ли абоненты нужное или звонят повторно?',
    '¿Los llamantes obtienen lo que necesitan, o vuelven a llamar?',
  ],
  statistics: [
    'How is it going, including the calls in progress?',
    'Wie läuft es, einschließlich der laufenden Anrufe?',
    'Как идут дела с учётом текущих звонков?',
    '¿Cómo va todo, incluidas las llamadas en curso?',
  ],
  'heat-map': [
    'When do you need more agents? Calls by weekday and hour.',
    'Wann brauchen Sie mehr Agenten? Anrufe nach Wochentag und Stunde.',
    'Когда нужно больше операторов? Звонки по дням недели и часам.',
    '¿Cuándo necesita más agentes? Llamadas por día de la semana y hora.',
  ],
  agents: [
    'Who worked when? Logins, breaks and dispositions of each agent.',
    'Wer hat wann gearbeitet? Anmeldungen, Pausen und Ergebniscodes je Agent.',
    'Кто когда работал? Входы, перерывы и результаты каждого оператора.',
    '¿Quién trabajó y cuándo? Sesiones, pausas y tipificaciones de cada agente.',
  ],
  counts: [
    'Which dispositions and break reasons do agents choose, and where do callers leave the IVR?',
    'Welche Ergebniscodes und Pausengründe wählen die Agenten, und wo verlassen Anrufer das IVR?',
    'Какие результаты и причины перерывов выбирают операторы и где абоненты покидают IVR?',
    '¿Qué tipificaciones y motivos de pausa eligen los agentes, y dónde abandonan el IVR los llamantes?',
  ],
  categories: [
    'What do callers talk about? Transcribed calls by category.',
    'Worüber sprechen Anrufer? Transkribierte Anrufe nach Kategorie.',
    'О чём говорят абоненты? Расшифрованные звонки по категориям.',
    '¿De qué hablan los llamantes? Llamadas transcritas por categoría.',
  ],
  'call-quality': [
    'Whose network is bad, and why were calls dropped? Audio quality by agent and trunk.',
    'Wessen Netzwerk ist schlecht, und warum brachen Anrufe ab? Sprachqualität nach Agent und Trunk.',
    'У кого плохая сеть и почему обрывались звонки? Качество связи по операторам и транкам.',
    '¿Quién tiene mala red y por qué se cortaron las llamadas? Calidad del audio por agente y troncal.',
  ],
  suggestions: [
    'How often do agents accept suggested summaries and dispositions?',
    'Wie oft übernehmen Agenten vorgeschlagene Zusammenfassungen und Ergebnisse?',
    'Как часто операторы принимают предложенные сводки и результаты?',
    '¿Con qué frecuencia aceptan los agentes los resúmenes y las tipificaciones sugeridos?',
  ],
  'unmatched-speech': ['What did the IVR not understand?', 'Was hat das IVR nicht verstanden?', 'Что не понял IVR?', '¿Qué no entendió el IVR?'],
});

export const presetTitles = defineMessages({
  today: ['Today', 'Heute', 'Сегодня', 'Hoy'],
  yesterday: ['Yesterday', 'Gestern', 'Вчера', 'Ayer'],
  'this-week': ['This week', 'Diese Woche', 'Эта неделя', 'Esta semana'],
  'last-week': ['Last week', 'Letzte Woche', 'Прошлая неделя', 'Semana pasada'],
  'last-7-days': ['Last 7 days', 'Letzte 7 Tage', 'Последние 7 дней', 'Últimos 7 días'],
  '4-weeks-to-date': ['4 weeks to date', '4 Wochen', '4 недели', '4 semanas'],
  'this-month': ['This month', 'Dieser Monat', 'Этот месяц', 'Este mes'],
  'last-month': ['Last month', 'Letzter Monat', 'Прошлый месяц', 'Mes pasado'],
});

export const groupTitles = defineMessages({
  name: ['Name', 'Name', 'Название', 'Nombre'],
  quarter: ['15 minutes', '15 Minuten', '15 минут', '15 minutos'],
  half: ['30 minutes', '30 Minuten', '30 минут', '30 minutos'],
  hour: ['Hour', 'Stunde', 'Час', 'Hora'],
  day: ['Day', 'Tag', 'День', 'Día'],
  week: ['Week', 'Woche', 'Неделя', 'Semana'],
  month: ['Month', 'Monat', 'Месяц', 'Mes'],
});

export const comparisonTitles = defineMessages({
  none: ['None', 'Kein Vergleich', 'Без сравнения', 'Sin comparación'],
  previous: ['Previous period', 'Vorheriger Zeitraum', 'Предыдущий период', 'Periodo anterior'],
  week: ['1 week earlier', '1 Woche zuvor', 'Неделей ранее', '1 semana antes'],
  '4-weeks': ['4 weeks earlier', '4 Wochen zuvor', '4 неделями ранее', '4 semanas antes'],
  year: ['1 year earlier', '1 Jahr zuvor', 'Годом ранее', '1 año antes'],
});

export const t = defineMessages({
  reports: ['Reports', 'Berichte', 'Отчёты', 'Informes'],
  report: ['Report', 'Bericht', 'Отчёт', 'Informe'],
  filters: ['Filters', 'Filter', 'Фильтры', 'Filtros'],
  period: ['Period', 'Zeitraum', 'Период', 'Periodo'],
  customPeriod: ['Custom', 'Benutzerdefiniert', 'Другой', 'Personalizado'],
  from: ['From', 'Von', 'С', 'Desde'],
  to: ['To', 'Bis', 'По', 'Hasta'],
  periodTooLong: [
    (days: number) => `A report can cover at most ${days} days. Choose a shorter period.`,
    (days: number) => `Ein Bericht kann höchstens ${days} Tage umfassen. Wählen Sie einen kürzeren Zeitraum.`,
    (days: number) => `Отчёт может охватывать не более ${days} дней. Выберите более короткий период.`,
    (days: number) => `Un informe puede abarcar como máximo ${days} días. Elija un periodo más corto.`,
  ],
  day: ['Day', 'Tag', 'День', 'Día'],
  groupBy: ['Group by', 'Gruppieren nach', 'Группировка', 'Agrupar por'],
  compareWith: ['Compare with', 'Vergleichen mit', 'Сравнить с', 'Comparar con'],
  comparison: ['comparison', 'Vergleich', 'сравнение', 'comparación'],
  previousPeriod: ['Previous period', 'Vorperiode', 'Прошлый период', 'Periodo anterior'],
  secondValue: ['Second value in each cell:', 'Zweiter Wert in jeder Zelle:', 'Второе значение в ячейке:', 'Segundo valor de cada celda:'],
  definitions: ['Metric definitions', 'Definitionen der Kennzahlen', 'Описание показателей', 'Definiciones de las métricas'],
  noData: ['There is no data for this period.', 'Für diesen Zeitraum gibt es keine Daten.', 'За этот период нет данных.', 'No hay datos para este periodo.'],
  incomplete: [
    'Some data for this period is missing.',
    'Die Daten für diesen Zeitraum sind unvollständig.',
    'Данные за этот период неполные.',
    'Faltan algunos datos de este periodo.',
  ],
  needsHistory: [
    'This report needs a history database, and none is configured.',
    'Dieser Bericht benötigt eine Verlaufsdatenbank, aber es ist keine eingerichtet.',
    'Для этого отчёта нужна база данных истории, но она не настроена.',
    'Este informe requiere una base de datos de historial, y no hay ninguna configurada.',
  ],
  showStatistics: ['Show statistics', 'Statistik anzeigen', 'Показать статистику', 'Mostrar estadísticas'],
  showContacts: ['Show contacts', 'Kontakte anzeigen', 'Показать обращения', 'Mostrar contactos'],
  showFigure: [
    (figure: string) => `Show contacts: ${figure}`,
    (figure: string) => `Kontakte anzeigen: ${figure}`,
    (figure: string) => `Показать обращения: ${figure}`,
    (figure: string) => `Mostrar contactos: ${figure}`,
  ],

  metric: ['Metric', 'Kennzahl', 'Показатель', 'Métrica'],
  averageWait: ['Average wait', 'Mittlere Wartezeit', 'Среднее ожидание', 'Espera media'],
  byWeekdayAndHour: [
    (metric: string) => `${metric} by weekday and hour`,
    (metric: string) => `${metric} nach Wochentag und Stunde`,
    (metric: string) => `${metric} по дням недели и часам`,
    (metric: string) => `${metric} por día de la semana y hora`,
  ],
  heatMapNote: [
    (zone: string) => `Each cell covers all such hours of the period, in the time zone ${zone}. To compare weekdays, choose whole weeks.`,
    (zone: string) => `Jede Zelle umfasst alle entsprechenden Stunden des Zeitraums in der Zeitzone ${zone}. Wählen Sie ganze Wochen, um Wochentage zu vergleichen.`,
    (zone: string) => `Каждая ячейка охватывает все такие часы периода в часовом поясе ${zone}. Чтобы сравнивать дни недели, выбирайте целые недели.`,
    (zone: string) => `Cada celda abarca todas esas horas del periodo, en la zona horaria ${zone}. Para comparar días de la semana, elija semanas completas.`,
  ],

  dispositions: ['Dispositions', 'Ergebniscodes', 'Результаты', 'Tipificaciones'],
  calls: ['Calls', 'Anrufe', 'Звонки', 'Llamadas'],
  breaks: ['Breaks', 'Pausen', 'Перерывы', 'Pausas'],
  reason: ['Reason', 'Grund', 'Причина', 'Motivo'],
  count: ['Count', 'Anzahl', 'Количество', 'Cantidad'],
  totalTime: ['Total time', 'Gesamtdauer', 'Общее время', 'Tiempo total'],
  startedEarlier: ['Started before this period', 'Vor dem Zeitraum begonnen', 'Начат до этого периода', 'Empezó antes de este periodo'],
  ivrSteps: ['IVR steps', 'IVR-Schritte', 'Шаги IVR', 'Pasos del IVR'],
  step: ['step', 'Schritt', 'шаг', 'paso'],
  entered: ['Entered', 'Aufrufe', 'Входы', 'Entradas'],
  digitsPressed: ['Keys and intents', 'Tasten und Intents', 'Клавиши и намерения', 'Teclas e intenciones'],
  multipleDigits: ['multiple digits', 'mehrere Ziffern', 'несколько цифр', 'varios dígitos'],

  timePerAgent: ['Time per agent', 'Zeiten je Agent', 'Время по операторам', 'Tiempo por agente'],
  dispositionsPerAgent: ['Dispositions per agent', 'Ergebniscodes je Agent', 'Результаты по операторам', 'Tipificaciones por agente'],
  activityLog: ['Logins, logouts and breaks', 'Anmeldungen, Abmeldungen und Pausen', 'Входы, выходы и перерывы', 'Conexiones, desconexiones y pausas'],
  logins: ['Logins', 'Anmeldungen', 'Входы', 'Sesiones'],
  break: ['Break', 'Pause', 'Перерыв', 'Pausa'],
  breakTime: ['Break time', 'Pausenzeit', 'Время перерывов', 'Tiempo en pausa'],
  noReason: ['Break: no reason', 'Pause: ohne Grund', 'Перерыв: без причины', 'Pausa: sin motivo'],
  activity: ['Activity', 'Aktivität', 'Событие', 'Actividad'],
  loggedIn: ['Logged in', 'Angemeldet', 'В системе', 'Conectado'],
  start: ['Start', 'Beginn', 'Начало', 'Inicio'],
  end: ['End', 'Ende', 'Конец', 'Fin'],
  duration: ['Duration', 'Dauer', 'Длительность', 'Duración'],
  ongoing: ['Ongoing', 'Läuft noch', 'Продолжается', 'En curso'],
  loginsLength: ['Length of these logins', 'Dauer dieser Anmeldungen', 'Длительность этих сеансов', 'Duración de estas sesiones'],
  activityNote: [
    'Each login and break counts in full for the period in which it started. For the time within a period, use Agents’ time in the Performance report.',
    'Jede Anmeldung und jede Pause zählt vollständig für den Zeitraum, in dem sie begonnen hat. Die Zeit innerhalb eines Zeitraums zeigt die Vorlage „Zeit der Agenten“.',
    'Каждый сеанс и перерыв целиком относится к периоду, в котором он начался. Время внутри периода показывает шаблон «Время операторов».',
    'Cada sesión y cada pausa cuentan enteras en el periodo en que empezaron. Para el tiempo dentro de un periodo, use Tiempo de los agentes en el informe Rendimiento.',
  ],
  latestRows: [
    (rows: string) => `The table shows the latest ${rows} rows. Export it to get the earlier ones too.`,
    (rows: string) => `Die Tabelle zeigt die neuesten ${rows} Zeilen. Der Export enthält auch die früheren.`,
    (rows: string) => `В таблице последние ${rows} строк. Более ранние есть в экспорте.`,
    (rows: string) => `La tabla muestra las últimas ${rows} filas. Expórtela para obtener también las anteriores.`,
  ],
  exportTruncated: [
    (rows: string) => `The file contains only the latest ${rows} rows. Choose a shorter period.`,
    (rows: string) => `Die Datei enthält nur die neuesten ${rows} Zeilen. Wählen Sie einen kürzeren Zeitraum.`,
    (rows: string) => `В файле только последние ${rows} строк. Выберите более короткий период.`,
    (rows: string) => `El archivo solo contiene las últimas ${rows} filas. Elija un periodo más corto.`,
  ],

  presets: ['Presets', 'Vorlagen', 'Шаблоны', 'Plantillas'],
  schedule: ['Schedule', 'Planen', 'Рассылка', 'Programar'],
  saveReport: ['Save report', 'Bericht speichern', 'Сохранить отчёт', 'Guardar informe'],

  deliveryStatus: ['Delivery status', 'Zustellstatus', 'Статус доставки', 'Estado de entrega'],
  recipient: ['Recipient', 'Empfänger', 'Получатель', 'Destinatario'],
  dueOn: ['Latest e-mail', 'Letzte E-Mail', 'Последнее письмо', 'Último correo'],
  attempts: ['Attempts', 'Versuche', 'Попытки', 'Intentos'],
  lastError: ['Last error', 'Letzter Fehler', 'Последняя ошибка', 'Último error'],
  notDue: ['Not due yet', 'Noch nicht fällig', 'Срок не наступил', 'Aún no corresponde'],
  pending: ['Pending', 'Ausstehend', 'В очереди', 'Pendiente'],
  sent: ['Sent', 'Gesendet', 'Отправлено', 'Enviado'],
  rejected: ['Rejected', 'Abgelehnt', 'Отклонено', 'Rechazado'],
  failed: ['Failed', 'Fehlgeschlagen', 'Не доставлено', 'Con error'],
  resend: ['Resend', 'Erneut senden', 'Отправить снова', 'Reenviar'],
  resending: [
    'The failed e-mails will be sent again.',
    'Die fehlgeschlagenen E-Mails werden erneut gesendet.',
    'Недоставленные письма будут отправлены снова.',
    'Se reenviarán los correos fallidos.',
  ],
  noScheduledReports: ['No reports are scheduled.', 'Es sind keine Berichte geplant.', 'Отчётов по расписанию нет.', 'No hay informes programados.'],
  scheduledByAdministrators: [
    'Operators and administrators can schedule reports.',
    'Betreiber und Administratoren können Berichte planen.',
    'Настраивать отчёты по расписанию могут администраторы и инженеры эксплуатации.',
    'Los operadores y los administradores pueden programar informes.',
  ],
});
