// The steps that lead a call from the centre's phone number to its queue.
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { IdentityFields } from '../admin/document-form.tsx';
import { FORM_LAYOUTS } from '../admin/form-layouts.ts';
import { hasLoginPolicies } from '../api/cluster-version.ts';
import { withIdentifiers } from '../config/derived-identifiers.ts';
import { loadDocument } from '../config/documents.ts';
import { InputFrame } from '../config/editor-parts.tsx';
import { fieldLabel } from '../config/labels.ts';
import { t as editorText } from '../config/messages.ts';
import { newCentre, withUsualDenyList } from '../config/new-centre.ts';
import { countries } from '../config/scalar-editors.tsx';
import { SchemaFields } from '../config/schema-form.tsx';
import { asList, asMapping, asText, withKey, type ConfigDocument, type ConfigMapping } from '../config/values.ts';
import { countryOf, language, locale } from '../i18n.ts';
import { languageName } from '../prompts/languages.ts';
import { useApp } from '../shell/app-context.ts';
import { navigate, routeTo, useRoute } from '../shell/router.ts';
import { QueryResult, withErrorToast } from '../ui/errors.tsx';
import { Options } from '../ui/field.tsx';
import { useQuery } from '../ui/hooks.ts';
import type { Choices } from '../ui/names.ts';
import { SipPasswordNotice, firstLoginPolicy, loadSipPasswordUsers } from './first-login-policy.tsx';
import { t } from './messages.ts';
import { StepForm, useStepEditor, type StepProps } from './step-form.tsx';
import { proposedZone, zonesOf } from './time-zones.ts';

/** The languages of the built-in prompts. */
const PROMPT_LANGUAGES = ['en', 'de', 'es', 'fr', 'ru'];
const OFFICE_HOURS = FORM_LAYOUTS.Schedule?.initial?.hours;
const ALWAYS_OPEN = 'mon-sun 00:00-24:00';
const TITLE_CHARS_MAX = 100;

export function LocationStep(props: StepProps): VNode {
  const { session } = useApp();
  const addsPolicy = !props.setup.centre && hasLoginPolicies(session);
  const query = useQuery(async (): Promise<string[]> => addsPolicy ? loadSipPasswordUsers() : [], [addsPolicy]);
  return (
    <QueryResult query={query}>
      {(users) => (
        <>
          {users.includes(session.name) && <SipPasswordNotice onChanged={query.reload} />}
          <LocationForm key={users.length} {...props} settings={addsPolicy ? { login_policy: firstLoginPolicy(users) } : {}} />
        </>
      )}
    </QueryResult>
  );
}

/** `settings` are added to a new Centre document. */
function LocationForm({ setup, onNext, settings }: StepProps & { settings: ConfigMapping }): VNode {
  const { session, refreshSession } = useApp();
  const editor = useStepEditor('Centre', setup.centre, {
    initial: { ...newCentre(session), ...settings, language },
    suggest: (centre) => withUsualDenyList(setup.centre, centre, { country: countryOf(locale), zone: Intl.DateTimeFormat().resolvedOptions().timeZone, ...centre }),
    validate: (centre) => new Map(['country', 'zone'].filter((key) => !centre[key]).map((key) => [key, editorText.required])),
    // The session contains the time zone.
    onSaved: () => withErrorToast(refreshSession),
  });
  const country = asText(editor.draft.country);
  function choose(key: string, value: string): void {
    const centre = { ...editor.draft, [key]: value, ...key === 'country' && { zone: proposedZone(value, asText(editor.draft.zone)) } };
    editor.setDraft(withUsualDenyList(editor.stored, editor.draft, centre));
  }
  const choices = useMemo((): [key: string, help: string, options: Choices][] => [
    ['country', t.countryHelp, countries().sort((one, other) => one[1].localeCompare(other[1], locale))],
    // The country's own zones come first.
    ['zone', t.zoneHelp, [...new Set([...zonesOf(country), ...Intl.supportedValuesOf('timeZone')])].map((zone) => [zone, zone.replaceAll('_', ' ')])],
    ['language', t.languageHelp, PROMPT_LANGUAGES.map((code) => [code, languageName(code)])],
  ], [country]);
  return (
    <StepForm editor={editor} onSaved={onNext}>
      <div class="config-fields">
        {choices.map(([key, help, options]) => {
          const value = asText(editor.draft[key]);
          const unlisted: Choices = options.some(([listed]) => listed === value) ? [] : [[value, value || editorText.choose]];
          return (
            <InputFrame key={key} label={fieldLabel({ section: 'centre', key })} help={help} path={key}>
              {(attributes) => (
                <select {...attributes} value={value} onChange={(event) => choose(key, event.currentTarget.value)}>
                  <Options options={[...unlisted, ...options]} />
                </select>
              )}
            </InputFrame>
          );
        })}
      </div>
    </StepForm>
  );
}

