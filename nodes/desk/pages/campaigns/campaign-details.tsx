// The page of one campaign: its controls, and the tabs with its figures, compliance report, contacts and attempts.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import { valueLabel } from '../config/labels.ts';
import { canChange } from '../config/permissions.ts';
import { useApp } from '../shell/app-context.ts';
import { sectionTitles } from '../shell/messages.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { useNames } from '../ui/names.ts';
import { AttemptTable } from './attempt-table.tsx';
import { CampaignFigures } from './campaign-figures.tsx';
import { CampaignBadge, CampaignControls, CampaignResult, LIVE_REFRESH_MS } from './campaign-state.tsx';
import { ComplianceReport } from './compliance-report.tsx';
import { ContactTable } from './contact-table.tsx';
import { showListImportDialog } from './list-import-dialog.tsx';
import { contactImport } from './list-import.ts';
import { t } from './messages.ts';

export function CampaignDetails({ name, tab }: { name: string, tab: string }): VNode {
  const [{ session }, names] = [useApp(), useNames()];
  const query = useQuery(() => rpc('Campaigns/GetCampaign', { name }), [name]);
  useRefresh(query, LIVE_REFRESH_MS);
  const [importCount, setImportCount] = useState(0);
  async function importContacts(): Promise<void> {
    await showListImportDialog({ title: t.importContacts, help: t.contactFileHelp, list: contactImport(name) });
    setImportCount(importCount + 1);
    query.reload();
  }
  const tabs = Object.entries({
    '': t.overview,
    ...query.data?.mode !== 'sms' && { compliance: t.compliance },
    ...can(session, 'Campaigns/ListCampaignContacts') && { contacts: t.contacts, attempts: t.attempts },
    ...canChange(session, 'Campaign') && { settings: t.settings },
  });
  const current = tabs.some(([id]) => id === tab) ? tab : '';
  return (
    <div class="page">
      <a class="admin-back" href={routeTo(['campaigns'])}><Icon name="left" />{sectionTitles.campaigns}</a>
      <div class="page-header">
        <h1>{names.of('Campaign', name)}</h1>
        {query.data && (
          <>
            <span class="muted">{valueLabel('mode', query.data.mode)}</span>
            <span role="status"><CampaignBadge campaign={query.data} /></span>
            {can(session, 'Campaigns/ImportCampaignContacts') && <Button icon="upload" onClick={importContacts}>{t.importContacts}</Button>}
            <CampaignControls campaign={query.data} onChanged={query.reload} />
          </>
        )}
      </div>
      <nav class="tabs" aria-label={t.campaign}>
        {tabs.map(([id, title]) => <a key={id} href={routeTo(id ? ['campaigns', name, id] : ['campaigns', name])} aria-current={id === current ? 'page' : undefined}>{title}</a>)}
      </nav>
      <CampaignResult query={query}>
        {(campaign) => (
          <>
            {campaign.state === 'paused' && campaign.pause_reason && <p class="warning-box" role="alert">{t.pausedAutomatically} {campaign.pause_reason}</p>}
            {!campaign.contacts && <p class="info-box">{t.noContactsYet}</p>}
            {current === 'contacts' && <ContactTable key={importCount} name={name} />}
            {current === 'attempts' && <AttemptTable name={name} />}
            {current === 'compliance' && <ComplianceReport name={name} />}
            {['', 'settings'].includes(current) && <CampaignFigures campaign={campaign} />}
          </>
        )}
      </CampaignResult>
    </div>
  );
}
