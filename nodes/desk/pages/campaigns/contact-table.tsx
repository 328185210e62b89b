// A campaign's contacts, each with its result so far.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { campaignTexts } from '../agent/campaign-messages.ts';
import { can, rpc } from '../api/client.ts';
import type { CampaignContactInfo } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { showConversationDialog } from '../sms/conversation.tsx';
import { SelectField } from '../ui/field.tsx';
import { formatDateTime } from '../ui/format.ts';
import { MenuButton } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { showCallbackDialog } from './callback-dialog.tsx';
import { contactTexts, removeContact, showContactDialog } from './contact-dialog.tsx';
import { attemptOutcomes, contactStates, t } from './messages.ts';
import { NumberFilter, PagedTable } from './paged-table.tsx';
import { contactSheet } from './result-sheets.ts';

export function ContactTable({ name }: { name: string }): VNode {
  const [{ session, live }, names] = [useApp(), useNames()];
  const [state, setState] = useState('');
  const [number, setNumber] = useState('');
  const time = (ms: number): string => ms ? formatDateTime(ms) : '';
  const actions = (contact: CampaignContactInfo, reload: () => void): VNode | null => {
    const party = contact.name || contact.numbers.join(', ');
    const canCallBack = can(session, 'Campaigns/ScheduleCampaignCallback') && contact.state !== 'do-not-call';
    const canChange = can(session, 'Campaigns/UpdateCampaignContact');
    if (!canCallBack && !canChange && !session.has_sms_provider) return null;
    return (
      <MenuButton icon="more" variant="plain" label={`${common.actions}: ${party}`} items={() => [
        canCallBack && {
          label: campaignTexts.scheduleCallback,
          onSelect: () => showCallbackDialog({ party, target: { name, contact_id: contact.id }, zone: session.zone, reserveFor: { live } }).then(reload),
        },
        ...contact.numbers.map((one) => session.has_sms_provider && {
          label: `SMS: ${one}`, onSelect: () => showConversationDialog(session, { number: one, variables: [['name', contact.name], ...Object.entries(contact.data)] }),
        }),
        canChange && { label: contactTexts.edit, onSelect: () => showContactDialog({ campaign: name, contact, party }).then(reload) },
        canChange && { label: contactTexts.remove, danger: true, onSelect: () => removeContact({ campaign: name, contact, party }).then(reload) },
      ]} />
    );
  };
  return (
    <PagedTable<CampaignContactInfo> label={t.contacts} search={`${state} ${number}`} rowKey={({ id }) => String(id)} actions={actions}
      fileName={`${name}-contacts`} toSheet={(rows) => contactSheet(rows, session.zone)}
      loadPage={(page) => rpc('Campaigns/ListCampaignContacts', { name, state, number, ...page }).then((list) => [list.contacts, list.next_page_token])}
      columns={[
        { title: t.number, render: (contact) => contact.numbers.join(', ') },
        { title: t.name, render: (contact) => contact.name },
        { title: common.status, render: (contact) => labelOf(contactStates, contact.state) },
        { title: t.attempts, render: (contact) => contact.attempts, numeric: true },
        { title: t.outcome, render: (contact) => labelOf(attemptOutcomes, contact.outcome) },
        { title: common.disposition, render: (contact) => contact.disposition },
        { title: common.agent, render: (contact) => names.agent(contact.agent) },
        { title: t.lastAttempt, render: (contact) => time(contact.last_attempt_at_ms) },
        { title: t.nextAttempt, render: (contact) => [time(contact.next_attempt_at_ms), names.agent(contact.callback_agent)].filter(Boolean).join(' · ') },
      ]}>
      <NumberFilter onSearch={setNumber} />
      <SelectField label={common.status} value={state} options={[['', t.all], ...Object.entries(contactStates)]} onChange={setState} />
    </PagedTable>
  );
}
