// Tells users when the history contains the calls that `cordboard dev --demo` generates.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import type { ContactRecord } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { dateOf, formatDate } from '../ui/days.ts';
import { useQuery } from '../ui/hooks.ts';

/** The caller of the last generated call. */
const MARKER_CALLER = '+441632960000';

const t = defineMessages({
  notice: [
    (date: string) => `Demo data: the history up to ${date} includes generated calls, agent activity and evaluations. Generated calls have no recordings.`,
    (date: string) => `Demodaten: Der Verlauf bis ${date} enthält generierte Anrufe, Agentenzeiten und Bewertungen. Generierte Anrufe haben keine Aufzeichnung.`,
    (date: string) => `Демоданные: история по ${date} содержит сгенерированные звонки, активность операторов и оценки. У сгенерированных звонков нет записей.`,
    (date: string) => `Datos de demostración: el historial hasta el ${date} incluye llamadas, actividad de agentes y evaluaciones generadas. Las llamadas generadas no tienen grabación.`,
  ],
});

export function isGenerated(contact: ContactRecord): boolean {
  return contact.sip_call_id.endsWith('@generated.invalid');
}

/** Shows nothing unless the history contains generated calls. */
export function DemoNotice(): VNode | null {
  const { session } = useApp();
  const maySearch = can(session, 'History/SearchContacts');
  const { data } = useQuery(async () => (maySearch ? (await rpc('History/SearchContacts', { caller: MARKER_CALLER })).contacts.find(isGenerated) : undefined), [maySearch]);
  return data ? <p class="info-box" role="note">{t.notice(formatDate(dateOf(data.ended_at_ms, session.zone)))}</p> : null;
}
