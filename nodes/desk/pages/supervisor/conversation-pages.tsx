// The search for open and past conversations, and the page on which a supervisor reads one of them.
import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import { textQueues } from '../api/session-queues.ts';
import type { Channel, Conversation } from '../api/types.ts';
import { FilterForm, type FilterField } from '../contacts/filter-form.tsx';
import { PAGE_SIZE, Pager, usePaging } from '../contacts/paging.tsx';
import { channelLabels, isText } from '../conversations/channels.tsx';
import { EraseButton } from '../conversations/conversation-actions.tsx';
import { parseConversationId } from '../conversations/conversation-id.ts';
import { ConversationPanel } from '../conversations/conversation-panel.tsx';
import { CustomerCard } from '../conversations/customer-card.tsx';
import { conversationStates, t } from '../conversations/messages.ts';
import { useConversations } from '../conversations/workspace.ts';
import { useApp } from '../shell/app-context.ts';
import { useRoute } from '../shell/router.ts';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { BlockedSenders } from './blocked-senders.tsx';
import { ConversationLink, Subject } from './conversation-table.tsx';
import { BackLink } from './links.tsx';

/** `id` is in hexadecimal form. Without it, the search is shown. */
export default function ConversationPages({ id }: { id: string | undefined }): VNode {
  const decimalId = parseConversationId(id ?? '');
  return (
    <div class={id ? 'page' : 'page supervisor-page'}>
      <header class="page-header"><BackLink /><h1>{id ? t.conversation : t.searchConversations}</h1></header>
      {decimalId ? <OneConversation key={decimalId} id={decimalId} /> : id ? <p class="info-box">{t.gone}</p> : <Search />}
    </div>
  );
}

function OneConversation({ id }: { id: string }): VNode {
  const conversation = useConversations([id])[0]?.conversation;
  return (
    <div class="conversation-page">
      <section class="card" aria-label={t.conversation}><ConversationPanel id={id} /></section>
      {conversation && <div class="stack"><CustomerCard conversation={conversation} /><EraseButton id={id} /></div>}
    </div>
  );
}

function Search(): VNode {
  const [{ session }, names, route] = [useApp(), useNames(), useRoute()];
  const channels = Object.entries(channelLabels).filter(([channel]) => isText(channel as Channel));
  const fields: FilterField[] = [
    { name: 'text', label: t.searchText, type: 'search' },
    { name: 'customer', label: t.searchCustomer, type: 'search' },
    { name: 'channel', label: t.channel, choices: channels },
    { name: 'queue', label: common.queue, choices: textQueues(session).map(({ name }) => [name, names.queue(name)]) },
    { name: 'agent', label: common.agent, type: 'agent' },
    { name: 'date', label: t.started, type: 'date' },
  ];
  const values = Object.fromEntries(fields.map(({ name }) => [name, route.query.get(name) ?? '']));
  const channel = channels.find(([name]) => name === values.channel)?.[0] as Channel | undefined;
  const paging = usePaging(JSON.stringify(values));
  const page_token = paging.tokens.at(-1);
  const query = useQuery(() => rpc('Conversations/SearchConversations', { ...values, channel, page_size: PAGE_SIZE, page_token }), [JSON.stringify(values), page_token]);

  const columns: Column<Conversation>[] = [
    { title: t.customer, render: (conversation) => <ConversationLink {...conversation} customer={conversation.customer} /> },
    { title: t.subject, render: ({ subject }) => <Subject subject={subject} /> },
    { title: t.started, render: ({ started_ms }) => formatTimestamp(started_ms) },
    { title: t.lastMessage, render: ({ updated_ms }) => formatTimestamp(updated_ms) },
    { title: common.status, render: ({ state }) => conversationStates[state] },
    { title: common.queue, render: ({ queue }) => names.queue(queue) },
    { title: common.agent, render: ({ agent }) => names.agent(agent) },
  ];
  return (
    <>
      <FilterForm fields={fields} values={values} errors={{}} onSearch={query.reload} />
      <section class="card" aria-label={common.searchResults}>
        <QueryResult query={query}>
          {({ conversations }) => <DataTable label={t.conversations} rows={conversations} rowKey={({ id }) => String(id)} columns={columns} pageSize={PAGE_SIZE} emptyText={common.noMatches} />}
        </QueryResult>
        <Pager paging={paging} count={query.data?.conversations.length} nextToken={query.data?.next_page_token} />
      </section>
      <BlockedSenders />
    </>
  );
}
