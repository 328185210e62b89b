// Days by the centre's clock, whatever the browser's is.

const DAY = 86400000;

/** By zone: to make one takes as long as to use it a hundred times. @type {Map<string, Intl.DateTimeFormat>} */
const formats = new Map();

/** How far a zone is ahead of UTC at a moment. @param {number} ms @param {string} zone */
function ahead(ms, zone) {
  const format = formats.get(zone) ?? new Intl.DateTimeFormat('en-US', { timeZone: zone, hourCycle: 'h23', year: 'numeric', month: 'numeric', day: 'numeric', hour: 'numeric', minute: 'numeric', second: 'numeric' });
  formats.set(zone, format);
  const part = Object.fromEntries(format.formatToParts(ms).map(({ type, value }) => [type, Number(value)]));
  const local = Date.UTC(part['year'] ?? 0, (part['month'] ?? 1) - 1, part['day'], part['hour'], part['minute'], part['second']);
  return local - Math.floor(ms / 1000) * 1000;
}

/** When a day begins there. @param {string} date as fields have it: 2026-05-01 @param {string} zone */
export function midnight(date, zone) {
  const utc = Date.parse(`${date}T00:00:00Z`);
  // Twice, for days on which the clocks change.
  return utc - ahead(utc - ahead(utc, zone), zone);
}

/** The date there. @param {number} ms @param {string} zone */
export function date(ms, zone) {
  return new Date(ms + ahead(ms, zone)).toISOString().slice(0, 10);
}

/**
 * The day, hour or quarter of an hour there: 2026-05-01 14:00.
 * @param {number} ms
 * @param {string} zone
 * @param {string} each `day`, `hour` or `quarter`
 * @param {number} [later] as it is called so many days later
 */
export function step(ms, zone, each, later = 0) {
  const length = each === 'quarter' ? DAY / 96 : DAY / 24;
  const local = Math.floor((ms + ahead(ms, zone)) / length) * length + later * DAY;
  return new Date(local).toISOString().slice(0, each === 'day' ? 10 : 16).replace('T', ' ');
}

/** @param {string} day @param {number} days */
export function shift(day, days) {
  return new Date(Date.parse(day) + days * DAY).toISOString().slice(0, 10);
}

/** How many days, the last one included. @param {string} from @param {string} until */
export function count(from, until) {
  return Math.round((Date.parse(until) - Date.parse(from)) / DAY) + 1;
}
