// The page on which an admin connects an identity provider by SCIM.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import { SchemaFields } from '../config/schema-form.tsx';
import { asText } from '../config/values.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { Field } from '../ui/field.tsx';
import { useQuery } from '../ui/hooks.ts';
import { CentrePage, SCIM_KEYS } from './centre-pages.tsx';
import { t } from './scim-messages.ts';
import { pageTitles } from './titles.ts';
import { ShownOnce } from './shown-once.tsx';

const SCOPE = 'scim';

/** Returns `scim`, or the first free name of `scim-2`, `scim-3` and so on. A new token must not replace one that is still in use. */
function freeTokenName(taken: string[]): string {
  let name = SCOPE;
  for (let number = 2; taken.includes(name); number += 1) name = `${SCOPE}-${number}`;
  return name;
}

function Connection({ publicUrl }: { publicUrl: string }): VNode {
  const { session } = useApp();
  const query = useQuery(async () => (await rpc('Tokens/ListTokens')).tokens.filter((token) => token.tenant === session.tenant), [session.tenant]);
  const [created, setCreated] = useState<string>();
  const scimTokens = query.data?.filter((token) => token.scopes.includes(SCOPE)) ?? [];
  const baseUrl = `${(publicUrl || location.origin).replace(/\/$/, '')}/scim/v2`;

  async function createToken(): Promise<void> {
    const name = freeTokenName(query.data?.map((token) => token.name) ?? []);
    setCreated((await withErrorToast(() => rpc('Tokens/CreateScopedToken', { name, role: 'admin', scopes: [SCOPE] })))?.token);
    query.reload();
  }
  const close = (): void => setCreated(undefined);
  return (
    <section class="card stack">
      <h2>{t.connect}</h2>
      <p>{t.introduction}</p>
      <Field label={t.baseUrl}>{(attributes) => <input {...attributes} readOnly value={baseUrl} onFocus={(event) => event.currentTarget.select()} />}</Field>
      <div class="buttons">
        {session.role === 'admin' ? <Button icon="plus" variant="primary" disabled={!query.data} onClick={createToken}>{t.createToken}</Button> : <p class="muted">{t.onlyAdmins}</p>}
        {scimTokens.length > 0 && <p>{t.tokens} <a href={routeTo(['configuration', 'tokens'])}>{scimTokens.map((token) => token.name).join(', ')}</a></p>}
      </div>
      {created && <Dialog title={t.newToken} onClose={close}><ShownOnce value={created} onClose={close} /></Dialog>}
    </section>
  );
}

export function ScimPage(): VNode {
  return (
    <CentrePage title={pageTitles.scim}>
      {({ draft, setDraft, errors }) => (
        <>
          <Connection publicUrl={asText(draft.public_url)} />
          <section class="card stack">
            <h2>{pageTitles.groups}</h2>
            <p>{t.groupsHelp}</p>
            <p><a href={routeTo(['configuration', 'groups'])}>{t.openGroups}</a></p>
          </section>
          <div class="card"><SchemaFields section="Centre" only={SCIM_KEYS} value={draft} onChange={setDraft} errors={errors} /></div>
        </>
      )}
    </CentrePage>
  );
}
