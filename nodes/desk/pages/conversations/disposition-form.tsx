// The disposition and the note of one conversation. The agent can set them until its wrap-up ends.
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ConversationMessage, LiveConversation } from '../api/types.ts';
import SummaryReview from '../assist/summary-review.tsx';
import { queueDispositions } from '../dispositions.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { Field } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';
import { actOn } from './workspace.ts';

/** The server rejects longer notes. */
const NOTE_LENGTH_MAX = 1000;
/** The pause in typing after which the note is saved. It is short, because the wrap-up can end at any time. */
const SAVE_DELAY_MS = 700;

interface Values {
  disposition: string;
  note: string;
}

interface DispositionFormProps {
  conversation: LiveConversation;
  messages: readonly ConversationMessage[];
  isAssisted: boolean;
  /** The number of the last note about removed content. A new one replaces the summary. */
  lastRemoval: number | undefined;
}

export function DispositionForm({ conversation, messages, isAssisted, lastRemoval }: DispositionFormProps): VNode {
  const [{ session }, id] = [useApp(), String(conversation.id)];
  const [edited, setEdited] = useState<Values>();
  const { disposition, note } = edited ?? { disposition: conversation.disposition, note: conversation.disposition_note };
  const unsaved = useRef<Values | undefined>(undefined);
  const timer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);
  const lastSave = useRef<Promise<unknown>>(Promise.resolve());

  /** Resolves to undefined if the values could not be saved. Each request replaces both, so the requests must not overtake each other. */
  function save(): Promise<unknown> {
    clearTimeout(timer.current);
    return lastSave.current = lastSave.current.then(() => withErrorToast(async () => {
      const values = unsaved.current;
      if (values) await actOn(id, 'SET_DISPOSITION', values);
      if (unsaved.current === values) unsaved.current = undefined;
      return true;
    }));
  }

  function edit(values: Values, delayMs: number): void {
    setEdited(unsaved.current = values);
    clearTimeout(timer.current);
    timer.current = setTimeout(save, delayMs);
  }

  const isWrapUp = conversation.state === 'CONVERSATION_STATE_WRAP_UP';
  const details = useRef<HTMLDetailsElement>(null);
  useLayoutEffect(() => { if (isWrapUp && details.current) details.current.open = true; }, [isWrapUp]);
  const choices = queueDispositions(session, conversation.queue);
  const isMissing = conversation.disposition_required && !disposition;
  return (
    <>
      <details ref={details}>
        <summary>{common.disposition}{disposition && `: ${disposition}`} {isMissing && <span class="badge warning">{t.required}</span>}</summary>
        <div class="stack conversation-disposition">
          <div class="buttons">
            {choices.map((choice) => (
              <Button key={choice} aria-pressed={choice === disposition} onClick={() => edit({ disposition: choice, note }, 0)}>{choice}</Button>
            ))}
          </div>
          <Field label={common.note}>
            {(attributes) => (
              <textarea {...attributes} rows={2} maxLength={NOTE_LENGTH_MAX} value={note} onBlur={save} onInput={(event) => edit({ disposition, note: event.currentTarget.value }, SAVE_DELAY_MS)} />
            )}
          </Field>
          {isWrapUp && isAssisted && (
            <SummaryReview key={lastRemoval} source={{ conversation_id: id }} queue={conversation.queue} messages={messages} choices={choices} disposition={disposition}
              onChoose={(choice) => edit({ disposition: choice, note }, 0)} />
          )}
        </div>
      </details>
      {isWrapUp && <Button icon="check" variant="primary" disabled={isMissing} onClick={async () => await save() && withErrorToast(() => actOn(id, 'END_WRAP_UP'))}>{t.finishWrapUp}</Button>}
    </>
  );
}
