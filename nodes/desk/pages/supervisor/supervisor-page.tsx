// The Supervisor page: all queues, calls, conversations, agents and open voicemails, with the actions for each. Each queue and agent has its own page below it.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { can, hasScope, rpc } from '../api/client.ts';
import { hasPlanning } from '../api/cluster-version.ts';
import { Deviations } from '../planning/deviations.tsx';
import { useApp } from '../shell/app-context.ts';
import { sectionTitles } from '../shell/messages.ts';
import { replaceRoute, routeTo, useRoute } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { showForm } from '../ui/dialog.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { parseLocalInput } from '../ui/format.ts';
import { useDebounced } from '../ui/hooks.ts';
import { lazy } from '../ui/lazy.tsx';
import { AgentPage } from './agent-page.tsx';
import { AgentTable } from './agent-table.tsx';
import { AlertSettingsButton } from './alert-settings-button.tsx';
import { useAlerts } from './alerts.ts';
import { BusinessHours, untilField } from './business-hours.tsx';
import { CallTable } from './call-table.tsx';
import { ConversationTable } from './conversation-table.tsx';
import { EmergencyCalls } from './emergency-calls.tsx';
import { t } from './messages.ts';
import { OtherQueueAlerts } from './other-queue-alerts.tsx';
import { QueuePage } from './queue-page.tsx';
import { QueueTable } from './queue-table.tsx';
import { Summary } from './summary.tsx';
import { TemporaryChanges } from './temporary-changes.tsx';
import { VoicemailTable } from './voicemail-table.tsx';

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
  const filter = { search: useDebounced(search), onlyAlerts: alerts.isEnabled && query.get('show') === 'alerts' };
  return (
    <div class="page supervisor-page">
      <header class="page-header">
        <h1>{sectionTitles.supervisor}</h1>
        {alerts.isEnabled && (
          <label class="checkbox">
            <input type="checkbox" checked={filter.onlyAlerts} onChange={() => replaceRoute(routeTo(['supervisor'], filter.onlyAlerts ? {} : { show: 'alerts' }))} />{t.onlyAlerts}
          </label>
        )}
        <input type="search" placeholder={t.search} aria-label={t.search} autocomplete="off" data-key="/" aria-keyshortcuts="/"
          value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
        <AlertSettingsButton />
        {can(session, 'Desk/SetNotice') && <Button icon="talk" onClick={sendBroadcast}>{t.broadcast}</Button>}
      </header>
      <EmergencyCalls />
      <Summary />
      <OtherQueueAlerts />
      <QueueTable filter={filter} />
      {!filter.onlyAlerts && <TemporaryChanges />}
      {!filter.onlyAlerts && hasPlanning(session) && can(session, 'Shifts/ListAdherenceDeviations') && <Deviations search={filter.search} />}
      <div class="supervisor-columns">
        <CallTable filter={filter} />
        <AgentTable filter={filter} />
      </div>
      {!filter.onlyAlerts && <ConversationTable />}
      {!filter.onlyAlerts && hasScope(session, 'voicemail:read') && <VoicemailTable filter={filter} />}
      <BusinessHours />
    </div>
  );
}

async function sendBroadcast(): Promise<void> {
  const values = await showForm({ title: t.broadcast, action: t.send, fields: [{ name: 'text', label: t.message, max: BROADCAST_LENGTH_MAX }, untilField()] });
  if (values) await withErrorToast(() => rpc('Desk/SetNotice', { text: values.text, until_ms: parseLocalInput(values.until) }));
}
