// The Campaigns section: the list at `#campaigns`, the do-not-call list, and each campaign at `#campaigns/NAME/TAB`.
import type { VNode } from 'preact';
import { NEW_SEGMENT } from '../admin/document-form.tsx';
import { can } from '../api/client.ts';
import { useApp } from '../shell/app-context.ts';
import { sectionTitles } from '../shell/messages.ts';
import { navigate, routeTo, useRoute } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { CampaignDetails } from './campaign-details.tsx';
import { CampaignForm } from './campaign-form.tsx';
import { CampaignList } from './campaign-list.tsx';
import { DoNotCallList } from './do-not-call-list.tsx';
import { t } from './messages.ts';

/** The route segment of the do-not-call list. It is not a valid name of a campaign. */
const DO_NOT_CALL_SEGMENT = '~do-not-call';

export default function CampaignsPage(): VNode {
  const [{ session }, { path: [, name = '', tab = ''], query }] = [useApp(), useRoute()];
  const [canConfigure, canSeeDoNotCall] = [can(session, 'Admin/Apply'), can(session, 'Campaigns/ListDoNotCall')];
  if (canConfigure && name === NEW_SEGMENT) return <CampaignForm key={`${name}?${query}`} name={undefined} copyOf={query.get('copy') ?? undefined} />;
  if (canConfigure && tab === 'settings') return <CampaignForm key={name} name={name} />;
  if (name && !name.startsWith('~')) return <CampaignDetails key={name} name={name} tab={tab} />;
  const showsDoNotCall = canSeeDoNotCall && name === DO_NOT_CALL_SEGMENT;
  return (
    <div class="page">
      <div class="page-header">
        <h1>{showsDoNotCall ? t.doNotCallList : sectionTitles.campaigns}</h1>
        {canConfigure && !showsDoNotCall && <Button icon="plus" variant="primary" onClick={() => navigate(routeTo(['campaigns', NEW_SEGMENT]))}>{t.addCampaign}</Button>}
        {canSeeDoNotCall && (
          <nav class="tabs" aria-label={sectionTitles.campaigns}>
            <a href={routeTo(['campaigns'])} aria-current={showsDoNotCall ? undefined : 'page'}>{t.allCampaigns}</a>
            <a href={routeTo(['campaigns', DO_NOT_CALL_SEGMENT])} aria-current={showsDoNotCall ? 'page' : undefined}>{t.doNotCallList}</a>
          </nav>
        )}
      </div>
      {showsDoNotCall ? <DoNotCallList /> : <CampaignList />}
    </div>
  );
}
