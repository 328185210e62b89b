// The chat's button and its window. The elements are built once, and `render` shows those that the state needs.
import type { ChatMessage, ChatWidgetSettings } from '../api/types.ts';
import { chime, showUnread } from './attention.ts';
import { button, element, icon, labelled, setText } from './elements.ts';
import { MessageLog } from './message-log.ts';
import { shrinkPhoto } from './photos.ts';
import type { VisitorChat } from './visitor-chat.ts';
import { FULL_SCREEN } from './widget-styles.ts';
import { fill, type Texts } from './widget-texts.ts';

const DEFAULT_COLOUR = '#1d4ed8';
/** The desk's limits. The widget checks them first, so that the visitor keeps the text and learns why. */
const TEXT_CHARS_MAX = 4_000;
const FILE_MEGABYTES_MAX = 5;

/** How long a message stays in the live region. A screen reader would skip one that the next replaces at once. */
const ANNOUNCEMENT_MS = 10_000;

export interface ChatWindow {
  root: HTMLElement;
  render(news: ChatMessage[]): void;
  setOpen(isOpen: boolean): void;
}

interface Composer {
  root: HTMLElement;
  input: HTMLElement;
  /** `isForm` is true for a message that gets its answer later. */
  render(isHidden: boolean, isForm: boolean): void;
}

export function createChatWindow(chat: VisitorChat, settings: ChatWidgetSettings, texts: Texts, language: string): ChatWindow {
  let isConfirmingEnd = false;
  let mistake = '';
  const showMistake = (text: string): void => {
    mistake = text;
    render([]);
  };
  const confirmEnd = (isAsking: boolean): void => {
    isConfirmingEnd = isAsking;
    render([]);
    (isAsking ? cancel : composer.input).focus();
  };

  const badge = element('span', { class: 'badge', 'aria-hidden': 'true' });
  const launcher = button({ class: 'launcher primary', 'aria-haspopup': 'dialog' }, () => { setOpen(true); }, icon('chat'), badge);
  const end = button({}, () => { confirmEnd(true); }, texts.end);
  const status = element('p', { class: 'status', role: 'status' });
  const log = new MessageLog(chat, texts, language, showMistake);
  const typing = element('p', { class: 'typing' });
  const composer = createComposer(chat, settings, texts, (text) => {
    showMistake(text);
    log.scrollToEnd();
  });

  const byEmail = button({ class: 'by-email' }, () => { chat.toggleEmail(); }, texts.leaveEmail);
  const cancel = button({ class: 'secondary' }, () => { confirmEnd(false); }, texts.cancel);
  const confirmation = element('div', { class: 'bar', role: 'group', 'aria-label': texts.confirmEnd }, texts.confirmEnd,
    element('div', { class: 'row choices' }, cancel, button({ class: 'primary' }, () => {
      isConfirmingEnd = false;
      chat.send({ ends_chat: true });
    }, texts.end)));

  const survey = createSurvey(chat, settings.survey, texts);
  const thanks = element('p', {}, texts.rated);
  const ending = element('div', { class: 'bar' }, survey, thanks, button({ class: 'secondary' }, () => {
    chat.dismiss();
    composer.input.focus();
  }, texts.newChat));

  const title = settings.title || texts.title;
  const minimise = button(labelled(texts.minimise), () => { setOpen(false); }, icon('minimise'));
  const dialog = element('dialog', { 'aria-label': title },
    element('header', { role: 'none' }, element('h2', {}, title), end, minimise), status, byEmail, log.root, typing, composer.root, confirmation, ending);
  const announcement = element('p', { class: 'unseen', 'aria-live': 'polite' });
  const root = element('section', { class: 'widget', lang: language, 'aria-label': title }, launcher, dialog);
  const colour = settings.colour || DEFAULT_COLOUR;
  root.style.setProperty('--colour', colour);
  root.style.setProperty('--on-colour', readableOn(colour));

  // The website's keyboard shortcuts must not react to the visitor's typing.
  dialog.onkeyup = (event) => { event.stopPropagation(); };
  dialog.onkeydown = (event) => {
    event.stopPropagation();
    if (event.key === 'Escape' && !event.isComposing) setOpen(false);
  };
  // Android's back gesture closes a modal dialog by itself.
  dialog.onclose = () => { if (chat.tab.isOpen && !dialog.open) setOpen(false); };

  function setOpen(isOpen: boolean): void {
    chat.setOpen(isOpen);
    (isOpen ? firstControl() : launcher).focus();
  }

  const firstControl = (): HTMLElement => (composer.root.hidden ? log.root : composer.input);

  function render(news: ChatMessage[]): void {
    const { tab, messages, unread } = chat;
    const hadFocus = root.querySelector(':focus');
    const pending = tab.outbox.filter(({ state }) => state !== 'failed');
    const hasEnded = chat.status?.state === 'ended' || messages.at(-1)?.kind === 'ended' || pending.some((item) => item.ends_chat);
    const isRated = messages.some(({ kind }) => kind === 'rating') || pending.some((item) => item.rating);
    const formText = chat.hasChat ? '' : textOfForm(chat, settings, texts);
    showUnread(unread);
    if (news.length && document.hidden) chime();

    launcher.hidden = tab.isOpen;
    launcher.setAttribute('aria-label', unread ? `${texts.open}, ${fill(texts.unread, unread)}` : texts.open);
    badge.hidden = !unread;
    setText(badge, String(unread));
    end.hidden = !chat.status || hasEnded || isConfirmingEnd;
    confirmation.hidden = !isConfirmingEnd || hasEnded;
    composer.render(hasEnded || isConfirmingEnd, !!formText || chat.prefersEmail);
    setText(byEmail, chat.prefersEmail ? texts.cancel : texts.leaveEmail);
    // A flow's messages name no agent.
    byEmail.hidden = !settings.offers_email || chat.status?.state !== 'queued' || hasEnded || messages.some(({ agent }) => agent);
    ending.hidden = !hasEnded;
    survey.hidden = !settings.survey || isRated || !messages.some(({ kind }) => kind === 'agent');
    thanks.hidden = !isRated;
    status.classList.toggle('problem', !!(mistake || chat.problem));
    setText(status, mistake || statusText(chat, texts, hasEnded));
    setText(typing, chat.status?.typing ? fill(texts.typing, chat.status.agent || texts.agent) : '');
    typing.hidden = chat.status?.state !== 'active';

    const isOpening = tab.isOpen && !dialog.open;
    // Unlike `show`, the attribute leaves the focus on a page that has just loaded.
    if (isOpening && matchMedia(FULL_SCREEN).matches) dialog.showModal();
    else if (isOpening) dialog.open = true;
    else if (!tab.isOpen) dialog.close();
    log.render(formText || settings.greeting || texts.greeting);
    if (isOpening) log.scrollToEnd();

    // A live region is silent inside a closed dialog, and outside a modal one.
    const parent = tab.isOpen ? dialog : root;
    if (announcement.parentNode !== parent) {
      announcement.replaceChildren();
      parent.append(announcement);
    }
    // `join` separates the buttons with commas, and skips them if a desk server of the previous release sends none.
    for (const { agent, text, attachments, buttons } of news) {
      const spoken = new Text([agent && `${agent}:`, text, ...attachments.map(({ name }) => name), buttons, ''].join(' '));
      announcement.append(spoken);
      setTimeout(() => spoken.remove(), ANNOUNCEMENT_MS);
    }
    if (tab.isOpen && hadFocus?.closest('[hidden]')) firstControl().focus();
  }

  return { root, render, setOpen };
}

