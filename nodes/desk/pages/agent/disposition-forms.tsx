// The forms for dispositions, script answers and notes. They do not depend on the call cards, so a note keeps its focus and text when its call ends.
import type { VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { isWithCaller } from '../api/agent-states.ts';
import { can, decimalCallId } from '../api/client.ts';
import { hasAgentAssist } from '../api/cluster-version.ts';
import type { Contact, DeskAgent, DeskCall } from '../api/types.ts';
import { queueDispositions } from '../dispositions.ts';
import { useApp } from '../shell/app-context.ts';
import { useUnsavedChanges } from '../shell/unsaved-changes.ts';
import { Button } from '../ui/button.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { Field } from '../ui/field.tsx';
import { useChanges } from '../ui/hooks.ts';
import { lazy } from '../ui/lazy.tsx';
import { common } from '../ui/messages.ts';
import { customerOf, otherParty } from './call-details.ts';
import { dispositionDrafts, isSaved, SAVE_DELAY_MS, storedAnswer, type DispositionDrafts, type Draft } from './disposition-drafts.ts';
import { FollowUpButtons } from './follow-up-buttons.tsx';
import { t } from './messages.ts';

const SummaryReview = lazy(() => import('../assist/summary-review.tsx'));
const ScriptFields = lazy(() => import('./script-fields.tsx'));

/** The server rejects longer notes. */
const NOTE_LENGTH_MAX = 1000;

interface DispositionFormsProps {
  agent: DeskAgent | undefined;
  calls: DeskCall[];
  /** It names the party of a call that ended before the page was opened. */
  recentCalls: Contact[];
}

export function DispositionForms({ agent, calls, recentCalls }: DispositionFormsProps): VNode {
  const { session, live } = useApp();
  const store = dispositionDrafts(session, live);
  const dueCall = agent?.disposition_due;
  useChanges(store);
  // Pending changes are saved within seconds and survive a reload, so only a failed save needs a warning.
  useUnsavedChanges(store.errors.size > 0);
  useEffect(() => void store.load(''), [store]);
  // The revision changes when another tab or a colleague on the call saves something.
  useEffect(() => {
    for (const call of store.drafts.keys()) void store.load(call);
  }, [store, agent?.disposition_revision]);
  useEffect(() => {
    if (dueCall) void store.load(dueCall);
  }, [store, dueCall]);

  // Whether a call accepts a disposition, and which, depends on its state and queue.
  const loadedStages = useRef<string[]>([]);
  useEffect(() => {
    const stageOf = (call: DeskCall): string => `${call.call} ${call.state} ${call.queue}`;
    const connected = isWithCaller(agent) ? calls : [];
    for (const call of connected.filter((one) => !loadedStages.current.includes(stageOf(one)))) {
      const party = otherParty(call, session.name, live, session.destinations).name;
      void store.load(call.call, { party, customer: customerOf(call), queue: call.queue, choices: queueDispositions(session, call.queue) });
    }
    loadedStages.current = connected.map(stageOf);
    const focusedCall = document.activeElement?.closest<HTMLElement>('.agent-disposition')?.dataset.call;
    store.prune([...calls.map(({ call }) => call), dueCall, focusedCall]);
  });

  const hasEnded = (draft: Draft): boolean => !calls.some(({ call }) => call === draft.call);
  const partyOf = (draft: Draft): string => draft.party || (recentCalls.find(({ call }) => call === draft.call)?.party ?? '');
  return (
    <>
      {[...store.drafts.values()].reverse().map((draft, index) => (
        <DispositionForm key={draft.call} store={store} draft={draft} party={partyOf(draft)} isDue={draft.call === dueCall}
          hasEnded={hasEnded(draft)} isEarlier={(index > 0 || isWithCaller(agent)) && hasEnded(draft)} />
      ))}
    </>
  );
}

interface DispositionFormProps {
  store: DispositionDrafts;
  draft: Draft;
  party: string;
  isDue: boolean;
  hasEnded: boolean;
  /** Whether the form's call has ended and a later call has begun. */
  isEarlier: boolean;
}

function DispositionForm({ store, draft, party, isDue, hasEnded, isEarlier }: DispositionFormProps): VNode {
  const [{ session }, { call, disposition, note }] = [useApp(), draft];
  const title = party ? `${common.disposition}: ${party}` : common.disposition;
  const error = store.errors.get(call);
  const isIncomplete = (draft.isRequired && !disposition) || draft.fields.some((field) => field.required && !storedAnswer(draft, field));
  const hasInput = Boolean(disposition || note) || draft.fields.some((field) => storedAnswer(draft, field));
  return (
    <section class={isDue ? 'card agent-disposition agent-highlighted' : 'card agent-disposition'} data-call={call} aria-label={title}>
      <header class="agent-card-header">
        <h2>{title}</h2>
        {isEarlier && <span class="badge warning">{t.earlierCall}</span>}
        {isIncomplete ? <span class="badge warning">{t.required}</span> : isSaved(draft) && hasInput && <span class="badge">{t.saved}</span>}
      </header>
      {draft.choices.length > 0 && (
        <div class="buttons">
          {draft.choices.map((choice) => <Button key={choice} aria-pressed={choice === disposition} onClick={() => store.edit(call, { disposition: choice }, 0)}>{choice}</Button>)}
        </div>
      )}
      {draft.fields.length > 0 && <ScriptFields store={store} draft={draft} />}
      <Field label={common.note}>
        {(attributes) => (
          <textarea {...attributes} rows={2} maxLength={NOTE_LENGTH_MAX} value={note} onBlur={() => store.save(call)}
            onInput={(event) => store.edit(call, { note: event.currentTarget.value }, SAVE_DELAY_MS)} />
        )}
      </Field>
      {hasEnded && hasAgentAssist(session) && can(session, 'Assist/SuggestSummary') && (
        <SummaryReview source={{ call_id: decimalCallId(call) }} queue={draft.queue} choices={draft.choices} disposition={disposition}
          onChoose={(choice) => store.edit(call, { disposition: choice }, 0)} />
      )}
      {hasEnded && draft.customer && <FollowUpButtons callId={call} party={party} customer={draft.customer} />}
      {error && (
        <p class="error-box" role="alert">
          <span>{t.notSaved} {error.code === 'Unavailable' ? t.retrying : errorMessage(error)}</span>
          {error.code !== 'Unavailable' && (
            <span class="buttons"><Button onClick={() => store.save(call)}>{common.retry}</Button><Button onClick={() => store.remove(call)}>{t.discard}</Button></span>
          )}
        </p>
      )}
    </section>
  );
}
