// The Campaigns section: the list at `#campaigns`, the do-not-call list, possible SMS opt-outs, and each campaign at `#campaigns/NAME/TAB`.
import type { VNode } from 'preact';
import { NEW_SEGMENT } from '../admin/document-form.tsx';
import { can } from '../api/client.ts';
import { canChange } from '../config/permissions.ts';
import { useApp } from '../shell/app-context.ts';
import { sectionTitles } from '../shell/messages.ts';
import { navigate, routeTo, useRoute } from '../shell/router.ts';
import { t as sms } from '../sms/messages.ts';
import { ReviewList } from '../sms/review-list.tsx';
import { Button } from '../ui/button.tsx';
import { CampaignDetails } from './campaign-details.tsx';
import { CampaignForm } from './campaign-form.tsx';
import { CampaignList } from './campaign-list.tsx';
import { DoNotCallList } from './do-not-call-list.tsx';
import { t } from './messages.ts';

/** The route segment of the do-not-call list. It is not a valid name of a campaign. */
const DO_NOT_CALL_SEGMENT = '~do-not-call';
const REVIEW_SEGMENT = '~possible-opt-outs';

export default function CampaignsPage(): VNode {
  const [{ session }, { path: [, name = '', tab = ''], query }] = [useApp(), useRoute()];
  const [canConfigure, canSeeDoNotCall] = [canChange(session, 'Campaign'), can(session, 'Campaigns/ListDoNotCall')];
  if (canConfigure && name === NEW_SEGMENT) return <CampaignForm key={`${name}?${query}`} name={undefined} copyOf={query.get('copy') ?? undefined} />;
  if (canConfigure && tab === 'settings') return <CampaignForm key={name} name={name} />;
  if (name && !name.startsWith('~')) return <CampaignDetails key={name} name={name} tab={tab} />;
  const showsDoNotCall = canSeeDoNotCall && name === DO_NOT_CALL_SEGMENT;
  const canSeeReview = session.has_sms_provider && can(session, 'Sms/ListSms') && canSeeDoNotCall && session.supervised_teams.length === 0;
  const showsReview = canSeeReview && name === REVIEW_SEGMENT;
  const showsCampaigns = !showsDoNotCall && !showsReview;
  return (
    <div class="page">
      <div class="page-header">
        <h1>{showsDoNotCall ? t.doNotCallList : showsReview ? sms.reviewList : sectionTitles.campaigns}</h1>
        {canConfigure && showsCampaigns && <Button icon="plus" variant="primary" onClick={() => navigate(routeTo(['campaigns', NEW_SEGMENT]))}>{t.addCampaign}</Button>}
        {canSeeDoNotCall && (
          <nav class="tabs" aria-label={sectionTitles.campaigns}>
            <a href={routeTo(['campaigns'])} aria-current={showsCampaigns ? 'page' : undefined}>{t.allCampaigns}</a>
            <a href={routeTo(['campaigns', DO_NOT_CALL_SEGMENT])} aria-current={showsDoNotCall ? 'page' : undefined}>{t.doNotCallList}</a>
            {canSeeReview && <a href={routeTo(['campaigns', REVIEW_SEGMENT])} aria-current={showsReview ? 'page' : undefined}>{sms.reviewList}</a>}
          </nav>
        )}
      </div>
      {showsDoNotCall && <DoNotCallList />}
      {showsReview && <ReviewList />}
      {showsCampaigns && <CampaignList />}
    </div>
  );
}
