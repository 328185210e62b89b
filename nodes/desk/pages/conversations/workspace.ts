// The state that a tab's conversation components share for as long as the user is logged in.
import { useLayoutEffect } from 'preact/hooks';
import { ApiError, can, rpc, type Request } from '../api/client.ts';
import type { LiveState } from '../api/live-state.ts';
import { textQueues } from '../api/session-queues.ts';
import type { ActOnConversationRequest, ConversationAction, ConversationMessage, LiveConversation, OutboundInbox, Session } from '../api/types.ts';
import { useApp, useLiveState } from '../shell/app-context.ts';
import { useChanges, useQuery } from '../ui/hooks.ts';
import { Drafts } from './drafts.ts';
import { ConversationFeed, type ConversationView } from './feed.ts';
import { Outbox } from './outbox.ts';

const SELECTED_KEY = 'selected-conversation';
/** No message follows this number, so a request with it reads none. */
const LAST_NUMBER = 2 ** 31;

/** It emits `change` when the selection, a conversation or a draft changes. */
export class Workspace extends EventTarget {
  readonly feed = new ConversationFeed();
  readonly drafts: Drafts;
  readonly outbox: Outbox;
  /** The conversation that the user has chosen on the agent's page. */
  selected = sessionStorage.getItem(SELECTED_KEY) ?? '';
  /** The conversation whose composer takes the focus when it is next shown. */
  focusRequest = '';
  /** The conversation that the user has set to wait, until its tab is gone. The live update that removes it can follow the response. */
  closing = '';

  constructor(private readonly session: Session) {
    super();
    this.drafts = new Drafts(session);
    this.outbox = new Outbox(this.drafts);
    for (const source of [this.feed, this.drafts]) source.addEventListener('change', () => this.dispatchEvent(new Event('change')));
  }

  select(id: string, { focus = false } = {}): void {
    [this.selected, this.focusRequest] = [id, focus ? id : ''];
    sessionStorage.setItem(SELECTED_KEY, id);
    this.dispatchEvent(new Event('change'));
  }

  closeTab(id: string): void {
    this.closing = id;
    this.dispatchEvent(new Event('change'));
  }

  /** Deletes the draft of a conversation that has been erased. One that has merely left the user may return, so it keeps its draft. */
  async dropDraftIfErased(id: string): Promise<void> {
    if (!this.drafts.hasUnsentText(id)) return;
    const failure: unknown = await rpc('Conversations/GetConversation', { conversation_id: id, after: LAST_NUMBER }).catch((error: unknown) => error);
    if (failure instanceof ApiError && failure.code === 'NotFound') this.drafts.remove(id);
  }

  /** Returns the customer's messages and the colleagues' notes that the user has not seen. */
  unread(id: string): ConversationMessage[] {
    const { seen } = this.drafts.get(id);
    const isForUser = ({ kind, author }: ConversationMessage): boolean => (
      kind === 'CONVERSATION_MESSAGE_KIND_CUSTOMER' || (kind === 'CONVERSATION_MESSAGE_KIND_NOTE' && author !== this.session.name));
    return this.feed.get(id)?.messages.filter((message) => message.number > seen && isForUser(message)) ?? [];
  }
}

const workspaces = new WeakMap<LiveState, Workspace>();

/** Returns the tab's workspace, and renders the component again when it changes. */
export function useWorkspace(): Workspace {
  const { session, live } = useApp();
  const workspace = workspaces.get(live) ?? new Workspace(session);
  workspaces.set(live, workspace);
  useChanges(workspace);
  return workspace;
}

/** Follows conversations while the component is shown, and returns what is known about each. */
export function useConversations(ids: readonly string[]): (ConversationView | undefined)[] {
  const [{ feed }, key] = [useWorkspace(), ids.join(' ')];
  useLayoutEffect(() => {
    const stops = key.split(' ').filter(Boolean).map((id) => feed.watch(id));
    return () => stops.forEach((stop) => stop());
  }, [feed, key]);
  return ids.map((id) => feed.get(id));
}

/** Returns the user's offers, and the conversations that they handle or wrap up. */
export function useOwnConversations(): { offers: LiveConversation[], accepted: LiveConversation[] } {
  const all = useLiveState().agents.get(useApp().session.name)?.conversations ?? [];
  const offers = all.filter(({ state }) => state === 'CONVERSATION_STATE_OFFERED');
  return { offers, accepted: all.filter((conversation) => !offers.includes(conversation)) };
}

/** Returns the inboxes from which the user may write first. */
export function useOutboundInboxes(): OutboundInbox[] {
  const { session } = useApp();
  const isPossible = textQueues(session).length > 0 && can(session, 'Conversations/StartConversation');
  return useQuery(async () => isPossible ? (await rpc('Conversations/ListOutboundInboxes')).inboxes : [], [isPossible]).data ?? [];
}

type ActionName = ConversationAction extends infer Action ? Action extends `CONVERSATION_ACTION_${infer Name}` ? Name : never : never;

export async function actOn(id: string, action: ActionName, more: Request<ActOnConversationRequest> = {}): Promise<true> {
  await rpc('Conversations/ActOnConversation', { conversation_id: id, action: `CONVERSATION_ACTION_${action}`, ...more });
  return true;
}
