// The texts of shifts and adherence.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  work: ['Work', 'Arbeit', 'Работа'],
  scheduled: ['Scheduled', 'Geplant', 'По графику'],
  conformance: ['Conformance', 'Planerfüllung', 'Выработка'],
  noAdherence: ['No scheduled time has passed in this period.', 'In diesem Zeitraum ist noch keine geplante Zeit vergangen.', 'В этом периоде нет начавшихся смен.'],
  adherenceHelp: [
    'Adherence is the share of the scheduled time in which the agent followed the shift. Conformance is all working time divided by the scheduled work.',
    'Plantreue ist der Anteil der geplanten Zeit, in dem die Schicht eingehalten wurde. Planerfüllung ist die gesamte Arbeitszeit geteilt durch die geplante.',
    'Соблюдение графика — доля времени смены, когда оператор следовал графику. Выработка — отношение всего отработанного времени к плановому.',
  ],
  deleteShifts: ['Delete these shifts', 'Diese Schichten löschen', 'Удалить эти смены'],
  deleteQuestion: [
    (first: string, last: string, agents: string) => `This deletes the shifts that start from ${first} to ${last} (${agents}).`,
    (first: string, last: string, agents: string) => `Die Schichten mit Beginn von ${first} bis ${last} werden gelöscht (${agents}).`,
    (first: string, last: string, agents: string) => `Будут удалены смены, которые начинаются с ${first} по ${last} (${agents}).`,
  ],
  allAgents: ['all your agents', 'alle Ihre Agenten', 'все ваши операторы'],
  deleted: [(count: string) => `Deleted shifts: ${count}.`, (count: string) => `Gelöschte Schichten: ${count}.`, (count: string) => `Удалено смен: ${count}.`],
  refresh: ['Refresh', 'Aktualisieren', 'Обновить'],
  total: ['Total', 'Gesamt', 'Всего'],
  timeline: ['Timeline', 'Zeitleiste', 'Шкала времени'],
  sortByStart: ['Sort by the start of the shift', 'Nach Schichtbeginn sortieren', 'Сортировать по началу смены'],
  planned: ['Planned', 'Geplant', 'План'],
  actual: ['Actual', 'Tatsächlich', 'Факт'],
  working: ['Working', 'Arbeitet', 'Работает'],
  plannedWork: ['Planned work', 'Geplante Arbeit', 'Работа по плану'],
  noShift: ['No shift', 'Keine Schicht', 'Нет смены'],
  tooManyShifts: [
    'This selection has too many shifts. Choose a team or a shorter period.',
    'Diese Auswahl enthält zu viele Schichten. Wählen Sie ein Team oder einen kürzeren Zeitraum.',
    'В этой выборке слишком много смен. Выберите команду или более короткий период.',
  ],
  addActivity: ['Add activity', 'Aktivität hinzufügen', 'Добавить активность'],
  sickFrom: ['Sick from', 'Krank ab', 'Болеет с'],
  markSick: ['Mark as sick', 'Krank melden', 'Отметить больничный'],
  shiftThatStarts: ['Shift that starts on', 'Schicht mit Beginn am', 'Смена с началом'],
  changedMeanwhile: [
    'Your change was not saved, because somebody else has just changed this shift. Cancel, and open it again.',
    'Ihre Änderung wurde nicht gespeichert, weil jemand diese Schicht gerade geändert hat. Brechen Sie ab und öffnen Sie sie erneut.',
    'Изменение не сохранено: эту смену только что изменил кто-то другой. Отмените и откройте её снова.',
  ],
  deleteNeedsNoTeam: [
    'Shifts can be deleted for one agent or for all, but not for a team.',
    'Schichten lassen sich für einen oder für alle Agenten löschen, aber nicht für ein Team.',
    'Смены можно удалить для одного оператора или для всех, но не для команды.',
  ],
  shiftSaved: ['The shift was saved.', 'Die Schicht wurde gespeichert.', 'Смена сохранена.'],
  activities: ['Activities', 'Aktivitäten', 'Активности'],
  mapActivities: ['What activities mean', 'Bedeutung der Aktivitäten', 'Что означают активности'],
  activitiesHelp: [
    'A meaning is saved for the whole centre, and also applies to stored shifts. Absences are left out of adherence.',
    'Eine Bedeutung wird für das ganze Center gespeichert und gilt auch für gespeicherte Schichten. Abwesenheiten zählen nicht zur Plantreue.',
    'Значение сохраняется для всего центра и действует и для сохранённых смен. Отсутствие не влияет на соблюдение графика.',
  ],
  activitiesReadOnly: [
    'Meanings apply to the whole centre, so only its planners can change them.',
    'Bedeutungen gelten für das ganze Center. Nur dessen Planer können sie ändern.',
    'Значения действуют для всего центра, поэтому менять их могут только его планировщики.',
  ],
  meaning: ['Meaning', 'Bedeutung', 'Значение'],
  notMapped: ['Not mapped (not work)', 'Offen (keine Arbeit)', 'Не задано (не работа)'],
  limitTo: ['Limit to', 'Beschränken auf', 'Ограничить'],
  addLimit: ['Add…', 'Hinzufügen …', 'Добавить…'],
  allOwnQueues: ['In all of the agent’s queues', 'In allen Warteschlangen des Agenten', 'Во всех очередях оператора'],
  channels: ['Channels', 'Kanäle', 'Каналы'],
  byDefault: [(kind: string) => `${kind} (default)`, (kind: string) => `${kind} (Standard)`, (kind: string) => `${kind} (по умолчанию)`],
  removeLimit: [(name: string) => `Remove ${name}`, (name: string) => `${name} entfernen`, (name: string) => `Убрать: ${name}`],
  outOfAdherence: ['Out of adherence', 'Planabweichungen', 'Отклонения от графика'],
  deviation: ['Deviation', 'Abweichung', 'Отклонение'],
  scheduledNow: ['Agents scheduled now', 'Jetzt eingeplante Agenten', 'Операторов сейчас по графику'],
  adherenceReport: ['Adherence report', 'Bericht zur Plantreue', 'Отчёт о соблюдении графика'],
  onlyLongest: [
    (count: string) => `Only the ${count} longest deviations are listed.`,
    (count: string) => `Nur die ${count} längsten Abweichungen werden aufgeführt.`,
    (count: string) => `Показаны только самые долгие отклонения: ${count}.`,
  ],
});

