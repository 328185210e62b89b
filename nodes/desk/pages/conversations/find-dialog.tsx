// Lets an agent search the conversations of their queues, and take a waiting one or reopen a closed one.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { Channel, ConversationState, Customer } from '../api/types.ts';
import { PAGE_SIZE, Pager, usePaging } from '../contacts/paging.tsx';
import { Button } from '../ui/button.tsx';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { TextField } from '../ui/field.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { ChannelIcon } from './channels.tsx';
import { TakeButton } from './conversation-actions.tsx';
import { customerName } from './customer-name.ts';
import { conversationStates, t } from './messages.ts';
import StoredTranscript from './stored-transcript.tsx';

interface Row {
  id: number | string;
  channel: Channel;
  state: ConversationState;
  queue: string;
  started_ms: number;
  customer?: Customer | undefined;
  subject: string;
}

async function find(search: string, page_token: string | undefined): Promise<{ rows: Row[], next: string }> {
  if (!search) {
    const page = await rpc('Conversations/ListOpenConversations', { pickable: true, page_size: PAGE_SIZE, page_token });
    return { rows: page.conversations.flatMap(({ live, customer, subject }) => live ? [{ ...live, customer, subject }] : []), next: page.next_page_token };
  }
  // An order number has digits too, but neither a plus sign nor a leading zero.
  const isAddress = /^(\S+@\S+|[+0(][\d\s()/-]{6,})$/.test(search);
  const page = await rpc('Conversations/SearchConversations', { [isAddress ? 'customer' : 'text']: search, page_size: PAGE_SIZE, page_token });
  return { rows: page.conversations, next: page.next_page_token };
}

export function FindDialog({ onClose }: { onClose: () => void }): VNode {
  const [names, [typed, setTyped], [search, setSearch], [opened, setOpened]] = [useNames(), useState(''), useState(''), useState<Row>()];
  const paging = usePaging(search);
  const token = paging.tokens.at(-1);
  const query = useQuery(() => find(search, token), [search, token]);

  const action = ({ id, state, channel }: Row): VNode | null => {
    if (state === 'CONVERSATION_STATE_QUEUED') return <TakeButton id={String(id)} action="PICK" onTaken={onClose} />;
    return state === 'CONVERSATION_STATE_CLOSED' && channel !== 'CHANNEL_CHAT' ? <TakeButton id={String(id)} action="REOPEN" onTaken={onClose} /> : null;
  };
  const columns: Column<Row>[] = [
    { title: t.customer, render: (row) => <Button variant="plain" onClick={() => setOpened(row)}><ChannelIcon channel={row.channel} /> <bdi>{customerName(row.customer)}</bdi></Button> },
    { title: t.subject, render: ({ subject }) => <bdi class="conversation-subject" title={subject}>{subject}</bdi> },
    { title: t.started, render: ({ started_ms }) => formatTimestamp(started_ms) },
    { title: common.queue, render: ({ queue }) => names.queue(queue) },
    { title: common.status, render: (row) => action(row) ?? conversationStates[row.state] },
  ];
  return (
    <Dialog wide title={opened ? opened.subject || customerName(opened.customer) : t.findTitle} onClose={onClose}>
      <div class="stack">
        {opened ? <StoredTranscript conversation={String(opened.id)} /> : (
          <>
            <form class="conversation-find" onSubmit={(event) => { event.preventDefault(); setSearch(typed.trim()); }}>
              <TextField label={t.findField} help={t.findHelp} value={typed} onChange={setTyped} />
              <Button type="submit" icon="search">{t.findConversation}</Button>
            </form>
            <QueryResult query={query}>
              {({ rows }) => <DataTable label={t.conversations} rows={rows} rowKey={({ id }) => String(id)} columns={columns} pageSize={PAGE_SIZE} emptyText={t.noneListed} />}
            </QueryResult>
            {(token ?? query.data?.next) && <Pager paging={paging} count={query.data?.rows.length} nextToken={query.data?.next} />}
          </>
        )}
        <footer>
          {opened && <Button onClick={() => setOpened(undefined)}>{t.back}</Button>}
          {opened && action(opened)}
          <Button onClick={onClose}>{common.close}</Button>
        </footer>
      </div>
    </Dialog>
  );
}
