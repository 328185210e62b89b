// The header's search field, which jumps to any page, queue, user, IVR flow, phone number or call.
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { navigate } from '../shell/router.ts';
import type { Section } from '../shell/sections.ts';
import { Combobox } from '../ui/combobox.tsx';
import { useDebounced } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { areShortcutsEnabled } from '../ui/shortcuts.ts';
import { t } from './messages.ts';
import { useResults } from './results.ts';

const INPUT_ID = 'quick-find';

function focusOnShortcut(event: KeyboardEvent): void {
  if (event.code !== 'KeyK' || !(event.ctrlKey || event.metaKey) || event.shiftKey || event.altKey || !areShortcutsEnabled()) return;
  event.preventDefault();
  document.getElementById(INPUT_ID)?.focus();
}

export default function QuickFind({ sections }: { sections: Section[] }): VNode {
  const [search, setSearch] = useState<string>();
  const typed = search?.trim() ?? '';
  const debounced = useDebounced(typed);
  const { options, isLoading, isIncomplete } = useResults(debounced, sections);
  useEffect(() => {
    addEventListener('keydown', focusOnShortcut);
    return () => removeEventListener('keydown', focusOnShortcut);
  }, []);

  function open(route: string): void {
    document.getElementById('main')?.focus();
    navigate(route);
  }

  const isCurrent = debounced === typed && !isLoading;
  const status = !typed ? t.hint : !isCurrent ? common.loading : isIncomplete ? t.incomplete : options.length ? '' : common.noMatches;
  return (
    <div class="quick-find" role="search">
      <label class="visually-hidden" for={INPUT_ID}>{t.quickFind}</label>
      <Combobox id={INPUT_ID} aria-describedby={undefined} aria-invalid={undefined} chosenLabel="" placeholder={t.placeholder}
        search={search} onSearch={setSearch} options={options} isCurrent={isCurrent} status={status} onChoose={open} />
    </div>
  );
}
