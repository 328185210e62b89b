// Edits weekly opening hours as rows of weekdays with a start and an end.
import type { VNode } from 'preact';
import { locale } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { ErrorText, GroupFrame, RemoveButton, type EditorProps } from './editor-parts.tsx';
import { t } from './messages.ts';
import { WEEKDAYS, formatHours, parseHours } from './opening-hours.ts';
import { asList, asText, childPath } from './values.ts';

export function weekdayName(day: number, weekday: 'short' | 'long'): string {
  // 1 January 2024 was a Monday.
  return new Date(2024, 0, 1 + day).toLocaleDateString(locale, { weekday });
}

/** Edits one range, with or without its weekdays. A range in a form that only the server can parse is edited as text. */
export function HoursInput({ text, onChange, hasDays }: { text: string, onChange: (text: string) => void, hasDays?: boolean }): VNode {
  const range = parseHours(text);
  if (!range) return <input aria-label={t.value} value={text} onChange={(event) => onChange(event.currentTarget.value)} />;
  const toggle = (day: number): void => onChange(formatHours({ ...range, days: range.days.includes(day) ? range.days.filter((other) => other !== day) : [...range.days, day] }));
  return (
    <>
      {hasDays && (
        <div class="config-days" role="group" aria-label={t.days}>
          {WEEKDAYS.map((name, day) => <Button key={name} title={weekdayName(day, 'long')} aria-pressed={range.days.includes(day)} onClick={() => toggle(day)}>{weekdayName(day, 'short')}</Button>)}
        </div>
      )}
      <div class="config-inline">
        <input type="time" aria-label={t.from} value={range.from} onInput={(event) => onChange(formatHours({ ...range, from: event.currentTarget.value }))} />
        –
        <input type="time" aria-label={t.until} value={range.until} onInput={(event) => onChange(formatHours({ ...range, until: event.currentTarget.value }))} />
      </div>
    </>
  );
}

export function WeeklyHoursEditor({ label, help, path, value, onChange }: EditorProps): VNode {
  const ranges = asList(value).map(asText).filter((text) => text !== 'closed');
  const setRanges = (changed: string[]): void => onChange(changed.length ? changed : 'closed');
  const closedDays = [...WEEKDAYS.keys()].filter((day) => ranges.every((text) => parseHours(text)?.days.includes(day) === false));
  const nextRange = formatHours({ days: ranges.length ? [closedDays[0] ?? 0] : [0, 1, 2, 3, 4], from: '09:00', until: '17:00' });
  return (
    <GroupFrame label={label} help={help} path={path}>
      {ranges.map((text, index) => (
        <div key={index} class="config-row" role="group" aria-label={`${label} ${index + 1}`}>
          <div class="config-hours">
            <HoursInput text={text} hasDays onChange={(changed) => setRanges(ranges.with(index, changed))} />
            <ErrorText path={childPath(path, index)} />
          </div>
          <div class="config-row-actions"><RemoveButton label={`${label} ${index + 1}`} onRemove={() => setRanges(ranges.toSpliced(index, 1))} /></div>
        </div>
      ))}
      <p class="buttons">
        <Button icon="plus" onClick={() => setRanges([...ranges, nextRange])}>{t.addHours}</Button>
        {closedDays.length > 0 && <span class="muted">{t.closedOn} {closedDays.map((day) => weekdayName(day, 'long')).join(', ')}</span>}
      </p>
    </GroupFrame>
  );
}
