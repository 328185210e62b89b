// Tells the user of a test call what a sentence meant, and why the menu routed the call, asked for confirmation or offered nothing.
import type { VNode } from 'preact';
import type { FlowTestEvent, IntentExplanation, IntentScore, RecognitionResult } from '../api/types.ts';
import { formatDate, isDate } from '../ui/days.ts';
import { t as speech } from './speech-messages.ts';
import { t } from './test-messages.ts';

/** Adds the weekday to a date, which a tester of "next Tuesday" needs. */
export const describeSlotValue = (value: string): string => isDate(value) ? formatDate(value) : value;

export function describeRecognition(result: RecognitionResult | undefined): string {
  if (result?.command === 'SPEECH_COMMAND_AGENT') return t.asksForAgent;
  if (result?.command === 'SPEECH_COMMAND_REPEAT') return t.asksToRepeat;
  if (result?.command === 'SPEECH_COMMAND_WAIT') return t.asksToWait;
  const answer = result && (result.intent || result.digits || describeSlotValue(result.value));
  switch (result?.outcome) {
    case 'RECOGNITION_OUTCOME_MATCH': return t.matched(answer ?? '');
    case 'RECOGNITION_OUTCOME_UNCERTAIN': return t.uncertain([answer, describeSlotValue(result.alternative)].filter(Boolean).join(', '));
    default: return t.noMatch;
  }
}

function describeReason({ reason, scores, ...thresholds }: IntentExplanation): string {
  switch (reason) {
    case 'MATCH_REASON_HIGH_SCORE': return t.highScore(thresholds.route_threshold, thresholds.route_margin);
    case 'MATCH_REASON_PHRASE': return t.containsPhrase;
    case 'MATCH_REASON_LOW_SCORE': return scores[0] && scores[0].score < thresholds.route_threshold ? t.lowScore(thresholds.route_threshold) : t.resemblesPhrase;
    case 'MATCH_REASON_AMBIGUOUS': return t.ambiguous;
    case 'MATCH_REASON_NEGATED': return t.negated;
    case 'MATCH_REASON_OUT_OF_SCOPE': return t.outOfScope;
    case 'MATCH_REASON_NO_INTENT': return scores.length ? t.belowThreshold(thresholds.confirm_threshold) : t.noPhrase;
    default: return '';
  }
}

/** `later` has the events after the sentence. */
export function MatchExplanation({ event: { explanation, recognition }, later }: { event: FlowTestEvent, later: FlowTestEvent[] }): VNode | null {
  if (!explanation) return null;
  const nextInput = later.findIndex(({ kind }) => kind !== 'prompts');
  const isConfirmed = later.slice(0, nextInput < 0 ? undefined : nextInput).some(({ prompts }) => prompts.includes('confirm-keys'));
  const scores: IntentScore[] = [...explanation.scores, ...explanation.out_of_scope ? [explanation.out_of_scope] : []];
  return (
    <div class="ivr-explanation">
      <p>{describeReason(explanation)} {isConfirmed && recognition?.outcome === 'RECOGNITION_OUTCOME_MATCH' && t.alwaysConfirmed}</p>
      {scores.length > 0 && (
        <ul aria-label={t.scores}>
          {scores.toSorted((left, right) => right.score - left.score).map(({ intent, score, closest_phrase: phrase }) => (
            <li key={intent}><b>{intent || speech.outOfScope}: {score}</b> {phrase && t.closestPhrase(phrase)}</li>
          ))}
        </ul>
      )}
      {explanation.meaning === 'MEANING_STATUS_NOT_CONFIGURED' && <p class="info-box">{t.meaningNotConfigured}</p>}
      {explanation.meaning === 'MEANING_STATUS_UNSUPPORTED_LANGUAGE' && <p class="warning-box">{t.meaningLacksLanguage}</p>}
      {explanation.meaning === 'MEANING_STATUS_LOADING' && <p class="warning-box">{t.meaningLoading}</p>}
      {explanation.meaning === 'MEANING_STATUS_FAILED' && <p class="warning-box">{t.meaningFailed} {explanation.meaning_error}</p>}
    </div>
  );
}
