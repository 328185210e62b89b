// Edits a text that is written in the flow itself, either once or for each language.
import type { VNode } from 'preact';
import { ErrorText } from '../config/editor-parts.tsx';
import type { ConfigMapping, ConfigValue } from '../config/values.ts';
import { AddLanguageButton } from '../prompts/add-language-button.tsx';
import { languageName } from '../prompts/languages.ts';
import { t } from '../prompts/messages.ts';
import { promptVersions, withContent, withLanguage } from '../prompts/prompt-content.ts';
import { Button } from '../ui/button.tsx';
import { Field } from '../ui/field.tsx';
import { useFlowEditor } from './flow-editor-state.ts';

interface TranslatedTextProps {
  label: string;
  help?: string;
  /** If unset, the errors are shown elsewhere. */
  path?: string;
  value: ConfigValue | undefined;
  charsMax: number;
  isMultiline?: boolean;
  onChange: (value: ConfigValue) => void;
}

export function TranslatedText({ label, help, path, value, charsMax, isMultiline, onChange }: TranslatedTextProps): VNode {
  const { defaultLanguage } = useFlowEditor();
  // The text has the same form as that of a prompt.
  const prompt: ConfigMapping = { text: value };
  const versions = promptVersions(prompt);
  const set = (changed: ConfigMapping): void => onChange(changed['text'] ?? '');
  return (
    <div class="ivr-text">
      {versions.map(({ language, text }) => {
        const title = language ? `${label} (${languageName(language)})` : label;
        const onInput = ({ currentTarget }: { currentTarget: { value: string } }): void => set(withContent(prompt, language, { text: currentTarget.value }));
        const shared = { value: text, onInput, lang: language || defaultLanguage, maxLength: charsMax };
        return (
          <div key={language}>
            <Field label={title}>{(attributes) => isMultiline ? <textarea {...attributes} {...shared} rows={2} /> : <input {...attributes} {...shared} autocomplete="off" />}</Field>
            {language && <Button icon="trash" variant="plain" label={t.removeLanguage(title)} onClick={() => set(withContent(prompt, language, undefined))} />}
          </div>
        );
      })}
      {path && <ErrorText path={path} includeParts />}
      {help && <p class="field-help">{help}</p>}
      <p>
        <AddLanguageButton taken={versions.map(({ language }) => language || defaultLanguage)} subject={label} onAdd={(language) => set(withLanguage(prompt, language, defaultLanguage))} />
      </p>
    </div>
  );
}
