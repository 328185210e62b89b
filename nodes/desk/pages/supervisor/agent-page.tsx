// The page of one agent: state, current calls, queues, skills, today's statistics and recent calls.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import { hasAgentAssist } from '../api/cluster-version.ts';
import { ALL_QUEUES } from '../api/live-view.ts';
import { activitySinceMs, worksWithText } from '../api/agent-states.ts';
import type { AgentAssignments, CallInfo, DeskAgent, Membership, SkillLevel } from '../api/types.ts';
import CallAssist from '../assist/call-assist.tsx';
import { useApp } from '../shell/app-context.ts';
import { useOpenView } from '../shell/live-views.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { formatNumber, formatRoundedDuration, formatTimestamp } from '../ui/format.ts';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { MenuButton } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { Timer } from '../ui/timer.tsx';
import { addToQueue, changeSkills, membershipItems } from './agent-dialogs.tsx';
import { AgentStatus, agentMenuItems } from './agent-table.tsx';
import { canStaff, useAssignments } from './assignments.ts';
import { CallTable } from './call-table.tsx';
import { ConversationTable } from './conversation-table.tsx';
import { EmergencyCalls } from './emergency-calls.tsx';
import { BackLink, QueueLink } from './links.tsx';
import { CardHeading, NO_FILTER, RowMenu, titleOf, useLiveCard } from './live-table.tsx';
import { t as supervisorTexts } from './messages.ts';
import { canSupervise } from './permissions.ts';
import { t } from './staffing-messages.ts';
import { TemporaryChanges } from './temporary-changes.tsx';
import { AgentToday } from './today-statistics.tsx';

const RECENT_CALLS_MAX = 10;
const REFRESH_MS = 15_000;

export function AgentPage({ name }: { name: string }): VNode {
  const [app, names] = [useApp(), useNames()];
  useLiveCard();
  const { page } = useOpenView(app.live, 'agent', { table: 'VIEW_TABLE_AGENTS', keys: [name], limit: 1 });
  const assigned = useAssignments({ agents: [name] }).data?.[0];
  const agent = page?.agents.find((row) => row.name === name);
  if (!page || !agent) {
    const isMissing = page?.query.keys[0] === name;
    return (
      <div class="page supervisor-page">
        <header class="page-header"><BackLink /><h1>{names.agent(name)}</h1></header>
        <p class={isMissing ? 'info-box' : 'muted'} role="status">{isMissing ? t.noSuchAgent : common.loading}</p>
      </div>
    );
  }

  const mayRead = hasAgentAssist(app.session) && can(app.session, 'Assist/GetLiveTranscript');
  const recordedCalls = agent.calls.flatMap((id) => page.callsById.get(id) ?? []).filter((call) => mayRead && call.recording_state);
  return (
    <div class="page supervisor-page">
      <header class="page-header">
        <BackLink />
        <h1>{titleOf(agent)}</h1>
        {agent.team && <span class="supervisor-team muted" title={common.team}><Icon name="people" />{names.of('Team', agent.team)}</span>}
        <p class="supervisor-status"><AgentStatus agent={agent} /> {agent.state !== 'logged-out' && <Timer sinceMs={activitySinceMs(agent, page.callsById)} />}</p>
        {canSupervise(app.session) && <MenuButton label={`${common.actions}: ${titleOf(agent)}`} items={() => agentMenuItems(app, agent, page.callsById)}>{common.actions}</MenuButton>}
      </header>
      <EmergencyCalls agent={name} />
      {can(app.session, 'Admin/GetStats') && <AgentToday agent={name} hasText={worksWithText(agent)} />}
      {agent.calls.length > 0 && <CallTable title={t.currentCalls} scope={{ keys: agent.calls }} filter={NO_FILTER} />}
      {recordedCalls.map((call) => <CallAssist key={call.call} call={call} isOwn={false} />)}
      {worksWithText(agent) && <ConversationTable agent={name} />}
      <TemporaryChanges agent={name} />
      <div class="supervisor-halves">
        <Queues agent={agent} assigned={assigned} />
        {can(app.session, 'Staffing/ListAssignments') && <Skills assigned={assigned} />}
      </div>
      <RecentCalls agent={name} />
    </div>
  );
}

