// The messages of a conversation. Every text is shown as text; only `EmailFrame` renders HTML.
import { Fragment, type ComponentChildren, type VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ConversationMessage, Customer, EmailDetails, MessageDeliveryState } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { formatDateTime, formatTimestamp } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { useNames } from '../ui/names.ts';
import { Attachments, loadInlineImages } from './attachments.tsx';
import { customerName } from './customer-name.ts';
import { EmailFrame } from './email-frame.tsx';
import { deliveryStates, noteEvents, t } from './messages.ts';

/** The message kinds that the style sheet places and colours. */
const SIDES: Partial<Record<ConversationMessage['kind'], string>> = {
  CONVERSATION_MESSAGE_KIND_REPLY: 'reply', CONVERSATION_MESSAGE_KIND_AUTO_REPLY: 'reply', CONVERSATION_MESSAGE_KIND_FORWARD: 'reply',
  CONVERSATION_MESSAGE_KIND_NOTE: 'note', CONVERSATION_MESSAGE_KIND_CUSTOMER_LEFT: 'event',
};
const DELIVERY_BADGES: Partial<Record<MessageDeliveryState, string>> = { MESSAGE_DELIVERY_STATE_FAILED: 'badge danger', MESSAGE_DELIVERY_STATE_UNKNOWN: 'badge warning' };

interface TranscriptProps {
  /** The conversation's ID in decimal form. */
  conversation: string;
  customer: Customer | undefined;
  messages: readonly ConversationMessage[];
  /** Keeps the newest message in view, unless the user has scrolled back. */
  isLive?: boolean;
  /** Renders what the user can do with a message. */
  menu?: (message: ConversationMessage) => VNode;
  /** The list items of the messages that are being sent. */
  children?: VNode[];
}

export function Transcript({ conversation, customer, messages, isLive, menu, children = [] }: TranscriptProps): VNode {
  const log = useRef<HTMLDivElement>(null);
  const isFollowing = useRef(true);
  // An acknowledgement must not push the customer's question out of view.
  const newest = (): HTMLElement | undefined => [...log.current?.querySelectorAll<HTMLElement>(':scope > ol > :not([data-acknowledgement])') ?? []].at(-1);
  // Of a long e-mail, the beginning matters, so the list scrolls to the top of the newest message and no further.
  useLayoutEffect(() => {
    if (!isLive || !log.current) return undefined;
    if (children.length) isFollowing.current = true;
    // An observer also reports the first size.
    const observer = new ResizeObserver(() => isFollowing.current && log.current?.scrollTo({ top: newest()?.offsetTop }));
    observer.observe(log.current);
    return () => observer.disconnect();
  }, [isLive, messages.length, children.length]);
  const onScroll = ({ currentTarget }: { currentTarget: HTMLElement }): void => {
    isFollowing.current = currentTarget.scrollTop + currentTarget.clientHeight > (newest()?.offsetTop ?? 0);
  };

  return (
    <div ref={log} class="conversation-transcript" role="log" aria-label={t.messages} tabIndex={0} onScroll={onScroll}>
      <ol>
        {messages.map((message) => <Message key={message.number} conversation={conversation} customer={customer} message={message} menu={menu} />)}
        {children}
      </ol>
    </div>
  );
}

export function NoteBadge(): VNode {
  return <span class="conversation-note-label"><Icon name="lock" />{t.internalNote}</span>;
}

