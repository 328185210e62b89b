// Lists, creates and revokes API tokens.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, rpc } from '../api/client.ts';
import { serverTime } from '../api/server-clock.ts';
import { nameFromTitle } from '../config/identifiers.ts';
import { fieldLabel, valueLabel } from '../config/labels.ts';
import { t as editorText } from '../config/messages.ts';
import { scalarProblem } from '../config/validation.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { DataTable } from '../ui/data-table.tsx';
import { Dialog, confirmAction } from '../ui/dialog.tsx';
import { QueryResult, errorMessage, withErrorToast } from '../ui/errors.tsx';
import { Field, Options } from '../ui/field.tsx';
import { formatDay, formatNumber, parseLocalInput } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';
import { pageTitles } from './titles.ts';

const REQUESTS_PER_MINUTE = { type: 'integer', min: 1, max: 1_000_000 } as const;
const [nameLabel = '', roleLabel = ''] = ['name', 'role'].map((key) => fieldLabel({ section: '', key }));

export function CreatedToken({ token, onClose }: { token: string, onClose: () => void }): VNode {
  const [isCopied, setCopied] = useState(false);
  return (
    <div class="stack">
      <Field label={t.token} help={t.tokenShownOnce}>
        {(attributes) => <textarea {...attributes} class="config-yaml" readOnly rows={3} value={token} onFocus={(event) => event.currentTarget.select()} />}
      </Field>
      <footer>
        {isSecureContext && <Button icon="copy" onClick={() => navigator.clipboard.writeText(token).then(() => setCopied(true), () => setCopied(false))}>{isCopied ? t.copied : t.copy}</Button>}
        <Button variant="primary" onClick={onClose}>{common.close}</Button>
      </footer>
    </div>
  );
}

function NewTokenDialog({ onClose }: { onClose: () => void }): VNode {
  const roles = useApp().session.role === 'admin' ? ['viewer', 'supervisor', 'operator', 'auditor', 'admin'] : ['viewer', 'operator'];
  const [state, setState] = useState<{ isBusy?: boolean, token?: string, errors?: Partial<Record<'name' | 'lastDay' | 'rate' | 'form', string>> }>({});
  async function create(form: HTMLFormElement): Promise<void> {
    const { name: typed = '', role, lastDay, rate = '' } = Object.fromEntries(new FormData(form)) as Record<string, string>;
    // A token has no display name, so a name that is not an identifier becomes one.
    const name = typed.trim() && scalarProblem({ type: 'text', format: 'name' }, typed) ? nameFromTitle(typed, 'token') : typed;
    const expiresAtMs = parseLocalInput(lastDay && `${lastDay}T23:59:59`);
    const errors = {
      name: scalarProblem({ type: 'text', format: 'name' }, name),
      lastDay: lastDay && !(expiresAtMs > serverTime()) ? t.futureDate : undefined,
      rate: rate && scalarProblem(REQUESTS_PER_MINUTE, rate),
    };
    if (Object.values(errors).some(Boolean)) return setState({ errors });
    setState({ isBusy: true });
    try {
      setState({ token: (await rpc('Tokens/CreateToken', { name, role, expires_at_ms: expiresAtMs, requests_per_minute: Number(rate) })).token });
    } catch (error) {
      setState({ errors: error instanceof ApiError && error.code === 'AlreadyExists' ? { name: editorText.nameTaken } : { form: errorMessage(error) } });
    }
  }
  return (
    <Dialog title={t.addToken} onClose={onClose}>
      {state.token ? <CreatedToken token={state.token} onClose={onClose} /> : (
        <form class="stack" onSubmit={(event) => { event.preventDefault(); void create(event.currentTarget); }}>
          <Field label={nameLabel} error={state.errors?.name}>{(attributes) => <input {...attributes} name="name" autocomplete="off" />}</Field>
          <Field label={roleLabel}>{(attributes) => <select {...attributes} name="role"><Options options={roles.map((role) => [role, valueLabel('role', role)])} /></select>}</Field>
          <Field label={t.expiresOptional} error={state.errors?.lastDay}>{(attributes) => <input {...attributes} name="lastDay" type="date" />}</Field>
          <Field label={t.requestsPerMinute} error={state.errors?.rate}>{(attributes) => <input {...attributes} name="rate" inputMode="numeric" placeholder="6000" />}</Field>
          {state.errors?.form && <p class="error-box" role="alert">{state.errors.form}</p>}
          <footer>
            <Button onClick={onClose}>{common.cancel}</Button>
            <Button type="submit" variant="primary" disabled={state.isBusy}>{t.createToken}</Button>
          </footer>
        </form>
      )}
    </Dialog>
  );
}

export function TokensPage(): VNode {
  const { session } = useApp();
  const query = useQuery(async () => (await rpc('Tokens/ListTokens')).tokens.filter((token) => token.tenant === session.tenant), [session.tenant]);
  const [isAdding, setAdding] = useState(false);
  async function revoke(name: string): Promise<void> {
    if (!await confirmAction({ title: `${t.revoke}: ${name}`, text: t.revokeWarning, action: t.revoke, danger: true })) return;
    await withErrorToast(() => rpc('Tokens/RevokeToken', { name }));
    query.reload();
  }
  return (
    <>
      <div class="page-header">
        <h1>{pageTitles.tokens}</h1>
        <Button icon="plus" variant="primary" onClick={() => setAdding(true)}>{t.addToken}</Button>
      </div>
      <div class="card">
        <QueryResult query={query}>
          {(tokens) => !tokens.length ? <p class="muted">{t.empty}</p> : (
            <DataTable label={pageTitles.tokens} rows={tokens} rowKey={({ name }) => name} columns={[
              { title: nameLabel, value: ({ name }) => name },
              { title: roleLabel, value: ({ role }) => valueLabel('role', role) },
              { title: t.created, value: (token) => token.created_at_ms, render: (token) => [formatDay(token.created_at_ms), token.created_by].filter(Boolean).join(', ') },
              {
                title: t.expires,
                value: (token) => token.expires_at_ms || Number.MAX_SAFE_INTEGER,
                render: ({ expires_at_ms: ms }) => !ms ? t.never : ms < serverTime() ? <span class="badge warning">{t.expired}</span> : formatDay(ms),
              },
              { title: t.requestsPerMinute, value: (token) => token.requests_per_minute, render: (token) => formatNumber(token.requests_per_minute), numeric: true },
            ]} actions={({ name }) => <Button variant="danger" label={`${t.revoke}: ${name}`} onClick={() => revoke(name)}>{t.revoke}</Button>} />
          )}
        </QueryResult>
      </div>
      {isAdding && <NewTokenDialog onClose={() => { setAdding(false); query.reload(); }} />}
    </>
  );
}
