// The texts of the alert banner and of marked values.
import type { EmergencyCall } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { formatNumber } from '../ui/format.ts';
import type { Breach } from './thresholds.ts';

export const t = defineMessages({
  alerts: ['Alerts', 'Alarme', 'Оповещения'],
  warning: ['warning', 'Warnung', 'предупреждение'],
  critical: ['critical', 'kritisch', 'критично'],
  dismiss: ['Dismiss', 'Ausblenden', 'Скрыть'],
  dismissAll: ['Dismiss all', 'Alle ausblenden', 'Скрыть все'],
  more: [(count: string) => `${count} more`, (count: string) => `${count} weitere`, (count: string) => `Ещё ${count}`],
  noAgents: ['no agent is ready', 'kein Agent ist bereit', 'нет готовых операторов'],
  emergencyCalls: ['Emergency calls in the last hour', 'Notrufe der letzten Stunde', 'Экстренные вызовы за последний час'],
  emergencyCall: ['emergency call', 'Notruf', 'экстренный вызов'],
  emergencyCallTo: [(number: string) => `emergency call to ${number}`, (number: string) => `Notruf an ${number}`, (number: string) => `экстренный вызов на ${number}`],
  location: [(address: string) => `location: ${address}`, (address: string) => `Standort: ${address}`, (address: string) => `адрес: ${address}`],
  noLocation: ['location unknown', 'Standort unbekannt', 'адрес неизвестен'],
  callbackNumber: [(number: string) => `callback number: ${number}`, (number: string) => `Rückrufnummer: ${number}`, (number: string) => `обратный номер: ${number}`],
});

/** The text of each alert. `#` stands for the threshold. */
export const alertTexts = defineMessages({
  waiting: ['# or more calls waiting', '# oder mehr wartende Anrufe', 'ожидающих звонков: # или больше'],
  longest: ['longest wait over # s', 'längste Wartezeit über # s', 'ожидание дольше # с'],
  level: ['service level below #%', 'Servicelevel unter # %', 'уровень обслуживания ниже # %'],
  ready: ['fewer than # agents are ready', 'weniger als # Agenten sind bereit', 'готовых операторов меньше #'],
  call: ['in a call for over # min', 'seit über # min im Gespräch', 'в разговоре дольше # мин'],
  wrapUp: ['in wrap-up for over # min', 'seit über # min in Nachbearbeitung', 'в постобработке дольше # мин'],
  break: ['on a break for over # min', 'seit über # min in Pause', 'на перерыве дольше # мин'],
});

export function describeBreach({ metric, threshold, emergencyCall }: Breach): string {
  if (metric === 'emergency') return emergencyCall ? describeEmergencyCall(emergencyCall) : t.emergencyCall;
  return metric === 'ready' && threshold <= 1 ? t.noAgents : alertTexts[metric].replace('#', formatNumber(threshold));
}

function describeEmergencyCall({ number, location, callback_number: callbackNumber }: EmergencyCall): string {
  return [t.emergencyCallTo(number), location ? t.location(location) : t.noLocation, callbackNumber && t.callbackNumber(callbackNumber)].filter(Boolean).join(' · ');
}
