// The names and icons of the channels.
import type { VNode } from 'preact';
import type { Channel } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { Icon, type IconName } from '../ui/icon.tsx';

export const channelLabels = defineMessages({
  CHANNEL_VOICE: ['Voice', 'Telefon', 'Телефон', 'Voz'],
  CHANNEL_CHAT: ['Chat', 'Chat', 'Чат', 'Chat'],
  CHANNEL_SMS: ['SMS', 'SMS', 'SMS', 'SMS'],
  CHANNEL_EMAIL: ['E-mail', 'E-Mail', 'Эл. почта', 'Correo'],
});

const ICONS: Record<Channel, IconName> = { CHANNEL_VOICE: 'phone', CHANNEL_CHAT: 'talk', CHANNEL_SMS: 'mobile', CHANNEL_EMAIL: 'mail' };

/** Returns whether a channel is chat, SMS or e-mail. A desk server of the previous release sends no channel. */
export function isText(channel: Channel | undefined): boolean {
  return channel !== undefined && channel !== 'CHANNEL_VOICE';
}

/** The icon of a channel, which screen readers announce by the channel's name. */
export function ChannelIcon({ channel }: { channel: Channel }): VNode {
  return <NamedIcon icon={ICONS[channel]} label={channelLabels[channel]} />;
}

export function NamedIcon({ icon, label }: { icon: IconName, label: string }): VNode {
  return <span class="conversation-channel" role="img" aria-label={label} title={label}><Icon name={icon} /></span>;
}
