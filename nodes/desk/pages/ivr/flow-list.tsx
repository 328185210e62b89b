// The list of a tenant's flows.
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { deleteDocuments, useDocuments } from '../config/documents.ts';
import { nameFromTitle } from '../config/identifiers.ts';
import { describeError } from '../config/server-errors.ts';
import { asList, asMapping, asText, type ConfigDocument } from '../config/values.ts';
import { navigate, routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, searchRows, type Column } from '../ui/data-table.tsx';
import { confirmAction, showForm } from '../ui/dialog.tsx';
import { QueryResult, showError, withErrorToast } from '../ui/errors.tsx';
import { TextField } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';

export const TITLE_CHARS_MAX = 100;
const LISTED_NUMBERS_MAX = 5;

async function deleteFlow({ name, title = name }: ConfigDocument): Promise<void> {
  if (!await confirmAction({ title: t.deleteFlow(title), text: t.deleteFlowHelp, action: common.delete, danger: true })) return;
  const [error] = (await withErrorToast(() => deleteDocuments('Flow', [name])))?.errors ?? [];
  if (error) showError(`${error.document}: ${describeError(error)}`);
}

export function FlowList(): VNode {
  const flows = useDocuments('Flow');
  const numbers = useDocuments('Number').data;
  const [search, setSearch] = useState('');
  const numbersByFlow = useMemo(() => Map.groupBy(numbers?.documents ?? [], (number) => asText(asMapping(number['route'])['flow'])), [numbers]);
  const columns: Column<ConfigDocument>[] = [
    { title: t.name, value: ({ name, title }) => `${title ?? ''} ${name}`.trim(), render: ({ name, title }) => <a href={routeTo(['ivr', name])}>{title ?? name}</a> },
    { title: t.phoneNumbers, value: ({ name }) => numbersByFlow.get(name)?.map((number, index) => index < LISTED_NUMBERS_MAX ? number.name : '…').slice(0, LISTED_NUMBERS_MAX + 1).join(', ') ?? '' },
    { title: t.steps, numeric: true, value: (flow) => asList(flow['steps']).length },
  ];
  async function addFlow(): Promise<void> {
    const title = (await showForm({ title: t.addFlow, action: t.add, fields: [{ name: 'title', label: t.name, max: TITLE_CHARS_MAX }] }))?.['title']?.trim();
    const isTaken = (name: string): boolean => Boolean(flows.data?.documents.some((flow) => flow.name === name));
    if (title) navigate(routeTo(['ivr', nameFromTitle(title, 'flow', isTaken)], { new: title }));
  }
  return (
    <div class="page">
      <header class="page-header">
        <h1>{t.flows}</h1>
        <a class="button" href={routeTo(['configuration', 'prompts'])}>{t.prompts}</a>
        <Button icon="plus" variant="primary" disabled={!flows.data} onClick={addFlow}>{t.addFlow}</Button>
      </header>
      <section class="card ivr-list" aria-label={t.flows}>
        <div class="filters">
          <TextField label={common.search} type="search" value={search} onChange={setSearch} />
        </div>
        <QueryResult query={flows}>
          {({ documents }) => (
            <DataTable label={t.flows} rows={searchRows(documents, columns, search)} rowKey={(flow) => flow.name} columns={columns} initialSort={{ column: 0 }}
              emptyText={documents.length ? common.noMatches : t.noFlows}
              actions={(flow) => <Button icon="trash" variant="plain" label={`${common.delete}: ${flow.title ?? flow.name}`} onClick={() => deleteFlow(flow)} />} />
          )}
        </QueryResult>
      </section>
    </div>
  );
}
