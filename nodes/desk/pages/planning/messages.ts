// The texts of forecasts and staffing.
import { defineMessages } from '../i18n.ts';

export const tabTitles = defineMessages({
  forecast: ['Forecast', 'Prognose', 'Прогноз'],
  queues: ['All queues', 'Alle Warteschlangen', 'Все очереди'],
  shifts: ['Shifts', 'Schichten', 'Смены'],
  adherence: ['Adherence', 'Plantreue', 'Соблюдение графика'],
});

export const t = defineMessages({
  needsDatabase: [
    'Forecasts and shifts need a history database. Ask an administrator to set one up.',
    'Prognosen und Schichten benötigen eine Verlaufsdatenbank. Bitten Sie einen Administrator, sie einzurichten.',
    'Для прогнозов и смен нужна база данных истории. Попросите администратора настроить её.',
  ],
  needsUpgrade: [
    'Forecasts and shifts are available once an administrator has run “cordctl upgrade finish”.',
    'Prognosen und Schichten sind verfügbar, sobald ein Administrator „cordctl upgrade finish“ ausgeführt hat.',
    'Прогнозы и смены появятся, когда администратор выполнит «cordctl upgrade finish».',
  ],
  noQueues: ['You have no queues to plan yet.', 'Sie haben noch keine Warteschlangen zum Planen.', 'У вас пока нет очередей для планирования.'],
  noForecast: ['No forecast', 'Keine Prognose', 'Нет прогноза'],
  needsHistory: [
    'A forecast needs two weeks of history, which must not have ended more than a year ago. Import the history of your previous system, or wait until the queue has collected its own.',
    'Eine Prognose braucht zwei Wochen Verlauf, der vor höchstens einem Jahr endete. Importieren Sie den Verlauf Ihres bisherigen Systems, oder warten Sie, bis genug Daten vorliegen.',
    'Для прогноза нужны две недели истории давностью не более года. Импортируйте историю из прежней системы или подождите, пока накопятся данные.',
  ],
  horizon: [
    'Forecasts reach twelve weeks ahead. Later days are not shown.',
    'Prognosen reichen zwölf Wochen voraus. Spätere Tage werden nicht angezeigt.',
    'Прогноз строится на двенадцать недель вперёд. Более поздние дни не показаны.',
  ],
  noShifts: ['There are no shifts in this period.', 'In diesem Zeitraum gibt es keine Schichten.', 'В этом периоде нет смен.'],
  daysWithoutShifts: [
    (count: string) => `Days without shifts, which do not count as understaffed: ${count}. Import shifts to see where agents are missing.`,
    (count: string) => `Tage ohne Schichten, die nicht als unterbesetzt zählen: ${count}. Importieren Sie Schichten, um zu sehen, wo Agenten fehlen.`,
    (count: string) => `Дней без смен, не учтённых в нехватке: ${count}. Импортируйте смены, чтобы увидеть, где не хватает операторов.`,
  ],
  allQueuesHelp: [
    'Forecasting hundreds of queues can take a minute. After you change the filters, choose Recalculate.',
    'Die Prognose für Hunderte Warteschlangen kann eine Minute dauern. Wählen Sie „Neu berechnen“, nachdem Sie die Filter geändert haben.',
    'Прогноз для сотен очередей может занять минуту. После изменения фильтров нажмите «Пересчитать».',
  ],
  nextPeriod: ['Next period', 'Nächster Zeitraum', 'Следующий период'],
  interval: ['Interval', 'Intervall', 'Интервал'],
  importHistory: ['Import history', 'Verlauf importieren', 'Импорт истории'],
  importShifts: ['Import shifts', 'Schichten importieren', 'Импорт смен'],
  callsChart: ['Forecast and actual calls', 'Prognostizierte und tatsächliche Anrufe', 'Прогноз и фактические звонки'],
  agentsChart: ['Needed and planned agents', 'Benötigte und geplante Agenten', 'Потребность и план по операторам'],
  dailyCallsChart: ['Calls per day', 'Anrufe pro Tag', 'Звонки по дням'],
  dailyHoursChart: ['Agent hours per day', 'Agentenstunden pro Tag', 'Часы операторов по дням'],
  forecastCalls: ['Forecast calls', 'Erwartete Anrufe', 'Прогноз звонков'],
  actualCalls: ['Actual calls', 'Tatsächliche Anrufe', 'Фактические звонки'],
  range: ['80% range', '80-%-Bereich', 'Диапазон 80 %'],
  rangeLow: ['Lower bound', 'Untergrenze', 'Нижняя граница'],
  rangeHigh: ['Upper bound', 'Obergrenze', 'Верхняя граница'],
  agentsNeeded: ['Needed agents', 'Benötigte Agenten', 'Нужно операторов'],
  agentsPlanned: ['Planned agents', 'Geplante Agenten', 'Операторов по плану'],
  agentsMissing: ['Missing agents', 'Fehlende Agenten', 'Не хватает операторов'],
  hoursNeeded: ['Needed hours', 'Benötigte Stunden', 'Нужно часов'],
  hoursPlanned: ['Planned hours', 'Geplante Stunden', 'Часов по плану'],
  hoursUnderstaffed: ['Understaffed hours', 'Fehlende Stunden', 'Не хватает часов'],
  days: ['Days', 'Tage', 'Дни'],
  allIntervals: ['All intervals:', 'Alle Intervalle:', 'Все интервалы:'],
  largestGap: ['Largest gap', 'Größte Lücke', 'Наибольшая нехватка'],
  holiday: ['Holiday or special date', 'Feiertag oder Sondertag', 'Праздник или особый день'],
  restOfDay: [(change: string) => `Rest of the day ${change}`, (change: string) => `Rest des Tages ${change}`, (change: string) => `Остаток дня ${change}`],
  pastError: ['Past error', 'Bisheriger Fehler', 'Ошибка прошлых прогнозов'],
  pastErrorHelp: [
    'Forecasts were repeated over the last year, each only from the history before it, and compared with the actual calls. A lower error is better.',
    'Über das letzte Jahr wurden Prognosen wiederholt, jede nur aus dem Verlauf davor, und mit den tatsächlichen Anrufen verglichen. Ein kleinerer Fehler ist besser.',
    'Прогнозы повторены за последний год, каждый только по предшествующей истории, и сравнены с фактом. Чем меньше ошибка, тем лучше.',
  ],
  forecastError: ['Forecast error', 'Prognosefehler', 'Ошибка прогноза'],
  lastWeekError: ['Error of “same as last week”', 'Fehler von „wie letzte Woche“', 'Ошибка «как неделю назад»'],
  daysAhead: ['Days ahead', 'Tage im Voraus', 'Дней вперёд'],
  daysCompared: ['Days compared', 'Verglichene Tage', 'Дней в сравнении'],
  noAccuracy: ['The history is too short to measure the error.', 'Der Verlauf ist zu kurz, um den Fehler zu messen.', 'Истории недостаточно, чтобы измерить ошибку.'],
  adjust: ['Adjust', 'Anpassen', 'Изменить'],
  exclude: ['Exclude', 'Ausschließen', 'Исключить'],
  excluded: ['Excluded', 'Ausgeschlossen', 'Исключён'],
  reset: ['Reset', 'Zurücksetzen', 'Сбросить'],
  overrides: ['Excluded and adjusted days', 'Ausgeschlossene und angepasste Tage', 'Исключённые и изменённые дни'],
  excludeDay: ['Exclude this day from the history', 'Diesen Tag aus dem Verlauf ausschließen', 'Исключить этот день из истории'],
  callsChange: ['Change in calls (%)', 'Änderung der Anrufe (%)', 'Изменение числа звонков (%)'],
  ahtChange: ['Change in handle time (%)', 'Änderung der Bearbeitungszeit (%)', 'Изменение времени обработки (%)'],
  changeHelp: [
    'For example, 100 doubles the calls, and -50 halves them.',
    'Zum Beispiel verdoppelt 100 die Anrufe, und -50 halbiert sie.',
    'Например, 100 удваивает число звонков, а -50 уменьшает его вдвое.',
  ],
  overrideHelp: [
    'Later forecasts do not learn from an excluded or adjusted day.',
    'Spätere Prognosen lernen nicht aus ausgeschlossenen oder angepassten Tagen.',
    'Исключённые и изменённые дни не влияют на последующие прогнозы.',
  ],
  assumptions: ['Assumptions', 'Annahmen', 'Допущения'],
  assumptionsHelp: [
    'Enter what-if values to see how many agents they would need. The queue’s settings do not change. A patience of 0 means that nobody gives up.',
    'Geben Sie Testwerte ein, um zu sehen, wie viele Agenten dann nötig wären. Die Einstellungen der Warteschlange ändern sich nicht. Bei einer Geduld von 0 gibt niemand auf.',
    'Введите пробные значения, чтобы узнать, сколько операторов понадобится. Настройки очереди не изменятся. Терпение 0 означает, что все дожидаются ответа.',
  ],
  whatIfActive: [
    'These figures use your what-if values. You can reset them under Assumptions.',
    'Diese Zahlen beruhen auf Ihren Testwerten. Sie können sie unter „Annahmen“ zurücksetzen.',
    'Расчёт выполнен с пробными значениями. Их можно сбросить в разделе «Допущения».',
  ],
  inUse: ['In use:', 'Verwendet:', 'Сейчас:'],
  queueSettings: ['Queue settings', 'Einstellungen der Warteschlange', 'Настройки очереди'],
  recalculate: ['Recalculate', 'Neu berechnen', 'Пересчитать'],
  plannedWith: ['Queues that share its agents', 'Warteschlangen mit denselben Agenten', 'Очередей с общими операторами'],
  includesInterruptions: [
    'The handle time is assumed to include interruptions by calls. If an imported one does not, raise it under Assumptions or with an adjustment.',
    'Die Bearbeitungszeit gilt einschließlich Unterbrechungen durch Anrufe. Fehlen diese im importierten Wert, erhöhen Sie ihn unter Annahmen oder mit einer Anpassung.',
    'Считается, что время обработки включает прерывания звонками. Если в импортированном значении их нет, увеличьте его в допущениях или поправкой.',
  ],
  plannedTogether: [
    'This queue shares agents, so its needed and planned agents are its share of a joint plan with:',
    'Diese Warteschlange teilt sich Agenten mit anderen. Benötigte und geplante Agenten sind ihr Anteil an einem gemeinsamen Plan mit:',
    'У этой очереди общие операторы с другими, поэтому показана её доля в общем плане. В него также входят:',
  ],
  otherQueues: [
    (count: string) => `other queues (${count})`,
    (count: string) => `weitere Warteschlangen (${count})`,
    (count: string) => `другие очереди (${count})`,
  ],
  simulation: ['Simulation', 'Simulation', 'Моделирование'],
  simulationHelp: [
    'The simulation routes one day’s forecast calls to the planned agents, together with all queues that share those agents. It ignores what-if values.',
    'Die Simulation verteilt die erwarteten Anrufe eines Tages an die geplanten Agenten, samt allen Warteschlangen dieser Agenten. Testwerte gelten dabei nicht.',
    'Модель распределяет ожидаемые за день звонки между операторами на смене с учётом всех их очередей. Пробные значения не учитываются.',
  ],
  simulate: ['Simulate', 'Simulieren', 'Смоделировать'],
  simulating: [
    'Simulating… A large centre can take a few minutes.',
    'Simulation läuft… Bei einem großen Center kann das einige Minuten dauern.',
    'Идёт моделирование… Для крупного центра это может занять несколько минут.',
  ],
  dayServiceLevel: [
    (level: string) => `The day’s expected service level is ${level}.`,
    (level: string) => `Das erwartete Servicelevel des Tages beträgt ${level}.`,
    (level: string) => `Ожидаемый уровень обслуживания за день: ${level}.`,
  ],
  simulated: [
    (queues: string, agents: string, runs: string) => `Queues: ${queues}, agents: ${agents}, runs: ${runs}.`,
    (queues: string, agents: string, runs: string) => `Warteschlangen: ${queues}, Agenten: ${agents}, Durchläufe: ${runs}.`,
    (queues: string, agents: string, runs: string) => `Очередей: ${queues}, операторов: ${agents}, прогонов: ${runs}.`,
  ],
  serviceLevelChart: ['Expected service level', 'Erwartetes Servicelevel', 'Ожидаемый уровень обслуживания'],
  goal: ['Goal', 'Ziel', 'Цель'],
});

