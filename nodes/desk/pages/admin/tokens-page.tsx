// Lists, creates and revokes API tokens.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, can, rpc } from '../api/client.ts';
import { hasIntegrationSettings } from '../api/cluster-version.ts';
import { serverTime } from '../api/server-clock.ts';
import { nameFromTitle } from '../config/identifiers.ts';
import { fieldLabel, valueLabel } from '../config/labels.ts';
import { t as editorText } from '../config/messages.ts';
import { ValueEditor } from '../config/schema-form.tsx';
import { findField } from '../config/schema.ts';
import { useHasUnits } from '../config/unit-field.tsx';
import { scalarProblem } from '../config/validation.ts';
import { asList, asText, type ConfigValue } from '../config/values.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { DataTable } from '../ui/data-table.tsx';
import { Dialog, confirmAction } from '../ui/dialog.tsx';
import { QueryResult, errorMessage, withErrorToast } from '../ui/errors.tsx';
import { Field, Options, SelectField } from '../ui/field.tsx';
import { formatDay, formatNumber, parseLocalInput } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { t } from './messages.ts';
import { ShownOnce } from './shown-once.tsx';
import { pageTitles } from './titles.ts';
import { ScopeFields, scopeLabel } from './token-scopes.tsx';

const REQUESTS_PER_MINUTE = { type: 'integer', min: 1, max: 1_000_000 } as const;
const [nameLabel = '', roleLabel = '', unitsLabel = ''] = ['name', 'role', 'role_units'].map((key) => fieldLabel({ section: '', key }));

function NewTokenDialog({ onClose }: { onClose: () => void }): VNode {
  const { session } = useApp();
  // Undefined stands for the whole role.
  const [scopes, setScopes] = useState<string[]>();
  const [units, setUnits] = useState<ConfigValue>();
  const unitsField = useHasUnits() ? findField('Group', 'role_units') : undefined;
  const roles = session.role === 'admin' ? ['viewer', 'supervisor', 'operator', 'auditor', 'admin'] : ['viewer', 'operator'];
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
      // An entry that was left empty must not widen the token.
      form: scopes?.length === 0 ? t.chooseScope : asList(units).includes('') ? `${unitsLabel}: ${editorText.required}` : undefined,
    };
    if (Object.values(errors).some(Boolean)) return setState({ errors });
    setState({ isBusy: true });
    try {
      const request = { name, role, scopes, units: asList(units).map(asText), expires_at_ms: expiresAtMs, requests_per_minute: Number(rate) };
      setState({ token: (await rpc(scopes ? 'Tokens/CreateScopedToken' : 'Tokens/CreateToken', request)).token });
    } catch (error) {
      setState({ errors: error instanceof ApiError && error.code === 'AlreadyExists' ? { name: editorText.nameTaken } : { form: errorMessage(error) } });
    }
  }
  return (
    <Dialog title={t.addToken} wide={Boolean(scopes) && !state.token} onClose={onClose}>
      {state.token ? <ShownOnce value={state.token} onClose={onClose} /> : (
        <form class="stack" onSubmit={(event) => { event.preventDefault(); void create(event.currentTarget); }}>
          <Field label={nameLabel} error={state.errors?.name}>{(attributes) => <input {...attributes} name="name" autocomplete="off" />}</Field>
          <Field label={roleLabel}>{(attributes) => <select {...attributes} name="role"><Options options={roles.map((role) => [role, valueLabel('role', role)])} /></select>}</Field>
          {unitsField && (
            <ValueEditor type={unitsField.value} field={unitsField} label={unitsLabel} help={t.tokenUnitsHelp} path="units" value={units} isOptional onChange={setUnits} Editor={ValueEditor} />
          )}
          <SelectField label={t.access} help={hasIntegrationSettings(session) ? t.accessHelp : t.afterUpgrade} disabled={!hasIntegrationSettings(session)}
            value={scopes ? 'scopes' : ''} options={[['', t.wholeRole], ['scopes', t.selectedScopes]]} onChange={(value) => setScopes(value ? [] : undefined)} />
          {scopes && <ScopeFields scopes={scopes} onChange={(chosen) => { setScopes(chosen); setState({}); }} />}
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
  const names = useNames();
  const unitsOf = ({ units = [] }: { units?: string[] }): string => units.map((unit) => names.of('Unit', unit)).join(', ');
  async function revoke(name: string): Promise<void> {
    if (!await confirmAction({ title: `${t.revoke}: ${name}`, text: t.revokeWarning, action: t.revoke, danger: true })) return;
    await withErrorToast(() => rpc('Tokens/RevokeToken', { name }));
    query.reload();
  }
  return (
    <>
      <div class="page-header">
        <h1>{pageTitles.tokens}</h1>
        {can(session, 'Tokens/CreateToken') && <Button icon="plus" variant="primary" onClick={() => setAdding(true)}>{t.addToken}</Button>}
      </div>
      <div class="card">
        <QueryResult query={query}>
          {(tokens) => !tokens.length ? <p class="muted">{t.empty}</p> : (
            <DataTable label={pageTitles.tokens} rows={tokens} rowKey={({ name }) => name} columns={[
              { title: nameLabel, value: ({ name }) => name },
              { title: roleLabel, value: ({ role }) => valueLabel('role', role) },
              ...tokens.some(unitsOf) ? [{ title: pageTitles.units, value: (token: { units?: string[] }) => unitsOf(token) || t.wholeTenant }] : [],
              {
                title: t.access,
                value: ({ scopes }) => scopes.map(scopeLabel).join(', ') || t.wholeRole,
                render: ({ scopes }) => <span class="admin-scope-list">{(scopes.length ? scopes.map(scopeLabel) : [t.wholeRole]).map((label) => <span key={label}>{label}</span>)}</span>,
              },
              { title: t.created, value: (token) => token.created_at_ms, render: (token) => [formatDay(token.created_at_ms), token.created_by].filter(Boolean).join(', ') },
              {
                title: t.expires,
                value: (token) => token.expires_at_ms || Number.MAX_SAFE_INTEGER,
                render: ({ expires_at_ms: ms }) => !ms ? t.never : ms < serverTime() ? <span class="badge warning">{t.expired}</span> : formatDay(ms),
              },
              { title: t.requestsPerMinute, value: (token) => token.requests_per_minute, render: (token) => formatNumber(token.requests_per_minute), numeric: true },
            ]} actions={({ name }) => can(session, 'Tokens/RevokeToken') && <Button variant="danger" label={`${t.revoke}: ${name}`} onClick={() => revoke(name)}>{t.revoke}</Button>} />
          )}
        </QueryResult>
      </div>
      {isAdding && <NewTokenDialog onClose={() => { setAdding(false); query.reload(); }} />}
    </>
  );
}
