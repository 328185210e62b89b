// Shows which emergency switches are on, and turns each on or off with one click.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import { hasSwitches } from '../api/cluster-version.ts';
import type { SwitchInfo } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { useQuery, useRefresh, type Query } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { useNames, type Names } from '../ui/names.ts';
import { t } from './switch-messages.ts';

/** The polling intervals, with and without switches. Changes are not pushed to the page. */
const POLL_MS = 5000;
const IDLE_POLL_MS = 60_000;

interface SwitchesProps {
  switches: Query<SwitchInfo[]>;
}

export function useSwitches(): Query<SwitchInfo[]> {
  const { session } = useApp();
  const isOffered = hasSwitches(session) && can(session, 'Switches/ListSwitches');
  const query = useQuery(async () => isOffered ? (await rpc('Switches/ListSwitches')).switches : [], [isOffered]);
  useRefresh(query, query.data?.length === 0 ? IDLE_POLL_MS : POLL_MS);
  return query;
}

/** It is empty in a tenant without switches. */
export function Switches({ switches: { data, reload } }: SwitchesProps): VNode | null {
  const [{ session }, names] = [useApp(), useNames()];
  async function toggle({ name, on }: SwitchInfo): Promise<void> {
    await withErrorToast(() => rpc('Switches/SetSwitch', { name, on: !on }));
    reload();
  }
  if (!data?.length) return null;
  return (
    <section class="card supervisor-switches" aria-label={t.switches}>
      <h2>{t.switches}</h2>
      <ul class="supervisor-hours">
        {data.map((info) => {
          const [title, action] = [info.title || info.name, info.on ? t.turnOff : t.turnOn];
          return (
            <li key={info.name} data-on={info.on}>
              {info.on && <Icon name="warning" />}
              <p><b>{title}</b><span class={info.on ? undefined : 'muted'}>{describe(info, names)}</span></p>
              {/* The second click of a double click would undo the first. */}
              {info.is_own && can(session, 'Switches/SetSwitch') && <Button label={`${action}: ${title}`} onClick={({ detail }) => detail > 1 || toggle(info)}>{action}</Button>}
            </li>
          );
        })}
      </ul>
    </section>
  );
}

/** Lists the switches that are on, above every tab of the Supervisor page. */
export function ActiveSwitches({ switches }: SwitchesProps): VNode | null {
  const names = useNames();
  const active = switches.data?.filter(({ on }) => on) ?? [];
  if (!active.length) return null;
  return (
    <section class="supervisor-active-switches" aria-label={t.activeSwitches}>
      {active.map((info) => (
        <p key={info.name} class="warning-box" role="status">
          <span><Icon name="warning" /> <a href={routeTo(['supervisor'], { tab: 'hours' })}>{info.title || info.name}</a>: {describe(info, names)}</span>
        </p>
      ))}
    </section>
  );
}

function describe({ on, by, since_ms }: SwitchInfo, names: Names): string {
  return on ? [t.onSince(formatTimestamp(since_ms)), by && names.agent(by)].filter(Boolean).join(' · ') : t.off;
}
