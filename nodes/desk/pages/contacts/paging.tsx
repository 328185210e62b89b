// Paging through a list that the server returns one page at a time.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from '../ui/button.tsx';
import { formatNumber } from '../ui/format.ts';
import { common } from '../ui/messages.ts';

export const PAGE_SIZE = 50;

/** The page tokens that lead to the current page. They are empty on the first page. */
export interface Paging {
  tokens: string[];
  setTokens: (tokens: string[]) => void;
}

/** Returns to the first page whenever `search` changes. */
export function usePaging(search: string): Paging {
  const [state, setState] = useState({ search, tokens: [] as string[] });
  if (state.search !== search) setState({ search, tokens: [] });
  return { tokens: state.search === search ? state.tokens : [], setTokens: (tokens) => setState({ search, tokens }) };
}

/** `count` and `nextToken` are undefined while the page loads. The buttons stay, so that they keep the focus. */
export function Pager({ paging: { tokens, setTokens }, count, nextToken }: { paging: Paging, count: number | undefined, nextToken: string | undefined }): VNode | null {
  if (!tokens.length && !count) return null;
  const skipped = tokens.length * PAGE_SIZE;
  return (
    <p class="pager">
      <span class="muted" role="status">{count ? `${formatNumber(skipped + 1)}–${formatNumber(skipped + count)}` : ''}</span>
      <Button icon="left" label={common.previousPage} disabled={!tokens.length} onClick={() => setTokens(tokens.slice(0, -1))} />
      <Button icon="right" label={common.nextPage} disabled={nextToken === ''} onClick={() => nextToken && setTokens([...tokens, nextToken])} />
    </p>
  );
}
