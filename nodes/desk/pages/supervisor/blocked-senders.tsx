// The senders whom agents have blocked.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import type { BlockedSender } from '../api/types.ts';
import { t } from '../conversations/messages.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';

async function loadAll(): Promise<BlockedSender[]> {
  const senders: BlockedSender[] = [];
  let page_token = '';
  do {
    const page = await rpc('Conversations/ListBlockedSenders', { page_token });
    senders.push(...page.senders);
    page_token = page.next_page_token;
  } while (page_token);
  return senders;
}

/** It is empty while no sender is blocked. */
export function BlockedSenders(): VNode | null {
  const [{ session }, names, query] = [useApp(), useNames(), useQuery(loadAll, [])];
  if (!query.data?.length) return null;

  const unblock = ({ inbox, address }: BlockedSender): unknown => withErrorToast(() => rpc('Conversations/UnblockSender', { inbox, address }).then(query.reload));
  const columns: Column<BlockedSender>[] = [
    { title: t.from, value: ({ address }) => address },
    { title: t.inbox, value: ({ inbox }) => names.of('Inbox', inbox) },
    { title: common.agent, value: ({ blocked_by }) => names.agent(blocked_by) },
    { title: common.time, value: ({ blocked_ms }) => blocked_ms, render: ({ blocked_ms }) => formatTimestamp(blocked_ms) },
    { title: t.unblock, render: (sender) => can(session, 'Conversations/UnblockSender') && <Button onClick={() => unblock(sender)}>{t.unblock}</Button> },
  ];
  return (
    <section class="card" aria-label={t.blockedSenders}>
      <h2>{t.blockedSenders}</h2>
      <DataTable label={t.blockedSenders} rows={query.data} rowKey={({ inbox, address }) => `${inbox} ${address}`} columns={columns} />
    </section>
  );
}
