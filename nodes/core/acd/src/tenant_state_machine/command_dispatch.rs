//! Passes each command to the module that handles it.

use core_types::v1::command::Kind;

use crate::agents::{self, check_reason};
use crate::commands::{CommandAccepted, CommandReply};
use crate::tenant_state_machine::Tenant;
use crate::{
    Timestamp, alerts, call_control, call_recording, caller_erasure, calls, campaigns,
    config_changes, conversations, gateways, ivr, leg_records, monitoring, queues, voicemail,
};

impl Tenant {
    /// `leader_time` is the entry's timestamp, which can be earlier than the tenant's time.
    pub(super) fn execute(
        &mut self,
        kind: Kind,
        trace: Option<String>,
        leader_time: Timestamp,
    ) -> CommandReply {
        let cx = &mut self.cx;
        match kind {
            // Configuration and administration.
            Kind::AdvanceClock(_) | Kind::TakeLead(_) => Ok(CommandAccepted),
            Kind::RepairTime(_) => self.repair_time(leader_time),
            Kind::ConfirmTime(_) => {
                cx.time_jump = Default::default();
                voicemail::set_voicemail_timer(cx);
                Ok(CommandAccepted)
            }
            Kind::SetRules(request) => self.set_cluster_version(request.version),
            Kind::Configure(request) => {
                let documents = request.documents.into_iter().filter_map(|document| document.kind);
                config_changes::configure(cx, request.version, documents.collect())
            }
            Kind::ChangeDocuments(request) => config_changes::change_documents(cx, request),
            Kind::ImportStatistics(request) => crate::statistics::import(cx, &request),
            Kind::ForgetCaller(request) => Ok(caller_erasure::forget_caller(cx, &request)),

            // Gateways.
            Kind::AttachGateway(request) => {
                gateways::attach_gateway(cx, &request.gateway, request.incarnation, request.sip)
            }
            Kind::LoseGateway(request) => gateways::lose_gateway(cx, &request),
            Kind::DrainGateway(request) => gateways::drain_gateway(cx, &request),
            Kind::ReturnCall(request) => gateways::return_call(cx, &request),
            Kind::ReportGatewayOverload(report) => gateways::report_gateway_overload(cx, &report),
            Kind::ReportGatewayCrash(report) => gateways::report_gateway_crash(cx, &report),

            // Events on a leg.
            Kind::OfferCall(request) => call_control::offer_call(cx, request, trace),
            Kind::AnswerLeg(request) => call_control::answer_leg(cx, request),
            Kind::ConfirmLeg(request) => call_control::confirm_leg(cx, request),
            Kind::EndLeg(request) => call_control::end_leg(cx, &request),
            Kind::HoldLeg(request) => call_control::hold_leg(cx, &request),
            Kind::ReferLeg(request) => call_control::refer_leg(cx, request),
            Kind::PressDigits(request) => call_control::press_digits(cx, &request),
            Kind::ResolveDigits(answer) => call_control::resolve_digits(cx, answer),
            Kind::EndSpeech(request) => call_control::end_speech(cx, &request),
            Kind::ReportDroppedHeaders(report) => call_control::report_dropped_headers(cx, &report),
            Kind::ReportLegQuality(report) => leg_records::report_leg_quality(cx, &report),
            Kind::ReportEmergencyCall(report) => call_control::report_emergency_call(cx, report),

            // Call control through the API.
            Kind::OriginateCall(request) => call_control::originate_call(cx, &request),
            Kind::ChangeCall(request) => call_control::change_call(cx, &request),
            Kind::ClearCall(request) => calls::clear_call(cx, request.call, &request.by),
            Kind::TransferCall(request) => calls::transfer_call(cx, request),
            Kind::ConsultCall(request) => calls::consult_call(cx, request),
            Kind::ControlCall(request) => {
                calls::control_call(cx, request.call, &request.agent, request.control())
            }
            Kind::ControlParticipant(request) => calls::control_participant(cx, &request),

            // Agents.
            Kind::RegisterContact(request) => agents::register_contact(cx, request),
            Kind::LogInAgent(request) => {
                conversations::forget_text_client(cx, &request.agent);
                agents::log_in_agent(cx, &request.agent)
            }
            Kind::LogOutAgent(request) => agents::log_out_agent(cx, &request.agent),
            Kind::MakeAgentReady(request) => agents::make_agent_ready(cx, &request.agent),
            Kind::MakeAgentNotReady(request) => {
                check_reason("break reason", &request.reason, &cx.centre.breaks)?;
                agents::make_agent_not_ready(cx, &request.agent, &request.reason)
            }
            Kind::ExtendWrapUp(request) => {
                agents::extend_wrap_up(cx, &request.agent, request.seconds)
            }
            Kind::SetDisposition(request) => call_control::set_disposition(cx, request),
            Kind::GiveResult(request) => call_control::set_latest_disposition(
                cx,
                &request.agent,
                request.result,
                request.note,
            ),

            // Queues.
            Kind::CloseSchedule(request) => queues::close_schedule(cx, &request),
            Kind::CloseQueue(request) => queues::close_queue(cx, &request),
            Kind::PullCall(request) => {
                queues::pull_call(cx, request.call, &request.agent, &request.by)
            }
            Kind::TakeNext(request) => queues::take_next(cx, &request.agent, &request.by),
            Kind::ChooseAgents(request) => {
                queues::handle_routing_response(cx, request.call, request.ask, &request.agents)
            }
            Kind::RequestCallback(request) => {
                queues::request_callback(cx, request.call, &request.number)
            }
            Kind::CancelCallback(request) => queues::cancel_callback(cx, request.call, &request.by),

            // Conversations.
            Kind::ApplyConversationUpdates(batch) => conversations::apply_updates(cx, batch),
            Kind::AdvanceTextFlows(flows) => conversations::advance_flows(cx, flows),
            Kind::UpdateTextPresence(update) => conversations::update_presence(cx, &update),
            Kind::ControlConversation(request) => conversations::control_conversation(cx, request),

            // Alerts.
            Kind::UpdateAlerts(update) => alerts::update_alerts(cx, update),
            Kind::ReportCategoryMatch(found) => alerts::report_category_match(cx, found),
            Kind::ReportAlertEmail(report) => alerts::report_alert_email(cx, &report),

            // IVR flows.
            Kind::ReportSpeech(report) => ivr::report_speech(cx, &report),
            Kind::AnswerLookUp(answer) => ivr::handle_lookup_response(cx, &answer),
            Kind::EndRobot(report) => ivr::end_bot_session(cx, &report),

            // Voicemail.
            Kind::EndRecording(report) => voicemail::end_recording(cx, &report),
            Kind::ChangeMessage(request) => voicemail::change_voicemail(cx, request),
            Kind::ResendMail(request) => voicemail::resend_emails(cx, request.message),
            Kind::EndMail(report) => voicemail::handle_email_result(cx, &report),

            // Campaigns.
            Kind::OfferPermits(offer) => campaigns::offer_permits(cx, offer),
            Kind::RevokePermits(request) => campaigns::revoke_permits(cx, &request),
            Kind::DecidePreview(request) => campaigns::decide_preview(cx, &request),
            Kind::ReportMachineDetection(report) => {
                campaigns::report_machine_detection(cx, &report)
            }

            // Monitoring and call recording.
            Kind::MonitorCall(request) => monitoring::monitor_call(cx, &request),
            Kind::FollowAgent(request) => monitoring::follow_agent(cx, &request),
            Kind::StopMonitoring(request) => monitoring::stop_monitoring(cx, &request),
            Kind::ConfirmAudit(request) => {
                cx.parts.monitoring.confirm_audit(request.ask);
                Ok(CommandAccepted)
            }
            Kind::ControlRecording(request) => call_recording::control_recording(cx, &request),
            Kind::ReportRecordingCode(report) => call_recording::report_recording_code(cx, &report),
        }
    }
}
