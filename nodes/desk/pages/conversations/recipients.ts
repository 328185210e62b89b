// The recipients of a reply by e-mail.
import type { ConversationMessage, Customer } from '../api/types.ts';

/** The addresses as the agent types them. */
export interface Recipients {
  to: string;
  cc: string;
}

/** Splits a list of addresses, and drops the display names of those that were pasted from a mail program. */
export function parseAddresses(list: string): string[] {
  const entries = list.replace(/"[^"]*"/g, '').split(/[,;\n]/).map((entry) => /<([^>]*)>/.exec(entry)?.[1] ?? entry);
  return entries.flatMap((entry) => entry.split(' ')).filter(Boolean);
}

/**
 * Returns the recipients of a reply to all. Only the e-mails between the customer and the centre count, so that the addressee of a forward
 * gets no copy. `own` has the inbox's addresses.
 */
export function defaultRecipients(customer: Customer | undefined, messages: readonly ConversationMessage[], own: readonly string[]): Recipients {
  const to = customer?.email ?? '';
  const involves = ({ kind, email }: ConversationMessage): boolean => (
    kind !== 'CONVERSATION_MESSAGE_KIND_AUTOMATIC' && Boolean(email && [email.from, email.reply_to, ...email.to, ...email.cc].includes(to)));
  const { from = '', reply_to = '', to: written = [], cc = [] } = messages.findLast(involves)?.email ?? {};
  // An only recipient is this inbox, even if that address is not among its aliases.
  const others = [reply_to || from, ...written.length > 1 ? written : [], ...cc];
  return { to, cc: [...new Set(others)].filter((address) => address.includes('@') && address !== to && !own.includes(address)).join(', ') };
}