export const assumptionLabels = defineMessages({
  service_level_goal_percent: ['Service level goal (%)', 'Servicelevel-Ziel (%)', 'Цель по уровню обслуживания (%)'],
  service_level_seconds: ['Answered within (seconds)', 'Angenommen in (Sekunden)', 'Ответ в течение (секунды)'],
  shrinkage_percent: ['Shrinkage (%)', 'Shrinkage (%)', 'Потери рабочего времени (%)'],
  occupancy_max_percent: ['Maximum occupancy (%)', 'Maximale Auslastung (%)', 'Максимальная загрузка (%)'],
  patience_seconds: ['Average patience (seconds)', 'Mittlere Geduld (Sekunden)', 'Среднее терпение (секунды)'],
  aht_seconds: ['Average handle time (seconds)', 'Bearbeitungszeit (Sekunden)', 'Время обработки (секунды)'],
  concurrency: ['Concurrent conversations', 'Gleichzeitige Konversationen', 'Одновременные диалоги'],
});

export const definitions = defineMessages({
  calls: [
    'The expected number of calls. In a queue for chat, SMS or e-mail, it counts conversations.',
    'Die erwartete Zahl der Anrufe. In Warteschlangen für Chat, SMS oder E-Mail zählen Konversationen.',
    'Ожидаемое число звонков. В очередях чата, SMS и почты считаются диалоги.',
  ],
  needed: [
    'The agent hours that meet the service level goal and the occupancy limit, including shrinkage.',
    'Die Agentenstunden, mit denen Servicelevel-Ziel und maximale Auslastung eingehalten werden, einschließlich Shrinkage.',
    'Часы операторов, нужные для целевого уровня обслуживания и допустимой загрузки, с учётом потерь рабочего времени.',
  ],
  planned: [
    'The hours of work in the agents’ shifts. An agent with several queues is divided among them by their needs in each interval.',
    'Die Arbeitsstunden laut Schichten. Agenten mit mehreren Warteschlangen werden in jedem Intervall nach deren Bedarf aufgeteilt.',
    'Рабочие часы по сменам. Время оператора с несколькими очередями делится между ними по потребности в каждом интервале.',
  ],
  serviceLevel: [
    'The service level that the planned agents are expected to reach on the days with shifts.',
    'Der Servicelevel, den die geplanten Agenten an den Tagen mit Schichten voraussichtlich erreichen.',
    'Ожидаемый уровень обслуживания при запланированных операторах в дни со сменами.',
  ],
  understaffed: [
    'The agent hours that are missing on days with shifts. A surplus at other times does not reduce them.',
    'Die Agentenstunden, die an Tagen mit Schichten fehlen. Ein Überschuss zu anderen Zeiten gleicht sie nicht aus.',
    'Недостающие часы операторов в дни со сменами. Избыток в другое время их не компенсирует.',
  ],
  error: [
    'The intervals’ absolute errors as a percentage of the actual calls (WAPE). Unless stated otherwise, it is for forecasts of the next day, over the last year. The list of all queues uses the last four weeks.',
    'Die absoluten Fehler der Intervalle in Prozent der tatsächlichen Anrufe (WAPE). Ohne andere Angabe gilt er für Prognosen des nächsten Tages im letzten Jahr. Die Liste aller Warteschlangen nutzt die letzten vier Wochen.',
    'Сумма абсолютных ошибок по интервалам в процентах от фактических звонков (WAPE). Если не указано иное, для прогноза на следующий день за последний год. В списке всех очередей учтены последние четыре недели.',
  ],
  lastWeekError: [
    'The error of simply repeating the latest day with the same weekday. A useful forecast has a lower error.',
    'Der Fehler, wenn man einfach den letzten gleichen Wochentag wiederholt. Eine nützliche Prognose liegt darunter.',
    'Ошибка простого повторения последнего такого же дня недели. У полезного прогноза ошибка меньше.',
  ],
});

