// Who a conversation's customer is, how far that can be trusted, and their earlier contacts in all channels.
import { Fragment, type VNode } from 'preact';
import { rpc } from '../api/client.ts';
import type { Conversation } from '../api/types.ts';
import { QueryResult } from '../ui/errors.tsx';
import { useQuery } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { useNames } from '../ui/names.ts';
import { ContactList } from './earlier-contacts.tsx';
import { t } from './messages.ts';

export function CustomerCard({ conversation: { id, inbox, channel, customer } }: { conversation: Conversation }): VNode {
  const names = useNames();
  const contacts = useQuery(() => rpc('Conversations/ListCustomerContacts', { conversation_id: id }), [id, customer?.address, customer?.verified]);
  const details = [[t.name, customer?.name], [t.email, customer?.email], [t.phone, customer?.phone], [t.customerId, customer?.external_id], [t.inbox, names.of('Inbox', inbox)]];
  return (
    <section class="card conversation-customer" aria-label={t.customer}>
      <header class="agent-card-header">
        <h2>{t.customer}</h2>
        {!customer?.verified
          ? <span class="badge warning" title={t.notVerifiedHelp}><Icon name="warning" />{t.notVerified}</span>
          : channel === 'CHANNEL_EMAIL' && customer.address === customer.email
            ? <span class="badge" title={t.fromEmailHelp}>{t.fromEmail}</span>
            : <span class="badge success" title={t.verifiedHelp}><Icon name="check" />{t.verified}</span>}
      </header>
      <dl class="details">{details.map(([label, value]) => value && <Fragment key={label}><dt>{label}</dt><dd><bdi>{value}</bdi></dd></Fragment>)}</dl>
      <h3>{t.earlierContacts}</h3>
      <QueryResult query={contacts}>{(list) => list.contacts.length ? <ContactList contacts={list.contacts} /> : <p class="muted">{t.noEarlierContacts}</p>}</QueryResult>
    </section>
  );
}
