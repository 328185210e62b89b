// The Supervisor page, which fits one screen: what is urgent, the totals and the trend, and tabs with the tables. Each queue and agent has its own page below it.
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import { useApp } from '../shell/app-context.ts';
import { sectionTitles } from '../shell/messages.ts';
import { replaceQuery, useRoute } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { showForm } from '../ui/dialog.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { parseLocalInput } from '../ui/format.ts';
import { useDebounced } from '../ui/hooks.ts';
import { lazy } from '../ui/lazy.tsx';
import { AgentPage } from './agent-page.tsx';
import { AlertSettingsButton } from './alert-settings-button.tsx';
import { useAlerts } from './alerts.ts';
import { untilField } from './business-hours.tsx';
import { EmergencyCalls } from './emergency-calls.tsx';
import { useLastHalfHour } from './last-half-hour.ts';
import { t } from './messages.ts';
import { OtherQueueAlerts } from './other-queue-alerts.tsx';
import { OverviewTabs } from './overview-tabs.tsx';
import { QueuePage } from './queue-page.tsx';
import { Summary } from './summary.tsx';
import { ActiveSwitches, useSwitches } from './switches.tsx';
import { Trend } from './trend.tsx';

const ConversationPages = lazy(() => import('./conversation-pages.tsx'));

const BROADCAST_LENGTH_MAX = 300;

export default function SupervisorPage(): VNode {
  const [, kind, name] = useRoute().path;
  if (name && kind === 'queues') return <QueuePage key={name} name={name} />;
  if (name && kind === 'agents') return <AgentPage key={name} name={name} />;
  if (kind === 'conversations') return <ConversationPages id={name} />;
  return <Overview />;
}

function Overview(): VNode {
  const [{ session }, alerts, { query }] = [useApp(), useAlerts(), useRoute()];
  const [search, setSearch] = useState('');
  const settledSearch = useDebounced(search);
  const onlyAlerts = alerts.isEnabled && query.get('show') === 'alerts';
  const filter = useMemo(() => ({ search: settledSearch, onlyAlerts }), [settledSearch, onlyAlerts]);
  const recent = useLastHalfHour();
  const switches = useSwitches();
  return (
    <div class="page supervisor-page supervisor-overview">
      <header class="page-header">
        <h1>{sectionTitles.supervisor}</h1>
        {alerts.isEnabled && (
          <label class="checkbox">
            <input type="checkbox" checked={onlyAlerts} onChange={() => replaceQuery('show', onlyAlerts ? '' : 'alerts')} />{t.onlyAlerts}
          </label>
        )}
        <input type="search" placeholder={t.search} aria-label={t.search} autocomplete="off" data-key="/" aria-keyshortcuts="/"
          value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
        <AlertSettingsButton />
        {can(session, 'Desk/SetNotice') && <Button icon="talk" onClick={sendBroadcast}>{t.broadcast}</Button>}
      </header>
      <ActiveSwitches switches={switches} />
      <div class="supervisor-urgent"><EmergencyCalls /><OtherQueueAlerts /></div>
      <div class="supervisor-band">
        <Summary recent={recent} />
        {can(session, 'Admin/GetStats') && <Trend />}
      </div>
      <OverviewTabs filter={filter} recent={recent ? recent.data : null} switches={switches} />
    </div>
  );
}

async function sendBroadcast(): Promise<void> {
  const values = await showForm({ title: t.broadcast, action: t.send, fields: [{ name: 'text', label: t.message, max: BROADCAST_LENGTH_MAX }, untilField()] });
  if (values) await withErrorToast(() => rpc('Desk/SetNotice', { text: values.text, until_ms: parseLocalInput(values.until) }));
}
