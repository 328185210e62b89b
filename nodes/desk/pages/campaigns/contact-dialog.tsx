// The dialogs that edit and remove one contact of a campaign.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { CampaignContactInfo } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { FormDialog, confirmAction, showDialog } from '../ui/dialog.tsx';
import { errorMessage, withErrorToast } from '../ui/errors.tsx';
import { TextField } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';

export const contactTexts = defineMessages({
  edit: ['Edit contact', 'Kontakt bearbeiten', 'Изменить контакт', 'Editar contacto'],
  remove: ['Remove contact', 'Kontakt entfernen', 'Удалить контакт', 'Quitar contacto'],
  removeHelp: [
    'This campaign will not call or text the contact again. Its attempts stay in the reports. To block the number in every campaign, use the do-not-call list.',
    'Diese Kampagne ruft den Kontakt nicht mehr an und sendet ihm keine SMS. Seine Versuche bleiben in den Berichten. Die Sperrliste sperrt die Nummer für alle Kampagnen.',
    'Кампания больше не будет звонить и писать этому контакту. Попытки останутся в отчётах. Чтобы заблокировать номер во всех кампаниях, используйте стоп-лист.',
    'Esta campaña no volverá a llamar ni a enviar SMS al contacto. Sus intentos permanecen en los informes. Para bloquear el número en todas las campañas, use la lista de no llamar.',
  ],
  numbers: ['Phone numbers', 'Rufnummern', 'Номера телефонов', 'Números de teléfono'],
  numbersHelp: ['Up to five, separated by commas.', 'Bis zu fünf, durch Kommas getrennt.', 'До пяти номеров через запятую.', 'Hasta cinco, separados por comas.'],
  timeZone: ['Time zone', 'Zeitzone', 'Часовой пояс', 'Zona horaria'],
  timeZoneHelp: [
    'For example America/Chicago. If empty, it follows from the numbers.',
    'Zum Beispiel Europe/Berlin. Ohne Angabe ergibt sie sich aus den Rufnummern.',
    'Например, Europe/Moscow. Если пусто, определяется по номерам.',
    'Por ejemplo, America/Chicago. Si se deja vacía, se deduce de los números.',
  ],
});

interface ContactOptions {
  campaign: string;
  contact: CampaignContactInfo;
  /** The contact's name or number. */
  party: string;
}

export function showContactDialog(options: ContactOptions): Promise<unknown> {
  return showDialog((close) => <ContactDialog {...options} onClose={() => close()} />);
}

export async function removeContact({ campaign, contact, party }: ContactOptions): Promise<void> {
  if (!await confirmAction({ title: `${contactTexts.remove}: ${party}`, text: contactTexts.removeHelp, action: t.remove, danger: true })) return;
  await withErrorToast(() => rpc('Campaigns/RemoveCampaignContact', { name: campaign, contact_id: contact.id }));
}

function ContactDialog({ campaign, contact, party, onClose }: ContactOptions & { onClose: () => void }): VNode {
  const [numbers, setNumbers] = useState(contact.numbers.join(', '));
  const [name, setName] = useState(contact.name);
  const [zone, setZone] = useState(contact.time_zone);
  /** The changed variables. The server keeps the others. */
  const [data, setData] = useState<Record<string, string>>({});
  const [isSaving, setSaving] = useState(false);
  const [error, setError] = useState('');

  async function save(): Promise<void> {
    if (isSaving) return;
    setSaving(true);
    try {
      await rpc('Campaigns/UpdateCampaignContact', { name: campaign, contact_id: contact.id, numbers: numbers.split(','), contact_name: name, time_zone: zone, data });
      onClose();
    } catch (failure) {
      setError(errorMessage(failure));
      setSaving(false);
    }
  }

  return (
    <FormDialog title={`${contactTexts.edit}: ${party}`} action={common.save} error={error} isSaving={isSaving} onClose={onClose} onSubmit={save}>
      <TextField label={contactTexts.numbers} help={contactTexts.numbersHelp} required value={numbers} onChange={setNumbers} />
      <TextField label={t.name} value={name} onChange={setName} />
      <TextField label={contactTexts.timeZone} help={contactTexts.timeZoneHelp} value={zone} onChange={setZone} />
      {Object.entries({ ...contact.data, ...data }).map(([variable, value]) => (
        <TextField key={variable} label={variable} value={value} onChange={(input) => setData({ ...data, [variable]: input })} />
      ))}
    </FormDialog>
  );
}
