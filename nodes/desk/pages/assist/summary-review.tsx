// The summary and the disposition that an agent is suggested at wrap-up. Neither changes the note, and neither counts until the agent acts.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { AssistSource, ContactSummary, ConversationMessage } from '../api/types.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { Field } from '../ui/field.tsx';
import { useQuery } from '../ui/hooks.ts';
import { statements, t } from './messages.ts';
import { STATEMENTS, useSummary } from './summary-request.ts';
import { SummaryStatus } from './summary-views.tsx';

/** The server rejects longer statements. */
const STATEMENT_LENGTH_MAX = 500;
const QUOTE_LENGTH_MAX = 160;

type Texts = Record<typeof STATEMENTS[number], string>;

interface SummaryReviewProps {
  source: Partial<AssistSource>;
  queue: string | undefined;
  /** The messages of a conversation, from which the summary's citations are quoted. */
  messages?: readonly ConversationMessage[];
  /** The dispositions that the agent can choose, and the chosen one. */
  choices: string[];
  disposition: string;
  onChoose: (disposition: string) => void;
}

export default function SummaryReview({ source, queue, messages = [], choices, disposition, onChoose }: SummaryReviewProps): VNode {
  const request = useSummary({ ...source, queue });
  const { summary } = request;
  const suggested = summary?.suggested_disposition ?? '';
  const hasText = STATEMENTS.some((name) => summary?.[name]);
  const segments = useQuery(async () => hasText && source.call_id ? (await rpc('Assist/GetLiveTranscript', { call_id: source.call_id })).segments : [], [hasText, source.call_id]).data ?? [];
  const quote = (position: number): string | undefined => (messages.find(({ number }) => number === position) ?? segments.find(({ offset_ms: offsetMs }) => offsetMs === position))?.text;
  return (
    <>
      {choices.includes(suggested) && !disposition && <p><Button icon="check" onClick={() => onChoose(suggested)}>{t.suggestedDisposition}: {suggested}</Button></p>}
      <SummaryStatus {...request} />
      {summary && hasText && <SummaryForm key={summary.id} suggested={summary} quote={quote} />}
    </>
  );
}

function SummaryForm({ suggested, quote }: { suggested: ContactSummary, quote: (position: number) => string | undefined }): VNode | null {
  const [stored, setStored] = useState(suggested);
  const [edits, setEdits] = useState<Partial<Texts>>({});
  if (stored.state === 'SUMMARY_STATE_DISMISSED') return null;

  const texts = Object.fromEntries(STATEMENTS.map((name) => [name, edits[name] ?? stored[name]?.text ?? ''])) as Texts;
  const isConfirmed = stored.state !== 'SUMMARY_STATE_SUGGESTED' && !Object.keys(edits).length;
  const review = (reviewed: Partial<Texts>): Promise<unknown> => withErrorToast(async () => {
    setStored(await rpc('Assist/ReviewSummary', { id: stored.id, ...reviewed }));
    setEdits((current) => current === edits ? {} : current);
  });
  // Like the note, a correction is saved when the agent goes on to something else.
  const leave = ({ currentTarget, relatedTarget }: FocusEvent): void => {
    const hasLeft = !(relatedTarget instanceof Node && (currentTarget as Node).contains(relatedTarget));
    if (hasLeft && Object.keys(edits).length && Object.values(texts).some(Boolean)) void review(texts);
  };
  const shorten = (text: string): string => text.length > QUOTE_LENGTH_MAX ? `${text.slice(0, QUOTE_LENGTH_MAX)}…` : text;
  return (
    <div class="stack assist-summary" role="group" aria-label={t.suggestedSummary} onFocusOut={leave}>
      <h3>{t.suggestedSummary} {isConfirmed && <span class="badge">{t.confirmed}</span>}</h3>
      {!isConfirmed && <small class="muted">{t.byModel}</small>}
      {STATEMENTS.map((name) => (
        <div key={name}>
          <Field label={statements[name]}>
            {(attributes) => (
              <textarea {...attributes} rows={1} dir="auto" maxLength={STATEMENT_LENGTH_MAX} value={texts[name]} onInput={(event) => setEdits({ ...edits, [name]: event.currentTarget.value })} />
            )}
          </Field>
          {stored[name]?.citations.map(quote).map((text, index) => text && <q key={index} class="muted" dir="auto">{shorten(text)}</q>)}
        </div>
      ))}
      <div class="buttons">
        <Button variant="primary" disabled={isConfirmed} onClick={() => review(texts)}>{t.confirm}</Button>
        <Button onClick={() => review({})}>{t.dismiss}</Button>
      </div>
    </div>
  );
}
