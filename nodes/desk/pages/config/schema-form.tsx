// Renders the form fields of any document kind or nested mapping from the schema.
import type { VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { AppContext } from '../shell/app-context.ts';
import { ListEditor, MappingEditor } from './collection-editors.tsx';
import { DatesEditor } from './dates-editor.tsx';
import { ErrorsContext, type EditorProps } from './editor-parts.tsx';
import { WeeklyHoursEditor } from './hours-editor.tsx';
import { offeredFields } from './offered-fields.ts';
import { ALL_CHANNELS, OwnQueuesContext, QueueChannelsContext } from './reference-picker.tsx';
import { RouteEditor } from './route-editor.tsx';
import { BooleanEditor, EnumEditor, RecordingPolicyEditor, ReferenceEditor, TextEditor } from './scalar-editors.tsx';
import { fieldsOf, findField } from './schema.ts';
import { AlternativesEditor, ChoiceEditor, FieldList, SectionEditor } from './structure-editors.tsx';
import type { FieldErrors } from './validation.ts';
import { isMapping, type ConfigMapping } from './values.ts';

export { ReferencePicker } from './reference-picker.tsx';

/** The channels of the queues that a kind can name, if those are not only voice queues. */
const QUEUE_CHANNELS: Record<string, string[]> = {
  Agent: ALL_CHANNELS, Team: ALL_CHANNELS, RoutingProfile: ALL_CHANNELS, Webhook: ALL_CHANNELS, Report: ALL_CHANNELS, SamplingRule: ALL_CHANNELS, SavedReply: ALL_CHANNELS.slice(1),
};
/** The kinds whose queues are not the destinations of calls. */
const KINDS_WITH_OWN_QUEUES = ['Agent', 'Team', 'RoutingProfile', 'Report', 'SamplingRule', 'Campaign', 'SavedReply'];

interface SchemaFieldsProps<Mapping extends ConfigMapping> {
  /** A kind, such as `Queue`, or a nested mapping by its anchor in docs/reference/configuration-reference.md, such as `ask-step` or `common-fields`. */
  section: string;
  /** The mapping. Keys that the form does not show are kept. */
  value: Mapping;
  onChange: (value: Mapping) => void;
  /** The errors of the whole document, usually `editor.errors`. */
  errors?: FieldErrors;
  /** The path of the mapping in its document, such as `steps[2]`. */
  path?: string;
  /** The keys to show, in this order. If unset, all are shown. */
  only?: readonly string[];
  omit?: readonly string[];
}

export function SchemaFields<Mapping extends ConfigMapping>({ section, value, onChange, errors = new Map(), path = '', only, omit }: SchemaFieldsProps<Mapping>): VNode {
  const wanted = (only ? only.flatMap((key) => findField(section, key) ?? []) : fieldsOf(section)).filter((field) => !omit?.includes(field.key));
  // Most dialogs are rendered outside the application's context.
  const fields = offeredFields(wanted, useContext(AppContext)?.session);
  const channels = useContext(QueueChannelsContext);
  const hasOwnQueues = useContext(OwnQueuesContext) || KINDS_WITH_OWN_QUEUES.includes(section);
  return (
    <ErrorsContext.Provider value={errors}>
      <QueueChannelsContext.Provider value={QUEUE_CHANNELS[section] ?? channels}>
        <OwnQueuesContext.Provider value={hasOwnQueues}>
          <div class="config-fields">
            <FieldList fields={fields} value={value} onChange={(changed) => onChange(changed as Mapping)} path={path} showsHelp Editor={ValueEditor} />
          </div>
        </OwnQueuesContext.Provider>
      </QueueChannelsContext.Provider>
    </ErrorsContext.Provider>
  );
}

/** Chooses the editor for a value's type. */
export function ValueEditor({ type, ...props }: EditorProps): VNode | null {
  switch (type.type) {
    case 'empty': return null;
    case 'boolean': return <BooleanEditor {...props} type={type} />;
    case 'enum': return <EnumEditor {...props} type={type} />;
    case 'reference': return <ReferenceEditor {...props} type={type} />;
    case 'integer': case 'decimal': case 'duration': return <TextEditor {...props} type={type} />;
    case 'text': return type.format === 'recording-policy' ? <RecordingPolicyEditor {...props} type={type} /> : <TextEditor {...props} type={type} />;
    case 'list': return type.item.type === 'text' && type.item.format === 'weekly-hours' ? <WeeklyHoursEditor {...props} type={type} /> : <ListEditor {...props} type={type} />;
    case 'mapping': return type.key.type === 'text' && type.key.format === 'date' ? <DatesEditor {...props} type={type} /> : <MappingEditor {...props} type={type} />;
    case 'section': return type.id === 'route' ? <RouteEditor {...props} type={type} /> : <SectionEditor {...props} type={type} />;
    case 'choice': return <ChoiceEditor {...props} type={type} />;
    case 'alternatives': {
      // A name that abbreviates a section with that name, as in a queue membership, is always edited as the section.
      const [short, long] = type.options;
      if (type.options.length !== 2 || short?.type === 'boolean' || long?.type !== 'section' || !findField(long.id, 'name')) return <AlternativesEditor {...props} type={type} />;
      return <SectionEditor {...props} type={long} label="" value={isMapping(props.value) ? props.value : props.value ? { name: props.value } : {}} />;
    }
  }
}
