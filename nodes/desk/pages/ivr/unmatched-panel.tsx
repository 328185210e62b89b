// Lists what callers said to the flow's menus that was not understood, and adds a sentence to an intent or to the out-of-scope examples.
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import { serverTime } from '../api/server-clock.ts';
import { asList } from '../config/values.ts';
import { HistoryResult } from '../reports/history.tsx';
import { Button } from '../ui/button.tsx';
import { addDays, dateOf } from '../ui/days.ts';
import { showError } from '../ui/errors.tsx';
import { formatNumber, timeZone } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import type { StepComparison } from './flow-changes.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import { spokenIntents } from './flow-model.ts';
import { EXAMPLE_LIMITS, LIMITS_BEFORE_UPGRADE, hasRoom, listUnmatched, withExample, type UnmatchedSentence } from './menu-examples.ts';
import { t } from './speech-messages.ts';
import { stepTitle } from './step-descriptions.ts';

const PERIOD_DAYS = 30;
/** The most rows that the server returns. */
const ROWS_MAX = 1000;
const PAGE_SENTENCES = 10;

export function UnmatchedPanel({ origins }: Pick<StepComparison, 'origins'>): VNode {
  const editor = useFlowEditor();
  const flow = editor.flow.name;
  const query = useQuery(() => rpc('Transcripts/GetUnmatchedSpeechReport', { flow, from: addDays(dateOf(serverTime(), timeZone()), -PERIOD_DAYS), limit: ROWS_MAX }), [flow]);
  const [shown, setShown] = useState(PAGE_SENTENCES);
  const [status, setStatus] = useState('');
  const panel = useRef<HTMLElement>(null);
  const sentences = listUnmatched(query.data?.rows ?? [], editor.steps, asList(editor.draft.liveFlow?.['steps']), origins);

  function add(sentence: UnmatchedSentence, intent: string | undefined): void {
    const [{ index, text }, limits] = [sentence, editor.isUpgraded ? EXAMPLE_LIMITS : LIMITS_BEFORE_UPGRADE];
    if (intent === undefined && !editor.isUpgraded) return showError(t.needsUpgrade);
    if ([...text].length > limits.characters) return showError(t.shortPhrasesHelp(limits.characters));
    if (!hasRoom(editor.steps[index], intent, limits)) return showError(t.tooManyExamples);
    editor.setSteps(editor.steps.with(index, withExample(editor.steps[index], intent, text)));
    setStatus(t.added(text, intent ?? t.outOfScope));
    // The focused button disappears with its sentence, so the focus moves to the sentence that takes its place.
    const position = sentences.indexOf(sentence);
    requestAnimationFrame(() => (panel.current?.querySelectorAll<HTMLElement>('[role="group"]')[position] ?? panel.current)?.focus());
  }
  return (
    <section ref={panel} class="card ivr-unmatched" aria-label={t.unmatched} tabIndex={-1}>
      <h2>{t.unmatched}</h2>
      <p class="muted">{t.unmatchedHelp(PERIOD_DAYS)}</p>
      <HistoryResult query={query}>
        {() => sentences.length
          ? sentences.slice(0, shown).map((sentence) => <Sentence key={`${sentence.index} ${sentence.text}`} sentence={sentence} onAdd={(intent) => add(sentence, intent)} />)
          : <p>{t.nothingUnmatched}</p>}
      </HistoryResult>
      {sentences.length > shown && <p><Button onClick={() => setShown(shown + PAGE_SENTENCES)}>{t.showMore(formatNumber(sentences.length - shown))}</Button></p>}
      <p role="status" class="muted">{status}</p>
    </section>
  );
}

function Sentence({ sentence: { index, text, count, declined }, onAdd }: { sentence: UnmatchedSentence, onAdd: (intent: string | undefined) => void }): VNode {
  const editor = useFlowEditor();
  // The second click of a double click would hit the next sentence, which has moved up.
  const button = (intent: string | undefined): VNode => (
    <Button key={intent ?? ''} icon={intent === undefined ? 'close' : 'plus'} label={t.addTo(intent ?? t.outOfScope)} onClick={(event) => event.detail > 1 || onAdd(intent)}>
      {intent ?? t.outOfScope}
    </Button>
  );
  return (
    <div class="ivr-unmatched-sentence" role="group" aria-label={text} tabIndex={-1}>
      <p>
        <b>{text}</b>
        <span class="badge">{t.timesSaid(formatNumber(count))}</span>
        {declined.length > 0 && <span class="badge warning">{t.declined(declined.join(', '))}</span>}
        <small class="muted">{stepTitle(editor, index)}</small>
      </p>
      <p class="buttons">{[...spokenIntents(editor.steps[index]), undefined].map(button)}</p>
    </div>
  );
}
