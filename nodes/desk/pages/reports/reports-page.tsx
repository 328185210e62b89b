// The reports section: one tab for each report, under `#reports/TAB?FILTERS`.
import type { ComponentType, VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { ApiError, can, hasScope, rpc } from '../api/client.ts';
import { canChange } from '../config/permissions.ts';
import { DemoNotice } from '../contacts/demo-notice.tsx';
import { useApp } from '../shell/app-context.ts';
import { replaceRoute, routeTo, useRoute } from '../shell/router.ts';
import { isTeamSupervisor } from '../supervisor/permissions.ts';
import { Button } from '../ui/button.tsx';
import { common } from '../ui/messages.ts';
import { AgentActivityReport } from './agent-activity.tsx';
import { CallQuality } from './call-quality.tsx';
import { Counts } from './counts.tsx';
import { CHANNEL_TABS, DEFAULT_PERIODS } from './filters.tsx';
import { HeatMap } from './heat-map.tsx';
import { t, tabPurposes, tabTitles } from './messages.ts';
import { Overview } from './overview.tsx';
import { Performance } from './performance.tsx';
import { SavedReports, saveReport } from './saved-reports.tsx';
import { ScheduledReports } from './scheduled-reports.tsx';
import { CategoryReport, UnmatchedSpeechReport } from './speech-reports.tsx';
import { StatisticsReport } from './statistics.tsx';

type Tab = keyof typeof tabTitles;

const PAGES: Record<Tab, ComponentType> = {
  performance: Performance, overview: Overview, statistics: StatisticsReport, 'heat-map': HeatMap, agents: AgentActivityReport, counts: Counts,
  categories: CategoryReport, 'unmatched-speech': UnmatchedSpeechReport, 'call-quality': CallQuality, saved: SavedReports, scheduled: ScheduledReports,
};

/** The reports that include the demo's generated calls. */
const DEMO_TABS: Tab[] = ['performance', 'overview', 'statistics', 'heat-map', 'agents'];

const hasFilters = (tab: string): tab is keyof typeof DEFAULT_PERIODS => Object.hasOwn(DEFAULT_PERIODS, tab);

export default function ReportsPage(): VNode {
  const [{ session, refreshSession }, { path, query }] = [useApp(), useRoute()];
  // The filters offer the queues in the session, which does not have those that were added since its last renewal.
  useEffect(() => void refreshSession().catch(() => undefined), [refreshSession]);
  const isAllowed: Partial<Record<Tab, boolean>> = {
    performance: can(session, 'History/GetPerformanceReport'),
    overview: can(session, 'History/GetContactReport'),
    statistics: can(session, 'Admin/GetStats'),
    'heat-map': can(session, 'History/GetContactReport'),
    counts: can(session, 'Admin/GetTallies'),
    categories: can(session, 'Transcripts/GetCategoryReport'),
    'unmatched-speech': can(session, 'Transcripts/GetUnmatchedSpeechReport'),
    'call-quality': can(session, 'History/GetCallQualityReport'),
    // Scheduled reports cover the whole tenant or a whole business unit, so supervisors of teams may not see them.
    scheduled: can(session, 'Admin/ListReports') && !isTeamSupervisor(session),
  };
  const tabs = (Object.keys(PAGES) as Tab[]).filter((name) => isAllowed[name] ?? true);
  const tab = tabs.find((name) => name === path[1]);
  const Page = tab ? PAGES[tab] : DefaultTab;
  // The period and the channel that the user has chosen apply to the other reports too.
  const period = Object.fromEntries([...query].filter(([key]) => ['period', 'from', 'to'].includes(key)));
  const filtersOf = (name: Tab): Record<string, string> => (hasFilters(name) ? { ...period, ...CHANNEL_TABS.includes(name) && { channel: query.get('channel') ?? '' } } : {});
  return (
    <div class="page">
      <div class="page-header reports-header">
        {/* The pages that edit scheduled reports have their own main heading. */}
        {tab === 'scheduled' && canChange(session, 'Report') ? <b>{t.reports}</b> : <h1>{t.reports}</h1>}
        {tab && hasFilters(tab) && hasScope(session, 'history') && (
          <Button icon="plus" onClick={() => saveReport(session, tab, { ...(!query.has('from') && { period: DEFAULT_PERIODS[tab] }), ...Object.fromEntries(query) })}>
            {t.saveReport}
          </Button>
        )}
      </div>
      <nav class="tabs reports-tabs" aria-label={t.reports}>
        {tabs.map((name) => <a key={name} href={routeTo(['reports', name], filtersOf(name))} aria-current={name === tab ? 'page' : undefined}>{tabTitles[name]}</a>)}
      </nav>
      {tab && hasFilters(tab) && <p class="muted">{tabPurposes[tab]}</p>}
      {tab && DEMO_TABS.includes(tab) && <DemoNotice />}
      <Page />
    </div>
  );
}

/** Opens the first report that works. Performance needs cluster version 15 and a history database, Overview the database, and Statistics neither. */
function DefaultTab(): VNode {
  const isAuditor = !can(useApp().session, 'Admin/GetStats');
  useEffect(() => {
    let isShown = true;
    const works = (request: Promise<unknown>): Promise<boolean> => request.then(() => true, (error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
      return false;
    });
    async function findTab(): Promise<Tab> {
      if (isAuditor) return 'agents';
      if (await works(rpc('History/GetPerformanceReport', { page_size: 1 }))) return 'performance';
      return await works(rpc('History/GetContactReport', { page_size: 1 })) ? 'overview' : 'statistics';
    }
    void findTab().then((tab) => isShown && replaceRoute(routeTo(['reports', tab])));
    return () => { isShown = false; };
  }, [isAuditor]);
  return <p class="muted" role="status">{common.loading}</p>;
}
