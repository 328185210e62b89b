// The names of agent states.
import { defineMessages } from '../i18n.ts';

export const stateLabels = defineMessages({
  'logged-out': ['Logged out', 'Abgemeldet', 'Не в системе', 'Desconectado'],
  'not-ready': ['Break', 'Pause', 'Перерыв', 'Pausa'],
  ready: ['Ready', 'Bereit', 'Готов', 'Disponible'],
  reserved: ['Ringing', 'Klingelt', 'Вызов', 'Sonando'],
  talking: ['Talking', 'Im Gespräch', 'Разговор', 'Hablando'],
  held: ['On hold', 'Gehalten', 'На удержании', 'En retención'],
  consulting: ['Consulting', 'Rückfrage', 'Консультация', 'En consulta'],
  'wrap-up': ['Wrap-up', 'Nachbearbeitung', 'Постобработка', 'Trabajo posterior'],
  offline: ['Offline', 'Offline', 'Не в сети', 'Sin conexión'],
});

/** The not-ready reasons that Cordboard sets itself. */
export const reasonLabels = defineMessages({
  break: ['break', 'Pause', 'перерыв', 'pausa'],
  rona: ['missed call', 'Anruf verpasst', 'пропущен звонок', 'llamada perdida'],
  busy: ['phone busy', 'Telefon besetzt', 'телефон занят', 'teléfono ocupado'],
  rejected: ['declined call', 'Anruf abgelehnt', 'звонок отклонён', 'llamada rechazada'],
  unreachable: ['phone unreachable', 'nicht erreichbar', 'телефон недоступен', 'teléfono inaccesible'],
  'logged-in': ['after login', 'nach Anmeldung', 'после входа', 'tras iniciar sesión'],
  'no-audio': ['no audio', 'kein Ton', 'нет звука', 'sin audio'],
  monitoring: ['monitoring', 'hört mit', 'прослушивание', 'monitoreo'],
});
