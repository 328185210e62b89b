// Voicemails that an inbox offers to agents as conversations. The agent listens, and answers by phone.
import type { VNode } from 'preact';
import { t as agentTexts } from '../agent/messages.ts';
import { can, rpc } from '../api/client.ts';
import type { Channel, ConversationMessage } from '../api/types.ts';
import { useApp, usePhone } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { ChannelIcon, NamedIcon } from './channels.tsx';

/** The ID that `voicemail_inboxes.rs` gives the message. A file's name would not do, because phone systems send voicemail.wav by e-mail too. */
const VOICEMAIL_ID = /^voicemail-[\da-f]{16}-\d+$/;

export function isVoicemail({ id }: ConversationMessage): boolean {
  return VOICEMAIL_ID.test(id);
}

/** A voicemail waits in a queue of a text channel, but is shown as what it is. */
export function ConversationIcon({ channel, messages }: { channel: Channel, messages: readonly ConversationMessage[] | undefined }): VNode {
  return messages?.some(isVoicemail) ? <NamedIcon icon="voicemail" label={agentTexts.voicemail} /> : <ChannelIcon channel={channel} />;
}

/** Dials with the browser phone. Without that, the cluster rings the agent's own phone first. */
export function CallBackButton({ number }: { number: string }): VNode | null {
  const [{ session }, phone] = [useApp(), usePhone()];
  const call = (): unknown => phone?.state === 'ready' ? phone.dial(number) : withErrorToast(() => rpc('Calls/PlaceCall', { to: number }));
  return can(session, 'Calls/PlaceCall')
    ? <Button icon="phone" variant="primary" label={`${agentTexts.callBack}: ${number}`} disabled={Boolean(phone?.call)} onClick={call}>{agentTexts.callBack}</Button>
    : null;
}
