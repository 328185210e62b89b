// The choice of a channel in searches and reports. In a URL, it is `chat`, `sms`, `email` or `all`, and empty for calls.
import { textQueues } from '../api/session-queues.ts';
import type { Channel, ChannelFilter, Session } from '../api/types.ts';
import { channelLabels } from '../conversations/channels.tsx';
import { defineMessages } from '../i18n.ts';
import type { Choices } from '../ui/names.ts';

export const t = defineMessages({
  channel: ['Channel', 'Kanal', 'Канал', 'Canal'],
  allChannels: ['All channels', 'Alle Kanäle', 'Все каналы', 'Todos los canales'],
});

const TEXT_CHANNELS = ['chat', 'sms', 'email'] as const;

export type ChannelChoice = typeof TEXT_CHANNELS[number] | 'all' | '';

export function readChannel(text: string | null): ChannelChoice {
  return [...TEXT_CHANNELS, 'all' as const].find((name) => name === text) ?? '';
}

/** Converts the `channel` of a contact or an evaluation, which a node of the previous release omits. */
export function channelOf(name: string | undefined): Channel {
  return `CHANNEL_${(name || 'voice').toUpperCase()}` as Channel;
}

/** Returns the field of a request. For calls it is undefined, because a desk server of the previous release refuses it. */
export function channelFilter(choice: ChannelChoice): ChannelFilter | undefined {
  return choice ? `CHANNEL_FILTER_${choice.toUpperCase()}` as ChannelFilter : undefined;
}

/** Returns calls and the text channels that the tenant has queues for. A tenant with only calls has no choice, unless a link has made one. */
export function channelChoices(session: Session, current: ChannelChoice): Choices {
  const used = TEXT_CHANNELS.filter((name) => name === current || textQueues(session).some((queue) => queue.channel === channelOf(name)));
  if (!used.length && !current) return [];
  return [['', channelLabels.CHANNEL_VOICE], ...used.map((name) => [name, channelLabels[channelOf(name)]] as const), ['all', t.allChannels]];
}

/** Returns those of some queues that belong to the chosen channel. */
export function queuesIn(session: Session, choice: ChannelChoice, queues: Iterable<string>): string[] {
  const channels = new Map(textQueues(session).map(({ name, channel }) => [name, channel]));
  return [...queues].filter((name) => choice === 'all' || (channels.get(name) ?? 'CHANNEL_VOICE') === channelOf(choice));
}
