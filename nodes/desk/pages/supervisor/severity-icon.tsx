import type { VNode } from 'preact';
import { Icon } from '../ui/icon.tsx';
import { t } from './alert-messages.ts';
import type { Severity } from './thresholds.ts';

/** Shows a severity as an icon, and as text for screen readers. */
export function SeverityIcon({ severity }: { severity: Severity }): VNode | null {
  if (!severity) return null;
  return <><Icon name={severity > 1 ? 'alarm' : 'warning'} /><span class="visually-hidden">{severity > 1 ? t.critical : t.warning} </span></>;
}
