// The list of a chat's messages.
import type { ChatMessage } from '../api/types.ts';
import type { Outgoing } from './chat-storage.ts';
import { button, element, icon } from './elements.ts';
import type { VisitorChat } from './visitor-chat.ts';
import { fill, languageOf, type Texts } from './widget-texts.ts';

/** A URL without the punctuation that follows it in a sentence. */
const LINK = /(https?:\/\/[^\s<>"]*[^\s<>".,;:!?)])/;
/** A reader who has scrolled up further than this stays there when a message arrives. */
const SCROLL_TOLERANCE_PIXELS = 60;

export class MessageLog {
  readonly root: HTMLElement;
  /** Rows are reused, so that the selection and the focus survive a new message. */
  private rows = new Map<unknown, HTMLElement>();
  private followsEnd = true;

  constructor(private readonly chat: VisitorChat, private readonly texts: Texts, private readonly language: string, private readonly onError: (text: string) => void) {
    // The widget announces new messages itself, so that a reload does not read out the whole chat.
    this.root = element('div', { class: 'log', role: 'log', 'aria-live': 'off', 'aria-label': texts.messages, tabindex: '0' });
    const { root } = this;
    root.onscroll = () => { this.followsEnd = root.scrollHeight - root.scrollTop - root.clientHeight < SCROLL_TOLERANCE_PIXELS; };
    // A phone's keyboard and the survey make the list shorter.
    new ResizeObserver(() => { if (this.followsEnd) this.scrollToEnd(); }).observe(root);
  }

  /** Shows the messages below an introduction. */
  render(introduction: string): void {
    const { root, chat } = this;
    const rows = new Map<unknown, HTMLElement>();
    const add = (key: unknown, create: () => HTMLElement): void => { rows.set(key, this.rows.get(key) ?? create()); };
    add(introduction, () => row('agent', withLinks(introduction)));
    for (const message of chat.messages) if (['agent', 'visitor'].includes(message.kind)) add(message, () => this.storedRow(message));
    for (const item of chat.tab.outbox) if (!item.ends_chat && !item.rating) add(item.id + item.state, () => this.outgoingRow(item));
    // An answer that is on its way hides the options, so that one click cannot answer two menus.
    const last = chat.messages.at(-1);
    const isAsking = chat.status?.state === 'menu' && chat.tab.outbox.every(({ state }) => state === 'failed');
    if (isAsking && last?.buttons.length) add(last.buttons, () => this.menuRow(last));

    for (const [key, old] of this.rows) if (!rows.has(key)) old.remove();
    [...rows.values()].forEach((wanted, index) => {
      const present = root.children.item(index);
      if (present !== wanted) root.insertBefore(wanted, present);
    });
    this.rows = rows;
    if (this.followsEnd) this.scrollToEnd();
  }

  scrollToEnd(): void {
    this.followsEnd = true;
    this.root.scrollTop = this.root.scrollHeight;
  }

  private storedRow({ kind, agent, sent_ms, text, attachments, number }: ChatMessage): HTMLElement {
    const { texts } = this;
    const files = attachments.map(({ name }, index) => (
      button({ 'aria-label': fill(texts.download, name) }, () => { void this.download(number, index, name); }, icon('file'), name)));
    const sent = new Date(Number(sent_ms));
    const isToday = sent.toDateString() === new Date().toDateString();
    const locale = navigator.languages.find((tag) => languageOf(tag) === this.language) ?? this.language;
    const time = sent.toLocaleString(locale, { dateStyle: isToday ? undefined : 'medium', timeStyle: 'short' });
    const isAgent = kind === 'agent';
    return row(kind, [...isAgent ? withLinks(text) : [text], ...files], isAgent && !agent ? time : `${isAgent ? agent : texts.you} · ${time}`);
  }

  private outgoingRow({ state, text, fileName }: Outgoing): HTMLElement {
    const caption = { sending: this.texts.sending, sent: this.texts.you, failed: this.texts.failed }[state];
    return row(`visitor ${state}`, [fileName ?? text ?? ''], caption);
  }

  private menuRow({ text: question, buttons }: ChatMessage): HTMLElement {
    return element('div', { class: 'menu', role: 'group', 'aria-label': question }, ...buttons.map((text) => button({ class: 'secondary', dir: 'auto' }, () => {
      // The button disappears. The field for messages would open a phone's keyboard.
      this.root.focus();
      this.chat.send({ text });
    }, text)));
  }

  /** Saves a file. It is never displayed, because it would run with the website's origin. */
  private async download(number: number, index: number, name: string): Promise<void> {
    try {
      const href = URL.createObjectURL(await this.chat.download(number, index));
      element('a', { href, download: name }).click();
      setTimeout(() => { URL.revokeObjectURL(href); }, 60_000);
    } catch {
      this.onError(this.texts.downloadFailed);
    }
  }
}

function row(classes: string, content: (Node | string)[], caption = ''): HTMLElement {
  return element('div', { class: `message ${classes}` }, element('div', { class: 'bubble', dir: 'auto' }, ...content), element('small', {}, caption));
}

function withLinks(text: string): (Node | string)[] {
  return text.split(LINK).map((part, index) => (index % 2 ? element('a', { href: part, target: '_blank', rel: 'noopener noreferrer' }, part) : part));
}
