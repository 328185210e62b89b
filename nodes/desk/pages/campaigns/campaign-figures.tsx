// A campaign's calls in progress, and its contact rate, abandonment rate, outcomes and dispositions in a period.
import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import type { CampaignInfo, CampaignReport, CampaignReportCount } from '../api/types.ts';
import { labelOf, locale } from '../i18n.ts';
import { DataTable } from '../ui/data-table.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { formatNumber, formatRoundedDuration } from '../ui/format.ts';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { CampaignProgress } from './campaign-state.tsx';
import { attemptOutcomes, diallingLimits, t } from './messages.ts';
import { PeriodFields, usePeriod } from './period-fields.tsx';

/** A report reads all attempts of its period, so it is refreshed less often than the calls in progress. */
const REPORT_REFRESH_MS = 15_000;

/** One decimal place tells 3.4 % from a cap of 3 %. */
const rate = new Intl.NumberFormat(locale, { style: 'percent', maximumFractionDigits: 1 });

type Figure = [title: string, value: string, definition?: string];

const formatRate = (ratio: number | undefined): string => ratio === undefined ? '–' : rate.format(ratio);
const formatCount = (count: number | undefined): string => count === undefined ? '–' : formatNumber(count);

export function CampaignFigures({ campaign }: { campaign: CampaignInfo }): VNode {
  const { name, activity, mode } = campaign;
  const period = usePeriod();
  const report = useQuery(() => rpc('Campaigns/GetCampaignReport', { name, ...period.request }), [name, period.first, period.last]);
  useRefresh(report, REPORT_REFRESH_MS);
  const calls: Figure[] = [[t.ringing, formatCount(activity?.calls_ringing)], [t.connected, formatCount(activity?.calls_connected)]];
  const agents: Figure[] = [[t.preparing, formatCount(activity?.calls_preparing)], [t.agentsAvailable, formatCount(activity?.agents_available)]];
  return (
    <>
      <section class="card" aria-label={t.now}>
        <h2>{t.now}</h2>
        <CampaignProgress campaign={campaign} />
        <Figures figures={[
          [t.contactsPending, formatNumber(campaign.contacts_pending)], [t.contactsDone, formatNumber(campaign.contacts_done)],
          ...mode === 'sms' ? [] : calls, ...['sms', 'agentless'].includes(mode) ? [] : agents,
        ]} />
        {campaign.state === 'running' && <p class="muted campaigns-dialling">{diallingStatus(campaign)}</p>}
      </section>
      <section class="card" aria-label={t.results}>
        <h2>{t.results}</h2>
        <div class="filters"><PeriodFields period={period} /></div>
        <QueryResult query={report}>
          {(data) => (
            <>
              <Figures figures={[[mode === 'sms' ? t.attempts : t.dialledAttempts, formatNumber(data.attempts)], ...mode === 'sms' ? [] : callFigures(data)]} />
              <div class="campaigns-counts">
                <Counts title={t.outcome} counts={data.outcomes} label={(outcome) => labelOf(attemptOutcomes, outcome)} />
                {data.dispositions.length > 0 && <Counts title={common.disposition} counts={data.dispositions} label={String} />}
              </div>
            </>
          )}
        </QueryResult>
      </section>
    </>
  );
}

/** Explains why a running campaign starts no more calls now. */
function diallingStatus({ activity, contacts_pending, contacts_in_progress }: CampaignInfo): string {
  if (!activity || !contacts_pending) return '';
  if (activity.limited_by) return labelOf(diallingLimits, activity.limited_by);
  return contacts_in_progress ? '' : t.noContactDue;
}

function callFigures({ answered, contact_rate, abandonment_rate, talk_ms }: CampaignReport): Figure[] {
  return [
    [t.contactRate, formatRate(contact_rate), t.contactRateDefinition],
    [t.abandonmentRate, formatRate(abandonment_rate), t.abandonmentRateDefinition],
    [t.averageTalkTime, answered ? formatRoundedDuration(talk_ms / answered) : '–'],
  ];
}

function Figures({ figures }: { figures: Figure[] }): VNode {
  return (
    <dl class="campaigns-figures">
      {figures.map(([title, value, definition]) => <div key={title}><dt>{title}</dt><dd>{value}</dd>{definition && <dd class="muted">{definition}</dd>}</div>)}
    </dl>
  );
}

function Counts({ title, counts, label }: { title: string, counts: CampaignReportCount[], label: (name: string) => string }): VNode {
  const total = counts.reduce((sum, { count }) => sum + count, 0);
  return (
    <div>
      <DataTable label={title} rows={counts} rowKey={({ name }) => name} emptyText={t.noAttempts} columns={[
        { title, value: ({ name }) => label(name) },
        { title: t.attempts, value: ({ count }) => count, render: ({ count }) => formatNumber(count), numeric: true },
        { title: t.share, render: ({ count }) => formatRate(count / total), numeric: true },
      ]} />
    </div>
  );
}
