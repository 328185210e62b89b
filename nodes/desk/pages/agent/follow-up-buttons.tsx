// The buttons that schedule a callback and open the SMS conversation, during a call and after it.
import type { VNode } from 'preact';
import { can, decimalCallId } from '../api/client.ts';
import { showCallbackDialog } from '../campaigns/callback-dialog.tsx';
import { useApp } from '../shell/app-context.ts';
import { showConversationDialog } from '../sms/conversation.tsx';
import { canSendSmsTo } from '../sms/recipients.ts';
import { Button } from '../ui/button.tsx';
import type { Customer } from './call-details.ts';
import { campaignTexts } from './campaign-messages.ts';

export function FollowUpButtons({ callId, party, customer: { number, campaign, variables } }: { callId: string, party: string, customer: Customer }): VNode | null {
  const { session } = useApp();
  const [canCallBack, canSendSms] = [campaign !== '' && can(session, 'Campaigns/ScheduleCampaignCallback'), canSendSmsTo(session, number)];
  if (!canCallBack && !canSendSms) return null;
  function scheduleCallback(): void {
    const { name, title, zone } = session;
    void showCallbackDialog({ party, target: { name: campaign, call_id: decimalCallId(callId) }, zone, reserveFor: { self: [name, title || name] } });
  }
  return (
    <div class="buttons">
      {canCallBack && <Button icon="clock" onClick={scheduleCallback}>{campaignTexts.scheduleCallback}</Button>}
      {canSendSms && <Button icon="talk" onClick={() => showConversationDialog(session, { number, callId, variables })}>SMS</Button>}
    </div>
  );
}
