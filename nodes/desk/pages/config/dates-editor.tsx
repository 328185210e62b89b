// Edits holidays and other dates with special opening hours.
import type { VNode } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { hasWeekdayDates } from '../api/cluster-version.ts';
import { locale } from '../i18n.ts';
import { AppContext } from '../shell/app-context.ts';
import { useUnsavedChanges } from '../shell/unsaved-changes.ts';
import { Button } from '../ui/button.tsx';
import { Options, TextField } from '../ui/field.tsx';
import { useEntries } from './collection-editors.tsx';
import { ErrorText, GroupFrame, RemoveButton, type EditorProps } from './editor-parts.tsx';
import { HoursInput } from './hours-editor.tsx';
import { valueLabel } from './labels.ts';
import { t } from './messages.ts';
import { dateKey } from './opening-hours.ts';
import { asList, asText, childPath } from './values.ts';
import { askWeekdayDate, describeWeekdayDate, t as weekdayTexts } from './weekday-dates.ts';

const MOVABLE_HOLIDAYS = [
  'shrove-monday', 'ash-wednesday', 'maundy-thursday', 'good-friday', 'easter', 'easter-monday', 'ascension', 'whit-sunday', 'whit-monday', 'corpus-christi', 'orthodox-easter',
];

function describeDate(key: string): string {
  const match = /^(?:(\d{4})-)?(\d\d-\d\d)(?:\.\.(\d\d-\d\d))?$/.exec(key);
  if (!match) return describeWeekdayDate(key) ?? valueLabel('dates', key);
  const [, year, first = '', last] = match;
  const format = (day: string, showsYear: boolean): string => (
    new Date(`${year ?? 2000}-${day}T12:00`).toLocaleDateString(locale, { day: 'numeric', month: 'long', year: showsYear ? 'numeric' : undefined })
  );
  return `${format(first, Boolean(year))}${last ? ` – ${format(last, false)}` : ''}`;
}

function NewDate({ keys, onAdd }: { keys: string[], onAdd: (key: string) => void }): VNode {
  const [{ first, last, repeats }, setInput] = useState({ first: '', last: '', repeats: true });
  useUnsavedChanges(first !== '');
  const key = dateKey(first, last, repeats);
  const unusedHolidays = MOVABLE_HOLIDAYS.filter((name) => !keys.includes(name));
  const session = useContext(AppContext)?.session;
  async function addWeekday(): Promise<void> {
    const chosen = await askWeekdayDate();
    if (chosen && !keys.includes(chosen)) onAdd(chosen);
  }
  return (
    <div class="filters">
      <TextField label={t.date} error={keys.includes(key) ? t.duplicate : undefined} type="date" value={first} onChange={(input) => setInput({ first: input, last, repeats })} />
      <TextField label={t.lastDate} type="date" min={first} value={last} onChange={(input) => setInput({ first, last: input, repeats })} />
      <label class="checkbox"><input type="checkbox" checked={repeats} onChange={() => setInput({ first, last, repeats: !repeats })} />{t.everyYear}</label>
      <Button icon="plus" disabled={!first || (last !== '' && last < first) || keys.includes(key)} onClick={() => {
        onAdd(key);
        setInput({ first: '', last: '', repeats });
      }}>{t.addDate}</Button>
      <select class="config-add" aria-label={t.addMovableHoliday} value="" onChange={({ currentTarget }) => {
        if (currentTarget.value) onAdd(currentTarget.value);
        currentTarget.value = '';
      }}>
        <Options options={[['', `${t.addMovableHoliday}…`], ...unusedHolidays.map((name) => [name, describeDate(name)] as const)]} />
      </select>
      {session && hasWeekdayDates(session) && <Button icon="plus" onClick={addWeekday}>{weekdayTexts.add}</Button>}
    </div>
  );
}

export function DatesEditor(props: EditorProps): VNode {
  const { label, help, path } = props;
  const [entries, setEntries] = useEntries(props);
  return (
    <GroupFrame label={label} help={help} path={path}>
      {entries.map(([key, value], index) => {
        const ranges = asList(value).map(asText).filter((text) => text !== 'closed');
        const setRanges = (changed: string[]): void => setEntries(entries.with(index, [key, changed.length > 1 ? changed : changed[0] ?? 'closed']));
        return (
          <div key={key} class="config-row" role="group" aria-label={describeDate(key)}>
            <div class="config-hours">
              <p class="config-date"><b>{describeDate(key)}</b> {!/^\d{4}/.test(key) && <span class="badge">{t.everyYear}</span>}</p>
              <label class="checkbox"><input type="checkbox" checked={!ranges.length} onChange={() => setRanges(ranges.length ? [] : ['09:00-13:00'])} />{t.closed}</label>
              {ranges.map((text, position) => <HoursInput key={position} text={text} onChange={(changed) => setRanges(ranges.with(position, changed))} />)}
              {ranges.length > 0 && <Button icon="plus" variant="plain" label={t.addHours} onClick={() => setRanges([...ranges, '14:00-17:00'])} />}
              <ErrorText path={childPath(path, key)} includeParts />
            </div>
            <div class="config-row-actions"><RemoveButton label={describeDate(key)} onRemove={() => setEntries(entries.toSpliced(index, 1))} /></div>
          </div>
        );
      })}
      <NewDate keys={entries.map(([key]) => key)} onAdd={(key) => setEntries([...entries, [key, 'closed']])} />
    </GroupFrame>
  );
}
