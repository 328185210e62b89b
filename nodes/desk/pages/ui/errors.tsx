// Shows failed requests, either as notifications or in place of the data.
import type { ComponentChildren, VNode } from 'preact';
import { ApiError } from '../api/client.ts';
import { Button } from './button.tsx';
import { useChanges, type Query } from './hooks.ts';
import { Icon } from './icon.tsx';
import { common } from './messages.ts';

const TOAST_MS = 8000;

const toasts = new Set<{ text: string, isError: boolean }>();
const toastChanges = new EventTarget();

function dismiss(toast: { text: string, isError: boolean }): void {
  toasts.delete(toast);
  toastChanges.dispatchEvent(new Event('change'));
}

/** Shows a notification for a few seconds. An open dialog covers it, so a dialog shows its own errors. */
export function showToast(text: string, isError = false): void {
  const toast = { text, isError };
  toasts.add(toast);
  toastChanges.dispatchEvent(new Event('change'));
  setTimeout(() => dismiss(toast), TOAST_MS);
}

export function showError(text: string): void {
  showToast(text, true);
}

export function Toasts(): VNode {
  useChanges(toastChanges);
  return (
    <div class="toasts" aria-live="polite">
      {[...toasts].map((toast) => (
        <p key={toast} role={toast.isError ? 'alert' : undefined}>
          <Icon name={toast.isError ? 'warning' : 'check'} /><span>{toast.text}</span>
          <Button icon="close" variant="plain" label={common.close} onClick={() => dismiss(toast)} />
        </p>
      ))}
    </div>
  );
}

/** Returns the message for a failed request. Anything other than an `ApiError` is a bug, and is thrown again. */
export function errorMessage(error: unknown): string {
  if (!(error instanceof ApiError)) throw error;
  switch (error.code) {
    case 'Unavailable': return error.message.includes('history database') ? common.databaseUnavailable : common.unavailable;
    case 'Unauthenticated': return common.sessionExpired;
    case 'PermissionDenied': return `${common.permissionDenied} (${error.message})`;
    default: return error.message;
  }
}

/** Runs `work`, and shows a notification if an API request fails. */
export async function withErrorToast<T>(work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (error) {
    showError(`${common.error} ${errorMessage(error)}`);
    return undefined;
  }
}

/** Shows the result of `useQuery`: its data, a loading indicator, or its error with a button to try again. */
export function QueryResult<T>({ query, children }: { query: Query<T>, children: (data: T) => ComponentChildren }): VNode {
  return (
    <>
      {query.error && <p class="error-box" role="alert"><span>{errorMessage(query.error)}</span><Button onClick={query.reload}>{common.retry}</Button></p>}
      {query.data === undefined ? !query.error && <p class="muted" role="status">{common.loading}</p> : children(query.data)}
    </>
  );
}
