// The dialog that schedules another call to a campaign's contact. Agents and supervisors both use it.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc, type Request } from '../api/client.ts';
import type { LiveState } from '../api/live-state.ts';
import { serverTime } from '../api/server-clock.ts';
import type { ScheduleCampaignCallbackRequest } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { AgentPicker } from '../supervisor/agent-picker.tsx';
import { DAY_MS, dateTimeOf, timestampOf } from '../ui/days.ts';
import { FormDialog, showDialog } from '../ui/dialog.tsx';
import { errorMessage, showToast } from '../ui/errors.tsx';
import { Field, SelectField, TextField } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';

const t = defineMessages({
  schedule: ['Schedule', 'Planen', 'Запланировать', 'Programar'],
  title: [
    (party: string) => `Callback: ${party}`,
    (party: string) => `Rückruf: ${party}`,
    (party: string) => `Обратный звонок: ${party}`,
    (party: string) => `Devolución de llamada: ${party}`,
  ],
  time: ['Date and time', 'Datum und Uhrzeit', 'Дата и время', 'Fecha y hora'],
  timeHelp: [
    (zone: string) => `In ${zone}. The contact is called only within the calling hours, while the campaign runs.`,
    (zone: string) => `In ${zone}. Der Kontakt wird nur innerhalb der Anrufzeiten angerufen, solange die Kampagne läuft.`,
    (zone: string) => `Пояс ${zone}. Звонок состоится только в часы обзвона и при запущенной кампании.`,
    (zone: string) => `Zona horaria: ${zone}. Solo se llama al contacto dentro del horario de llamadas y mientras la campaña esté en curso.`,
  ],
  anyAgent: ['Any agent', 'Beliebiger Agent', 'Любой оператор', 'Cualquier agente'],
  scheduled: ['The callback was scheduled.', 'Der Rückruf wurde geplant.', 'Обратный звонок запланирован.', 'Se programó la devolución de llamada.'],
});

interface CallbackOptions {
  /** The contact's name or number. */
  party: string;
  /** The campaign, and either the call or the contact. */
  target: Request<Pick<ScheduleCampaignCallbackRequest, 'name' | 'call_id' | 'contact_id'>>;
  /** The tenant's time zone. */
  zone: string;
  /** An agent can reserve the callback for themselves, which is selected at first. A supervisor searches all agents. */
  reserveFor: { self: readonly [name: string, title: string] } | { live: LiveState };
}

export function showCallbackDialog(options: CallbackOptions): Promise<unknown> {
  return showDialog((close) => <CallbackDialog {...options} onClose={() => close()} />);
}

function CallbackDialog({ party, target, zone, reserveFor, onClose }: CallbackOptions & { onClose: () => void }): VNode {
  const inputValue = (daysAhead: number): string => dateTimeOf(serverTime() + daysAhead * DAY_MS, zone).slice(0, 16).replace(' ', 'T');
  const [time, setTime] = useState(() => inputValue(1));
  const [agent, setAgent] = useState('self' in reserveFor ? reserveFor.self[0] : '');
  const [isSaving, setSaving] = useState(false);
  const [error, setError] = useState('');

  async function save(): Promise<void> {
    if (isSaving) return;
    setSaving(true);
    try {
      await rpc('Campaigns/ScheduleCampaignCallback', { ...target, due_at_ms: timestampOf(time, zone), agent });
      onClose();
      showToast(t.scheduled);
    } catch (failure) {
      setError(errorMessage(failure));
      setSaving(false);
    }
  }

  return (
    <FormDialog title={t.title(party)} action={t.schedule} error={error} isSaving={isSaving} onClose={onClose} onSubmit={save}>
      <TextField label={t.time} help={t.timeHelp(zone || 'UTC')} type="datetime-local" required min={inputValue(0)} max={inputValue(365)} value={time} onChange={setTime} />
      {'self' in reserveFor
        ? <SelectField label={common.agent} value={agent} options={[['', t.anyAgent], reserveFor.self]} onChange={setAgent} />
        : <Field label={common.agent}>{(attributes) => <AgentPicker {...attributes} live={reserveFor.live} value={agent} onChange={setAgent} emptyLabel={t.anyAgent} />}</Field>}
    </FormDialog>
  );
}