/** A number must lead somewhere, so a centre without queues gets its first one in this step. `?add=NUMBER` adds a number that a test call found missing. */
export function NumberStep({ setup, onNext }: StepProps): VNode {
  const [queueTitle, setQueueTitle] = useState(t.defaultQueue);
  const missing = useRoute().query.get('add');
  const needsQueue = !setup.number && !setup.queue;
  const queueOf = (title: string): ConfigDocument => withIdentifiers({ kind: 'Queue', name: '', title: title.trim() });
  const queue = queueOf(queueTitle);
  const editor = useStepEditor('Number', missing ? undefined : setup.number, {
    initial: { name: missing ?? '', route: { queue: (setup.queue ?? queue).name } },
    // Another admin may have created the queue meanwhile.
    relatedDocuments: async () => needsQueue && !await loadDocument('Queue', queue.name) ? [queue] : [],
    validate: () => new Map(needsQueue && !queue.name ? [['route.queue', editorText.required]] : []),
  });
  const { draft, setDraft, errors } = editor;
  function renameQueue(title: string): void {
    setQueueTitle(title);
    setDraft({ ...draft, route: { queue: queueOf(title).name } });
  }
  return (
    <StepForm editor={editor} onSaved={missing ? () => navigate(routeTo(['setup', 'test'])) : onNext}>
      <IdentityFields editor={editor}>
        {needsQueue && (
          <InputFrame label={t.firstQueue} help={t.firstQueueHelp} path="route.queue">
            {(attributes) => <input {...attributes} value={queueTitle} maxLength={TITLE_CHARS_MAX} autocomplete="off" onInput={(event) => renameQueue(event.currentTarget.value)} />}
          </InputFrame>
        )}
      </IdentityFields>
      {!needsQueue && (
        <SchemaFields section="route" path="route" only={[asMapping(draft.route).flow ? 'flow' : 'queue']} value={asMapping(draft.route)} errors={errors}
          onChange={(route) => setDraft({ ...draft, route })} />
      )}
    </StepForm>
  );
}

export function HoursStep({ setup, onNext }: StepProps): VNode {
  const editor = useStepEditor('Schedule', setup.schedule, { initial: { title: t.defaultHours, hours: OFFICE_HOURS } });
  const { draft, setDraft, errors } = editor;
  const isAlwaysOpen = asList(draft.hours).join() === ALWAYS_OPEN;
  return (
    <StepForm editor={editor} onSaved={onNext}>
      <IdentityFields editor={editor} />
      <label class="checkbox">
        <input type="checkbox" checked={isAlwaysOpen} onChange={() => setDraft(withKey(draft, 'hours', isAlwaysOpen ? OFFICE_HOURS : [ALWAYS_OPEN]))} />{t.alwaysOpen}
      </label>
      <SchemaFields section="Schedule" only={isAlwaysOpen ? ['dates'] : ['hours', 'dates']} value={draft} onChange={setDraft} errors={errors} />
    </StepForm>
  );
}

export function QueueStep(props: StepProps): VNode {
  return props.setup.queue ? <QueueForm {...props} /> : <NeedsQueue />;
}

function QueueForm({ setup: { queue, schedule, queueState }, onNext }: StepProps): VNode {
  const editor = useStepEditor('Queue', queue, {
    // A queue that agents already serve keeps its hours.
    suggest: (stored) => !schedule || stored.schedule || queueState?.agents_total ? stored : { ...stored, schedule: schedule.name, closed: { voicemail: { queue: stored.name } } },
  });
  return (
    <StepForm editor={editor} onSaved={onNext}>
      <IdentityFields editor={editor} />
      <SchemaFields section="Queue" only={['schedule', 'ring_seconds', 'wrap_up_seconds', 'closed']} value={editor.draft} onChange={editor.setDraft} errors={editor.errors} />
    </StepForm>
  );
}

/** Replaces a step that cannot be done before the queue exists. */
export function NeedsQueue(): VNode {
  return <p class="info-box"><span>{t.needsQueue}</span><a class="button" href={routeTo(['setup', 'number'])}>{t.addNumber}</a></p>;
}
