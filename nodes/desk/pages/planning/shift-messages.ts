// The texts of shifts and adherence.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  work: ['Work', 'Arbeit', 'Работа', 'Trabajo'],
  scheduled: ['Scheduled', 'Geplant', 'По графику', 'Programado'],
  conformance: ['Conformance', 'Planerfüllung', 'Выработка', 'Conformidad'],
  noAdherence: [
    'No scheduled time has passed in this period.',
    'In diesem Zeitraum ist noch keine geplante Zeit vergangen.',
    'В этом периоде нет начавшихся смен.',
    'En este periodo no ha transcurrido tiempo programado.',
  ],
  adherenceHelp: [
    'Adherence is the share of the scheduled time in which the agent followed the shift. Conformance is all working time divided by the scheduled work.',
    'Plantreue ist der Anteil der geplanten Zeit, in dem die Schicht eingehalten wurde. Planerfüllung ist die gesamte Arbeitszeit geteilt durch die geplante.',
    'Соблюдение графика — доля времени смены, когда оператор следовал графику. Выработка — отношение всего отработанного времени к плановому.',
    'La adherencia es la parte del tiempo programado en la que el agente siguió su turno. La conformidad es todo el tiempo trabajado dividido por el trabajo programado.',
  ],
  deleteShifts: ['Delete these shifts', 'Diese Schichten löschen', 'Удалить эти смены', 'Eliminar estos turnos'],
  deleteQuestion: [
    (first: string, last: string, agents: string) => `This deletes the shifts that start from ${first} to ${last} (${agents}).`,
    (first: string, last: string, agents: string) => `Die Schichten mit Beginn von ${first} bis ${last} werden gelöscht (${agents}).`,
    (first: string, last: string, agents: string) => `Будут удалены смены, которые начинаются с ${first} по ${last} (${agents}).`,
    (first: string, last: string, agents: string) => `Se eliminan los turnos que empiezan del ${first} al ${last} (${agents}).`,
  ],
  allAgents: ['all your agents', 'alle Ihre Agenten', 'все ваши операторы', 'todos sus agentes'],
  deleted: [
    (count: string) => `Deleted shifts: ${count}.`,
    (count: string) => `Gelöschte Schichten: ${count}.`,
    (count: string) => `Удалено смен: ${count}.`,
    (count: string) => `Turnos eliminados: ${count}.`,
  ],
  refresh: ['Refresh', 'Aktualisieren', 'Обновить', 'Actualizar'],
  total: ['Total', 'Gesamt', 'Всего', 'Total'],
  timeline: ['Timeline', 'Zeitleiste', 'Шкала времени', 'Cronología'],
  sortByStart: ['Sort by the start of the shift', 'Nach Schichtbeginn sortieren', 'Сортировать по началу смены', 'Ordenar por el inicio del turno'],
  planned: ['Planned', 'Geplant', 'План', 'Planificado'],
  actual: ['Actual', 'Tatsächlich', 'Факт', 'Real'],
  working: ['Working', 'Arbeitet', 'Работает', 'Trabajando'],
  plannedWork: ['Planned work', 'Geplante Arbeit', 'Работа по плану', 'Trabajo planificado'],
  noShift: ['No shift', 'Keine Schicht', 'Нет смены', 'Sin turno'],
  tooManyShifts: [
    'This selection has too many shifts. Choose a team or a shorter period.',
    'Diese Auswahl enthält zu viele Schichten. Wählen Sie ein Team oder einen kürzeren Zeitraum.',
    'В этой выборке слишком много смен. Выберите команду или более короткий период.',
    'Esta selección tiene demasiados turnos. Elija un equipo o un periodo más corto.',
  ],
  addActivity: ['Add activity', 'Aktivität hinzufügen', 'Добавить активность', 'Agregar actividad'],
  sickFrom: ['Sick from', 'Krank ab', 'Болеет с', 'Enfermedad desde'],
  markSick: ['Mark as sick', 'Krank melden', 'Отметить больничный', 'Registrar enfermedad'],
  shiftThatStarts: ['Shift that starts on', 'Schicht mit Beginn am', 'Смена с началом', 'Turno que empieza el'],
  changedMeanwhile: [
    'Your change was not saved, because somebody else has just changed this shift. Cancel, and open it again.',
    'Ihre Änderung wurde nicht gespeichert, weil jemand diese Schicht gerade geändert hat. Brechen Sie ab und öffnen Sie sie erneut.',
    'Изменение не сохранено: эту смену только что изменил кто-то другой. Отмените и откройте её снова.',
    'No se guardó su cambio porque otra persona acaba de modificar este turno. Cancele y vuelva a abrirlo.',
  ],
  deleteNeedsNoTeam: [
    'Shifts can be deleted for one agent or for all, but not for a team.',
    'Schichten lassen sich für einen oder für alle Agenten löschen, aber nicht für ein Team.',
    'Смены можно удалить для одного оператора или для всех, но не для команды.',
    'Se pueden eliminar los turnos de un agente o de todos, pero no los de un equipo.',
  ],
  shiftSaved: ['The shift was saved.', 'Die Schicht wurde gespeichert.', 'Смена сохранена.', 'Se guardó el turno.'],
  activities: ['Activities', 'Aktivitäten', 'Активности', 'Actividades'],
  mapActivities: ['What activities mean', 'Bedeutung der Aktivitäten', 'Что означают активности', 'Qué significan las actividades'],
  activitiesHelp: [
    'A meaning is saved for the whole centre, and also applies to stored shifts. Absences are left out of adherence.',
    'Eine Bedeutung wird für das ganze Center gespeichert und gilt auch für gespeicherte Schichten. Abwesenheiten zählen nicht zur Plantreue.',
    'Значение сохраняется для всего центра и действует и для сохранённых смен. Отсутствие не влияет на соблюдение графика.',
    'El significado se guarda para todo el centro y se aplica también a los turnos guardados. Las ausencias no cuentan para la adherencia.',
  ],
  activitiesReadOnly: [
    'Meanings apply to the whole centre, so only its planners can change them.',
    'Bedeutungen gelten für das ganze Center. Nur dessen Planer können sie ändern.',
    'Значения действуют для всего центра, поэтому менять их могут только его планировщики.',
    'Los significados se aplican a todo el centro, así que solo sus planificadores pueden cambiarlos.',
  ],
  meaning: ['Meaning', 'Bedeutung', 'Значение', 'Significado'],
  notMapped: ['Not mapped (not work)', 'Offen (keine Arbeit)', 'Не задано (не работа)', 'Sin asignar (no es trabajo)'],
  limitTo: ['Limit to', 'Beschränken auf', 'Ограничить', 'Limitar a'],
  addLimit: ['Add…', 'Hinzufügen …', 'Добавить…', 'Agregar…'],
  allOwnQueues: ['In all of the agent’s queues', 'In allen Warteschlangen des Agenten', 'Во всех очередях оператора', 'En todas las colas del agente'],
  channels: ['Channels', 'Kanäle', 'Каналы', 'Canales'],
  byDefault: [
    (kind: string) => `${kind} (default)`,
    (kind: string) => `${kind} (Standard)`,
    (kind: string) => `${kind} (по умолчанию)`,
    (kind: string) => `${kind} (predeterminado)`,
  ],
  removeLimit: [(name: string) => `Remove ${name}`, (name: string) => `${name} entfernen`, (name: string) => `Убрать: ${name}`, (name: string) => `Quitar ${name}`],
  outOfAdherence: ['Out of adherence', 'Planabweichungen', 'Отклонения от графика', 'Fuera de adherencia'],
  deviation: ['Deviation', 'Abweichung', 'Отклонение', 'Desviación'],
  scheduledNow: ['Agents scheduled now', 'Jetzt eingeplante Agenten', 'Операторов сейчас по графику', 'Agentes programados ahora'],
  adherenceReport: ['Adherence report', 'Bericht zur Plantreue', 'Отчёт о соблюдении графика', 'Informe de adherencia'],
  onlyLongest: [
    (count: string) => `Only the ${count} longest deviations are listed.`,
    (count: string) => `Nur die ${count} längsten Abweichungen werden aufgeführt.`,
    (count: string) => `Показаны только самые долгие отклонения: ${count}.`,
    (count: string) => `Solo se muestran las ${count} desviaciones más largas.`,
  ],
});

