// The texts of the performance report.
import { defineMessages } from '../i18n.ts';

export const performance = defineMessages({
  interval: ['Interval', 'Intervall', 'Интервал', 'Intervalo'],
  automatic: ['Automatic', 'Automatisch', 'Автоматически', 'Automático'],
  wholePeriod: ['Whole period', 'Ganzer Zeitraum', 'Весь период', 'Todo el periodo'],
  noGroups: ['No grouping', 'Keine', 'Без группировки', 'Sin agrupar'],
  details: ['Details', 'Details', 'Подробно', 'Detalles'],
  chartMetric: ['Figure in the chart', 'Kennzahl im Diagramm', 'Показатель на графике', 'Cifra del gráfico'],
  note: [
    'Click a figure to list its calls. A transferred call counts in each of its queues.',
    'Klicken Sie auf eine Kennzahl, um ihre Anrufe zu sehen. Ein weitergeleiteter Anruf zählt in jeder seiner Warteschlangen.',
    'Нажмите на показатель, чтобы увидеть его звонки. Переведённый звонок учитывается в каждой своей очереди.',
    'Haga clic en una cifra para ver sus llamadas. Una llamada transferida cuenta en cada una de sus colas.',
  ],
  channelNote: [
    'Click a figure to list its contacts. A conversation counts once it has been closed, and again if the customer reopens it.',
    'Klicken Sie auf eine Kennzahl, um ihre Kontakte zu sehen. Eine Konversation zählt, sobald sie geschlossen ist, und erneut, wenn der Kunde sie wieder öffnet.',
    'Нажмите на показатель, чтобы увидеть его обращения. Диалог учитывается после закрытия и ещё раз, если клиент его возобновит.',
    'Haga clic en una cifra para ver sus contactos. Una conversación cuenta al cerrarse, y de nuevo si el cliente la reabre.',
  ],
  firstRows: [
    (rows: string) => `The table and its export have only the first ${rows} rows. Choose a shorter period or a longer interval.`,
    (rows: string) => `Die Tabelle und ihr Export enthalten nur die ersten ${rows} Zeilen. Wählen Sie einen kürzeren Zeitraum oder ein längeres Intervall.`,
    (rows: string) => `В таблице и экспорте только первые ${rows} строк. Выберите более короткий период или более длинный интервал.`,
    (rows: string) => `La tabla y su exportación solo tienen las primeras ${rows} filas. Elija un periodo más corto o un intervalo más largo.`,
  ],
  lacksHistory: [
    'Columns such as FCR stay empty, because they need a history database. After an upgrade, an administrator must also have run “cordctl upgrade finish”.',
    'Spalten wie FCR bleiben leer, weil sie eine Verlaufsdatenbank benötigen. Nach einem Upgrade muss ein Administrator außerdem „cordctl upgrade finish“ ausgeführt haben.',
    'Столбцы вроде FCR пусты, так как для них нужна база данных истории. После обновления администратор также должен выполнить «cordctl upgrade finish».',
    'Columnas como FCR quedan vacías porque requieren una base de datos de historial. Tras una actualización, un administrador también debe haber ejecutado «cordctl upgrade finish».',
  ],
  otherOutcomes: [
    (count: string) => `Offered, but neither answered nor abandoned: ${count}.`,
    (count: string) => `Angeboten, aber weder angenommen noch abgebrochen: ${count}.`,
    (count: string) => `Поступили, но не приняты и не потеряны: ${count}.`,
    (count: string) => `Ofrecidas, pero ni atendidas ni abandonadas: ${count}.`,
  ],
  unknownOutcomes: [
    (count: string) => `Offered before the last upgrade, and without a recorded outcome: ${count}.`,
    (count: string) => `Vor dem letzten Upgrade angeboten und ohne erfassten Ausgang: ${count}.`,
    (count: string) => `Поступили до последнего обновления, исход не записан: ${count}.`,
    (count: string) => `Ofrecidas antes de la última actualización y sin resultado registrado: ${count}.`,
  ],
  showOutcomes: ['Show all outcomes', 'Alle Ausgänge anzeigen', 'Показать все исходы', 'Mostrar todos los resultados'],

  subject: ['Report on', 'Bericht über', 'Отчёт по', 'Informe sobre'],
  columns: ['Columns', 'Spalten', 'Столбцы', 'Columnas'],
  chosen: [(count: string) => `${count} chosen`, (count: string) => `${count} gewählt`, (count: string) => `Выбрано: ${count}`, (count: string) => `Selección: ${count}`],
  apply: ['Apply', 'Übernehmen', 'Применить', 'Aplicar'],
  search: ['Search', 'Suchen', 'Поиск', 'Buscar'],
  clear: ['Clear the choice', 'Auswahl aufheben', 'Снять выбор', 'Borrar la selección'],
  chooseAll: ['Choose all', 'Alle wählen', 'Выбрать все', 'Elegir todo'],
  noneMeansAll: ['If you choose none, all count.', 'Ohne Auswahl zählen alle.', 'Если ничего не выбрано, учитываются все.', 'Si no elige nada, cuenta todo.'],
  noneMeansPreset: [
    'If you choose none, the preset’s columns return.',
    'Ohne Auswahl gelten wieder die Spalten der Vorlage.',
    'Если ничего не выбрано, вернутся столбцы шаблона.',
    'Si no elige ninguna, vuelven las columnas de la plantilla.',
  ],
});

