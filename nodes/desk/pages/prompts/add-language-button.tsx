// Asks for another language of a prompt or of a flow's text.
import type { VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { hasLanguageTags } from '../api/cluster-version.ts';
import { t as config } from '../config/messages.ts';
import { AppContext } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { showForm, type PromptField } from '../ui/dialog.tsx';
import { normaliseLanguage } from './language-tags.ts';
import { languageOptions } from './languages.ts';
import { t } from './messages.ts';

/** The length of the longest tag, such as `yue-Hant-419`. */
const TAG_CHARS_MAX = 12;

interface AddLanguageProps {
  /** The languages that are not offered again. */
  taken: readonly string[];
  /** Tells several of these buttons apart. */
  subject?: string;
  onAdd: (language: string) => void;
}

export function AddLanguageButton({ taken, subject, onAdd }: AddLanguageProps): VNode {
  const session = useContext(AppContext)?.session;

  /** `invalidTag` is what the user has typed in the previous attempt. */
  async function ask(invalidTag?: string): Promise<void> {
    const fields: PromptField[] = [{ name: 'language', label: t.language, options: languageOptions().filter(([code]) => !taken.includes(code)) }];
    if (session && hasLanguageTags(session)) fields.push({ name: 'tag', label: t.otherTag, value: invalidTag, optional: true, max: TAG_CHARS_MAX });
    const values = await showForm({ title: t.addLanguage, text: invalidTag && config.invalidLanguage, action: t.add, fields });
    if (!values) return;

    const typed = values['tag']?.trim();
    const language = typed ? normaliseLanguage(typed) : values['language'];
    if (language) onAdd(language);
    else await ask(typed);
  }
  return <Button icon="globe" variant="plain" label={subject && `${t.addLanguage}: ${subject}`} onClick={() => ask()}>{t.addLanguage}</Button>;
}