export const deviationLabels = defineMessages({
  'logged-out': ['Logged out', 'Abgemeldet', 'Не в системе'],
  'not-ready': ['Not ready', 'Nicht bereit', 'Не готов'],
  'working-in-break': ['Working in a break', 'Arbeit in der Pause', 'Работа в перерыве'],
  unscheduled: ['Working outside a shift', 'Arbeit ohne Schicht', 'Работа вне смены'],
});

export const activityKindLabels = defineMessages({
  work: ['Work', 'Arbeit', 'Работа'],
  'other-work': ['Other work', 'Andere Arbeit', 'Другая работа'],
  break: ['Break', 'Pause', 'Перерыв'],
  absence: ['Absence', 'Abwesenheit', 'Отсутствие'],
});

/** These names are stored in shifts. The server knows what each of them means. */
export const commonActivities = defineMessages({
  lunch: ['Lunch', 'Mittagspause', 'Обед'],
  break: ['Break', 'Pause', 'Перерыв'],
  training: ['Training', 'Schulung', 'Обучение'],
  meeting: ['Meeting', 'Besprechung', 'Совещание'],
  sick: ['Sick', 'Krank', 'Больничный'],
  vacation: ['Vacation', 'Urlaub', 'Отпуск'],
});

/** Activities other than work keep the names from the imported file. */
export function activityLabel(activity: string): string {
  return activity === 'work' ? t.work : activity;
}