/** Returns the text above the form for a message that is answered later, or an empty one if a chat can begin. */
function textOfForm({ session }: VisitorChat, settings: ChatWidgetSettings, texts: Texts): string {
  if (session?.after_hours) return settings.after_hours_text || texts.afterHours;
  return settings.offers_email && session?.unstaffed ? texts.unstaffed : '';
}

function statusText({ problem, status, hasLeftEmail, prefersEmail }: VisitorChat, texts: Texts, hasEnded: boolean): string {
  if (problem) return texts[problem];
  if (hasEnded) return texts.ended;
  if (!status) return hasLeftEmail ? texts.leftEmail : '';
  if (status.state === 'menu') return '';
  if (prefersEmail) return texts.byEmail;
  if (status.agent_busy) return fill(texts.agentBusy, status.agent || texts.agent);
  if (status.state === 'active') return status.agent ? fill(texts.active, status.agent) : texts.connected;
  if (status.after_hours) return texts.queuedAfterHours;
  return status.position ? fill(texts.position, status.position) : texts.queued;
}

/** The field for messages, with the questions that precede the first one. `onSubmit` gets the visitor's mistake, if any. */
function createComposer(chat: VisitorChat, settings: ChatWidgetSettings, texts: Texts, onSubmit: (mistake: string) => void): Composer {
  const name = element('input', { autocomplete: 'name', maxlength: '120' });
  const email = element('input', { type: 'email', autocomplete: 'email', required: '', pattern: '.+@.+\\..+' });
  const [nameLabel, emailLabel] = [element('label', {}, texts.name, name), element('label', {}, texts.email, email)];
  // A desk server of the previous release sends no questions.
  const questions = (settings.questions as string[] | undefined ?? []).map((question) => ({ question, answer: element('input', { maxlength: '120' }) }));
  const details = element('div', { class: 'details' }, nameLabel, emailLabel, ...questions.map(({ question, answer }) => element('label', {}, question, answer)));
  const input = element('textarea', { rows: '1', dir: 'auto', placeholder: texts.message, 'aria-label': texts.message });
  const picker = element('input', { type: 'file', multiple: '', hidden: '' });
  const attach = button(labelled(texts.attach), () => { picker.click(); }, icon('file'));
  const root = element('form', { class: 'bar' }, details,
    element('div', { class: 'row' }, attach, input, element('button', { class: 'primary', ...labelled(texts.send) }, icon('send'))), picker);
  let isForm = false;

  const sendFiles = async (files: FileList | null | undefined): Promise<void> => {
    const all = await Promise.all((attach.hidden ? [] : [...files ?? []]).map((file) => shrinkPhoto(file, FILE_MEGABYTES_MAX << 20)));
    const allowed = all.filter(({ size }) => size && size <= FILE_MEGABYTES_MAX << 20);
    for (const file of allowed) chat.send({}, file);
    if (all.length) onSubmit(allowed.length < all.length ? fill(texts.fileSize, FILE_MEGABYTES_MAX) : '');
  };
  picker.onchange = () => {
    void sendFiles(picker.files);
    picker.value = '';
  };
  // A word processor copies both text and a picture of it.
  input.onpaste = ({ clipboardData }) => { if (!clipboardData?.getData('text')) void sendFiles(clipboardData?.files); };

  input.value = chat.tab.draft;
  input.oninput = () => { chat.type(input.value); };
  input.onkeydown = (event) => {
    // Enter also confirms a word in an input method editor.
    if (event.key !== 'Enter' || event.shiftKey || event.isComposing || isForm) return;
    event.preventDefault();
    root.requestSubmit();
  };
  root.onsubmit = (event) => {
    event.preventDefault();
    const text = input.value.trim();
    const isTooLong = text.length > TEXT_CHARS_MAX;
    if (text && !isTooLong) {
      chat.type(input.value = '');
      const typed = { name: name.value, email: email.disabled ? chat.session?.email : email.value, answers: questions.map(({ answer }) => answer.value) };
      chat.send(chat.hasChat && !isForm ? { text } : { text, ...typed, by_email: isForm && settings.offers_email });
    }
    onSubmit(isTooLong ? fill(texts.tooLong, TEXT_CHARS_MAX) : '');
    input.focus();
  };

  const render = (isHidden: boolean, isLeavingMessage: boolean): void => {
    const { session } = chat;
    const hasChat = chat.hasChat && !isLeavingMessage;
    if (isLeavingMessage !== isForm) input.value = chat.tab.draft;
    isForm = isLeavingMessage;
    root.hidden = isHidden;
    emailLabel.hidden = email.disabled = hasChat || !(isForm || settings.ask_email) || !!session?.email;
    nameLabel.hidden = settings.ask_name ? !!session?.name : emailLabel.hidden || !isForm;
    details.hidden = hasChat || (emailLabel.hidden && nameLabel.hidden && !questions.length);
    attach.hidden = !settings.attachments || !hasChat;
  };
  return { root, input, render };
}

function createSurvey(chat: VisitorChat, question: string, texts: Texts): HTMLFormElement {
  const scores = ['1', '2', '3', '4', '5'].map((value) => element('label', {}, element('input', { type: 'radio', name: 'score', value, required: '' }), value));
  const comment = element('input', { maxlength: '1000' });
  const form = element('form', { class: 'survey' },
    element('fieldset', {}, element('legend', {}, question), element('small', {}, texts.scale), element('div', { class: 'row' }, ...scores)),
    element('label', {}, texts.comment, comment), element('button', { class: 'primary' }, texts.rate));
  form.onsubmit = (event) => {
    event.preventDefault();
    chat.send({ rating: Number(new FormData(form).get('score')), text: comment.value });
    form.reset();
  };
  return form;
}

/** Returns black or white, whichever has more contrast with a colour (WCAG 2, relative luminance). */
function readableOn(colour: string): string {
  const linear = (at: number): number => ((parseInt(colour.slice(at, at + 2), 16) / 255 + 0.055) / 1.055) ** 2.4;
  return 0.2126 * linear(1) + 0.7152 * linear(3) + 0.0722 * linear(5) > 0.179 ? '#000' : '#fff';
}
