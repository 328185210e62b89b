// The form of a tenant. A new tenant gets its first admin in the same change, because nobody can add users to another tenant later.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { can } from '../api/client.ts';
import { hasBusinessUnits } from '../api/cluster-version.ts';
import { derivedName, withIdentifiers } from '../config/derived-identifiers.ts';
import { loadDocument, type ConfigDocument } from '../config/documents.ts';
import { ErrorsContext, InputFrame } from '../config/editor-parts.tsx';
import { IdentifierInput } from '../config/identifier-field.tsx';
import { t as editorText } from '../config/messages.ts';
import { validateDocument } from '../config/validation.ts';
import { defineMessages } from '../i18n.ts';
import { passwordProblem } from '../passwords/login-passwords.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo, useRoute } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { Icon } from '../ui/icon.tsx';
import { common } from '../ui/messages.ts';
import { IdentityFields, usePageEditor, type DocumentFormProps } from './document-form.tsx';
import { DocumentPages } from './document-pages.tsx';
import { EditorLayout, KindFields } from './editor-layout.tsx';
import { t as admin } from './messages.ts';
import { DeletionTable, TenantDeletions, confirmTenantDeletion, useTenantDeletions } from './tenant-deletion.tsx';
import { addLabels, pageTitles } from './titles.ts';

const t = defineMessages({
  firstAdmin: ['First administrator', 'Erster Administrator', 'Первый администратор', 'Primer administrador'],
  adminName: ['Full name', 'Vollständiger Name', 'Полное имя', 'Nombre completo'],
  passwordHelp: [
    'Pass it on safely, and ask the administrator to change it after the first login.',
    'Geben Sie es sicher weiter, und bitten Sie den Administrator, es nach der ersten Anmeldung zu ändern.',
    'Передайте пароль безопасным способом и попросите администратора сменить его после первого входа.',
    'Entréguela de forma segura y pida al administrador que la cambie tras iniciar sesión por primera vez.',
  ],
  isolation: [
    'You cannot see or change a tenant’s users, settings and calls after it has been created.',
    'Nach dem Anlegen können Sie Benutzer, Einstellungen und Anrufe eines Mandanten weder sehen noch ändern.',
    'После создания арендатора вы не сможете видеть и менять его пользователей, настройки и звонки.',
    'Una vez creada una organización, usted no puede ver ni cambiar sus usuarios, ajustes y llamadas.',
  ],
  created: [
    (login: string) => `The tenant was created. Its administrator logs in as “${login}”.`,
    (login: string) => `Der Mandant wurde angelegt. Sein Administrator meldet sich als „${login}“ an.`,
    (login: string) => `Арендатор создан. Его администратор входит с логином «${login}».`,
    (login: string) => `Se creó la organización. Su administrador inicia sesión como «${login}».`,
  ],
});

const BASE_PATH = ['configuration', 'tenants'];
const NEW_ADMIN = { kind: 'Agent', name: '', title: '', role: 'admin', password: '' };

/** The list of tenants with their deletions, and the form of each. */
export function TenantsPage(): VNode {
  const isList = useRoute().path.length === BASE_PATH.length;
  return <><DocumentPages kind="Tenant" basePath={BASE_PATH} Form={TenantForm} />{isList && <TenantDeletions />}</>;
}

function TenantForm(props: DocumentFormProps): VNode {
  const [{ session }, deletions] = [useApp(), useTenantDeletions()];
  const [user, setUser] = useState(NEW_ADMIN);
  const [createdLogin, setCreatedLogin] = useState('');
  const needsAdmin = !props.name && !createdLogin;
  const firstAdmin = withIdentifiers(user);

  const editor = usePageEditor(props, !needsAdmin ? {} : {
    hasOtherChanges: user !== NEW_ADMIN,
    validate() {
      const problem = passwordProblem(user.password);
      const errors = [...validateDocument(firstAdmin), ...problem ? [['password', problem] as const] : []];
      return new Map(errors.map(([path, message]) => [`admin.${path}`, message]));
    },
    validateOnServer: async ({ name }) => new Map(await loadDocument('Tenant', name) ? [['name', editorText.nameTaken]] : []),
    relatedDocuments: async (): Promise<ConfigDocument[]> => [{ ...firstAdmin, tenant: withIdentifiers(editor.draft).name }],
    onSaved: ({ name }) => setCreatedLogin(`${firstAdmin.name}@${name}`),
  });

  const { stored } = editor;
  const deletion = deletions.data?.find(({ name }) => name === stored?.name);
  const mayDelete = stored && !deletion && hasBusinessUnits(session) && can(session, 'Tenants/DeleteTenant');
  const deleteButton = mayDelete && <Button icon="trash" variant="danger" onClick={() => confirmTenantDeletion(stored.name).then(deletions.reload)}>{common.delete}</Button>;

  return (
    <>
      <a class="admin-back" href={routeTo(props.basePath)}><Icon name="left" />{pageTitles.tenants}</a>
      <EditorLayout editor={editor} title={stored ? stored.title ?? stored.name : addLabels.tenants} actions={deleteButton}>
        {deletion && <DeletionTable deletions={[deletion]} onChanged={deletions.reload} />}
        <p class="info-box" role="status">{createdLogin ? t.created(createdLogin) : t.isolation}</p>
        <KindFields editor={editor}><IdentityFields editor={editor} /></KindFields>
        {needsAdmin && (
          <section class="card" aria-label={t.firstAdmin}>
            <h2>{t.firstAdmin}</h2>
            <ErrorsContext.Provider value={editor.errors}>
              <div class="config-fields">
                <InputFrame label={t.adminName} path="admin.title">
                  {(attributes) => <input {...attributes} autocomplete="off" value={user.title} onInput={(event) => setUser({ ...user, title: event.currentTarget.value })} />}
                </InputFrame>
                <IdentifierInput label={admin.login} help={admin.loginHelp(withIdentifiers(editor.draft).name || '…')} path="admin.name" value={user.name} derived={derivedName(user)} onChange={(name) => setUser({ ...user, name })} />
                <InputFrame label={admin.password} help={t.passwordHelp} path="admin.password">
                  {(attributes) => <input {...attributes} type="password" autocomplete="new-password" value={user.password} onInput={(event) => setUser({ ...user, password: event.currentTarget.value })} />}
                </InputFrame>
              </div>
            </ErrorsContext.Provider>
          </section>
        )}
      </EditorLayout>
    </>
  );
}
