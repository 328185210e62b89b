// The reports section: one tab for each report, under `#reports/TAB?FILTERS`.
import type { ComponentType, VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { can, hasScope } from '../api/client.ts';
import { hasAgentAssist } from '../api/cluster-version.ts';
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
import { reportTitles, t, tabPurposes, tabTitles } from './messages.ts';
import { Performance } from './performance.tsx';
import { PRESETS, isPreset } from './report-settings.ts';
import { SavedReports, saveReport } from './saved-reports.tsx';
import { canSchedule, scheduleReport } from './schedule-dialog.tsx';
import { ScheduledReports } from './scheduled-reports.tsx';
import { CategoryReport, UnmatchedSpeechReport } from './speech-reports.tsx';
import { SuggestionReport } from './suggestion-report.tsx';

type Tab = keyof typeof PAGES;

/** The presets of the performance report have addresses of their own, and share its tab. */
const PAGES = {
  performance: Performance, agents: AgentActivityReport, counts: Counts, categories: CategoryReport, 'unmatched-speech': UnmatchedSpeechReport, 'call-quality': CallQuality,
  suggestions: SuggestionReport, saved: SavedReports, scheduled: ScheduledReports,
} satisfies Record<string, ComponentType>;

/** The reports that include the demo's generated calls. */
const DEMO_TABS: Tab[] = ['performance', 'agents'];

const hasFilters = (tab: string): tab is keyof typeof DEFAULT_PERIODS => Object.hasOwn(DEFAULT_PERIODS, tab);

export default function ReportsPage(): VNode {
  const [{ session, refreshSession }, { path, query }] = [useApp(), useRoute()];
  // The filters offer the queues in the session, which does not have those that were added since its last renewal.
  useEffect(() => void refreshSession().catch(() => undefined), [refreshSession]);
  const isAllowed: Partial<Record<Tab, boolean>> = {
    performance: can(session, 'History/GetPerformanceReport'),
    counts: can(session, 'Admin/GetTallies'),
    categories: can(session, 'Transcripts/GetCategoryReport'),
    'unmatched-speech': can(session, 'Transcripts/GetUnmatchedSpeechReport'),
    'call-quality': can(session, 'History/GetCallQualityReport'),
    suggestions: hasAgentAssist(session) && can(session, 'AssistReports/GetSuggestionReport'),
    // Scheduled reports cover the whole tenant or a whole business unit, so supervisors of teams may not see them.
    scheduled: can(session, 'Admin/ListReports') && !isTeamSupervisor(session),
  };
  const tabs = (Object.keys(PAGES) as Tab[]).filter((name) => isAllowed[name] ?? true);
  const preset = isPreset(path[1]) ? path[1] : undefined;
  const tab = tabs.find((name) => name === (preset ? 'performance' : path[1]));
  const report = tab && (preset ?? tab);
  const Page = tab && PAGES[tab];

  // The period and the channel that the user has chosen apply to the other reports too.
  const period = Object.fromEntries([...query].filter(([key]) => ['period', 'from', 'to'].includes(key)));
  const hrefOf = (name: string): string => (
    routeTo(['reports', name], hasFilters(name) ? { ...period, ...CHANNEL_TABS.includes(name) && { channel: query.get('channel') ?? '' } } : {}));
  return (
    <div class="page">
      <div class="page-header reports-header">
        {/* The pages that edit scheduled reports have their own main heading. */}
        {tab === 'scheduled' && canChange(session, 'Report') ? <b>{t.reports}</b> : <h1>{t.reports}</h1>}
        {report && canSchedule(session, report) && <Button icon="clock" onClick={() => scheduleReport(session, { name: '', report, query: String(query) })}>{t.schedule}</Button>}
        {report && hasFilters(report) && hasScope(session, 'history') && (
          <Button icon="plus" onClick={() => saveReport(session, report, { ...(!query.has('from') && { period: DEFAULT_PERIODS[report] }), ...Object.fromEntries(query) })}>
            {t.saveReport}
          </Button>
        )}
      </div>
      <nav class="tabs" aria-label={t.reports}>
        {tabs.map((name) => <a key={name} href={hrefOf(name)} aria-current={name === tab ? 'page' : undefined}>{tabTitles[name]}</a>)}
      </nav>
      {report && hasFilters(report) && (
        <div class="reports-intro">
          {preset && (
            <nav class="reports-presets" aria-label={t.presets}>
              {PRESETS.map((name) => <a key={name} href={hrefOf(name)} aria-current={name === preset ? 'true' : undefined}>{reportTitles[name]}</a>)}
            </nav>
          )}
          <p class="muted">{tabPurposes[report]}</p>
        </div>
      )}
      {tab && DEMO_TABS.includes(tab) && <DemoNotice />}
      {Page ? <Page /> : <DefaultTab tab={tabs[0] ?? 'saved'} />}
    </div>
  );
}

/** Opens the first report that the user may see. */
function DefaultTab({ tab }: { tab: Tab }): VNode {
  useEffect(() => replaceRoute(routeTo(['reports', tab])), [tab]);
  return <p class="muted" role="status">{common.loading}</p>;
}
