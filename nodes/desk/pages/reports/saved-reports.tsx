// Saved reports: named sets of filters. The browser stores them separately for each user.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Session } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { formatDate, isDate } from '../ui/days.ts';
import { confirmAction, showForm } from '../ui/dialog.tsx';
import { showError, showToast } from '../ui/errors.tsx';
import { common } from '../ui/messages.ts';
import { groupTitles, presetTitles, t, tabTitles } from './messages.ts';

interface SavedReport {
  name: string;
  tab: string;
  /** The query of the report's URL. A preset period stays relative to the day on which the report is opened. */
  filters: Record<string, string>;
}

const NAME_LENGTH_MAX = 80;

const storageKey = (session: Session): string => `saved-reports ${session.name}@${session.tenant}`;

function readReports(session: Session): SavedReport[] {
  try {
    const stored: Partial<SavedReport>[] = JSON.parse(localStorage.getItem(storageKey(session)) ?? '[]');
    return stored.filter((report): report is SavedReport => typeof report.name === 'string' && typeof report.tab === 'string' && Boolean(report.filters));
  } catch {
    return [];
  }
}

/** Replaces or deletes the report with a name. It reads the list again, because another tab may have changed it. */
function writeReport(session: Session, name: string, report?: SavedReport): boolean {
  const others = readReports(session).filter((other) => other.name !== name);
  try {
    localStorage.setItem(storageKey(session), JSON.stringify(report ? [...others, report] : others));
    return true;
  } catch {
    showError(t.storageFull);
    return false;
  }
}

/** Asks for a name, and saves a report under it. */
export async function saveReport(session: Session, tab: string, filters: Record<string, string>): Promise<void> {
  const fields = [{ name: 'name', label: groupTitles.name, max: NAME_LENGTH_MAX }];
  const answer = await showForm({ title: t.saveReport, action: common.save, text: `${t.period}: ${describePeriod(filters)}. ${t.savedInBrowser}`, fields });
  if (!answer) return;
  const name = answer.name?.trim() || labelOf(tabTitles, tab);
  const exists = readReports(session).some((report) => report.name === name);
  if (exists && !await confirmAction({ title: t.saveReport, text: t.confirmReplace(name), action: t.replace })) return;
  if (writeReport(session, name, { name, tab, filters })) showToast(t.reportSaved(name));
}

function describePeriod({ period = '', from = '', to = '' }: Record<string, string>): string {
  return isDate(from) && isDate(to) ? `${formatDate(from)} – ${formatDate(to)}` : labelOf(presetTitles, period);
}

export function SavedReports(): VNode {
  const { session } = useApp();
  const [reports, setReports] = useState(() => readReports(session));
  async function remove({ name }: SavedReport): Promise<void> {
    if (!await confirmAction({ title: common.delete, text: t.confirmDelete(name), action: common.delete, danger: true })) return;
    writeReport(session, name);
    setReports(readReports(session));
  }
  const columns: Column<SavedReport>[] = [
    { title: groupTitles.name, value: (report) => report.name, render: (report) => <a href={routeTo(['reports', report.tab], report.filters)}>{report.name}</a> },
    { title: t.report, value: (report) => labelOf(tabTitles, report.tab) },
    { title: t.period, value: (report) => describePeriod(report.filters) },
  ];
  return (
    <section class="card" aria-label={t.savedReports}>
      <h2>{t.savedReports}</h2>
      <DataTable label={t.savedReports} columns={columns} rows={reports} rowKey={(report) => report.name} initialSort={{ column: 0 }} emptyText={t.noSavedReports}
        actions={(report) => <Button icon="trash" variant="plain" label={`${common.delete}: ${report.name}`} onClick={() => remove(report)} />} />
      <p class="field-help">{t.savedInBrowser}</p>
    </section>
  );
}
