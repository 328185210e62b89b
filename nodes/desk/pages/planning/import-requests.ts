// Has the desk server read a history file or shift file, and imports its rows.
import { rpc, upload } from '../api/client.ts';
import type { ActivityMapping, FileMapping, HistoryInterval, NameMapping, ShiftRow } from '../api/types.ts';
import type { Sheet } from '../import/import-preview.ts';
import { t as reports } from '../reports/messages.ts';
import { common } from '../ui/messages.ts';
import { slowRequest } from './filters.tsx';
import { t } from './import-messages.ts';
import { t as planning, tabTitles } from './messages.ts';

const NAMED_QUEUES_MAX = 3;

export interface ChosenFile {
  name: string;
  content: Blob;
}

/** A file's columns, with either its rows or why it cannot be read. */
export interface PlanningFile {
  sheets?: Sheet[];
  meanings?: string[];
  refusal?: string;
  needs_date_order?: boolean;
  warnings?: string[];
  shifts?: ShiftRow[];
  intervals?: HistoryInterval[];
  /** The queue of all intervals, unless each names its own. */
  queue?: string;
  queue_count?: number;
  interval_minutes?: number;
}

export interface ImportSummary {
  first_date: string;
  last_date: string;
  time_zone: string;
  warnings: string[];
  unknown_names: string[];
  facts: [label: string, value: string | number][];
}

interface ImportChoices {
  dry_run: boolean;
  skip_unknown: boolean;
  names: NameMapping[];
  trial_activities?: ActivityMapping[];
}

/** `queue` takes a file that names one other queue, and `default_queue` only a file that names none. */
export function readFile(file: ChosenFile, { kind, columns, date_order: order, time_zone, rows_are_calls }: FileMapping, target: { queue?: string, default_queue?: string }): Promise<PlanningFile> {
  const options = JSON.stringify({ file_name: file.name, date_order: order || undefined, planning: { columns, time_zone, rows_are_calls, ...target } });
  return upload(`import/${kind === 'history' ? 'ForecastHistory' : 'Shifts'}?options=${encodeURIComponent(options)}`, file.content);
}

export async function importRows({ shifts, intervals, queue, interval_minutes }: PlanningFile, titleOf: (queue: string) => string, { trial_activities, ...choices }: ImportChoices): Promise<ImportSummary> {
  if (shifts) {
    const result = await rpc('Shifts/ImportShifts', { shifts, trial_activities, ...choices }, slowRequest());
    return { ...result, facts: [[tabTitles.shifts, result.shifts], [common.agents, result.agents], [t.workHours, result.work_hours], [t.replaced, result.replaced]] };
  }
  const result = await rpc('Forecasts/ImportForecastHistory', { queue, intervals, interval_minutes, ...choices }, slowRequest());
  const queues = queue ? [queue] : result.queues;
  return { ...result, facts: [[common.queues, queues.length && queues.length <= NAMED_QUEUES_MAX ? queues.map(titleOf).join(', ') : queues.length], [planning.days, result.days], [t.intervalMinutes, result.interval_minutes], [reports.calls, result.calls]] };
}
