// The editors of nested sections, of values with several forms, and of actions.
import type { ComponentType, VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { AppContext } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { Options, SelectField } from '../ui/field.tsx';
import { titleKeyOf } from './derived-identifiers.ts';
import { ErrorText, GroupFrame, InputFrame, RemoveButton, type EditorProps, type TypeOf } from './editor-parts.tsx';
import { AdvancedOption, IdentifierInput } from './identifier-field.tsx';
import { nameFromTitle } from './identifiers.ts';
import { fieldHelp, fieldLabel, valueLabel } from './labels.ts';
import { t } from './messages.ts';
import { offeredFields } from './offered-fields.ts';
import { unsetLabel } from './scalar-editors.tsx';
import { choiceOptions, chosenOption, fieldsOf, hasShape, initialValue, storedKey, valueTypeOf, type FieldSchema, type ValueType } from './schema.ts';
import { CALL_CONDITIONS, TEXT_ACTIONS, TextRulesContext } from './text-rules.ts';
import { asMapping, asText, childPath, isMapping, withKey, type ConfigMapping, type ConfigValue } from './values.ts';

/** The keys that forms never show. Saving keeps them. */
export const HIDDEN_KEYS = ['alerts', 'deactivated', 'ha1_md5', 'ha1_sha256', 'going'];

interface FieldListProps {
  fields: readonly FieldSchema[];
  value: ConfigMapping;
  onChange: (value: ConfigMapping) => void;
  path: string;
  /** The rows of a list leave out the help, which would repeat. */
  showsHelp?: boolean;
  Editor: ComponentType<EditorProps>;
}

export function FieldList({ fields, value, onChange, path, showsHelp = !path.includes('['), Editor }: FieldListProps): VNode {
  function setField(key: string, changed: ConfigValue | undefined): void {
    // A new password replaces the digests of the old one.
    const others = key === 'password' ? withKey(withKey(value, 'ha1_md5', undefined), 'ha1_sha256', undefined) : value;
    onChange(withKey(others, key, changed));
  }
  const identifier = fields.find(({ section, key }) => key === 'name' && titleKeyOf(section));
  const title = identifier && asText(value[titleKeyOf(identifier.section) ?? '']);
  return (
    <>
      {fields.filter((field) => field !== identifier && !HIDDEN_KEYS.includes(field.key)).map((field) => {
        const key = storedKey(value, field.key);
        return (
          <Editor key={field.key} type={valueTypeOf(field, value)} field={field} label={fieldLabel(field)} help={showsHelp ? fieldHelp(field) : undefined} path={childPath(path, key)}
            value={value[key]} isOptional={!field.required} onChange={(changed) => setField(key, changed)} Editor={Editor} />
        );
      })}
      {identifier && (
        <AdvancedOption path={childPath(path, 'name')}>
          <IdentifierInput label={fieldLabel({ section: 'common-fields', key: 'name' })} help={t.derivedIdentifier} path={childPath(path, 'name')} value={asText(value.name)}
            derived={title && nameFromTitle(title, identifier.section)} onChange={(name) => setField('name', name || undefined)} />
        </AdvancedOption>
      )}
    </>
  );
}

/** Edits the conditions among the keys of a mapping. Only those that are in use are shown. */
function ConditionsEditor({ label, help, path, value, onChange, isOptional, Editor }: EditorProps): VNode {
  const mapping = asMapping(value);
  const isUsed = (field: FieldSchema): boolean => mapping[field.key] !== undefined;
  const set = (key: string, changed: ConfigValue | undefined): void => {
    const conditions = withKey(mapping, key, changed);
    onChange(isOptional && !Object.keys(conditions).length ? undefined : conditions);
  };
  const excluded = useContext(TextRulesContext) ? CALL_CONDITIONS : [];
  const unused = offeredFields(fieldsOf('conditions'), useContext(AppContext)?.session).filter((field) => !isUsed(field) && !excluded.includes(field.key));
  return (
    <GroupFrame label={label} help={help} path={path}>
      {fieldsOf('conditions').filter(isUsed).map((field) => (
        <div key={field.key} class="config-row">
          <div class="config-fields">
            <Editor type={field.value} field={field} label={fieldLabel(field)} path={childPath(path, field.key)} value={mapping[field.key]} Editor={Editor}
              onChange={(changed) => set(field.key, changed)} />
          </div>
          <div class="config-row-actions"><RemoveButton label={fieldLabel(field)} onRemove={() => set(field.key, undefined)} /></div>
        </div>
      ))}
      <select class="config-add" aria-label={t.addCondition} value="" onChange={({ currentTarget }) => {
        const field = unused.find(({ key }) => key === currentTarget.value);
        if (field) set(field.key, initialValue(field.value));
        currentTarget.value = '';
      }}>
        <Options options={[['', `${t.addCondition}…`], ...unused.map((field) => [field.key, fieldLabel(field)] as const)]} />
      </select>
    </GroupFrame>
  );
}

export function SectionEditor(props: EditorProps<TypeOf<'section'>>): VNode {
  const { type, label, help, path, value, onChange, isOptional, Editor } = props;
  const session = useContext(AppContext)?.session;
  if (type.id === 'conditions') return <ConditionsEditor {...props} />;
  const fields = <FieldList fields={offeredFields(fieldsOf(type.id), session)} value={asMapping(value)} onChange={onChange} path={path} Editor={Editor} />;
  if (!label) return <>{fields}<ErrorText path={path} /></>;
  const isUnset = isOptional && value === undefined;
  return (
    <GroupFrame label={label} help={help} path={path}>
      {isUnset ? <p><Button icon="plus" label={`${t.setUp}: ${label}`} onClick={() => onChange({})}>{t.setUp}</Button></p> : (
        <div class="config-row">
          <div class="config-fields">{fields}</div>
          {isOptional && <div class="config-row-actions"><RemoveButton label={label} onRemove={() => onChange(undefined)} /></div>}
        </div>
      )}
    </GroupFrame>
  );
}

interface Alternative {
  label: string;
  /** The value that choosing the alternative sets. */
  value: ConfigValue;
  /** The type of the further input that the alternative needs, if any. */
  type?: ValueType;
}

function alternativesOf(type: ValueType, key: string): Alternative[] {
  switch (type.type) {
    case 'enum': return type.values.map((value) => ({ label: valueLabel(key, value), value }));
    case 'boolean': return [{ label: t.on, value: true }];
    case 'empty': return [{ label: key === 'hang-up' ? t.withoutPrompt : t.notSet, value: null }];
    case 'reference': return [{ label: type.kind === 'Prompt' ? t.playPrompt : t.custom, value: '', type }];
    case 'list': return [{ label: t.onlyListed, value: [], type }];
    case 'section': return [{ label: type.id === 'computed-value' ? fieldLabel({ section: '', key: 'expr' }) : t.custom, value: {}, type }];
    case 'duration': return [{ label: t.custom, value: `${Math.ceil(type.min / 60)}m`, type }];
    default: return [{ label: type.type === 'text' ? t.value : t.custom, value: initialValue(type), type }];
  }
}

/** Edits a value that has several forms, such as `true` or a section with settings. */
export function AlternativesEditor(props: EditorProps<TypeOf<'alternatives'>>): VNode {
  const { type, field, label, help, path, value, onChange, isOptional, Editor } = props;
  const alternatives = type.options.flatMap((option) => alternativesOf(option, field.key));
  const exact = alternatives.findIndex((alternative) => !alternative.type && alternative.value === value);
  const shaped = alternatives.findIndex((alternative) => alternative.type && value !== undefined && hasShape(alternative.type, value));
  const index = exact >= 0 ? exact : shaped;
  const inputType = alternatives[index]?.type;
  return (
    <>
      <InputFrame label={label} help={help} path={inputType ? `${path}[form]` : path}>
        {(attributes) => (
          <select {...attributes} value={String(index)} onChange={(event) => onChange(alternatives[Number(event.currentTarget.value)]?.value)}>
            {(isOptional ?? index < 0) && <option value="-1">{type.options[0]?.type === 'boolean' ? t.off : unsetLabel(props)}</option>}
            <Options options={alternatives.map((alternative, position) => [String(position), alternative.label])} />
          </select>
        )}
      </InputFrame>
      {inputType && <Editor type={inputType} field={field} label={`${label}: ${alternatives[index]?.label}`} path={path} value={value} onChange={onChange} Editor={Editor} />}
    </>
  );
}

/** Edits an action or a destination: one key out of several, with that key's argument. */
export function ChoiceEditor(props: EditorProps<TypeOf<'choice'>>): VNode {
  const { type, label, help, path, value, onChange, isOptional, Editor } = props;
  const [option, isText] = [chosenOption(type, value), useContext(TextRulesContext)];
  const options = choiceOptions(type).filter((other) => !isText || other === option || TEXT_ACTIONS.includes(other.key));
  const mapping = isMapping(value) ? value : option ? { [asText(value)]: null } : {};
  const key = option && storedKey(mapping, option.key);
  // A key without an argument is written as a single word, unless the mapping has other keys.
  const set = (changed: ConfigMapping): void => {
    const [first, ...others] = Object.entries(changed);
    onChange(first ? first[1] === null && !others.length && !type.extra ? first[0] : changed : isOptional ? undefined : {});
  };
  const choose = (chosen: FieldSchema | undefined): void => {
    const others = key ? withKey(mapping, key, undefined) : mapping;
    set(chosen ? { ...others, [chosen.key]: initialValue(chosen.value) } : others);
  };
  return (
    <>
      {type.extra === 'conditions' && <ConditionsEditor {...props} label={fieldLabel({ section: '', key: 'when' })} path={path} value={mapping} onChange={(changed) => set(asMapping(changed))} />}
      <div class="config-fields config-wide config-choice">
        <div>
          <SelectField label={label} help={help} value={option?.key ?? ''} options={[['', unsetLabel(props)], ...options.map((candidate) => [candidate.key, fieldLabel(candidate)] as const)]} onChange={(chosen) => choose(options.find((candidate) => candidate.key === chosen))} />
          {type.extra !== 'conditions' && <ErrorText path={path} />}
        </div>
        {key && option.value.type !== 'empty' && (
          <Editor key={key} type={option.value} field={option} label={fieldLabel(option)} path={childPath(path, key)} value={mapping[key]} Editor={Editor}
            onChange={(changed) => set({ ...mapping, [key]: changed === undefined ? '' : changed })} />
        )}
        {type.extra && type.extra !== 'conditions' && <FieldList fields={fieldsOf(type.extra)} value={mapping} onChange={set} path={path} Editor={Editor} />}
      </div>
    </>
  );
}
