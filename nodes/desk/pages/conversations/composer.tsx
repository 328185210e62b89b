// Writes replies and internal notes.
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { Channel, SavedReplyInfo } from '../api/types.ts';
import { SuggestedReplies } from '../assist/suggested-replies.tsx';
import { Button } from '../ui/button.tsx';
import { Combobox } from '../ui/combobox.tsx';
import { searchRows } from '../ui/data-table.tsx';
import { showError, withErrorToast } from '../ui/errors.tsx';
import { useQuery, useUniqueId } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { formatFileSize } from './attachments.tsx';
import { composerKey } from './drafts.ts';
import { t } from './messages.ts';
import type { Recipients } from './recipients.ts';
import { smsLength } from './sms-segments.ts';
import { useWorkspace } from './workspace.ts';

/** The limits of `SendConversationMessage`. A character takes at most three bytes for each of its UTF-16 code units. */
const FILES_MAX = 10;
const FILE_BYTES_MAX = 10 << 20;
const TEXT_LENGTH_MAX = 20_000;
/** The customer sees the typing indicator for six seconds after each request. */
const TYPING_INTERVAL_MS = 4000;
const SAVED_REPLIES_SHOWN_MAX = 50;
const SAVED_REPLY_PREVIEW_CHARS = 90;

interface ComposerProps {
  conversation: string;
  channel: Channel;
  queue: string;
  /** False if only notes can be added: for a supervisor who reads along, and for a voicemail. */
  canReply: boolean;
  /** For a reply from a mailbox, its recipients until the user changes them. */
  replyToAll?: Recipients;
  /** The number of the customer's latest message, if replies to it may be suggested. */
  request?: number;
  /** Prepares the conversation for a reply. If it fails, the reply stays in the composer. */
  beforeReply?: () => Promise<true>;
}

