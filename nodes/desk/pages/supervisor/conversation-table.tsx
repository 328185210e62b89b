// The open conversations. There can be 100,000, so they are not in the live updates: the table asks the shard for one page at a time.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import { textQueues } from '../api/session-queues.ts';
import type { Channel, ConversationState, Customer, OpenConversation, Session } from '../api/types.ts';
import { PAGE_SIZE, Pager, usePaging } from '../contacts/paging.tsx';
import { ChannelIcon } from '../conversations/channels.tsx';
import { conversationRoute } from '../conversations/conversation-id.ts';
import { describeState } from '../conversations/conversation-state.ts';
import { customerName } from '../conversations/customer-name.ts';
import { conversationStates, t } from '../conversations/messages.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { Options } from '../ui/field.tsx';
import { formatNumber } from '../ui/format.ts';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { Timer } from '../ui/timer.tsx';
import { SelectionBar } from './conversation-selection.tsx';
import { AgentLink, QueueLink } from './links.tsx';
import { CardHeading } from './live-table.tsx';

const REFRESH_MS = 2000;
/** The choices of the filter. A long backlog would bury the conversations in progress, so the overview begins with those. */
const FILTERS = {
  handled: { label: t.inProgress, states: ['CONVERSATION_STATE_OFFERED', 'CONVERSATION_STATE_ACTIVE', 'CONVERSATION_STATE_WRAP_UP'] },
  queued: { label: conversationStates.CONVERSATION_STATE_QUEUED, states: ['CONVERSATION_STATE_QUEUED'] },
  waiting: { label: conversationStates.CONVERSATION_STATE_WAITING_FOR_CUSTOMER, states: ['CONVERSATION_STATE_WAITING_FOR_CUSTOMER'] },
  all: { label: t.all, states: [] },
} satisfies Record<string, { label: string, states: ConversationState[] }>;

interface Scope {
  queue?: string;
  agent?: string;
}

export function hasConversations(session: Session): boolean {
  return textQueues(session).length > 0 && can(session, 'Conversations/ListOpenConversations');
}

/** It is empty in a centre that has only calls. */
export function ConversationTable(scope: Scope): VNode | null {
  return hasConversations(useApp().session) ? <OpenConversations {...scope} /> : null;
}

function OpenConversations({ queue, agent }: Scope): VNode {
  const [{ session }, names, [selected, setSelected]] = [useApp(), useNames(), useState<ReadonlySet<string>>(new Set())];
  const [filter, setFilter] = useState<keyof typeof FILTERS>(queue || agent ? 'all' : 'handled');
  const paging = usePaging(filter);
  const page_token = paging.tokens.at(-1);
  const request = { queues: queue ? [queue] : [], agent, states: FILTERS[filter].states };
  const query = useQuery(() => rpc('Conversations/ListOpenConversations', { ...request, page_size: PAGE_SIZE, page_token }), [queue, agent, filter, page_token]);
  useRefresh(query, REFRESH_MS);

  const columns: Column<OpenConversation>[] = [
    { title: t.customer, render: ({ live, customer }) => live && <ConversationLink id={live.id} channel={live.channel} customer={customer} /> },
    { title: t.subject, render: ({ subject }) => <Subject subject={subject} /> },
    { title: common.status, render: ({ live }) => live && describeState(live, names) },
    { title: common.elapsed, render: ({ live }) => <Timer sinceMs={live?.since_ms} />, numeric: true },
    { title: t.unansweredFor, render: ({ live }) => <Timer sinceMs={live?.unanswered_since_ms} />, numeric: true },
    { title: common.queue, render: ({ live }) => <QueueLink name={live?.queue ?? ''} /> },
    { title: common.agent, render: ({ live }) => live && <AgentLink name={live.agent} title={names.agent(live.agent)} /> },
  ];
  if (can(session, 'Conversations/ActOnConversations')) {
    const checkbox = (label: string, ids: string[]): VNode => (
      <input type="checkbox" aria-label={label} checked={ids.length > 0 && ids.every((id) => selected.has(id))}
        onChange={({ currentTarget }) => setSelected(new Set(currentTarget.checked ? [...selected, ...ids] : [...selected].filter((id) => !ids.includes(id))))} />
    );
    const heading = checkbox(t.selectPage, query.data?.conversations.map(({ live }) => String(live?.id)) ?? []);
    columns.push({ title: t.select, heading, render: ({ live, customer }) => checkbox(`${t.select}: ${customerName(customer)}`, [String(live?.id)]) });
  }
  return (
    <section class="card supervisor-conversations" aria-label={t.conversations}>
      <CardHeading title={query.data ? `${t.conversations}: ${formatNumber(query.data.total)}` : t.conversations}>
        <div class="buttons">
          <select aria-label={t.shownConversations} value={filter} onChange={(event) => { setFilter(event.currentTarget.value as keyof typeof FILTERS); setSelected(new Set()); }}>
            <Options options={Object.entries(FILTERS).map(([value, { label }]) => [value, label])} />
          </select>
          <a href={routeTo(['supervisor', 'conversations'], { queue, agent })}>{t.searchConversations}</a>
        </div>
      </CardHeading>
      {selected.size > 0 && <SelectionBar selected={selected} onSelect={setSelected} filter={request} total={query.data?.total ?? 0} onChanged={query.reload} />}
      <QueryResult query={query}>
        {({ conversations }) => <DataTable label={t.conversations} rows={conversations} rowKey={({ live }) => String(live?.id)} columns={columns} pageSize={PAGE_SIZE} emptyText={t.noneListed} />}
      </QueryResult>
      {(page_token ?? query.data?.next_page_token) && <Pager paging={paging} count={query.data?.conversations.length} nextToken={query.data?.next_page_token} />}
    </section>
  );
}

export function ConversationLink({ id, channel, customer }: { id: number | string, channel: Channel, customer: Customer | undefined }): VNode {
  return <span class="supervisor-with-channel"><ChannelIcon channel={channel} /><a class="supervisor-name" href={conversationRoute(id)}>{customerName(customer)}</a></span>;
}

export function Subject({ subject }: { subject: string }): VNode {
  return <span class="supervisor-name" title={subject}>{subject}</span>;
}
