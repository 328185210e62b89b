// The texts of the alert banner and of marked values.
import type { EmergencyCall } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { formatNumber } from '../ui/format.ts';
import type { Breach } from './thresholds.ts';

export const t = defineMessages({
  alerts: ['Alerts', 'Alarme', 'Оповещения', 'Alertas'],
  warning: ['warning', 'Warnung', 'предупреждение', 'advertencia'],
  critical: ['critical', 'kritisch', 'критично', 'crítica'],
  dismiss: ['Dismiss', 'Ausblenden', 'Скрыть', 'Ocultar'],
  dismissAll: ['Dismiss all', 'Alle ausblenden', 'Скрыть все', 'Ocultar todas'],
  more: [(count: string) => `${count} more`, (count: string) => `${count} weitere`, (count: string) => `Ещё ${count}`, (count: string) => `${count} más`],
  noAgents: ['no agent is ready', 'kein Agent ist bereit', 'нет готовых операторов', 'ningún agente disponible'],
  emergencyCalls: ['Emergency calls in the last hour', 'Notrufe der letzten Stunde', 'Экстренные вызовы за последний час', 'Llamadas de emergencia de la última hora'],
  emergencyCall: ['emergency call', 'Notruf', 'экстренный вызов', 'llamada de emergencia'],
  category: ['call in the category', 'Anruf der Kategorie', 'звонок в категории', 'llamada de la categoría'],
  emergencyCallTo: [
    (number: string) => `emergency call to ${number}`,
    (number: string) => `Notruf an ${number}`,
    (number: string) => `экстренный вызов на ${number}`,
    (number: string) => `llamada de emergencia al ${number}`,
  ],
  location: [
    (address: string) => `location: ${address}`,
    (address: string) => `Standort: ${address}`,
    (address: string) => `адрес: ${address}`,
    (address: string) => `ubicación: ${address}`,
  ],
  noLocation: ['location unknown', 'Standort unbekannt', 'адрес неизвестен', 'ubicación desconocida'],
  callbackNumber: [
    (number: string) => `callback number: ${number}`,
    (number: string) => `Rückrufnummer: ${number}`,
    (number: string) => `обратный номер: ${number}`,
    (number: string) => `número para devolver la llamada: ${number}`,
  ],
});

/** The text of each alert. `#` stands for the threshold. */
export const alertTexts = defineMessages({
  waiting: ['# or more calls waiting', '# oder mehr wartende Anrufe', 'ожидающих звонков: # или больше', '# o más llamadas en espera'],
  longest: ['longest wait over # s', 'längste Wartezeit über # s', 'ожидание дольше # с', 'espera máxima de más de # s'],
  level: ['service level below #%', 'Servicelevel unter # %', 'уровень обслуживания ниже # %', 'nivel de servicio inferior al # %'],
  ready: ['fewer than # agents are ready', 'weniger als # Agenten sind bereit', 'готовых операторов меньше #', 'agentes disponibles: menos de #'],
  call: ['in a call for over # min', 'seit über # min im Gespräch', 'в разговоре дольше # мин', 'en llamada más de # min'],
  wrapUp: ['in wrap-up for over # min', 'seit über # min in Nachbearbeitung', 'в постобработке дольше # мин', 'en trabajo posterior más de # min'],
  break: ['on a break for over # min', 'seit über # min in Pause', 'на перерыве дольше # мин', 'en pausa más de # min'],
});

export function describeBreach({ metric, threshold, emergencyCall, categoryMatch }: Breach): string {
  if (metric === 'category') return `${t.category} ${categoryMatch?.categories.join(', ') ?? ''}`;
  if (metric === 'emergency') return emergencyCall ? describeEmergencyCall(emergencyCall) : t.emergencyCall;
  return metric === 'ready' && threshold <= 1 ? t.noAgents : alertTexts[metric].replace('#', formatNumber(threshold));
}

function describeEmergencyCall({ number, location, callback_number: callbackNumber }: EmergencyCall): string {
  return [t.emergencyCallTo(number), location ? t.location(location) : t.noLocation, callbackNumber && t.callbackNumber(callbackNumber)].filter(Boolean).join(' · ');
}
