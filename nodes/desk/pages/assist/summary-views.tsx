// Summaries that are only read: by an agent who takes over, and on the page of an ended contact.
import type { VNode } from 'preact';
import { can, decimalCallId, rpc } from '../api/client.ts';
import { hasAgentAssist } from '../api/cluster-version.ts';
import type { AssistSource, ContactRecord, ContactSummary } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { statements, t } from './messages.ts';
import { STATEMENTS, useSummary } from './summary-request.ts';

export function HandoverSummary({ source }: { source: Partial<AssistSource> }): VNode {
  const request = useSummary({ ...source, is_handover: true });
  return (
    <>
      <SummaryStatus {...request} />
      {request.summary && (
        <details class="assist-summary" open><summary>{t.soFar}</summary><Statements summary={request.summary} /><small class="muted">{t.byModel}</small></details>
      )}
    </>
  );
}

/** Says that a summary is on its way, or why it is missing. */
export function SummaryStatus({ isSlow, problem, retry }: { isSlow: boolean, problem: string, retry: () => void }): VNode | null {
  if (problem) return <p class="muted" role="status">{t.isMissing} <small>({problem})</small> <Button variant="plain" onClick={retry}>{common.retry}</Button></p>;
  return isSlow ? <p class="muted" role="status">{t.writing}</p> : null;
}

export function ConfirmedSummaries({ contact }: { contact: ContactRecord }): VNode | null {
  const [{ session }, names] = [useApp(), useNames()];
  const isAllowed = hasAgentAssist(session) && can(session, 'Assist/ListSummaries');
  const source = contact.conversation_id ? { conversation_id: decimalCallId(contact.conversation_id) } : { call_id: decimalCallId(contact.call_id) };
  const { data = [] } = useQuery(async () => isAllowed ? (await rpc('Assist/ListSummaries', source)).summaries : [], [isAllowed, contact.call_id]);
  if (!data.length) return null;
  return (
    <section class="card" aria-label={t.summaries}>
      <h2>{t.summaries}</h2>
      {data.map((summary) => <div key={summary.id} class="assist-summary"><h3>{names.agent(summary.agent)}</h3><Statements summary={summary} /></div>)}
    </section>
  );
}

function Statements({ summary }: { summary: ContactSummary }): VNode {
  return <dl>{STATEMENTS.map((name) => summary[name] && <div key={name}><dt>{statements[name]}</dt><dd dir="auto">{summary[name].text}</dd></div>)}</dl>;
}