export const deviationLabels = defineMessages({
  'logged-out': ['Logged out', 'Abgemeldet', 'Не в системе', 'Desconectado'],
  'not-ready': ['Not ready', 'Nicht bereit', 'Не готов', 'No disponible'],
  'working-in-break': ['Working in a break', 'Arbeit in der Pause', 'Работа в перерыве', 'Trabaja durante una pausa'],
  unscheduled: ['Working outside a shift', 'Arbeit ohne Schicht', 'Работа вне смены', 'Trabaja fuera de turno'],
});

export const activityKindLabels = defineMessages({
  work: ['Work', 'Arbeit', 'Работа', 'Trabajo'],
  'other-work': ['Other work', 'Andere Arbeit', 'Другая работа', 'Otro trabajo'],
  break: ['Break', 'Pause', 'Перерыв', 'Pausa'],
  absence: ['Absence', 'Abwesenheit', 'Отсутствие', 'Ausencia'],
});

/** These names are stored in shifts. The server knows what each of them means. */
export const commonActivities = defineMessages({
  lunch: ['Lunch', 'Mittagspause', 'Обед', 'Comida'],
  break: ['Break', 'Pause', 'Перерыв', 'Pausa'],
  training: ['Training', 'Schulung', 'Обучение', 'Capacitación'],
  meeting: ['Meeting', 'Besprechung', 'Совещание', 'Reunión'],
  sick: ['Sick', 'Krank', 'Больничный', 'Enfermedad'],
  vacation: ['Vacation', 'Urlaub', 'Отпуск', 'Vacaciones'],
});

/** Activities other than work keep the names from the imported file. */
export function activityLabel(activity: string): string {
  return activity === 'work' ? t.work : activity;
}