function Queues({ agent, assigned }: { agent: DeskAgent, assigned: AgentAssignments | undefined }): VNode {
  const [{ session, live }, names] = [useApp(), useNames()];
  const { page } = useOpenView(live, 'queues', ALL_QUEUES);
  const memberOf = (name: string): Membership | undefined => assigned?.queues.find(({ queue }) => queue === name);
  const waiting = (name: string): number => page?.queues.find((queue) => queue.name === name)?.waiting ?? 0;
  const columns: Column<string>[] = [
    { title: common.queue, value: names.queue, render: (name) => <QueueLink name={name} /> },
    { title: supervisorTexts.waiting, value: waiting, render: (name) => formatNumber(waiting(name)), numeric: true },
    { title: t.tier, value: (name) => memberOf(name)?.tier ?? '', numeric: true },
  ];
  return (
    <section class="card" aria-label={common.queues}>
      <CardHeading title={common.queues}>{canStaff(session) && <Button icon="plus" onClick={() => addToQueue(agent.name)}>{t.addToQueue}</Button>}</CardHeading>
      <DataTable label={common.queues} rows={agent.queues} rowKey={String} columns={columns} initialSort={{ column: 0 }} emptyText={t.noQueues}
        actions={canStaff(session) ? (name) => <RowMenu name={names.queue(name)} items={() => membershipItems(agent.name, name)} /> : undefined} />
    </section>
  );
}

function Skills({ assigned }: { assigned: AgentAssignments | undefined }): VNode | null {
  const [{ session }, names] = [useApp(), useNames()];
  if (!assigned) return null;
  const columns: Column<SkillLevel>[] = [
    { title: t.skill, value: ({ skill }) => names.of('Skill', skill) },
    { title: t.level, value: ({ level }) => level, numeric: true },
  ];
  return (
    <section class="card" aria-label={t.skills}>
      <CardHeading title={t.skills}>{canStaff(session) && <Button icon="edit" onClick={() => changeSkills(assigned.name)}>{t.changeSkills}</Button>}</CardHeading>
      <DataTable label={t.skills} rows={assigned.skills} rowKey={({ skill }) => skill} columns={columns} initialSort={{ column: 0 }} emptyText={t.noSkills} />
    </section>
  );
}

function RecentCalls({ agent }: { agent: string }): VNode {
  const query = useQuery(() => rpc('Admin/ListCalls', { ended: true, agent, limit: RECENT_CALLS_MAX }), [agent]);
  useRefresh(query, REFRESH_MS);
  const columns: Column<CallInfo>[] = [
    { title: t.ended, value: (call) => call.ended_ms, render: (call) => <a href={routeTo(['contacts', call.call])}>{formatTimestamp(call.ended_ms)}</a> },
    { title: common.caller, value: (call) => (call.direction === 'inbound' ? call.caller : call.number) || supervisorTexts.unknownCaller },
    { title: common.queue, render: (call) => <QueueLink name={call.queue} /> },
    { title: t.duration, value: (call) => call.age_ms, render: (call) => formatRoundedDuration(call.age_ms), numeric: true },
  ];
  return (
    <section class="card" aria-label={t.recentCalls}>
      <CardHeading title={t.recentCalls}><a href={routeTo(['contacts'], { agent })}>{t.allCalls}</a></CardHeading>
      <QueryResult query={query}>
        {({ calls }) => <DataTable label={t.recentCalls} rows={calls} rowKey={(call) => `${call.call} ${call.ended_ms}`} columns={columns} emptyText={t.noRecentCalls} />}
      </QueryResult>
    </section>
  );
}
