// Announces offers and new messages on every page: in the header, with a sound, and with a notification while the tab is hidden.
import type { VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { isWithCaller } from '../api/agent-states.ts';
import { rpc } from '../api/client.ts';
import { allQueueTitles } from '../api/session-queues.ts';
import type { LiveConversation } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { navigate, routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { useNames } from '../ui/names.ts';
import { Timer } from '../ui/timer.tsx';
import { channelLabels } from './channels.tsx';
import { customerName } from './customer-name.ts';
import { t } from './messages.ts';
import { chime, notify, requestNotifications } from './notifications.ts';
import { ConversationIcon } from './voicemail.tsx';
import { actOn, useConversations, useOwnConversations, useWorkspace, type Workspace } from './workspace.ts';

const OFFER_CHIME_INTERVAL_MS = 4000;
/** The interval that `KeepTextClientAlive` asks for. */
const KEEP_ALIVE_INTERVAL_MS = 20_000;

function show(workspace: Workspace, id: string, isDeskShown: boolean): void {
  workspace.select(id, { focus: true });
  if (!isDeskShown) navigate(routeTo(['desk']));
}

/** Tells the cluster that this page can show the user's conversations. Without that, they return to their queues. */
function useKeepAlive(isLoggedIn: boolean): void {
  useEffect(() => {
    const report = (): void => void rpc('Conversations/KeepTextClientAlive').catch(() => undefined);
    const timer = setInterval(report, KEEP_ALIVE_INTERVAL_MS);
    report();
    return () => clearInterval(timer);
  }, [isLoggedIn]);
}

/** `isDeskShown` is true on the agent's page and in the embedded phone, whose tabs mark the unread messages. */
export default function ConversationBanner({ isDeskShown }: { isDeskShown: boolean }): VNode {
  const [{ session, live }, workspace, { offers, accepted }] = [useApp(), useWorkspace(), useOwnConversations()];
  const ids = accepted.map(({ id }) => String(id));
  useConversations(ids);
  useEffect(requestNotifications, []);
  useKeepAlive(live.isFresh && live.agents.get(session.name)?.state !== 'logged-out');
  // After a reload, the pending messages of every conversation are sent, and not only those of the one that is shown.
  const idList = ids.join(' ');
  const previousIds = useRef<string[]>([]);
  useEffect(() => {
    const current = idList.split(' ');
    current.forEach((id) => void workspace.outbox.flush(id));
    previousIds.current.filter((id) => !current.includes(id)).forEach((id) => void workspace.dropDraftIfErased(id));
    previousIds.current = current;
  }, [workspace, idList]);

  // A sound would disturb a call.
  const isSilent = isWithCaller(live.agents.get(session.name));
  const isRinging = offers.length > 0 && !isSilent;
  useEffect(() => {
    if (!isRinging) return undefined;
    chime('offer');
    const timer = setInterval(() => chime('offer'), OFFER_CHIME_INTERVAL_MS);
    return () => clearInterval(timer);
  }, [isRinging]);

  /** The last unread message of each conversation that has been announced. What a conversation has when it is loaded is not announced. */
  const announced = useRef(new Map<string, number>());
  useEffect(() => {
    for (const id of announced.current.keys()) if (!ids.includes(id)) announced.current.delete(id);
    for (const id of ids.filter((one) => workspace.feed.get(one))) {
      const [before, number] = [announced.current.get(id), workspace.unread(id).at(-1)?.number ?? 0];
      announced.current.set(id, Math.max(before ?? 0, number));
      if (before === undefined || number <= before) continue;
      if (!isSilent) chime('message');
      notify(id, t.newMessage, customerName(workspace.feed.get(id)?.conversation?.customer), () => show(workspace, id, isDeskShown));
    }
  });

  const unreadIds = isDeskShown ? [] : ids.filter((id) => workspace.unread(id).length);
  return (
    <div class="conversation-offers" role="region" aria-label={t.offers}>
      {offers.map((offer) => <Offer key={offer.id} offer={offer} isDeskShown={isDeskShown} />)}
      {unreadIds[0] && (
        <p class="banner conversation-unread" role="status">
          <span class="conversation-offer-text">{t.unread(unreadIds.flatMap((id) => workspace.unread(id)).length)}</span>
          <Button onClick={() => show(workspace, unreadIds[0] ?? '', isDeskShown)}>{t.open}</Button>
        </p>
      )}
    </div>
  );
}

function Offer({ offer, isDeskShown }: { offer: LiveConversation, isDeskShown: boolean }): VNode {
  const [{ session }, names, workspace, id] = [useApp(), useNames(), useWorkspace(), String(offer.id)];
  const { conversation, messages } = useConversations([id])[0] ?? {};
  const queue = names.queue(offer.queue);
  // eslint-disable-next-line react-hooks/exhaustive-deps -- one notification lasts as long as the offer
  useEffect(() => notify(id, t.newConversation, `${channelLabels[offer.channel]} · ${queue}`), [id]);
  // A queue that was added after the login is not in the session yet.
  const isNewQueue = !Object.hasOwn(allQueueTitles(session), offer.queue);
  useEffect(() => { if (isNewQueue) dispatchEvent(new Event('queueschange')); }, [isNewQueue]);

  const details = [conversation && customerName(conversation.customer), conversation?.subject, queue, offer.transferred_by && t.transferredBy(names.agent(offer.transferred_by))];
  return (
    <p class="banner">
      <ConversationIcon channel={offer.channel} messages={messages} />
      <span class="conversation-offer-text" role="alert">{t.newConversation}: <bdi>{details.filter(Boolean).join(' · ')}</bdi></span>
      <Timer untilMs={offer.until_ms} />
      <Button icon="check" variant="primary" shortcut="o" onClick={async () => await withErrorToast(() => actOn(id, 'ACCEPT')) && show(workspace, id, isDeskShown)}>{t.accept}</Button>
      <Button onClick={() => withErrorToast(() => actOn(id, 'DECLINE'))}>{t.decline}</Button>
    </p>
  );
}