function Message({ conversation, customer, message, menu }: Pick<TranscriptProps, 'conversation' | 'customer' | 'menu'> & { message: ConversationMessage }): VNode {
  const names = useNames();
  const { kind, author, sent_ms, delivery } = message;
  const side = SIDES[kind] ?? 'customer';
  const time = <time class="muted" title={formatDateTime(sent_ms)}>{formatTimestamp(sent_ms)}</time>;
  if (side === 'event') return <li data-side={side}><p class="muted">{t.customerLeft} {time}</p></li>;
  // A desk server of the previous release sends no event.
  if (message.event in noteEvents) {
    const look = message.event === 'CONVERSATION_NOTE_EVENT_REPLY_FAILED' ? 'warning-box' : 'muted';
    return <li data-side="event"><p class={look}>{labelOf(noteEvents, message.event)} {author && <bdi>{message.author_title || names.agent(author)}</bdi>} {time}</p></li>;
  }

  // A colleague of the customer, or the addressee of a forward, can write in the same thread.
  const sender = message.email?.reply_to || message.email?.from;
  const isCustomer = !sender || sender === customer?.email;
  // A removed e-mail has lost its sender, who may not be the customer.
  const writer = message.removed && message.email ? '' : isCustomer ? customerName(customer) : sender;
  return (
    <li data-side={side} data-acknowledgement={kind === 'CONVERSATION_MESSAGE_KIND_AUTO_REPLY' || undefined}>
      <p class="conversation-byline">
        {side === 'note' && <NoteBadge />}
        <b><bdi>{side === 'customer' ? writer : kind === 'CONVERSATION_MESSAGE_KIND_AUTO_REPLY' ? t.autoReply : message.author_title || names.agent(author)}</bdi></b>
        {time}
        {kind === 'CONVERSATION_MESSAGE_KIND_AUTOMATIC' && <span class="badge">{t.automatic}</span>}
        {kind === 'CONVERSATION_MESSAGE_KIND_FORWARD' && <span class="badge">{t.forward}</span>}
        {message.removed && <span class="badge warning">{t.removed}</span>}
        {kind === 'CONVERSATION_MESSAGE_KIND_RATING' && <span class="badge info">{t.rating(message.rating)}</span>}
        {delivery !== 'MESSAGE_DELIVERY_STATE_UNSPECIFIED' && <span class={DELIVERY_BADGES[delivery] ?? 'badge'}>{labelOf(deliveryStates, delivery)}</span>}
        {menu?.(message)}
      </p>
      {message.email ? <EmailBody conversation={conversation} message={message} email={message.email} /> : <MessageText>{message.text}</MessageText>}
      <MenuOptions message={message} />
      <Attachments conversation={conversation} message={message} />
      {message.notices.map((notice, index) => <p key={index} class="conversation-notice">{notice}</p>)}
      {message.delivery_error && <p class="warning-box">{message.delivery_error}</p>}
    </li>
  );
}

/** A desk server of the previous release sends no buttons. */
function MenuOptions({ message: { buttons = [] } }: { message: Partial<ConversationMessage> }): VNode | null {
  return buttons.length ? <p class="conversation-notice">{t.options}: <bdi>{buttons.join(' · ')}</bdi></p> : null;
}

export function MessageText({ children }: { children: ComponentChildren }): VNode | null {
  return children ? <p class="conversation-text" dir="auto">{children}</p> : null;
}

function EmailBody({ conversation, message, email }: { conversation: string, message: ConversationMessage, email: EmailDetails }): VNode {
  const [isFormatted, setFormatted] = useState(Boolean(email.html) && !message.text.trim());
  const images = useQuery(async () => isFormatted ? loadInlineImages(conversation, message) : undefined, [isFormatted]).data;
  const headers = [[t.from, email.from], [t.replyTo, email.reply_to], [t.to, email.to.join(', ')], [t.cc, email.cc.join(', ')]].filter(([, value]) => value);
  return (
    <>
      {headers.length > 0 && <dl class="details">{headers.map(([label, value]) => <Fragment key={label}><dt>{label}</dt><dd><bdi>{value}</bdi></dd></Fragment>)}</dl>}
      {images ? <EmailFrame html={email.html} images={images} /> : (
        <>
          <MessageText>{message.text}</MessageText>
          {email.quoted_text && <details><summary>{t.quotedText}</summary><MessageText>{email.quoted_text}</MessageText></details>}
        </>
      )}
      {email.html && <Button aria-pressed={isFormatted} onClick={() => setFormatted(!isFormatted)}>{t.formatted}</Button>}
    </>
  );
}
