// The files of a message. A customer chooses their content, so they are saved and never opened; only plain images are shown.
// A voicemail, which the cluster has recorded itself, is played.
import type { VNode } from 'preact';
import { WavPlayer } from '../agent/voicemail-player.tsx';
import { rpc } from '../api/client.ts';
import type { ConversationAttachment, ConversationMessage } from '../api/types.ts';
import { locale } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { downloadBlob } from '../ui/export.ts';
import { useQuery } from '../ui/hooks.ts';
import { t } from './messages.ts';
import { isVoicemail } from './voicemail.tsx';

const IMAGE_TYPES = ['image/png', 'image/jpeg', 'image/gif', 'image/webp'];
/** A larger image is loaded only when the user asks for it. */
const PREVIEW_BYTES_MAX = 2 << 20;

interface FileProps {
  conversation: string;
  message: ConversationMessage;
}

export function formatFileSize(bytes: number): string {
  const [unit, size] = bytes < 1 << 20 ? ['kilobyte', Math.ceil(bytes / 1024)] : ['megabyte', bytes / (1 << 20)];
  return size.toLocaleString(locale, { style: 'unit', unit, maximumFractionDigits: 1 });
}

/** Returns a file's content in base64. */
async function load({ conversation, message }: FileProps, file: ConversationAttachment): Promise<string> {
  const request = { conversation_id: conversation, number: message.number, index: message.attachments.indexOf(file) };
  return (await rpc('Conversations/GetConversationAttachment', request)).data;
}

const isPreviewed = (file: ConversationAttachment): boolean => IMAGE_TYPES.includes(file.content_type) && file.size <= PREVIEW_BYTES_MAX;
const loadImage = async (source: FileProps, file: ConversationAttachment): Promise<string> => `data:${file.content_type};base64,${await load(source, file)}`;

/** Returns the data URL of each image to which an e-mail's HTML can refer, by its content ID. */
export async function loadInlineImages(conversation: string, message: ConversationMessage): Promise<Map<string, string>> {
  const images = new Map<string, string>();
  for (const file of message.attachments.filter((one) => one.content_id && isPreviewed(one))) {
    images.set(file.content_id, await loadImage({ conversation, message }, file).catch(() => 'data:,'));
  }
  return images;
}

export function Attachments(source: FileProps): VNode | null {
  const { attachments } = source.message;
  return attachments.length ? <ul class="conversation-files">{attachments.map((file, index) => file.removed
    ? <li key={index}><span class="badge warning">{t.removed}</span></li>
    : <Attachment key={index} source={source} file={file} />)}</ul> : null;
}

function Attachment({ source, file }: { source: FileProps, file: ConversationAttachment }): VNode {
  // The images that an e-mail's HTML refers to are mostly logos, and appear in its formatted view. One inside the HTML was pasted there.
  const hasPreview = isPreviewed(file) && (!file.content_id || file.content_id.endsWith('@cordboard.invalid'));
  const preview = useQuery(async () => hasPreview ? loadImage(source, file) : undefined, [source.conversation, source.message.number]).data;
  const save = (): unknown => withErrorToast(async () => {
    const bytes = Uint8Array.from(atob(await load(source, file)), (character) => character.charCodeAt(0));
    downloadBlob(file.name, new Blob([bytes], { type: 'application/octet-stream' }));
  });
  return (
    <li>
      {isVoicemail(source.message) && <WavPlayer name={file.name} load={async () => [await load(source, file)]} />}
      {hasPreview && <img src={preview} alt="" />}
      <Button icon="download" title={`${t.download}: ${file.name}`} onClick={save}><bdi>{file.name}</bdi> <small class="muted">{formatFileSize(file.size)}</small></Button>
    </li>
  );
}
