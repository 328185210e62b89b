// The conversations on the agent's page: a tab for each, and the chosen one's panel and customer.
import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { t as agentTexts } from '../agent/messages.ts';
import { rpc } from '../api/client.ts';
import { textQueues } from '../api/session-queues.ts';
import type { DeskAgent } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { formatNumber, formatTimestamp } from '../ui/format.ts';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { MenuButton } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { ConversationPanel } from './conversation-panel.tsx';
import { CustomerCard } from './customer-card.tsx';
import { customerName } from './customer-name.ts';
import { FindDialog } from './find-dialog.tsx';
import { conversationStates, t } from './messages.ts';
import { ConversationIcon } from './voicemail.tsx';
import { useConversations, useOwnConversations, useWorkspace } from './workspace.ts';
import { WriteButton } from './write-dialog.tsx';

const WAITING_REFRESH_MS = 60_000;
const PANEL_ID = 'conversation-panel';

/** Returns the IDs of the conversations that have a tab, and the one that is shown. */
function useTabs(): { ids: string[], shown: string | undefined } {
  const [{ session }, { selected, closing }] = [useApp(), useWorkspace()];
  const own = useOwnConversations().accepted.map(({ id }) => String(id));
  // A conversation that waits for the customer is not in the agent's live row. It keeps its tab while it is selected, because it
  // can begin to wait while the agent is typing.
  const [view] = useConversations(selected ? [selected] : []);
  const isKept = selected !== '' && selected !== closing && !own.includes(selected) && (!view || view.live?.agent === session.name);
  const ids = isKept ? [...own, selected] : own;
  return { ids, shown: ids.includes(selected) ? selected : ids[0] };
}

export default function AgentConversations({ agent }: { agent: DeskAgent }): VNode {
  const [workspace, { ids, shown }] = [useWorkspace(), useTabs()];
  const [views, [isFinding, setFinding]] = [useConversations(ids), useState(false)];
  useLayoutEffect(() => {
    if (!ids.includes(workspace.closing)) workspace.closing = '';
    if (workspace.selected !== (shown ?? '')) workspace.select(shown ?? '');
  });
  const neighbour = (step: number): string => ids.at((ids.indexOf(shown ?? '') + step) % ids.length) ?? '';

  function onKeyDown(event: KeyboardEvent): void {
    const step = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
    if (!step) return;
    event.preventDefault();
    document.getElementById(`conversation-${neighbour(step)}`)?.focus();
    workspace.select(neighbour(step));
  }

  const tab = (id: string, index: number): VNode => {
    const [{ conversation, live, messages } = {}, unread] = [views[index], id === shown ? 0 : workspace.unread(id).length];
    const hasFailed = workspace.drafts.get(id).outbox.some(({ error }) => error);
    return (
      <button key={id} id={`conversation-${id}`} type="button" role="tab" aria-selected={id === shown} aria-controls={PANEL_ID} tabIndex={id === shown ? 0 : -1}
        onClick={() => workspace.select(id, { focus: true })}>
        {conversation && <ConversationIcon channel={conversation.channel} messages={messages} />}
        <bdi>{conversation ? customerName(conversation.customer) : common.loading}</bdi>
        {live?.state === 'CONVERSATION_STATE_WRAP_UP' && <span class="badge warning">{conversationStates[live.state]}</span>}
        {hasFailed && <span class="badge danger" role="img" aria-label={t.notSent}><Icon name="warning" /></span>}
        {unread > 0 && <span class="conversation-count" role="img" aria-label={t.unread(unread)}>{formatNumber(unread)}</span>}
      </button>
    );
  };

  return (
    <section class="card conversation-workspace" aria-label={t.conversations}>
      <div class="conversation-tabs">
        {shown ? <div class="conversation-tabs" role="tablist" aria-label={t.conversations} onKeyDown={onKeyDown}>{ids.map(tab)}</div> : <h2>{t.noConversations}</h2>}
        {ids.length > 1 && <Button icon="right" variant="plain" label={t.nextConversation} shortcut="j" onClick={() => workspace.select(neighbour(1), { focus: true })} />}
        <div class="buttons conversation-tools">
          <WaitingMenu agent={agent} tabs={ids} />
          <Button icon="search" onClick={() => setFinding(true)}>{t.findConversation}</Button>
          <WriteButton />
        </div>
      </div>
      {isFinding && <FindDialog onClose={() => setFinding(false)} />}
      {shown
        ? <div key={shown} id={PANEL_ID} class="conversation-front" role="tabpanel" aria-labelledby={`conversation-${shown}`}><ConversationPanel id={shown} /><Context id={shown} /></div>
        : <p class="muted">{agent.state === 'ready' ? t.waitingForConversation : t.setReady}</p>}
    </section>
  );
}

/** Lists the agent's conversations that wait for their customers. */
function WaitingMenu({ agent, tabs }: { agent: DeskAgent, tabs: string[] }): VNode | null {
  const workspace = useWorkspace();
  const query = useQuery(() => rpc('Conversations/ListOpenConversations', { agent: agent.name, states: ['CONVERSATION_STATE_WAITING_FOR_CUSTOMER'] }),
    [agent.name, agent.conversations.map(({ id }) => id).join(), tabs.join()]);
  useRefresh(query, WAITING_REFRESH_MS);
  if (!query.data?.total) return null;

  const items = query.data.conversations.map(({ live, customer, subject }, index) => ({
    label: `${index + 1}. ${[customerName(customer), subject].filter(Boolean).join(': ')}${live?.follow_up_ms ? ` (${t.followUpAt(formatTimestamp(live.follow_up_ms))})` : ''}`,
    onSelect: () => workspace.select(String(live?.id), { focus: true }),
  }));
  const label = `${conversationStates.CONVERSATION_STATE_WAITING_FOR_CUSTOMER}: ${formatNumber(query.data.total)}`;
  return <MenuButton icon="clock" variant="plain" class="conversation-waiting" items={() => items}>{label}</MenuButton>;
}

/** A conversation's customer and its queue's script. They are inside its panel, so that nobody takes them for those of a call. */
function Context({ id }: { id: string }): VNode {
  const [{ session }, { feed }] = [useApp(), useWorkspace()];
  const { conversation, live } = feed.get(id) ?? {};
  const script = textQueues(session).find(({ name }) => name === live?.queue)?.script;
  return (
    <div class="conversation-context">
      {conversation && <CustomerCard conversation={conversation} />}
      {script && <section class="card" aria-label={agentTexts.script}><h2>{agentTexts.script}</h2><p class="agent-free-text">{script}</p></section>}
    </div>
  );
}
