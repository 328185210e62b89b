// Dates that are a weekday of a month, such as `4th thu of nov`.
import { defineMessages, locale } from '../i18n.ts';
import { showForm } from '../ui/dialog.tsx';
import { weekdayName } from './hours-editor.tsx';
import { WEEKDAYS } from './opening-hours.ts';

const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];

const occurrences = defineMessages({
  '1st': ['First', 'Erster', 'первый', 'Primer'],
  '2nd': ['Second', 'Zweiter', 'второй', 'Segundo'],
  '3rd': ['Third', 'Dritter', 'третий', 'Tercer'],
  '4th': ['Fourth', 'Vierter', 'четвёртый', 'Cuarto'],
  'last': ['Last', 'Letzter', 'последний', 'Último'],
});

export const t = defineMessages({
  add: ['Add a weekday of a month', 'Wochentag eines Monats hinzufügen', 'Добавить день недели в месяце', 'Agregar un día de la semana de un mes'],
  accept: ['Add', 'Hinzufügen', 'Добавить', 'Agregar'],
  occurrence: ['Which one', 'Welcher', 'Какой по счёту', 'Cuál'],
  weekday: ['Weekday', 'Wochentag', 'День недели', 'Día de la semana'],
  month: ['Month', 'Monat', 'Месяц', 'Mes'],
  // Russian weekdays have three genders, so the ordinal does not stand before them.
  date: [
    (nth: string, weekday: string, month: string) => `${nth} ${weekday} of ${month}`,
    (nth: string, weekday: string, month: string) => `${nth} ${weekday} im ${month}`,
    (nth: string, weekday: string, month: string) => `${month}, ${weekday} (${nth} раз в месяце)`,
    (nth: string, weekday: string, month: string) => `${nth} ${weekday} de ${month}`,
  ],
});

const monthName = (index: number): string => new Date(2024, index).toLocaleDateString(locale, { month: 'long' });

/** Describes a date in the form in which the server prints it. It returns undefined for any other date. */
export function describeWeekdayDate(key: string): string | undefined {
  const [, occurrence, weekday = '', month = ''] = /^(\w+) (\w+) of (\w+)$/.exec(key) ?? [];
  const nth = Object.entries(occurrences).find(([word]) => word === occurrence)?.[1];
  if (!nth || !WEEKDAYS.includes(weekday) || !MONTHS.includes(month)) return undefined;
  return t.date(nth, weekdayName(WEEKDAYS.indexOf(weekday), 'long'), monthName(MONTHS.indexOf(month)));
}

/** Resolves to undefined if the user cancels. */
export async function askWeekdayDate(): Promise<string | undefined> {
  const values = await showForm({
    title: t.add,
    action: t.accept,
    fields: [
      { name: 'occurrence', label: t.occurrence, options: Object.entries(occurrences) },
      { name: 'weekday', label: t.weekday, options: WEEKDAYS.map((day, index) => [day, weekdayName(index, 'long')]) },
      { name: 'month', label: t.month, options: MONTHS.map((month, index) => [month, monthName(index)]) },
    ],
  });
  return values && `${values['occurrence']} ${values['weekday']} of ${values['month']}`;
}
