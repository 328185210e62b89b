//! Holds the stores of the IVR, voicemail, campaigns, monitoring and alerts, and connects the
//! hooks of the lower layers to them.

use core_types::v1::{Mailbox, RecordingAction, SegmentKind};

use crate::agents::AgentHooks;
use crate::alerts::{AlertStore, HasAlerts};
use crate::call_store::{Call, CallState, ConnectedParty, ReleaseReason};
use crate::calls::{self, CallHooks};
use crate::campaigns::{self, CampaignStore, HasCampaigns};
use crate::commands::CommandReply;
use crate::context::Context;
use crate::ivr::{self, HasIvr, IvrHooks, IvrStore};
use crate::monitoring::{self, HasMonitoring, MonitorStore};
use crate::slab_table::{AgentKey, CallKey, QueueKey};
use crate::state_machine_output::CallOutcome;
use crate::voicemail::{self, HasVoicemail, VoicemailStore};
use crate::{call_legs, call_recording, call_timeline, queues, waiting_calls};

/// The stores of the parts. A part reaches its own store through a trait, such as [`HasVoicemail`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Parts {
    pub(crate) ivr: IvrStore,
    pub(crate) voicemail: VoicemailStore,
    pub(crate) campaigns: CampaignStore,
    pub(crate) monitoring: MonitorStore,
    pub(crate) alerts: AlertStore,
}

impl HasIvr for Parts {
    fn ivr(&self) -> &IvrStore {
        &self.ivr
    }

    fn ivr_mut(&mut self) -> &mut IvrStore {
        &mut self.ivr
    }
}

impl HasVoicemail for Parts {
    fn voicemail(&self) -> &VoicemailStore {
        &self.voicemail
    }

    fn voicemail_mut(&mut self) -> &mut VoicemailStore {
        &mut self.voicemail
    }
}

impl HasCampaigns for Parts {
    fn campaigns(&self) -> &CampaignStore {
        &self.campaigns
    }

    fn campaigns_mut(&mut self) -> &mut CampaignStore {
        &mut self.campaigns
    }
}

impl HasMonitoring for Parts {
    fn monitoring(&self) -> &MonitorStore {
        &self.monitoring
    }

    fn monitoring_mut(&mut self) -> &mut MonitorStore {
        &mut self.monitoring
    }
}

impl HasAlerts for Parts {
    fn alerts_mut(&mut self) -> &mut AlertStore {
        &mut self.alerts
    }
}

impl AgentHooks for Parts {
    fn stop_ringing_agent(
        cx: &mut Context<Self>,
        key: CallKey,
        agent: AgentKey,
        release: ReleaseReason,
    ) {
        stop_ringing_agent(cx, key, agent, release)
    }

    fn settings_queue(cx: &Context<Self>, call: &Call) -> Option<QueueKey> {
        campaigns::settings_queue(cx, call)
    }

    fn monitored_call(cx: &Context<Self>, supervisor: AgentKey) -> Option<CallKey> {
        monitoring::monitored_call(cx, supervisor)
    }
}

impl CallHooks for Parts {
    fn transfer_to_queue(cx: &mut Context<Self>, key: CallKey, queue: QueueKey) -> bool {
        queues::transfer_to_queue(cx, key, queue)
    }

    fn consult_queue(
        cx: &mut Context<Self>,
        key: CallKey,
        agent: AgentKey,
        queue: QueueKey,
    ) -> CommandReply {
        queues::consult_queue(cx, key, agent, queue)
    }

    fn begin_flow(cx: &mut Context<Self>, key: CallKey, flow: &str) {
        ivr::begin_flow(cx, key, flow)
    }

    fn begin_waiting_flow(cx: &mut Context<Self>, key: CallKey) {
        ivr::begin_waiting_flow(cx, key)
    }

    fn return_to_flow(cx: &mut Context<Self>, key: CallKey) {
        ivr::return_to_flow(cx, key)
    }

    fn current_flow_prompt(cx: &Context<Self>, key: CallKey) -> Option<Vec<String>> {
        ivr::current_flow_prompt(cx, key)
    }

    fn begin_voicemail(cx: &mut Context<Self>, key: CallKey, mailbox: &Mailbox) -> bool {
        voicemail::begin_voicemail(cx, key, mailbox)
    }

    fn close_voicemail(cx: &mut Context<Self>, key: CallKey) {
        voicemail::close_voicemail(cx, key)
    }

    fn stop_dialling(cx: &mut Context<Self>, key: CallKey, release: ReleaseReason) {
        campaigns::stop_dialling(cx, key, release)
    }

    fn opt_out_in_flow(cx: &mut Context<Self>, key: CallKey) {
        campaigns::opt_out_in_flow(cx, key)
    }

    fn end_pause_of_previous_agent(cx: &mut Context<Self>, key: CallKey, agent: AgentKey) {
        call_recording::end_pause_of_previous_agent(cx, key, agent)
    }

    fn call_ended(cx: &mut Context<Self>, key: CallKey) -> String {
        let recording_missed_reason = call_recording::close_recording(cx, key);
        campaigns::finish_attempt(cx, key);
        campaigns::await_opt_out_disposition(cx, key);
        recording_missed_reason
    }
}

impl IvrHooks for Parts {
    fn is_in_voicemail(cx: &Context<Self>, key: CallKey) -> bool {
        voicemail::is_in_voicemail(&cx.parts.voicemail, &cx.calls, key)
    }

    fn is_recording_voicemail(cx: &Context<Self>, key: CallKey) -> bool {
        cx.parts.voicemail.is_recording(&cx.calls[key])
    }

    fn resume_voicemail(cx: &mut Context<Self>, key: CallKey) {
        voicemail::resume_voicemail(cx, key)
    }

    fn execute_recording_action(cx: &mut Context<Self>, key: CallKey, action: RecordingAction) {
        call_recording::execute_recording_action(cx, key, action)
    }
}

/// Stops ringing one agent's phones. The calling function must update the agent's state.
pub(crate) fn stop_ringing_agent(
    cx: &mut Context<Parts>,
    key: CallKey,
    agent: AgentKey,
    release: ReleaseReason,
) {
    match &mut cx.calls[key].state {
        CallState::Offered(offer) => {
            let released_legs: Vec<u32> = offer
                .ringing
                .iter()
                .filter(|ringing| ringing.agent == agent)
                .map(|ringing| ringing.leg)
                .collect();
            offer.ringing.retain(|ringing| ringing.agent != agent);
            let none_ringing = offer.ringing.is_empty();
            call_timeline::end_ring(cx, key, &ConnectedParty::Agent(agent), release.into());
            for leg in released_legs {
                call_legs::release_leg(cx, key, leg, release);
            }
            if none_ringing {
                waiting_calls::requeue(cx, key);
            }
        }
        CallState::CallingBack { leg, .. } => {
            let leg = *leg;
            call_timeline::end_segments(cx, key, SegmentKind::Ring, release.into());
            call_legs::release_leg(cx, key, leg, release);
            waiting_calls::requeue(cx, key);
        }
        CallState::Dialling(_) => campaigns::withdraw_campaign_agent(cx, key, release),
        CallState::Originating(_) => {
            cx.calls[key].calling_agent = None;
            calls::end_call(cx, key, CallOutcome::Refused, "system", release);
        }
        CallState::InFlow
        | CallState::Waiting
        | CallState::ExternalRouting { .. }
        | CallState::Transferring(_)
        | CallState::Talking(_)
        | CallState::FinalPrompt { .. }
        | CallState::Ended { .. } => calls::withdraw_target(cx, key, agent, release),
    }
}