export function Composer({ conversation, channel, queue, canReply, replyToAll, request, beforeReply }: ComposerProps): VNode {
  const workspace = useWorkspace();
  const { drafts, outbox } = workspace;
  const draft = drafts.get(conversation);
  const isNote = draft.isNote || !canReply;
  const [text, filesKey] = [isNote ? draft.note : draft.reply, composerKey(conversation, isNote)];
  const files = drafts.files.get(filesKey) ?? [];
  const [isEmail, isSms] = [channel === 'CHANNEL_EMAIL', channel === 'CHANNEL_SMS' && !isNote];
  const recipients = isNote || !replyToAll ? undefined : draft.recipients ?? replyToAll;
  const [field, fileInput, typedAtMs] = [useRef<HTMLTextAreaElement>(null), useRef<HTMLInputElement>(null), useRef(0)];
  useLayoutEffect(() => {
    if (workspace.focusRequest !== conversation) return;
    workspace.focusRequest = '';
    field.current?.focus();
  });

  const savedReplies = useQuery(async () => canReply ? (await rpc('Conversations/ListSavedReplies')).replies : [], [canReply]).data
    ?.filter(({ queues }) => !queues.length || queues.includes(queue)) ?? [];

  function setText(value: string): void {
    drafts.edit(conversation, { [isNote ? 'note' : 'reply']: value });
    if (isNote || channel !== 'CHANNEL_CHAT' || !value || Date.now() - typedAtMs.current < TYPING_INTERVAL_MS) return;
    typedAtMs.current = Date.now();
    rpc('Conversations/SetTyping', { conversation_id: conversation }).catch(() => undefined);
  }

  function setFiles(chosen: File[]): void {
    const isTooMuch = chosen.length > FILES_MAX || chosen.reduce((sum, { size }) => sum + size, 0) > FILE_BYTES_MAX;
    if (isTooMuch && chosen.length > files.length) return showError(t.tooManyFiles(FILES_MAX, formatFileSize(FILE_BYTES_MAX)));
    drafts.files.set(filesKey, chosen);
    drafts.edit(conversation, {});
  }

  /** Attaches pasted or dropped files. Office programs put a picture of copied text beside the text itself. */
  function attachFrom(event: Event, data: DataTransfer | null): void {
    if (!data?.files.length || (event.type === 'paste' && data.types.includes('text/plain'))) return;
    event.preventDefault();
    if (!isSms) setFiles([...files, ...data.files]);
  }

  /** Inserts a saved reply at the cursor, in place of the selection and of a number of characters before it. */
  function insert(reply: string, replaced = 0): void {
    if (!field.current) return;
    field.current.setRangeText(reply, field.current.selectionStart - replaced, field.current.selectionEnd, 'end');
    setText(field.current.value);
    field.current.focus();
  }

  function switchTo(toNote: boolean): void {
    drafts.edit(conversation, { isNote: toNote });
    field.current?.focus();
  }

  async function send(event: Event): Promise<void> {
    event.preventDefault();
    field.current?.focus();
    if (!isNote && beforeReply && text.trim().length + files.length > 0 && !await withErrorToast(beforeReply)) return;
    typedAtMs.current = 0;
    outbox.submit(conversation, isNote, draft.recipients || recipients?.cc ? recipients : undefined);
  }

  function onKeyDown(event: KeyboardEvent): void {
    // These keys also confirm a word in an input method editor.
    if (!['Enter', ' ', 'Tab'].includes(event.key) || event.isComposing || event.shiftKey) return;
    const word = /(?:^|\s)\/(\S+)$/.exec(text.slice(0, field.current?.selectionStart))?.[1];
    const saved = isNote ? undefined : savedReplies.find(({ shortcut }) => shortcut === word);
    if (saved) {
      event.preventDefault();
      insert(saved.text, `/${word}`.length);
    } else if (event.key === 'Enter' && (!isEmail || event.ctrlKey || event.metaKey)) {
      void send(event);
    }
  }

  const { segments, remaining } = smsLength(isSms ? text : '');
  return (
    <form class="conversation-composer" data-note={isNote} onSubmit={send} onDragOver={(event) => event.preventDefault()} onDrop={(event) => attachFrom(event, event.dataTransfer)}>
      <div class="buttons" role="group" aria-label={t.messageKind}>
        {canReply && <Button icon="talk" aria-pressed={!isNote} onClick={() => switchTo(false)}>{t.reply}</Button>}
        <Button icon="lock" aria-pressed={isNote} onClick={() => switchTo(true)}>{t.internalNote}</Button>
        {!isNote && savedReplies.length > 0 && <SavedReplies all={savedReplies} onChoose={insert} />}
      </div>
      {!isNote && savedReplies.length > 0 && <SuggestedReplies source={{ conversation_id: conversation }} request={request} onInsert={insert} />}
      {recipients && (
        <div class="conversation-recipients">
          {(['to', 'cc'] as const).map((list) => (
            <label key={list}>{t[list]}
              <input value={recipients[list]} autocomplete="off" onKeyDown={(event) => event.key === 'Enter' && event.preventDefault()}
                onInput={(event) => drafts.edit(conversation, { recipients: { ...recipients, [list]: event.currentTarget.value } })} />
            </label>
          ))}
        </div>
      )}
      <textarea ref={field} rows={2} dir="auto" maxLength={TEXT_LENGTH_MAX} data-shortcuts aria-label={isNote ? t.internalNote : t.reply}
        placeholder={isNote ? t.notePlaceholder : t.replyPlaceholder} value={text} onInput={(event) => setText(event.currentTarget.value)} onKeyDown={onKeyDown}
        onPaste={(event) => attachFrom(event, event.clipboardData)} />
      {files.length > 0 && (
        <ul class="conversation-files">
          {files.map((file, index) => <li key={index}><Button icon="close" label={`${t.remove}: ${file.name}`} onClick={() => setFiles(files.toSpliced(index, 1))}>{file.name}</Button></li>)}
        </ul>
      )}
      <div class="buttons">
        {!isSms && <Button icon="attachment" label={t.attach} onClick={() => fileInput.current?.click()} />}
        <input ref={fileInput} type="file" multiple hidden onChange={({ currentTarget }) => { setFiles([...files, ...currentTarget.files ?? []]); currentTarget.value = ''; }} />
        <small>{isSms ? t.segments(segments, remaining) : isEmail ? t.controlEnterSends : t.enterSends}</small>
        <Button type="submit" variant="primary" icon={isNote ? 'lock' : undefined}>{isNote ? t.addNote : t.send}</Button>
      </div>
    </form>
  );
}

function SavedReplies({ all, onChoose }: { all: SavedReplyInfo[], onChoose: (text: string) => void }): VNode {
  const [[search, setSearch], id] = [useState<string>(), useUniqueId()];
  const found = searchRows(all, [{ title: '', value: ({ name, title, shortcut, text }) => `${title || name} /${shortcut} ${text}` }], search ?? '');
  const preview = (text: string): string => text.length > SAVED_REPLY_PREVIEW_CHARS ? `${text.slice(0, SAVED_REPLY_PREVIEW_CHARS)}…` : text;
  const options = found.slice(0, SAVED_REPLIES_SHOWN_MAX)
    .map(({ name, title, shortcut, text }) => ({ value: name, label: `${title || name}${shortcut && ` (/${shortcut})`}`, detail: preview(text) }));
  return (
    <div class="conversation-saved-replies">
      <label class="visually-hidden" for={id}>{t.savedReplies}</label>
      <Combobox id={id} aria-describedby={undefined} aria-invalid={undefined} chosenLabel="" placeholder={t.savedReplies} search={search} onSearch={setSearch}
        options={options} isCurrent status={found.length ? '' : common.noMatches} onChoose={(chosen) => onChoose(all.find(({ name }) => name === chosen)?.text ?? '')} />
    </div>
  );
}
