// One agent's day: when they deviated from the plan, and the form that changes their shift.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, rpc } from '../api/client.ts';
import type { AgentStatePeriod } from '../api/types.ts';
import { locale } from '../i18n.ts';
import { t as reports } from '../reports/messages.ts';
import { Button } from '../ui/button.tsx';
import { formatDate } from '../ui/days.ts';
import { Dialog, FormDialog } from '../ui/dialog.tsx';
import { errorMessage, showToast } from '../ui/errors.tsx';
import { Options, SelectField } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { slowRequest } from './filters.tsx';
import { useMappings } from './import-mappings.ts';
import { dayLabel } from './intervals.ts';
import { absentFrom, editedActivities, isSameShift, likeliestShift, shiftRows, startDates, withStart, type DatedShift, type EditedActivity } from './shift-edits.ts';
import { activityLabel, commonActivities, deviationLabels, t } from './shift-messages.ts';
import { Timeline, TimelineAxis, formatSpan, nowOn } from './timeline.tsx';
import { axisOf, deviationsOf, spanOf, spansOf, type TimelineRow } from './timeline-rows.ts';

/** Shorter deviations, in minutes, are drawn but not listed. */
const LISTED_DEVIATION_MIN = 1;
const minutesFormat = new Intl.NumberFormat(locale, { style: 'unit', unit: 'minute', maximumFractionDigits: 0 });

interface ShiftDialogProps {
  title: string;
  row: TimelineRow;
  states: readonly AgentStatePeriod[] | undefined;
  /** The shifts that the user may change: that of the row's day, after a night shift that ends on it. */
  shifts?: readonly DatedShift[];
  onClose: (hasChanged?: boolean) => void;
}

type ShiftFormProps = ShiftDialogProps & { shift: DatedShift, onChoose: (date: string) => void };

export function ShiftDialog(props: ShiftDialogProps): VNode {
  const { title, row, shifts = [], onClose } = props;
  const [date, setDate] = useState(() => likeliestShift(shifts, row.date, nowOn(row.date))?.date);
  const shift = shifts.find((it) => it.date === date);
  if (shift) return <ShiftForm key={date} {...props} shift={shift} onChoose={setDate} />;
  return (
    <Dialog title={title} wide onClose={() => onClose()}>
      <div class="stack">
        <Day {...props} />
        <h3>{t.planned}</h3>
        <ul>{row.activities.map((it) => <li key={it.start}>{formatSpan(spanOf(it, row.date))} {activityLabel(it.activity)}</li>)}</ul>
        <footer><Button onClick={() => onClose()}>{common.close}</Button></footer>
      </div>
    </Dialog>
  );
}

function Day({ row, states }: ShiftDialogProps): VNode {
  const axis = axisOf(spansOf(row, states));
  const deviations = states ? deviationsOf(row, states, nowOn(row.date)).filter(({ from, until }) => until - from >= LISTED_DEVIATION_MIN) : [];
  return (
    <>
      <div><TimelineAxis axis={axis} /><Timeline row={row} states={states} axis={axis} /></div>
      {deviations.length > 0 && (
        <ul class="shift-deviations" aria-label={t.outOfAdherence}>
          {deviations.map((it) => <li key={it.from}>{formatSpan(it)} <b>{deviationLabels[it.kind]}</b> <span class="muted">{minutesFormat.format(it.until - it.from)}</span></li>)}
        </ul>
      )}
    </>
  );
}

function ShiftForm(props: ShiftFormProps): VNode {
  const { title, row: { agent }, shifts = [], shift: { date, activities: stored }, onChoose, onClose } = props;
  const [rows, setRows] = useState(() => editedActivities(stored));
  const [sickFrom, setSickFrom] = useState(rows[0]?.start ?? '');
  const [error, setError] = useState<string>();
  const [isSaving, setSaving] = useState(false);
  const mapped = useMappings(true).data?.activities ?? [];
  const names = ['work', ...stored.map((it) => it.activity), ...mapped.map((it) => it.name), ...Object.values(commonActivities)];
  const options = [...new Set(names)].map((name) => [name, activityLabel(name)] as const);
  const isWork = (name: string): boolean => name === 'work' || mapped.some((it) => it.name === name && it.kind === 'work');
  const change = (index: number, row: EditedActivity): void => setRows(rows.map((it, at) => (at === index ? row : it)));
  const days = startDates(date, rows);
  const added = rows.length ? { activity: commonActivities.break, start: '', end: '', isWork: false } : { activity: 'work', start: '09:00', end: '17:00', isWork: true };

  async function save(): Promise<void> {
    if (isSaving) return;
    setSaving(true);
    try {
      const current = await rpc('Shifts/ListShifts', { agent, date, days: 1 }, slowRequest());
      if (!isSameShift(current.shifts, stored)) throw new ApiError('Aborted', t.changedMeanwhile);
      await rpc('Shifts/ImportShifts', { agent, date, shifts: shiftRows(agent, date, rows, stored) }, slowRequest());
      onClose(true);
      showToast(t.shiftSaved);
    } catch (failure) {
      setError(errorMessage(failure));
      setSaving(false);
    }
  }

  return (
    <FormDialog title={title} action={common.save} wide error={error} isSaving={isSaving} onClose={() => isSaving || onClose(Boolean(error))} onSubmit={save}>
      <Day {...props} />
      {shifts.length > 1 && <SelectField label={t.shiftThatStarts} value={date} options={shifts.map((it) => [it.date, formatDate(it.date)] as const)} onChange={onChoose} />}
      <fieldset class="shift-rows">
        <legend>{t.planned}</legend>
        {rows.map((row, index) => (
          <div key={index} role="group" aria-label={`${index + 1}. ${activityLabel(row.activity)}`}>
            <span class="muted">{dayLabel(days[index] ?? date)}</span>
            <select aria-label={reports.activity} value={row.activity} onChange={({ currentTarget: { value } }) => change(index, { ...row, activity: value, isWork: isWork(value) })}>
              <Options options={options} />
            </select>
            {/* A time that is still being typed is empty, and must not make a break lose its length. */}
            <input type="time" aria-label={reports.start} required value={row.start} onChange={({ currentTarget: { value } }) => value && change(index, withStart(row, value))} />
            <input type="time" aria-label={reports.end} required value={row.end} onChange={({ currentTarget: { value } }) => value && change(index, { ...row, end: value })} />
            <Button icon="trash" variant="plain" label={common.delete} onClick={() => setRows(rows.filter((it) => it !== row))} />
          </div>
        ))}
        {!rows.length && <p class="muted">{t.noShift}</p>}
      </fieldset>
      <div class="buttons shift-actions">
        <Button icon="plus" onClick={() => setRows([...rows, added])}>{t.addActivity}</Button>
        {stored.length > 0 && (
          <>
            <label class="checkbox planning-end">{t.sickFrom}<input type="time" value={sickFrom} onChange={(event) => setSickFrom(event.currentTarget.value)} /></label>
            <Button disabled={!sickFrom || !rows.length || rows.some((it) => !it.start || !it.end)} onClick={() => setRows(absentFrom(rows, sickFrom, commonActivities.sick))}>{t.markSick}</Button>
          </>
        )}
      </div>
    </FormDialog>
  );
}
