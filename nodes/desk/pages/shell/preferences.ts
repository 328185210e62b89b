// The settings in the user menu, which each browser keeps for itself.
import { showForm } from '../ui/dialog.tsx';
import { common } from '../ui/messages.ts';
import { areShortcutsEnabled, enableShortcuts, keyCombination } from '../ui/shortcuts.ts';
import { shortcutActions, t } from './messages.ts';

const THEME_KEY = 'scheme';
const THEMES = [['light dark', t.systemTheme], ['light', t.lightTheme], ['dark', t.darkTheme]] as const;

export function applyTheme(): void {
  document.documentElement.style.colorScheme = THEMES.find(([value]) => value === localStorage.getItem(THEME_KEY))?.[0] ?? 'light dark';
}

export async function chooseTheme(): Promise<void> {
  const value = document.documentElement.style.colorScheme;
  const chosen = await showForm({ title: t.theme, action: common.save, fields: [{ name: 'theme', label: t.theme, options: THEMES, value }] });
  if (chosen?.theme) localStorage.setItem(THEME_KEY, chosen.theme);
  applyTheme();
}

export async function chooseShortcuts(): Promise<void> {
  const chosen = await showForm({
    title: t.shortcuts,
    action: common.save,
    text: Object.entries(shortcutActions).map(([key, action]) => `${keyCombination(key)} ${action}`).join(' · '),
    fields: [{ name: 'state', label: t.shortcuts, options: [['on', t.enabled], ['off', t.disabled]], value: areShortcutsEnabled() ? 'on' : 'off' }],
  });
  if (chosen) enableShortcuts(chosen.state === 'on');
}
