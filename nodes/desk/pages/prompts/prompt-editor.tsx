// The fields of a Prompt document: for each language, a text to synthesise or a recording to upload or record.
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { PromptRow } from '../api/types.ts';
import { useDocuments } from '../config/documents.ts';
import { asText, type ConfigMapping } from '../config/values.ts';
import { useUnsavedChanges } from '../shell/unsaved-changes.ts';
import { Button } from '../ui/button.tsx';
import { errorMessage, showError } from '../ui/errors.tsx';
import { Field } from '../ui/field.tsx';
import { useQuery } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { common } from '../ui/messages.ts';
import { AddLanguageButton } from './add-language-button.tsx';
import { languageName } from './languages.ts';
import { t } from './messages.ts';
import { PlayButton } from './play-button.tsx';
import { uploadAudio, useDefaultLanguage } from './prompt-audio.ts';
import { promptVersions, withContent, withLanguage, type PromptContent, type PromptVersion } from './prompt-content.ts';
import { showRecordDialog } from './record-dialog.tsx';

/** The polling interval while audio is being generated. */
const POLL_MS = 2000;
const TEXT_CHARS_MAX = 4000;
/** The files that the file picker offers. Browsers do not know that Asterisk's formats are audio. */
const AUDIO_FILE_TYPES = 'audio/*,.wav,.mp3,.flac,.ogg,.opus,.m4a,.webm,.gsm,.ulaw,.alaw,.g722,.sln,.sln16,.sln32,.sln48';

interface PromptFieldsProps<Prompt> {
  value: Prompt;
  onChange: (value: Prompt) => void;
  /** The errors by field path, such as `text.de`. */
  errors?: ReadonlyMap<string, string>;
}

export function PromptFields<Prompt extends ConfigMapping>({ value, onChange, errors }: PromptFieldsProps<Prompt>): VNode {
  const name = asText(value['name']);
  const versions = promptVersions(value);
  const defaultLanguage = useDefaultLanguage();
  const rows = useSynthesisStatus(name);
  const languages = versions.map(({ language }) => language || defaultLanguage);
  return (
    <div class="stack">
      {versions.map((version) => {
        const key = version.sound === undefined ? 'text' : 'sound';
        return (
          <VersionFields key={version.language} name={name} version={version} language={version.language || defaultLanguage} isRemovable={versions.length > 1}
            status={rows.find((row) => row.language === version.language && row.text === version.text)}
            error={errors?.get(`${key}.${version.language}`) ?? errors?.get(key)} onChange={(content) => onChange(withContent(value, version.language, content))} />
        );
      })}
      <p><AddLanguageButton taken={languages} onAdd={(language) => onChange(withLanguage(value, language, defaultLanguage))} /></p>
    </div>
  );
}

/** Returns the status of a saved prompt's audio, and polls while any of it is being generated. */
function useSynthesisStatus(name: string): PromptRow[] {
  const saved = useDocuments('Prompt').data;
  const version = saved?.documents.some((prompt) => prompt.name === name) ? saved.version : 0;
  const { data, reload } = useQuery(async () => version ? (await rpc('Sounds/ListPrompts')).prompts : [], [version]);
  const rows = data?.filter((row) => row.name === name) ?? [];
  const isPending = rows.some((row) => !row.is_made && !row.fault);
  useEffect(() => {
    const timer = isPending ? setInterval(reload, POLL_MS) : undefined;
    return () => clearInterval(timer);
  }, [isPending, reload]);
  return rows;
}

interface VersionFieldsProps {
  name: string;
  version: PromptVersion;
  language: string;
  isRemovable: boolean;
  /** The state of the synthesis of this text, if the text has been saved. */
  status: PromptRow | undefined;
  error: string | undefined;
  onChange: (content: PromptContent | undefined) => void;
}

function VersionFields({ name, version, language, isRemovable, status, error, onChange }: VersionFieldsProps): VNode {
  const picker = useRef<HTMLInputElement>(null);
  const [isUploading, setUploading] = useState(false);
  const [uploadError, setUploadError] = useState('');
  useUnsavedChanges(isUploading);
  // The user may change other fields, or open another prompt, during an upload.
  const latestOnChange = useRef<typeof onChange | undefined>(undefined);
  useLayoutEffect(() => {
    latestOnChange.current = onChange;
    return () => { latestOnChange.current = undefined; };
  });

  async function send(file: Blob | undefined, fileName: string): Promise<void> {
    if (!file) return;
    setUploading(true);
    setUploadError('');
    try {
      const sound = await uploadAudio(file, fileName);
      if (latestOnChange.current) latestOnChange.current({ sound });
      else showError(t.uploadDiscarded(fileName));
    } catch (failure) {
      setUploadError(`${common.error} ${fileName}: ${errorMessage(failure)}`);
    } finally {
      setUploading(false);
    }
  }

  const onPick = (input: HTMLInputElement): void => {
    const [file] = input.files ?? [];
    input.value = '';
    void send(file, file?.name ?? '');
  };
  return (
    <fieldset class="prompts-version">
      {version.language && <legend>{languageName(version.language)}</legend>}
      {version.sound === undefined
        ? (
          <Field label={t.text} error={error}>
            {(attributes) => (
              <textarea {...attributes} lang={language} rows={3} maxLength={TEXT_CHARS_MAX} value={version.text} placeholder={t.textExample}
                onInput={(event) => onChange({ text: event.currentTarget.value })} />
            )}
          </Field>
        )
        : <p class="buttons"><span class="badge info"><Icon name="speaker" />{t.recording}</span><Button variant="plain" onClick={() => onChange({ text: '' })}>{t.useText}</Button></p>}
      {version.sound !== undefined && error && <p class="field-error" role="alert">{error}</p>}
      <div class="buttons">
        <PlayButton name={`${name} ${version.language}`.trim()} content={version} storedSound={status?.is_made ? status.sound : undefined} language={language} />
        <Button icon="upload" disabled={isUploading} onClick={() => picker.current?.click()}>{isUploading ? t.uploading : t.upload}</Button>
        <Button icon="microphone" disabled={isUploading} onClick={async () => send(await showRecordDialog(version.text ?? ''), 'recording.wav')}>{t.record}</Button>
        {isRemovable && <Button icon="trash" variant="plain" label={t.removeLanguage(languageName(language))} onClick={() => onChange(undefined)} />}
        <input ref={picker} type="file" accept={AUDIO_FILE_TYPES} hidden onChange={(event) => onPick(event.currentTarget)} />
      </div>
      {status && !status.is_made && <p class={status.fault ? 'warning-box' : 'muted'} role="status">{status.fault || t.generating}</p>}
      {uploadError && <p class="field-error" role="alert">{uploadError}</p>}
    </fieldset>
  );
}
