// The tiles with a report's totals. A label opens its definition, and a value its calls.
import type { VNode } from 'preact';
import { Button } from '../ui/button.tsx';
import { Dialog, showDialog } from '../ui/dialog.tsx';
import { common } from '../ui/messages.ts';
import { formatValue, type NumberColumn } from './columns.ts';
import { t } from './messages.ts';
import { metricTitles } from './metric-labels.ts';
import { FigureValue } from './report-table.tsx';

interface HeadlinesProps<Row> {
  columns: readonly NumberColumn<Row>[];
  total: Row | undefined;
  /** The total of the previous period, if that had calls. */
  previous: Row | undefined;
  previousTitle?: string;
  /** The dates of that period. */
  previousHint?: string;
}

export function Headlines<Row>({ columns, total, previous, previousTitle = t.previousPeriod, previousHint }: HeadlinesProps<Row>): VNode {
  return (
    <dl class="reports-headlines">
      {columns.map((column) => {
        const { title, definition, format, value } = column;
        const goal = total && column.goal?.(total);
        return (
          <div key={title} class="card">
            <dt><Button variant="plain" title={definition} aria-haspopup="dialog" onClick={() => showDefinition(column)}>{title}</Button></dt>
            <dd class="reports-headline">
              {total ? <FigureValue column={column} row={total} /> : formatValue(format, undefined)}
              {goal !== undefined && <small>{metricTitles.goal} {formatValue(format, goal)}</small>}
            </dd>
            {previous && <dd class="muted" title={previousHint}>{previousTitle}: {formatValue(format, value(previous))}</dd>}
          </div>
        );
      })}
    </dl>
  );
}

function showDefinition({ title, definition }: { title: string, definition?: string }): Promise<unknown> {
  return showDialog((close) => (
    <Dialog title={title} onClose={() => close()}>
      <div class="stack"><p>{definition}</p><footer><Button onClick={() => close()}>{common.close}</Button></footer></div>
    </Dialog>
  ));
}