/** The groups of the columns from which a user chooses, each named after its first column. */
export const columnGroups = defineMessages({
  offered: ['Outcomes', 'Ausgänge', 'Исходы', 'Resultados'],
  short_abandons: ['Waiting', 'Warten', 'Ожидание', 'Espera'],
  handled: ['Work', 'Arbeit', 'Работа', 'Trabajo'],
  signed_in: ['Agents’ time', 'Zeit der Agenten', 'Время операторов', 'Tiempo de los agentes'],
  first_reply: ['Customers', 'Kunden', 'Клиенты', 'Clientes'],
});

export const schedule = defineMessages({
  title: ['Send this report by e-mail', 'Diesen Bericht per E-Mail senden', 'Отправлять этот отчёт по эл. почте', 'Enviar este informe por correo'],
  subject: ['Subject', 'Betreff', 'Тема', 'Asunto'],
  every: ['Send', 'Senden', 'Отправлять', 'Enviar'],
  day: ['Every day, for the day before', 'Täglich, für den Vortag', 'Ежедневно, за предыдущий день', 'Cada día, sobre el día anterior'],
  week: ['Every Monday, for the week before', 'Jeden Montag, für die Vorwoche', 'По понедельникам, за предыдущую неделю', 'Cada lunes, sobre la semana anterior'],
  month: ['On the 1st, for the month before', 'Am Monatsersten, für den Vormonat', '1-го числа, за предыдущий месяц', 'El día 1, sobre el mes anterior'],
  recipients: ['Recipients', 'Empfänger', 'Получатели', 'Destinatarios'],
  recipientsHelp: ['Separate several addresses with commas.', 'Trennen Sie mehrere Adressen durch Kommas.', 'Разделяйте адреса запятыми.', 'Separe varias direcciones con comas.'],
  unit: ['Business unit', 'Geschäftsbereich', 'Подразделение', 'Unidad de negocio'],
  about: [
    'The e-mail gets this report’s filters, grouping and columns as they are now.',
    'Die E-Mail erhält die Filter, die Gruppierung und die Spalten, die dieser Bericht jetzt hat.',
    'В письме будут текущие фильтры, группировка и столбцы этого отчёта.',
    'El correo usa los filtros, la agrupación y las columnas actuales de este informe.',
  ],
  aboutTotals: [
    'The e-mail gets this report’s totals, without its list of single events or calls.',
    'Die E-Mail erhält die Summen dieses Berichts, ohne die Liste einzelner Ereignisse oder Anrufe.',
    'В письме будут итоги этого отчёта без списка отдельных событий или звонков.',
    'El correo incluye los totales de este informe, sin su lista de eventos o llamadas individuales.',
  ],
  needsNames: [
    'The report of a business unit must name its queues, agents or teams. Choose them in the report first.',
    'Der Bericht eines Geschäftsbereichs muss seine Warteschlangen, Agenten oder Teams nennen. Wählen Sie sie zuerst im Bericht.',
    'В отчёте подразделения должны быть указаны его очереди, операторы или команды. Сначала выберите их в отчёте.',
    'El informe de una unidad de negocio debe indicar sus colas, agentes o equipos. Elíjalos primero en el informe.',
  ],
  scheduled: [
    (name: string) => `Scheduled “${name}”.`,
    (name: string) => `„${name}“ wurde geplant.`,
    (name: string) => `Рассылка «${name}» создана.`,
    (name: string) => `Se programó «${name}».`,
  ],
});

/** The heading of the rows' names. */
export const rowTitles = defineMessages({
  queue: ['Queue', 'Warteschlange', 'Очередь', 'Cola'],
  agent: ['Agent', 'Agent', 'Оператор', 'Agente'],
  team: ['Team', 'Team', 'Команда', 'Equipo'],
  number: ['Number', 'Rufnummer', 'Номер', 'Número'],
  region: ['Region', 'Region', 'Регион', 'Región'],
});