/** The text for each code of a `ForecastWarning`. The dates or queues follow it. */
export const warningTexts = defineMessages({
  'short-history': [
    'The history is shorter than four weeks, so the forecast is rough. Import older history. It now begins on:',
    'Der Verlauf ist kürzer als vier Wochen, daher ist die Prognose grob. Importieren Sie ältere Daten. Bisheriger Beginn:',
    'История короче четырёх недель, поэтому прогноз приблизителен. Импортируйте более ранние данные. Начало истории:',
  ],
  'old-history': [
    'The history is old, so the forecast misses recent changes. Import the days since:',
    'Der Verlauf ist alt, daher fehlen der Prognose neuere Entwicklungen. Importieren Sie die Tage seit:',
    'История устарела, поэтому прогноз не учитывает недавние изменения. Импортируйте дни после даты:',
  ],
  'missing-days': [
    'Some days are missing from the history. Import them, or exclude them if the queue was closed. They include:',
    'Im Verlauf fehlen Tage. Importieren Sie sie, oder schließen Sie sie aus, falls geschlossen war. Dazu gehören:',
    'В истории пропущены дни. Импортируйте их или исключите, если очередь была закрыта. Среди них:',
  ],
  'recent-change': [
    'The volume has changed clearly, and the forecast assumes that this lasts. If it was temporary, exclude the unusual days. It changed on:',
    'Das Volumen hat sich deutlich geändert, und die Prognose hält das für dauerhaft. War es vorübergehend, schließen Sie die Tage aus. Beginn:',
    'Объём заметно изменился, и прогноз считает это постоянным. Если это было временно, исключите необычные дни. Начало изменения:',
  ],
  'unconfirmed-change': [
    'The forecast continues a steep trend, or repeats a season that the history shows only once. Import two years of history, or adjust the days. They include:',
    'Die Prognose setzt einen steilen Trend fort oder wiederholt eine Saison, die der Verlauf nur einmal zeigt. Importieren Sie zwei Jahre Verlauf, oder passen Sie die Tage an. Dazu gehören:',
    'Прогноз продолжает крутой тренд или повторяет сезон, который встречался лишь раз. Импортируйте историю за два года или измените дни. Среди них:',
  ],
  'unknown-holiday': [
    'The history has no comparable holiday, so these holidays are forecast as ordinary days unless you adjust them:',
    'Der Verlauf enthält keinen vergleichbaren Feiertag. Ohne Anpassung gelten diese Feiertage daher als normale Tage:',
    'В истории нет похожего праздника, поэтому без вашей поправки эти дни считаются обычными:',
  ],
  'no-handle-time': [
    'The history has no handle times, so the needed agents are unreliable. Enter a handle time under Assumptions, or import the column aht_seconds.',
    'Der Verlauf enthält keine Bearbeitungszeiten, daher ist der Bedarf unzuverlässig. Geben Sie unter „Annahmen“ eine ein, oder importieren Sie die Spalte aht_seconds.',
    'В истории нет времени обработки, поэтому расчёт потребности ненадёжен. Укажите его в разделе «Допущения» или импортируйте столбец aht_seconds.',
  ],
  'rough-service-level': [
    'This queue and those that share its agents have so many contacts that the service level is only a rough estimate. Choose a shorter period, or simulate a day.',
    'Diese Warteschlange und die mit denselben Agenten haben so viele Kontakte, dass das Servicelevel nur grob geschätzt ist. Wählen Sie einen kürzeren Zeitraum, oder simulieren Sie einen Tag.',
    'В этой очереди и очередях с теми же операторами так много обращений, что уровень обслуживания оценён лишь грубо. Выберите период короче или смоделируйте день.',
  ],
  'outside-business-hours': [
    'The forecast leaves out many calls outside business hours. Check the hours, and the time zone of imports. The days include:',
    'Die Prognose lässt viele Anrufe außerhalb der Öffnungszeiten aus. Prüfen Sie diese und die Zeitzone der Importe. Betroffen sind etwa:',
    'Прогноз не учитывает много звонков вне часов работы. Проверьте часы работы и часовой пояс импорта. Среди таких дней:',
  ],
  'queue-without-forecast': [
    'Some queues that share these agents have no forecast, so the result may be too optimistic.',
    'Einige Warteschlangen dieser Agenten haben keine Prognose, daher kann das Ergebnis zu optimistisch sein.',
    'У некоторых очередей этих операторов нет прогноза, поэтому результат может быть слишком оптимистичным.',
  ],
});
