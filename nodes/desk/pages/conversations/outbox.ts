// Sends a user's messages in order, and repeats each one under the same ID until the server has stored or refused it.
import { ApiError, rpc, type Request } from '../api/client.ts';
import type { ConversationAttachment } from '../api/types.ts';
import { errorMessage, showError } from '../ui/errors.tsx';
import { composerKey, type Drafts, type OutgoingMessage } from './drafts.ts';
import { t } from './messages.ts';
import { parseAddresses, type Recipients } from './recipients.ts';

const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 5000;
/** The timeout of a message with attachments, which allows for a slow uplink. */
export const UPLOAD_TIMEOUT_MS = 180_000;
const TEMPORARY_ERRORS = ['Unavailable', 'DeadlineExceeded', 'Aborted', 'Cancelled', 'Unknown'];

export class Outbox {
  /** The conversations whose messages this tab is sending. */
  readonly #sending = new Set<string>();

  constructor(private readonly drafts: Drafts) {}

  /** Moves what is in the composer to the outbox. */
  submit(conversation: string, isNote: boolean, recipients?: Recipients): void {
    const [draft, key] = [this.drafts.get(conversation), composerKey(conversation, isNote)];
    const [text, files] = [(isNote ? draft.note : draft.reply).trim(), this.drafts.files.get(key) ?? []];
    if (!text && !files.length) return;

    const id = newMessageId();
    this.drafts.files.set(id, files).delete(key);
    this.drafts.edit(conversation, { ...isNote ? { note: '' } : { reply: '', recipients: undefined }, outbox: [...draft.outbox, { id, text, isNote, recipients, fileNames: files.map(({ name }) => name) }] });
    void this.flush(conversation);
  }

  retry(conversation: string, message: OutgoingMessage): void {
    this.#replace(conversation, message.id, { ...message, error: undefined });
    void this.flush(conversation);
  }

  /** Returns a refused message to the composer, in front of what has been typed since. */
  edit(conversation: string, { id, text, isNote, recipients }: OutgoingMessage): void {
    const [field, key, { files }] = [isNote ? 'note' : 'reply', composerKey(conversation, isNote), this.drafts] as const;
    files.set(key, [...files.get(id) ?? [], ...files.get(key) ?? []]);
    this.drafts.edit(conversation, { isNote, ...recipients && { recipients }, [field]: [text, this.drafts.get(conversation)[field]].filter(Boolean).join('\n') });
    this.#replace(conversation, id, undefined);
  }

  /** Sends a conversation's pending messages, including those from before a reload. */
  async flush(conversation: string): Promise<void> {
    if (this.#sending.has(conversation)) return;
    this.#sending.add(conversation);
    const next = (): OutgoingMessage | undefined => this.drafts.get(conversation).outbox.find(({ error }) => !error);
    try {
      for (let message = next(), retryMs = RETRY_MS_MIN; message; message = next()) {
        try {
          await this.#send(conversation, message);
          this.#replace(conversation, message.id, undefined);
          retryMs = RETRY_MS_MIN;
        } catch (error) {
          if (error instanceof ApiError && TEMPORARY_ERRORS.includes(error.code)) {
            await new Promise((resolve) => setTimeout(resolve, retryMs));
            retryMs = Math.min(2 * retryMs, RETRY_MS_MAX);
          } else {
            this.#replace(conversation, message.id, { ...message, error: errorMessage(error) || t.notSent });
            // The user may have moved on to another conversation.
            showError(`${t.notSent} ${errorMessage(error)}`);
          }
        }
      }
    } finally {
      this.#sending.delete(conversation);
    }
  }

  async #send(conversation: string, { id, text, isNote, fileNames, recipients }: OutgoingMessage): Promise<void> {
    const attachments = await Promise.all(fileNames.map((_name, index) => encodeFile(this.drafts.files.get(id)?.[index])));
    const timeout = attachments.length ? AbortSignal.timeout(UPLOAD_TIMEOUT_MS) : undefined;
    const [to, cc] = [parseAddresses(recipients?.to ?? ''), parseAddresses(recipients?.cc ?? '')];
    await rpc('Conversations/SendConversationMessage', { conversation_id: conversation, id, text, note: isNote, attachments, to, cc }, timeout);
  }

  #replace(conversation: string, id: string, message: OutgoingMessage | undefined): void {
    if (!message) this.drafts.files.delete(id);
    this.drafts.edit(conversation, { outbox: this.drafts.get(conversation).outbox.flatMap((other) => other.id === id ? message ?? [] : other) });
  }
}

export const newMessageId = (): string => crypto.getRandomValues(new BigUint64Array(2)).join('-');

export function encodeFile(file: File | undefined): Promise<Request<ConversationAttachment>> {
  return new Promise((resolve, reject) => {
    const fail = (): void => reject(new ApiError('NotFound', t.filesLost));
    if (!file) return fail();
    const reader = new FileReader();
    reader.onerror = fail;
    reader.onload = () => resolve({ name: file.name, content_type: file.type, data: (reader.result as string).split(';base64,')[1] });
    reader.readAsDataURL(file);
  });
}
