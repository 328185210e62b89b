// The texts of the alert banner and of marked values.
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

export function describeBreach({ metric, threshold }: Breach): string {
  return metric === 'ready' && threshold <= 1 ? t.noAgents : alertTexts[metric].replace('#', formatNumber(threshold));
}
