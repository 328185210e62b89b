// The step that connects the carrier. Trunks belong to the whole cluster, so an admin of another tenant is told what to ask for.
import type { VNode } from 'preact';
import { IdentityFields } from '../admin/document-form.tsx';
import { rpc } from '../api/client.ts';
import { t as editorText } from '../config/messages.ts';
import { SchemaFields } from '../config/schema-form.tsx';
import { asList, asMapping, asText, type ConfigDocument } from '../config/values.ts';
import { TrunkState } from '../health/trunk-state.tsx';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { useQuery } from '../ui/hooks.ts';
import { t } from './messages.ts';
import { StepForm, useStepEditor, type StepProps } from './step-form.tsx';
import { firstHost, withFirstHost, withRegistration, withUsualLogin } from './trunk-fields.ts';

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
    validate: (trunk) => new Map(!firstHost(trunk).host && (trunk.registration || !trunk.addresses) ? [['hosts[0].host', editorText.required]] : []),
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
      <StepForm editor={editor} action={isSaved ? editorText.continue : t.saveAndCheck} onSaved={() => isSaved && onNext()}>
        <IdentityFields editor={editor} />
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
