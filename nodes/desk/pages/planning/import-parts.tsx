// The parts of the import dialog that do not depend on its state: the unknown names, the first rows and the summary.
import type { VNode } from 'preact';
import type { FileMapping } from '../api/types.ts';
import { formatValue } from '../reports/columns.ts';
import { t as reports } from '../reports/messages.ts';
import type { App } from '../shell/app-context.ts';
import { AgentPicker } from '../supervisor/agent-picker.tsx';
import { formatDate } from '../ui/days.ts';
import { Field, SelectField } from '../ui/field.tsx';
import { formatNumber } from '../ui/format.ts';
import type { Choices } from '../ui/names.ts';
import { columnLabels, t } from './import-messages.ts';
import type { ImportSummary, PlanningFile } from './import-requests.ts';

/** More unknown names appear as these are mapped. */
const UNKNOWN_SHOWN_MAX = 12;
const FIRST_ROWS = 3;

interface UnknownNamesProps {
  live: App['live'];
  queues: Choices;
  mapping: FileMapping;
  unknown: readonly string[];
  /** The names that the user has mapped in this dialog. They stay, so that a mistake can be corrected. */
  edited: readonly string[];
  onName: (written: string, name: string) => void;
}

export function UnknownNames({ live, queues, mapping, unknown, edited, onName }: UnknownNamesProps): VNode {
  const isHistory = mapping.kind === 'history';
  const shown = [...new Set([...edited, ...unknown.slice(0, UNKNOWN_SHOWN_MAX)])].sort();
  const nameOf = (written: string): string => mapping.names.find((it) => it.written === written)?.name ?? '';
  return (
    <fieldset class="planning-names">
      <legend>{isHistory ? t.unknownQueues : t.unknownAgents}: {formatNumber(unknown.length)}</legend>
      {shown.map((written) => (isHistory
        ? <SelectField key={written} label={written} value={nameOf(written)} options={[['', t.notAssigned], ...queues]} onChange={(name) => onName(written, name)} />
        : (
          <Field key={written} label={written}>
            {(attributes) => <AgentPicker {...attributes} live={live} value={nameOf(written)} emptyLabel={t.notAssigned} onChange={(name) => onName(written, name)} />}
          </Field>
        )))}
    </fieldset>
  );
}

/** Shows how the file was understood. A column that is empty in these rows is left out. */
export function FirstRows({ shifts = [], intervals = [] }: Pick<PlanningFile, 'shifts' | 'intervals'>): VNode | null {
  const rows: Partial<Record<keyof typeof columnLabels, string>>[] = [
    ...shifts.slice(0, FIRST_ROWS),
    ...intervals.slice(0, FIRST_ROWS).map((it) => ({ ...it, calls: formatNumber(it.calls), aht_seconds: it.aht_seconds ? formatValue('time', it.aht_seconds * 1000) : '' })),
  ];
  const fields = (['agent', 'queue', 'media_type', 'start', 'end', 'activity', 'calls', 'aht_seconds'] as const).filter((field) => rows.some((row) => row[field]));
  if (!rows.length) return null;
  return (
    <table class="planning-first-rows">
      <caption>{t.firstRows}</caption>
      <thead><tr>{fields.map((field) => <th key={field} scope="col">{columnLabels[field]}</th>)}</tr></thead>
      <tbody>{rows.map((row, index) => <tr key={index}>{fields.map((field) => <td key={field}>{row[field]}</td>)}</tr>)}</tbody>
    </table>
  );
}

export function Summary({ first_date: first, last_date: last, time_zone: zone, facts, warnings }: ImportSummary): VNode {
  const shown = [...first ? [[reports.period, [...new Set([first, last])].map(formatDate).join(' – ')] as const] : [], ...facts, [t.readIn, zone] as const];
  return (
    <dl class="planning-facts" aria-label={t.preview}>
      {shown.map(([label, value]) => <div key={label}><dt>{label}</dt><dd>{typeof value === 'number' ? formatNumber(value) : value}</dd></div>)}
      {warnings.length > 0 && <div class="planning-warnings"><dt>{t.warningsAbove}</dt><dd>{formatNumber(warnings.length)}</dd></div>}
    </dl>
  );
}
