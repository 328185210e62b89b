// Loads and stores saved reports. The server has them, except until the cluster's upgrade is finished, when each browser keeps its own.
import { ApiError, rpc } from '../api/client.ts';
import { storesUserSettings } from '../api/cluster-version.ts';
import type { SavedReport, Session } from '../api/types.ts';
import { t } from './saved-report-messages.ts';

export type NewReport = Pick<SavedReport, 'name' | 'report' | 'query' | 'shared'>;

export interface StoredReport extends NewReport, Pick<SavedReport, 'owner' | 'owner_title'> {
  isInBrowser?: boolean;
}

/** The format in which browsers store a report. */
interface BrowserReport {
  name: string;
  tab: string;
  filters: Record<string, string>;
}

export const NAME_LENGTH_MAX = 80;

const storageKey = (session: Session): string => `saved-reports ${session.name}@${session.tenant}`;

/** Returns the user's own and the shared reports. It first moves those in this browser to the server. */
export async function listReports(session: Session): Promise<StoredReport[]> {
  if (!storesUserSettings(session)) return browserReports(session);
  const { reports } = await rpc('Preferences/ListSavedReports');
  const inBrowser = browserReports(session);
  if (!inBrowser.length) return reports;

  const own: NewReport[] = reports.filter((report) => report.owner === session.name);
  for (const report of inBrowser) await moveToServer(session, report, own);
  return [...(await rpc('Preferences/ListSavedReports')).reports, ...browserReports(session)];
}

export async function storeReport(session: Session, { name, report, query, shared }: NewReport): Promise<void> {
  if (storesUserSettings(session)) await rpc('Preferences/SaveReport', { name, report, query, shared });
  else writeToBrowser(session, name, { name, tab: report, filters: Object.fromEntries(new URLSearchParams(query)) });
}

export async function deleteReport(session: Session, { name, owner, isInBrowser }: StoredReport): Promise<void> {
  if (isInBrowser) writeToBrowser(session, name);
  else await rpc('Preferences/DeleteSavedReport', { name, owner });
}

/** Another browser may have saved a different report under the same name, so this one gets a number. One that the server refuses stays here. */
async function moveToServer(session: Session, report: StoredReport, own: NewReport[]): Promise<void> {
  const isDifferent = (other: NewReport): boolean => other.report !== report.report || other.query !== report.query;
  let { name } = report;
  for (let number = 2; own.some((other) => other.name === name && isDifferent(other)); number++) name = `${report.name.slice(0, NAME_LENGTH_MAX - 6)} (${number})`;

  try {
    if (!own.some((other) => other.name === name)) await storeReport(session, { ...report, name });
    own.push({ ...report, name });
    writeToBrowser(session, report.name);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
  }
}

function browserReports(session: Session): StoredReport[] {
  return readFromBrowser(session).map(({ name, tab, filters }) => (
    { name, report: tab, query: String(new URLSearchParams(filters)), shared: false, owner: session.name, owner_title: session.title, isInBrowser: true }));
}

function readFromBrowser(session: Session): BrowserReport[] {
  try {
    const stored: Partial<BrowserReport>[] = JSON.parse(localStorage.getItem(storageKey(session)) ?? '[]');
    return stored.filter((report): report is BrowserReport => typeof report.name === 'string' && typeof report.tab === 'string' && Boolean(report.filters));
  } catch {
    return [];
  }
}

/** Replaces or deletes the report with a name. It reads the list again, because another tab may have changed it. */
function writeToBrowser(session: Session, name: string, report?: BrowserReport): void {
  const reports = [...readFromBrowser(session).filter((other) => other.name !== name), ...report ? [report] : []];
  try {
    if (reports.length) localStorage.setItem(storageKey(session), JSON.stringify(reports));
    else localStorage.removeItem(storageKey(session));
  } catch {
    throw new ApiError('ResourceExhausted', t.storageFull);
  }
}
