import type { VNode } from 'preact';
import { timeZone } from './format.ts';
import { common } from './messages.ts';

/** Names the tenant's time zone, in which every page shows its times. */
export function ZoneName(): VNode {
  return <span class="zone-name" title={common.timeZoneNote(timeZone())}>{timeZone().replaceAll('_', ' ')}</span>;
}
