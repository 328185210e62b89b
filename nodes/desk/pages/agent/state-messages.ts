// The names of agent states.
import { defineMessages } from '../i18n.ts';

export const stateLabels = defineMessages({
  'logged-out': ['Logged out', 'Abgemeldet', 'Не в системе'],
  'not-ready': ['Break', 'Pause', 'Перерыв'],
  ready: ['Ready', 'Bereit', 'Готов'],
  reserved: ['Ringing', 'Klingelt', 'Вызов'],
  talking: ['Talking', 'Im Gespräch', 'Разговор'],
  held: ['On hold', 'Gehalten', 'На удержании'],
  consulting: ['Consulting', 'Rückfrage', 'Консультация'],
  'wrap-up': ['Wrap-up', 'Nachbearbeitung', 'Постобработка'],
  offline: ['Offline', 'Offline', 'Не в сети'],
});

/** The not-ready reasons that Cordboard sets itself. */
export const reasonLabels = defineMessages({
  break: ['break', 'Pause', 'перерыв'],
  rona: ['missed call', 'Anruf verpasst', 'пропущен звонок'],
  busy: ['phone busy', 'Telefon besetzt', 'телефон занят'],
  rejected: ['declined call', 'Anruf abgelehnt', 'звонок отклонён'],
  unreachable: ['phone unreachable', 'nicht erreichbar', 'телефон недоступен'],
  'logged-in': ['after login', 'nach Anmeldung', 'после входа'],
  'no-audio': ['no audio', 'kein Ton', 'нет звука'],
  monitoring: ['monitoring', 'hört mit', 'прослушивание'],
});
