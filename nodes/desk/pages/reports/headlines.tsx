// The tiles with a report's totals. A label opens its definition, and a value its calls.
import type { VNode } from 'preact';
import { Button } from '../ui/button.tsx';
import { Dialog, showDialog } from '../ui/dialog.tsx';
import { common } from '../ui/messages.ts';
import { formatValue, type NumberColumn } from './columns.ts';
import { linkOf } from './contact-links.ts';
import { t } from './messages.ts';

interface HeadlinesProps<Row> {
  columns: readonly NumberColumn<Row>[];
  total: Row | undefined;
  /** The total of the previous period, if that had calls. */
  previous: Row | undefined;
}

export function Headlines<Row>({ columns, total, previous }: HeadlinesProps<Row>): VNode {
  return (
    <dl class="reports-headlines">
      {columns.map((column) => {
        const { title, definition, format, value } = column;
        const [text, link] = [formatValue(format, total && value(total)), total && linkOf(column, total)];
        return (
          <div key={title} class="card">
            <dt><Button variant="plain" title={definition} aria-haspopup="dialog" onClick={() => showDefinition(column)}>{title}</Button></dt>
            <dd class="reports-headline">{link ? <a {...link}>{text}</a> : text}</dd>
            {previous && <dd class="muted">{t.previousPeriod}: {formatValue(format, value(previous))}</dd>}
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
