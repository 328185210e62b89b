// The table of all campaigns, with their progress and calls in progress.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import type { CampaignInfo } from '../api/types.ts';
import { valueLabel } from '../config/labels.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { CampaignBadge, CampaignControls, CampaignProgress, CampaignResult, LIVE_REFRESH_MS } from './campaign-state.tsx';
import { campaignStates, t } from './messages.ts';

export function CampaignList(): VNode {
  const [{ session }, names] = [useApp(), useNames()];
  const query = useQuery(() => rpc('Campaigns/ListCampaigns'), []);
  useRefresh(query, LIVE_REFRESH_MS);
  const columns: Column<CampaignInfo>[] = [
    { title: t.campaign, value: ({ name }) => names.of('Campaign', name), render: ({ name }) => <a href={routeTo(['campaigns', name])}>{names.of('Campaign', name)}</a> },
    { title: common.status, value: ({ state }) => labelOf(campaignStates, state), render: (campaign) => <><CampaignBadge campaign={campaign} /> {campaign.pause_reason}</> },
    { title: t.mode, value: ({ mode }) => valueLabel('mode', mode) },
    { title: common.queue, value: ({ queue }) => names.queue(queue) },
    { title: t.progress, value: ({ contacts, contacts_done: done }) => contacts && done / contacts, render: (campaign) => <CampaignProgress campaign={campaign} /> },
    { title: t.ringing, value: ({ activity }) => activity?.calls_ringing ?? '–', numeric: true },
    { title: t.connected, value: ({ activity }) => activity?.calls_connected ?? '–', numeric: true },
  ];
  const actions = can(session, 'Campaigns/StartCampaign') ? (campaign: CampaignInfo) => <CampaignControls campaign={campaign} onChanged={query.reload} /> : undefined;
  return (
    <section class="card campaigns-table">
      <CampaignResult query={query}>
        {({ campaigns }) => campaigns.length
          ? <DataTable label={t.allCampaigns} rows={campaigns} rowKey={({ name }) => name} columns={columns} actions={actions} />
          : <p class="muted">{t.noCampaigns}</p>}
      </CampaignResult>
    </section>
  );
}
