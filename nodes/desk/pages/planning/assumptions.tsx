// The inputs of the staffing formula, which a manager can replace without changing the queue.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Forecast } from '../api/types.ts';
import { CardHeader } from '../reports/report-table.tsx';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { canReadDocuments } from '../shell/sections.ts';
import { Button } from '../ui/button.tsx';
import { Field } from '../ui/field.tsx';
import { formatNumber } from '../ui/format.ts';
import { assumptionLabels, t } from './messages.ts';
import { WHAT_IF_FIELDS, WHAT_IF_RANGES, type WhatIf } from './period.ts';

interface AssumptionsProps {
  /** It is undefined after an error, which the user may have to correct here. */
  forecast: Forecast | undefined;
  whatIf: WhatIf;
  onChange: (values: Record<string, string>) => void;
}

export function Assumptions({ forecast, whatIf, onChange }: AssumptionsProps): VNode {
  const { session } = useApp();
  const [typed, setTyped] = useState<Record<string, string>>({});
  const used: WhatIf = forecast ? { ...forecast.assumptions, aht_seconds: meanHandleSeconds(forecast) } : {};
  const fields = WHAT_IF_FIELDS.filter((field) => field !== 'concurrency' || forecast?.channel !== 'voice' || whatIf.concurrency);

  function apply(values: [field: string, text: string][]): void {
    // A number input also accepts texts such as `80.0`.
    onChange(Object.fromEntries(values.map(([field, text]) => [field, text && String(Number(text))])));
    setTyped({});
  }

  return (
    <form class="card" aria-label={t.assumptions} onSubmit={(event) => { event.preventDefault(); apply(Object.entries(typed)); }}>
      <CardHeader title={t.assumptions}>
        {forecast && canReadDocuments(session) && <a href={routeTo(['configuration', 'queues', forecast.queue])}>{t.queueSettings}</a>}
      </CardHeader>
      <p class="muted">{t.assumptionsHelp}</p>
      <div class="filters">
        {fields.map((field) => (
          <Field key={field} label={assumptionLabels[field]} help={`${t.inUse} ${used[field] === undefined ? '–' : formatNumber(used[field])}`}>
            {(attributes) => (
              <input {...attributes} type="number" min={WHAT_IF_RANGES[field][0]} max={WHAT_IF_RANGES[field][1]} value={typed[field] ?? whatIf[field] ?? ''}
                onInput={(event) => setTyped({ ...typed, [field]: event.currentTarget.value })} />
            )}
          </Field>
        ))}
      </div>
      <div class="buttons">
        <Button type="submit" variant="primary">{t.recalculate}</Button>
        <Button onClick={() => apply(WHAT_IF_FIELDS.map((field) => [field, '']))}>{t.reset}</Button>
      </div>
    </form>
  );
}

function meanHandleSeconds({ intervals }: Forecast): number | undefined {
  const calls = intervals.reduce((sum, row) => sum + row.calls, 0);
  return calls ? Math.round(intervals.reduce((sum, row) => sum + row.calls * row.aht_seconds, 0) / calls) : undefined;
}
