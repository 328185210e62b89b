// Closes or transfers the conversations that a supervisor has selected.
import type { VNode } from 'preact';
import { rpc, type Request } from '../api/client.ts';
import { textQueues } from '../api/session-queues.ts';
import type { ActOnConversationsRequest, ListOpenConversationsRequest } from '../api/types.ts';
import { t } from '../conversations/messages.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { confirmAction, showForm } from '../ui/dialog.tsx';
import { showToast, withErrorToast } from '../ui/errors.tsx';
import { formatNumber } from '../ui/format.ts';
import { common } from '../ui/messages.ts';

/** The limits of `ActOnConversations` and `ListOpenConversations`. */
const CHANGED_AT_ONCE_MAX = 1000;
const PAGE_SIZE_MAX = 200;
const LISTED_MAX = 10_000;

interface SelectionProps {
  selected: ReadonlySet<string>;
  onSelect: (ids: ReadonlySet<string>) => void;
  /** What the table shows, and how many conversations match it. */
  filter: Request<ListOpenConversationsRequest>;
  total: number;
  onChanged: () => void;
}

export function SelectionBar({ selected, onSelect, filter, total, onChanged }: SelectionProps): VNode {
  const [{ session }, title] = [useApp(), t.selectedCount(formatNumber(selected.size))];

  async function selectAll(): Promise<void> {
    const ids: string[] = [];
    let page_token = '';
    do {
      const page = await rpc('Conversations/ListOpenConversations', { ...filter, page_size: PAGE_SIZE_MAX, page_token });
      ids.push(...page.conversations.map(({ live }) => String(live?.id)));
      page_token = page.next_page_token;
    } while (page_token && ids.length < LISTED_MAX);
    onSelect(new Set(ids));
  }

  async function change(request: Request<ActOnConversationsRequest>): Promise<void> {
    const [ids, skipped] = [[...selected], [] as string[]];
    for (let start = 0; start < ids.length; start += CHANGED_AT_ONCE_MAX) {
      const response = await rpc('Conversations/ActOnConversations', { ...request, conversation_ids: ids.slice(start, start + CHANGED_AT_ONCE_MAX) });
      skipped.push(...response.skipped.map(({ reason }) => reason));
    }
    const rest = skipped.length ? ` ${t.skippedCount(formatNumber(skipped.length))} ${skipped[0]}` : '';
    showToast(t.changedCount(formatNumber(ids.length - skipped.length)) + rest, skipped.length > 0);
    onSelect(new Set());
    onChanged();
  }

  async function close(): Promise<void> {
    if (await confirmAction({ title, text: t.closeSelectedText, action: t.closeSelected, danger: true })) await change({ action: 'CONVERSATION_ACTION_CLOSE' });
  }

  async function transfer(): Promise<void> {
    const options = textQueues(session).map((queue) => [queue.name, queue.title || queue.name] as const);
    const form = await showForm({ title, action: t.transfer, fields: [{ name: 'to_queue', label: common.queue, options }] });
    if (form) await change({ action: 'CONVERSATION_ACTION_TRANSFER', to_queue: form.to_queue });
  }

  const selectable = Math.min(total, LISTED_MAX);
  return (
    <div class="buttons" role="group" aria-label={title}>
      <b>{title}</b>
      {selected.size < selectable && <Button variant="plain" onClick={() => withErrorToast(selectAll)}>{t.selectAll(formatNumber(selectable))}</Button>}
      <Button icon="forward" onClick={() => withErrorToast(transfer)}>{t.transfer}</Button>
      <Button icon="check" onClick={() => withErrorToast(close)}>{t.closeSelected}</Button>
      <Button variant="plain" onClick={() => onSelect(new Set())}>{common.cancel}</Button>
    </div>
  );
}
