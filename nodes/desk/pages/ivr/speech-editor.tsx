// Edits what a step plays: prompts, whose text or audio is changed in place, texts, and call variables that are read aloud.
import type { VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { ErrorText, ErrorsContext } from '../config/editor-parts.tsx';
import { fieldHelp, fieldLabel } from '../config/labels.ts';
import { canChange } from '../config/permissions.ts';
import { ReferencePicker } from '../config/reference-picker.tsx';
import { findField } from '../config/schema.ts';
import { asList, asText, isMapping, type ConfigDocument, type ConfigMapping, type ConfigValue } from '../config/values.ts';
import { PromptFields } from '../prompts/prompt-editor.tsx';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { Field, SelectField, TextField } from '../ui/field.tsx';
import { MenuButton } from '../ui/menu.tsx';
import { documentKey, promptPrefix } from './flow-documents.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import { promptsOfFlow, textOfPart, valueOf } from './flow-model.ts';
import { promptPath, stepPath } from './flow-problems.ts';
import { spokenFormats, t } from './messages.ts';
import { promptVersion } from './step-descriptions.ts';
import { TranslatedText } from './translated-text.tsx';

const PARTS_MAX = 16;
const TEXT_CHARS_MAX = 500;

export function SpeechEditor({ index, field, onChange }: { index: number, field: 'say' | 'ask', onChange: (parts: ConfigValue) => void }): VNode {
  const editor = useFlowEditor();
  const parts = asList(valueOf(editor.steps[index], field));
  // As the server prints it, a single prompt or text is not a list.
  function setParts(changed: ConfigValue[]): void {
    const [only = null] = changed.length === 1 ? changed : [];
    onChange(typeof only === 'string' || textOfPart(only) !== undefined ? only : changed);
  }
  /** A new step begins with an empty prompt, which a text replaces. */
  const isBlank = (part: ConfigValue): boolean => editor.find('Prompt', asText(part))?.['text'] === '';
  return (
    <div class="stack">
      {parts.map((part, position) => {
        const onRemove = parts.length > 1 ? () => setParts(parts.toSpliced(position, 1)) : undefined;
        const setPart = (changed: ConfigValue): void => setParts(parts.with(position, changed));
        if (textOfPart(part) !== undefined) return <SpokenText key={position} part={part} onChange={setPart} onRemove={onRemove} />;
        return isMapping(part)
          ? <SpokenVariable key={position} part={part} onChange={setPart} onRemove={onRemove} />
          : <PromptChoice key={position} index={index} name={asText(part)} onChange={setPart} onRemove={onRemove} />;
      })}
      <ErrorText path={`${stepPath(index)}.${field}`} includeParts />
      <p>
        <MenuButton icon="plus" variant="plain" disabled={parts.length >= PARTS_MAX} items={() => [
          { label: t.anotherPrompt, onSelect: () => setParts([...parts, editor.addPrompt().name]) },
          editor.hasExpressions && { label: t.spokenText, onSelect: () => setParts([...parts.filter((part) => !isBlank(part)), { text: '' }]) },
          { label: t.spokenVariable, onSelect: () => setParts([...parts, { digits: '' }]) },
        ]}>{t.playMore}</MenuButton>
      </p>
    </div>
  );
}

interface PromptChoiceProps {
  index: number;
  name: string;
  onChange: (name: string) => void;
  onRemove: (() => void) | undefined;
}

/** Edits a prompt, or replaces it with another. Changing a built-in or read-only prompt creates a copy, so that other flows and queues keep the original. */
export function PromptChoice({ index, name, onChange, onRemove }: PromptChoiceProps): VNode {
  const editor = useFlowEditor();
  const path = promptPath(index, name);
  const error = useContext(ErrorsContext).get(path);
  const own = editor.find('Prompt', name);
  const builtInText = own ? undefined : promptVersion(editor, name)?.text;
  const flow = editor.flow.name;
  const flows = editor.list('Flow');
  const uses = [editor.flow, ...flows.filter((other) => other.name !== flow)].flatMap(promptsOfFlow);
  // Queues play prompts too, so only a prompt that the editor named after this flow is known to be its own.
  const isShared = own && (uses.filter((used) => used === name).length > 1 || !name.startsWith(promptPrefix(flow)));
  const isReadOnly = !canChange(useApp().session, 'Prompt', editor.draft.stored.live.get(documentKey({ kind: 'Prompt', name })));
  function edit(prompt: ConfigDocument): void {
    if (builtInText === undefined && !isReadOnly) return editor.put(prompt);
    const copy = editor.addPrompt().name;
    editor.put({ ...prompt, name: copy });
    onChange(copy);
  }
  return (
    <div class="ivr-prompt" data-errors={error && path}>
      <PromptFields value={own ?? { kind: 'Prompt', name, text: builtInText ?? '' }} onChange={edit} errors={error ? emptyTextErrors(own, error) : undefined} />
      {isShared && !isReadOnly && <p class="info-box">{t.sharedPrompt}</p>}
      <div class="ivr-prompt-name">
        <Field label={t.prompt}>
          {(attributes) => <ReferencePicker {...attributes} kind="Prompt" value={name} emptyLabel={t.newPrompt} onChange={(chosen) => onChange(chosen || editor.addPrompt().name)} />}
        </Field>
        {onRemove && <Button icon="trash" variant="plain" label={t.remove(name)} onClick={onRemove} />}
      </div>
    </div>
  );
}

/** Assigns an error to each language of a prompt that has an empty text. */
function emptyTextErrors(prompt: ConfigMapping | undefined, error: string): Map<string, string> {
  const text = prompt?.['text'];
  return new Map(isMapping(text) ? Object.keys(text).filter((language) => !asText(text[language]).trim()).map((language) => [`text.${language}`, error]) : [['text', error]]);
}

function SpokenText({ part, onChange, onRemove }: { part: ConfigValue, onChange: (part: ConfigMapping) => void, onRemove: (() => void) | undefined }): VNode {
  const field = findField('spoken-text', 'text');
  const label = fieldLabel({ section: 'spoken-text', key: 'text' });
  return (
    <div class="ivr-branch-fields ivr-named">
      <TranslatedText label={label} help={field && fieldHelp(field)} value={textOfPart(part)} charsMax={TEXT_CHARS_MAX} isMultiline onChange={(text) => onChange({ text })} />
      {onRemove && <Button class="ivr-remove" icon="trash" variant="plain" label={t.remove(label)} onClick={onRemove} />}
    </div>
  );
}

function SpokenVariable({ part, onChange, onRemove }: { part: ConfigMapping, onChange: (part: ConfigMapping) => void, onRemove: (() => void) | undefined }): VNode {
  const [format = 'digits', variable] = Object.entries(part)[0] ?? [];
  return (
    <div class="ivr-branch-fields ivr-named">
      <TextField label={t.variable} value={asText(variable)} onChange={(input) => onChange({ [format]: input })} />
      <SelectField label={t.readAs} value={format} options={Object.entries(spokenFormats)} onChange={(chosen) => onChange({ [chosen]: variable })} />
      {onRemove && <Button class="ivr-remove" icon="trash" variant="plain" label={t.remove(t.variable)} onClick={onRemove} />}
    </div>
  );
}
