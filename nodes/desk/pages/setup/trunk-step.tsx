// The step that connects the carrier. Trunks belong to the whole cluster, so an admin of another tenant is told what to ask for.
import type { VNode } from 'preact';
import { IdentityFields } from '../admin/document-form.tsx';
import { rpc } from '../api/client.ts';
import { t as editorText } from '../config/messages.ts';
import { SchemaFields } from '../config/schema-form.tsx';
import { asList, asMapping, asText, type ConfigDocument } from '../config/values.ts';
import { useDependencies } from '../health/dependency-state.tsx';
import { TrunkState } from '../health/trunk-state.tsx';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { useQuery } from '../ui/hooks.ts';
import { t } from './messages.ts';
import { StepForm, useStepEditor, type StepProps } from './step-form.tsx';
import { firstHost, needsPasswordAgain, requestedRealm, withFirstHost, withRealm, withRegistration, withUsualLogin } from './trunk-fields.ts';

export function TrunkStep(props: StepProps): VNode {
  if (!useApp().session.tenant) return <TrunkForm {...props} />;
  return (
    <>
      <p>{t.askForTrunk}</p>
      <ul class="setup-list"><li>{t.askForNumbers}</li><li>{t.askForFormat}</li><li>{t.askForOutbound}</li></ul>
      <p><Button variant="primary" onClick={props.onNext}>{editorText.continue}</Button></p>
    </>
  );
}

function TrunkForm({ setup, onNext, onChanged }: StepProps): VNode {
  const gateways = useQuery(async () => (await rpc('Admin/ListGateways')).gateways.filter(({ up }) => up).map(({ sip }) => sip), []).data;
  const editor = useStepEditor('Trunk', setup.trunk, {
    initial: { title: t.defaultTrunk },
    onSaved: onChanged,
    validate(trunk) {
      const problems = new Map<string, string>();
      if (!firstHost(trunk).host && (trunk.registration || !trunk.addresses)) problems.set('hosts[0].host', editorText.required);
      if (needsPasswordAgain(setup.trunk, trunk)) problems.set('login.password', t.passwordAgain);
      return problems;
    },
  });
  const { draft, stored, errors } = editor;
  const change = (trunk: ConfigDocument): void => editor.setDraft(withUsualLogin(draft, trunk));
  const registers = Boolean(draft.registration);

  // The step stays open after saving, so that the admin sees whether the carrier responds.
  const isSaved = stored && !editor.isDirty;
  return (
    <>
      {asList(stored?.addresses).some((network) => asText(network).endsWith('/0')) && <p class="warning-box">{t.acceptsEveryone}</p>}
      {stored && <TrunkState trunk={stored} />}
      {stored && registers && <RealmOffer stored={stored} draft={draft} onChange={change} />}
      <StepForm editor={editor} action={isSaved ? editorText.continue : t.saveAndCheck} onSaved={() => isSaved && onNext()}>
        <IdentityFields editor={editor} />
        <SchemaFields section="Trunk" only={['profile']} value={draft} errors={errors} onChange={change} />
        <fieldset class="config-group">
          <legend>{t.authentication}</legend>
          {[false, true].map((isOn) => (
            <label key={String(isOn)} class="checkbox">
              <input type="radio" name="authentication" checked={isOn === registers} onChange={() => change(withRegistration(draft, isOn))} />{isOn ? t.byRegistration : t.byAddress}
            </label>
          ))}
          {!registers && gateways && <p class="field-help">{gateways.length ? `${t.giveAddresses} ${gateways.join(', ')}` : t.noGateway}</p>}
        </fieldset>
        <SchemaFields section="trunk-host" path="hosts[0]" only={['host', 'port', 'transport']} value={firstHost(draft)} errors={errors} onChange={(host) => change(withFirstHost(draft, host))} />
        {registers && (
          <SchemaFields section="trunk-login" path="login" only={['user', 'password', 'realm']} value={asMapping(draft.login)} errors={errors} onChange={(login) => change({ ...draft, login })} />
        )}
        <SchemaFields section="Trunk" only={['addresses']} value={draft} errors={errors} onChange={change} />
        {stored && !draft.addresses && <p class="warning-box">{t.noAddresses}</p>}
      </StepForm>
    </>
  );
}

/** Offers the realm in which the carrier has asked for a login, and then asks for the password. */
function RealmOffer({ stored, draft, onChange }: { stored: ConfigDocument, draft: ConfigDocument, onChange: (trunk: ConfigDocument) => void }): VNode | null {
  const status = useDependencies().data?.find(({ kind, name }) => kind === 'trunk' && name === stored.name);
  const realm = requestedRealm(status?.error ?? '');
  if (!realm) return null;
  if (realm === asMapping(draft.login).realm) return needsPasswordAgain(stored, draft) ? <p class="info-box" role="status">{t.passwordAgain}</p> : null;

  function accept(chosen: string): void {
    onChange(withRealm(draft, chosen));
    document.querySelector<HTMLElement>('.setup-step input[type="password"]')?.focus();
  }
  return <p class="warning-box" role="status"><span>{t.otherRealm(realm)}</span><Button onClick={() => accept(realm)}>{t.useRealm}</Button></p>;
}
