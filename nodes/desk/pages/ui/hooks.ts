import { useCallback, useEffect, useLayoutEffect, useReducer, useState } from 'preact/hooks';
import { ApiError } from '../api/client.ts';

/** Renders the component again whenever the source emits `change`. Returns the number of those changes. */
export function useChanges(source: EventTarget | undefined): number {
  const [changes, rerender] = useReducer((count: number, _event: Event) => count + 1, 0);
  useLayoutEffect(() => {
    source?.addEventListener('change', rerender);
    return () => source?.removeEventListener('change', rerender);
  }, [source, rerender]);
  return changes;
}

export interface Query<T> {
  /** The latest result. It stays while `reload` is in progress, but not after the dependencies have changed. */
  data: T | undefined;
  error: ApiError | undefined;
  isLoading: boolean;
  reload: () => void;
}

/** Loads data when the component appears and whenever a dependency changes. A response that was overtaken by a later request is ignored. */
export function useQuery<T>(load: () => Promise<T>, dependencies: readonly unknown[]): Query<T> {
  // eslint-disable-next-line react-hooks/exhaustive-deps -- the caller lists the dependencies
  const request = useCallback(load, dependencies);
  const [attempt, setAttempt] = useState(0);
  const [result, setResult] = useState<{ request: unknown, attempt: number, data?: T, error?: ApiError }>();
  useEffect(() => {
    let isCurrent = true;
    request().then((data) => isCurrent && setResult({ request, attempt, data }), (error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
      if (isCurrent) setResult((last) => ({ request, attempt, error, data: last?.request === request ? last.data : undefined }));
    });
    return () => { isCurrent = false; };
  }, [request, attempt]);
  const reload = useCallback(() => setAttempt((count) => count + 1), []);
  const current = result?.request === request ? result : undefined;
  return { data: current?.data, error: current?.error, isLoading: current?.attempt !== attempt, reload };
}

/** Repeats a query after each response, while the browser tab is visible. */
export function useRefresh({ isLoading, reload }: Query<unknown>, intervalMs: number): void {
  useEffect(() => {
    if (isLoading) return undefined;
    const timer = setInterval(() => document.hidden || reload(), intervalMs);
    return () => clearInterval(timer);
  }, [isLoading, reload, intervalMs]);
}

/** The pause in typing after which a search is sent. */
const DEBOUNCE_MS = 150;

/** Returns a typed text once the user has paused. An empty text is returned at once. */
export function useDebounced(text: string): string {
  const [settled, setSettled] = useState(text);
  useLayoutEffect(() => {
    if (!text) return setSettled('');
    const timer = setTimeout(() => setSettled(text), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return text && settled;
}

let lastId = 0;

/** Returns an element ID. Preact's `useId` is unique only within one render root, and each dialog has its own. */
export function useUniqueId(): string {
  return useState(() => `id-${++lastId}`)[0];
}
