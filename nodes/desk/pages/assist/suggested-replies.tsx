// Up to three saved replies for what the customer has last said or written.
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { AssistSource, SuggestedReplies as Suggestions } from '../api/types.ts';
import { Button } from '../ui/button.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { t } from './messages.ts';

interface SuggestedRepliesProps {
  source: Partial<AssistSource>;
  /** The position of the customer's latest turn or message, if there is one. */
  request: number | undefined;
  onInsert?: (text: string) => void;
}

export function SuggestedReplies({ source: { call_id, conversation_id }, request, onInsert }: SuggestedRepliesProps): VNode | null {
  // The last suggestions stay until the next ones have arrived.
  const [{ replies, problem, is_configured: isConfigured }, setFound] = useState<Suggestions>({ replies: [], problem: '', is_configured: true });
  useEffect(() => {
    if (request === undefined || !isConfigured) return undefined;
    let isCurrent = true;
    rpc('Assist/ListSuggestedReplies', { call_id, conversation_id }).then(
      (found) => isCurrent && setFound(found),
      (error: unknown) => isCurrent && setFound((last) => ({ ...last, problem: last.replies.length ? errorMessage(error) : last.problem })));
    return () => { isCurrent = false; };
  }, [call_id, conversation_id, request, isConfigured]);

  if (problem) return <p class="muted" role="status">{t.noSuggestions} <small>({problem})</small></p>;
  if (!replies.length) return null;
  return (
    <div class="assist-replies" role="group" aria-label={t.suggestedReplies}>
      <h3>{t.suggestedReplies}</h3>
      {replies.map(({ name, title, text, link }) => (
        <div key={name}>
          <details><summary>{title || name}</summary><p dir="auto">{text}</p></details>
          {/^https?:\/\//i.test(link) && <a href={link} target="_blank" rel="noopener noreferrer">{t.moreInformation}</a>}
          {onInsert && <Button aria-label={`${t.insert}: ${title || name}`} onClick={() => onInsert(text)}>{t.insert}</Button>}
        </div>
      ))}
    </div>
  );
}
