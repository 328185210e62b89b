// The list of a tenant's flows, including those that exist only as drafts.
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { FlowDraftInfo } from '../api/types.ts';
import { deleteDocuments, useDocuments } from '../config/documents.ts';
import { confirmTitle } from '../config/duplicates.ts';
import { nameFromTitle } from '../config/identifiers.ts';
import { kindLabel } from '../config/labels.ts';
import { describeError } from '../config/server-errors.ts';
import { useHasUnits } from '../config/unit-field.tsx';
import { asList, asMapping, asText, type ConfigDocument } from '../config/values.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, searchRows, type Column } from '../ui/data-table.tsx';
import { confirmAction, showForm } from '../ui/dialog.tsx';
import { QueryResult, showError, withErrorToast } from '../ui/errors.tsx';
import { TextField } from '../ui/field.tsx';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { discardDraft, listDrafts, loadFlow } from './draft-api.ts';
import { t as drafts } from './draft-messages.ts';
import { FlowDraft } from './flow-draft.ts';
import { openNewFlow } from './flow-page.tsx';
import { copyFlow } from './flow-templates.ts';
import { t } from './messages.ts';
import { NewFlowDialog, TITLE_CHARS_MAX } from './new-flow-dialog.tsx';

const LISTED_NUMBERS_MAX = 5;

interface Row {
  name: string;
  title: string;
  live: ConfigDocument | undefined;
  draft: FlowDraftInfo | undefined;
}

async function deleteFlow({ name, title, live, draft }: Row): Promise<void> {
  const text = live ? `${t.deleteFlowHelp} ${draft ? t.deletesDraft : ''}` : drafts.discardNewHelp;
  if (!await confirmAction({ title: t.deleteFlow(title), text, action: common.delete, danger: true })) return;
  const [error] = live ? (await deleteDocuments('Flow', [name])).errors : [];
  if (error) showError(`${error.document}: ${describeError(error)}`);
  else if (draft && !await discardDraft(draft)) showError(drafts.savedMeanwhile);
}

/** Copies what the editor would show, which includes the unpublished changes. */
async function copy(source: Row, isTaken: (name: string) => boolean): Promise<void> {
  const fields = [{ name: 'title', label: t.name, value: t.copyOf(source.title).slice(0, TITLE_CHARS_MAX), max: TITLE_CHARS_MAX }];
  const title = (await showForm({ title: t.copyFlow, text: t.copyFlowHelp, action: t.copy, fields }))?.['title']?.trim();
  if (!title || !await confirmTitle({ kind: 'Flow', name: '', title })) return;
  const { origins, changes, stored: { live } } = new FlowDraft(await loadFlow(source.name), []);
  const newHours = [...changes].flatMap(([key, document]) => document.kind === 'Schedule' && !live.has(key) ? [document] : []);
  openNewFlow([...copyFlow(source.name, origins, nameFromTitle(title, 'flow', isTaken), title), ...newHours]);
}

export function FlowList(): VNode {
  const flows = useDocuments('Flow');
  const saved = useQuery(listDrafts, []);
  const numbers = useDocuments('Number').data;
  const [search, setSearch] = useState('');
  const [isAdding, setAdding] = useState(false);
  const numbersByFlow = useMemo(() => Map.groupBy(numbers?.documents ?? [], (number) => asText(asMapping(number['route'])['flow'])), [numbers]);
  const rows = useMemo(() => {
    const [liveByName, draftByName] = [new Map(flows.data?.documents.map((flow) => [flow.name, flow])), new Map(saved.data?.map((draft) => [draft.flow, draft]))];
    return [...new Set([...liveByName.keys(), ...draftByName.keys()])].map((name): Row => {
      const [live, draft] = [liveByName.get(name), draftByName.get(name)];
      return { name, live, draft, title: (live ? live.title : draft?.title) || name };
    });
  }, [flows.data, saved.data]);
  const isTaken = (name: string): boolean => rows.some((row) => row.name === name);
  const statusOf = ({ live, draft }: Row): string => !draft ? drafts.published : live ? drafts.unpublished : drafts.neverPublished;
  const [names, hasUnits] = [useNames(), useHasUnits()];
  const columns: Column<Row>[] = [
    { title: t.name, value: ({ name, title }) => `${title} ${name}`, render: ({ name, title }) => <a href={routeTo(['ivr', name])}>{title}</a> },
    { title: t.phoneNumbers, value: ({ name }) => numbersByFlow.get(name)?.map((number, index) => index < LISTED_NUMBERS_MAX ? number.name : '…').slice(0, LISTED_NUMBERS_MAX + 1).join(', ') ?? '' },
    { title: t.steps, numeric: true, value: ({ live }) => live ? asList(live['steps']).length : '' },
    ...hasUnits ? [{ title: kindLabel('Unit'), value: ({ live }: Row) => names.of('Unit', asText(live?.['unit'])) }] : [],
    { title: drafts.status, value: statusOf, render: (row) => <span class={row.draft ? 'badge warning' : 'badge success'}>{statusOf(row)}</span> },
  ];
  const actions = (row: Row): VNode => (
    <>
      <Button icon="copy" variant="plain" label={`${t.copy}: ${row.title}`} onClick={() => withErrorToast(() => copy(row, isTaken))} />
      <Button icon="trash" variant="plain" label={`${common.delete}: ${row.title}`} onClick={() => withErrorToast(() => deleteFlow(row)).then(saved.reload)} />
    </>
  );
  return (
    <div class="page">
      <header class="page-header">
        <h1>{t.flows}</h1>
        <a class="button" href={routeTo(['configuration', 'prompts'])}>{t.prompts}</a>
        <Button icon="plus" variant="primary" disabled={!flows.data || !saved.data} onClick={() => setAdding(true)}>{t.addFlow}</Button>
      </header>
      <section class="card ivr-list" aria-label={t.flows}>
        <div class="filters">
          <TextField label={common.search} type="search" value={search} onChange={setSearch} />
        </div>
        <QueryResult<unknown> query={flows.data ? saved : flows}>
          {() => (
            <DataTable label={t.flows} rows={searchRows(rows, columns, search)} rowKey={(row) => row.name} columns={columns} initialSort={{ column: 0 }}
              emptyText={rows.length ? common.noMatches : t.noFlows} actions={actions} />
          )}
        </QueryResult>
      </section>
      {isAdding && <NewFlowDialog isTaken={isTaken} onCreate={openNewFlow} onClose={() => setAdding(false)} />}
    </div>
  );
}
