//! Makes the call legs of one SIP worker thread match what the cluster wants. For each leg, the
//! tenant's Raft shard sends a desired state, such as ringing or playing a prompt. The code calls
//! this a leg order.
//!
//! The reconciler never blocks or reads a clock, and does I/O only through `ReconcilerIo` and the
//! media plane.
//!
//! `sip_events.rs` turns SIP events into commands for the shard, `desired_leg_state.rs` applies leg
//! orders, and `command_replies.rs` handles the replies to commands.

mod browser_handover;
mod call_data;
mod call_leg;
mod call_refusals;
mod call_returns;
mod campaign_legs;
mod command_replies;
mod desired_leg_state;
mod dtmf;
mod early_media;
mod emergency_calls;
mod failover;
mod hand_backs;
mod inbound_sip_message;
mod leg_audio;
mod leg_end_reports;
mod leg_trunks;
mod machine_detection_control;
mod outbound_calls;
mod phone_registrations;
mod prompt_loading;
mod recorded_legs;
mod recording_code_entry;
mod recording_controls;
mod sip_events;
mod sip_ladder;
mod speech_recognition_control;
mod stray_requests;
mod voice_bot_control;
mod voicemail;
mod webrtc_codec;
mod webrtc_connection;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, VecDeque},
    net::{IpAddr, SocketAddr},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use bytes::Bytes;
use media::{MediaBackend, MediaEvent, MediaLegId, PacketScope};
use proto::v1::{self, command::Kind};
use sip::{
    Endpoint, LegId, MessageHead, PresenceState, TimestampMs, TransportFlow, WorkerThreadRoute,
};

use self::{
    browser_handover::BrowserHandovers,
    call_leg::{CallLeg, LegAcceptanceStatus},
    call_returns::CallReturns,
    campaign_legs::CampaignLegs,
    dtmf::DtmfBatch,
    emergency_calls::EmergencyCalls,
    failover::FailoverQueue,
    hand_backs::HandBack,
    inbound_sip_message::InboundSipMessage,
    leg_end_reports::LegEndReport,
    machine_detection_control::LegMachineDetection,
    phone_registrations::SipFlowRegistrations,
    recorded_legs::RecordedLeg,
    recording_controls::RecordingControls,
    speech_recognition_control::LegRecognition,
    stray_requests::UnansweredRequests,
    voice_bot_control::AttachedVoiceBot,
    voicemail::ActiveVoicemailRecording,
    webrtc_connection::{WebrtcDeadlines, WebrtcState},
};
use crate::{
    call_recording::CallRecorder,
    cluster_config::ClusterConfigView,
    dns::SipHost,
    egress_policy::{ClusterOwnAddresses, EgressPolicy},
    monotonic_clock::ClusterTimeOffset,
    observability::metrics::{CallLegPhase, GatewayMetrics},
    prompt_resolver::PromptResolver,
    refused_calls::RefusedCallLog,
    registered_phones::{RegisteredPhones, SipAccessLookup},
    shard_messages::{CommandReplyTag, CommandUrgency, ShardCommand},
    sip_trace::SipTraceBuffer,
    speech_recognition::{MachineDetectionSession, RecognitionSession},
    trunks::SharedTrunks,
    voice_bots::VoiceBotRequest,
    voicemail::VoicemailRecordingRequest,
    worker_router::StraySipMessage,
};

/// How many gateways that have left still count as this cluster in a URI.
const FORMER_GATEWAYS_MAX: usize = 32;

/// Time for which an ended leg is remembered after the cluster acknowledged its end, because
/// earlier instructions for the leg may still arrive.
const TOMBSTONE_MS: u64 = 2_000;

/// The I/O operations that the leg reconciler needs.
pub(crate) trait ReconcilerIo: Send {
    /// Sends a SIP message over a transport flow.
    fn send(&mut self, flow: TransportFlow, bytes: Bytes);
    /// Returns true if the command queue to the tenant's Raft shard has room for new calls and
    /// registrations.
    fn has_capacity(&self, tenant: u32) -> bool;
    /// Generates an SRTP master key for a call leg. By default, the key is put into SDP only if the
    /// SIP transport is encrypted.
    fn generate_srtp_key(&mut self) -> Option<[u8; 30]>;
    /// Forwards a SIP message for a call that is not on this gateway to the gateway that owns the
    /// call. If no gateway owns it, `LegReconciler::reject_stray` is called.
    fn locate(&mut self, stray: StraySipMessage);
    /// Resolves a leg's next hop in DNS. The result, even if empty, goes to
    /// `LegReconciler::on_resolved`.
    fn resolve(&mut self, leg: LegId, name: SipHost);
    /// Sets the names of which the certificate of a TLS server must match one.
    fn set_server_names(&mut self, address: SocketAddr, names: Vec<String>);
    /// Subscribes to a BLF state. Updates go to `LegReconciler::notify_blf` until `unwatch_blf` is
    /// called.
    fn watch_blf(&mut self, id: LegId, resource: String);
    /// Starts sending unsolicited message waiting indications (MWI) to a registered phone, or stops
    /// if `phone` is `None`. The request is passed to the SIP worker that is responsible for `id`.
    fn update_mwi_target(&mut self, id: LegId, phone: Option<Box<sip::RegisteredPhone>>);
    /// Starts recording a voicemail. The result goes to `LegReconciler::on_recording_ended`.
    fn record_voicemail(&mut self, request: VoicemailRecordingRequest);
    /// Fetches a voicemail's audio. `LegReconciler::on_voicemail_fetched` is called afterwards,
    /// even on failure.
    fn fetch_voicemail(&mut self, key: MediaLegId, audio_id: String);
    /// Cancels a BLF subscription.
    fn unwatch_blf(&mut self, id: LegId, resource: &str);
    /// Starts a voice bot session. Its result goes to `LegReconciler::on_bot_ended`.
    fn start_bot(&mut self, call: VoiceBotRequest);
    /// Starts listening for an utterance. Its progress goes to `LegReconciler::on_speech_reported`.
    fn recognize_speech(&mut self, session: RecognitionSession);
    /// Starts answering machine detection. Its results go to `LegReconciler::on_machine_detected`.
    fn detect_machine(&mut self, session: MachineDetectionSession);
    /// Converts `now_ms` to the time of a tenant's shard. Returns the system time if that is unknown.
    fn shard_time_ms(&self, tenant: u32, now_ms: u64) -> u64;
    /// Returns true if this gateway is faulty, and another can take its new calls.
    fn has_healthier_peer(&self) -> bool;
    /// Submits a command to the tenant's Raft shard. Returns false if there is no connection to it
    /// or its queue is full.
    fn submit(&mut self, tenant: u32, command: ShardCommand) -> bool;
}

/// Settings and shared services of a leg reconciler.
#[derive(Clone)]
pub(crate) struct ReconcilerConfig {
    pub(crate) worker: usize,
    pub(crate) gateway: String,
    pub(crate) incarnation: u64,
    pub(crate) rtp_ip: IpAddr,
    /// True if legs get SRTP keys.
    pub(crate) srtp: bool,
    pub(crate) legs_max: usize,
    /// The time to wait, after the cluster has accepted a new call, for it to say what to do with
    /// the call. After that, the gateway asks whether the call still exists.
    pub(crate) first_order_timeout_ms: u64,
    /// The time after which a new call that the cluster has not accepted gets a 503 response.
    pub(crate) setup_wait_ms: u64,
    /// The interval in milliseconds between the OPTIONS requests that keep a phone's NAT mapping
    /// open. A request is used because the phone answers it, and many routers refresh a mapping
    /// only when the phone sends something.
    pub(crate) nat_keepalive_ms: u64,
    pub(crate) metrics: Arc<GatewayMetrics>,
    pub(crate) sip_trace: Arc<SipTraceBuffer>,
    pub(crate) trunks: SharedTrunks,
    /// The cluster's own addresses, to which calls are never sent.
    pub(crate) own_addresses: Arc<ClusterOwnAddresses>,
    /// Number of call legs on all SIP workers, including ended legs whose end the cluster has not
    /// acknowledged. A graceful shutdown waits for it to reach zero.
    pub(crate) legs_held: Arc<AtomicUsize>,
    /// Log of the calls that the gateway or a shard has turned away.
    pub(crate) refused_calls: Arc<RefusedCallLog>,
    pub(crate) phones: Arc<RegisteredPhones>,
    pub(crate) prompts: PromptResolver,
    pub(crate) call_recorder: Arc<CallRecorder>,
    pub(crate) time_offset: ClusterTimeOffset,
}

/// Whether the gateway accepts new calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum GatewayDrainState {
    /// The gateway accepts new calls.
    Serving,
    /// Existing calls continue and may ring phones, but no new call starts.
    Draining,
}

/// Holds the call legs of one SIP worker and brings each one to the desired state that its tenant's
/// Raft shard has sent.
pub(crate) struct LegReconciler {
    config: ReconcilerConfig,
    endpoint: Endpoint,
    media: Arc<dyn MediaBackend>,
    io: Box<dyn ReconcilerIo>,
    view: Arc<ClusterConfigView>,
    egress: Arc<EgressPolicy>,
    /// The inbound SIP message that is being processed.
    inbound: Option<InboundSipMessage>,
    /// Incoming INVITEs whose call the cluster has not accepted or rejected yet. They are forwarded
    /// if it replies that another gateway owns the call.
    pending_invites: HashMap<MediaLegId, (TransportFlow, Bytes)>,
    unanswered: UnansweredRequests,
    /// Registrations that depend on a connection or a NAT mapping to this gateway.
    flow_registrations: SipFlowRegistrations,
    legs: HashMap<MediaLegId, CallLeg>,
    /// The number of resyncs so far, per tenant. In a resync, the shard leader resends the desired
    /// state of all call legs. Each leg records this number when it is updated, which reveals the
    /// legs that a resync left out.
    sync_epochs: BTreeMap<u32, u32>,
    next_generation: u32,
    tombstones: VecDeque<(u64, MediaLegId, u32)>,
    /// Ended legs that wait, up to a deadline, for their media quality statistics before they are
    /// reported to the cluster.
    queued_ends: VecDeque<leg_end_reports::QueuedLegEndReport>,
    /// The legs for which this gateway has sent a BYE that is still unanswered. Each leg's end is
    /// reported to the cluster when the response arrives or the BYE times out. A refused call waits here
    /// for the reply to its offer.
    unconfirmed_ends: HashMap<MediaLegId, LegEndReport>,
    /// The legs that belong to a call recording.
    recorded_legs: HashMap<MediaLegId, RecordedLeg>,
    recording_controls: RecordingControls,
    /// Voicemail recordings in progress.
    recordings: HashMap<MediaLegId, ActiveVoicemailRecording>,
    /// The downloads of the legs that play voicemail.
    voicemail_downloads: HashMap<MediaLegId, voicemail::VoicemailDownloads>,
    /// Voice bot sessions by leg.
    bots: HashMap<MediaLegId, AttachedVoiceBot>,
    /// Speech recognition by leg.
    recognitions: HashMap<MediaLegId, LegRecognition>,
    /// Answering machine detection by leg.
    machine_detections: HashMap<MediaLegId, LegMachineDetection>,
    campaign_legs: CampaignLegs,
    emergency_calls: EmergencyCalls,
    /// The REFER requests to trunks that are in progress, by the caller's leg.
    hand_backs: HashMap<MediaLegId, HandBack>,
    /// Time of the latest event in Unix milliseconds.
    now_ms: u64,
    /// SIP addresses as `host:port` of all gateways, followed by those that have left most recently.
    gateways: Vec<String>,
    /// The call legs that this gateway must take over from another gateway. They are processed in
    /// batches, so that a failover does not delay other calls.
    failover_queue: FailoverQueue,
    /// The legs that were handed over to another gateway, as (deadline, leg, generation). This
    /// gateway keeps relaying their audio until the deadline, to avoid a gap during the handover.
    yielded: VecDeque<(u64, MediaLegId, u32)>,
    /// The legs that this gateway took over in a failover, each with a deadline for its phone to
    /// respond. After the deadline, the other parties hear music.
    reachability_deadlines: VecDeque<(u64, MediaLegId)>,
    returns: CallReturns,
    browser_handovers: BrowserHandovers,
    webrtc_deadlines: WebrtcDeadlines,
    /// The new calls that the cluster has accepted, as (deadline, leg, generation). If the cluster
    /// has sent no desired state for a call by its deadline, the call is reported as lost.
    first_order_deadlines: VecDeque<(u64, MediaLegId, u32)>,
    /// Tenants whose shard leader has been silent for so long that it may have moved this gateway's
    /// calls to another gateway.
    uncertain_leases: BTreeSet<u32>,
    dtmf_batches: Vec<DtmfBatch>,
    drain_state: GatewayDrainState,
}

impl LegReconciler {
    pub(crate) fn new(
        config: ReconcilerConfig,
        endpoint: Endpoint,
        media: Arc<dyn MediaBackend>,
        io: Box<dyn ReconcilerIo>,
        view: Arc<ClusterConfigView>,
    ) -> Self {
        let egress = Arc::new(EgressPolicy::from_view(&view, &config.own_addresses));

        Self {
            config,
            endpoint,
            media,
            io,
            egress,
            view,
            inbound: None,
            pending_invites: HashMap::new(),
            unanswered: UnansweredRequests::default(),
            flow_registrations: SipFlowRegistrations::default(),
            legs: HashMap::new(),
            sync_epochs: BTreeMap::new(),
            next_generation: 0,
            tombstones: VecDeque::new(),
            queued_ends: VecDeque::new(),
            unconfirmed_ends: HashMap::new(),
            recorded_legs: HashMap::new(),
            recording_controls: RecordingControls::default(),
            recordings: HashMap::new(),
            voicemail_downloads: HashMap::new(),
            bots: HashMap::new(),
            recognitions: HashMap::new(),
            machine_detections: HashMap::new(),
            campaign_legs: CampaignLegs::default(),
            emergency_calls: EmergencyCalls::default(),
            hand_backs: HashMap::new(),
            now_ms: 0,
            gateways: Vec::new(),
            failover_queue: FailoverQueue::default(),
            yielded: VecDeque::new(),
            reachability_deadlines: VecDeque::new(),
            returns: CallReturns::default(),
            browser_handovers: BrowserHandovers::default(),
            webrtc_deadlines: WebrtcDeadlines::default(),
            first_order_deadlines: VecDeque::new(),
            uncertain_leases: BTreeSet::new(),
            dtmf_batches: Vec::new(),
            drain_state: GatewayDrainState::Serving,
        }
    }

    /// Processes one complete SIP message.
    pub(crate) fn receive(&mut self, now_ms: u64, flow: TransportFlow, head: &MessageHead<'_>) {
        let _scope = match sip::peek(&self.view.keys, head.bytes) {
            WorkerThreadRoute::Call(call) => {
                Some(PacketScope::enter(MediaLegId { call, leg: 0 }, head.bytes))
            }
            WorkerThreadRoute::Unroutable => None,
        };
        self.inbound = Some(InboundSipMessage::new(flow, head));
        self.now_ms = now_ms;
        if let Some(key) = self.note_sip_message(false, head.bytes)
            && head.start.status().is_some_and(|status| status < 200)
        {
            self.on_provisional_response(key, head);
        }

        let known = SipAccessLookup {
            view: Arc::clone(&self.view),
            phones: Arc::clone(&self.config.phones),
            time_offset_ms: self.config.time_offset.ms(),
            now_ms,
        };
        self.endpoint.receive(TimestampMs(now_ms), flow, head.bytes, &known);
        self.process_effects(now_ms);
        self.inbound = None;
    }

    /// Handles the failure of a transport flow.
    pub(crate) fn on_flow_failed(&mut self, now_ms: u64, flow: TransportFlow) {
        self.endpoint.flow_failed(TimestampMs(now_ms), flow);
        self.unregister_flow(flow);
        self.process_effects(now_ms);
    }

    /// Returns true if this SIP worker holds the caller's leg of the call that the raw SIP message
    /// belongs to.
    pub(crate) fn has_call_for(&self, bytes: &[u8]) -> bool {
        match sip::peek(&self.view.keys, bytes) {
            WorkerThreadRoute::Call(call) => self.legs.contains_key(&MediaLegId { call, leg: 1 }),
            WorkerThreadRoute::Unroutable => false,
        }
    }

    /// Responds with 481 to a SIP request whose call leg no gateway holds.
    pub(crate) fn reject_stray(&mut self, now_ms: u64, flow: TransportFlow, bytes: &[u8]) {
        self.endpoint.reject_stray(TimestampMs(now_ms), flow, bytes);
        self.process_effects(now_ms);
    }

    /// Handles the DNS result for a leg's next hop.
    pub(crate) fn on_resolved(&mut self, now_ms: u64, leg: LegId, addresses: &[SocketAddr]) {
        self.endpoint.resolved(TimestampMs(now_ms), leg, addresses);
        self.process_effects(now_ms);
    }

    /// Starts or stops unsolicited MWI for a phone that has registered.
    pub(crate) fn update_mwi_target(
        &mut self,
        now_ms: u64,
        id: LegId,
        phone: Option<Box<sip::RegisteredPhone>>,
    ) {
        self.endpoint.set_mwi_phone(TimestampMs(now_ms), id, phone);
        self.process_effects(now_ms);
    }

    /// Sends a changed BLF or MWI state to a subscriber.
    pub(crate) fn notify_blf(&mut self, now_ms: u64, id: LegId, state: Option<PresenceState>) {
        self.endpoint.update_presence(TimestampMs(now_ms), id, state);
        self.process_effects(now_ms);
    }

    /// Applies a new version of the cluster configuration.
    pub(crate) fn set_view(&mut self, view: Arc<ClusterConfigView>) {
        if !view.has_same_settings(&self.view) {
            self.egress = Arc::new(EgressPolicy::from_view(&view, &self.config.own_addresses));
            self.endpoint.set_cluster_version(view.cluster_version);
            self.view = view;
            return self.update_local_names();
        }
        self.view = view;
    }

    /// Sets the SIP addresses of all gateways, so that URIs with any of them are recognised as
    /// belonging to this cluster. A phone may put another gateway's address in the target of a
    /// transfer, also after that gateway has failed.
    pub(crate) fn set_gateways(&mut self, gateways: &[String]) {
        let former = self.gateways.iter().filter(|it| !gateways.contains(it));
        self.gateways = gateways.iter().chain(former.take(FORMER_GATEWAYS_MAX)).cloned().collect();
        self.update_local_names();
    }

    fn update_local_names(&mut self) {
        self.endpoint.set_host_aliases(
            self.view.names().into_iter().chain(self.gateways.iter().cloned()).collect(),
        );
    }

    /// Handles an event from the media plane.
    pub(crate) fn on_media_event(&mut self, now_ms: u64, event: MediaEvent) {
        match event {
            MediaEvent::QualityReport { key, quality } => self.on_media_quality(key, quality),
            MediaEvent::Impaired { key, quality } => self.on_impaired_audio(key, &quality),
            MediaEvent::EarlyMedia { key, is_arriving } => self.on_early_rtp(key, is_arriving),
            MediaEvent::MediaTimeout { key } => self.on_media_timeout(now_ms, key),
            MediaEvent::AnnouncementFinished { key, number, is_incomplete } => {
                self.start_silence_timer(key);
                self.on_announcement_ended(key, number, is_incomplete);
            }
            MediaEvent::Digit { key, digit } => self.on_dtmf(now_ms, key, digit),
            MediaEvent::KeyHeld { key } => self.on_key_held(now_ms, key),
            MediaEvent::SendInfoDigit { key, digit, duration_ms } => {
                self.send_info_digit(now_ms, key, digit, duration_ms);
            }
            // An RTP timeout alone does not end the call, because the party may be muted. Check
            // with an in-dialog OPTIONS whether it is still there.
            MediaEvent::RtpTimeout { key, for_ms } => {
                tracing::debug!(
                    call = format!("{:016x}", key.call),
                    leg = key.leg,
                    for_ms,
                    "no RTP received on the call leg"
                );
                if let Some(leg) = self.legs.get(&key).filter(|leg| leg.answered && leg.is_active())
                {
                    let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
                    self.endpoint.probe_liveness(TimestampMs(now_ms), id);
                    self.mark_browser_unreachable(now_ms, id);
                    self.process_effects(now_ms);
                }
            }
            MediaEvent::RtpResumed { key } => self.mark_reachable(now_ms, key),
            MediaEvent::WebrtcConnection { key, connected } => {
                self.on_webrtc_connection(now_ms, key, connected);
                self.process_effects(now_ms);
            }
        }
    }

    /// Runs all timers that are due.
    pub(crate) fn handle_timeout(&mut self, now_ms: u64) {
        self.now_ms = now_ms;
        self.run_emergency_timers(now_ms);
        self.flush_dtmf_batches(now_ms);
        self.play_due_pause_tones(now_ms);
        while let Some(&(until_ms, key, generation)) = self.tombstones.front()
            && until_ms <= now_ms
        {
            self.tombstones.pop_front();
            if self.legs.get(&key).is_some_and(|leg| leg.generation == generation) {
                self.remove_leg(key);
            }
        }
        self.expire_queued_ends(now_ms);
        self.close_yielded(now_ms);
        self.expire_browser_waits(now_ms);
        self.mark_unreachable_legs(now_ms);
        self.return_unreached_calls(now_ms);
        self.end_unconnected_legs(now_ms);
        self.check_first_order_deadlines(now_ms);
        self.adopt_next_batch(now_ms);
        self.retry_stray_requests(now_ms);
        self.run_trunk_timers(now_ms);
        self.send_nat_keepalives(now_ms);
        if self.endpoint.next_timeout().is_some_and(|due| due.0 <= now_ms) {
            self.endpoint.timeout(TimestampMs(now_ms));
        }
        self.process_effects(now_ms);
    }

    /// Returns the time at which `handle_timeout` must be called next.
    pub(crate) fn next_timeout_ms(&self) -> Option<u64> {
        let endpoint = self.endpoint.next_timeout().map(|due| due.0);
        let batch = self.dtmf_batches.iter().map(|batch| batch.until_ms).min();
        let tombstone = self.tombstones.front().map(|(until_ms, _, _)| *until_ms);
        let failover = self.failover_queue.due_ms();
        let first = |queue: &VecDeque<(u64, MediaLegId, u32)>| {
            queue.front().map(|(until_ms, _, _)| *until_ms)
        };
        let awaited = self.reachability_deadlines.front().map(|(until_ms, _)| *until_ms);
        let ending = self.queued_ends.front().map(|waiting| waiting.until_ms);
        let (trunks, keepalive) = (self.trunks_due_ms(), self.next_keepalive_ms());
        let deadlines = [
            endpoint,
            batch,
            tombstone,
            failover,
            self.unanswered.due_ms(),
            self.emergency_calls.due_ms(),
            self.returns.due_ms(),
            self.browser_handovers.due_ms(),
            self.webrtc_deadlines.due_ms(),
            self.recording_controls.due_ms(),
            first(&self.yielded),
            first(&self.first_order_deadlines),
            trunks,
            keepalive,
            awaited,
            ending,
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Starts or stops refusing new calls while the gateway drains. The cluster moves the existing
    /// calls to other gateways.
    pub(crate) fn set_draining(&mut self, draining: bool) {
        self.drain_state =
            if draining { GatewayDrainState::Draining } else { GatewayDrainState::Serving };
    }

    /// Decrements the number of call legs that a graceful shutdown of the gateway waits for.
    fn release_held_leg(&self) {
        self.config.legs_held.fetch_sub(1, Ordering::Relaxed);
    }

    /// Rejects, cancels or hangs up all remaining legs at shutdown and reports them to the cluster.
    pub(crate) fn end_all(&mut self, now_ms: u64) {
        self.set_draining(true);
        self.unregister_trunks(now_ms);
        self.endpoint.terminate_subscriptions(TimestampMs(now_ms));
        let keys: Vec<_> =
            self.legs.iter().filter(|(_, leg)| leg.is_active()).map(|(key, _)| *key).collect();
        for key in keys {
            if let Some(leg) = self.legs.get_mut(&key) {
                leg.details.get_or_insert_default().drop_cause = v1::DropCause::GatewayFailed;
            }
            self.end_leg(now_ms, key, v1::EndCause::Failed, 503, "Gateway stops");
        }
        self.process_effects(now_ms);
    }

    fn insert_leg(
        &mut self,
        key: MediaLegId,
        tenant: u32,
        acceptance: LegAcceptanceStatus,
        phase: CallLegPhase,
    ) -> &mut CallLeg {
        self.next_generation = self.next_generation.wrapping_add(1);
        let leg =
            CallLeg::new(tenant, self.next_generation, self.sync_epoch(tenant), acceptance, phase);
        self.config.metrics.record_leg_phase(None, Some(phase));
        self.config.legs_held.fetch_add(1, Ordering::Relaxed);
        if self.legs.contains_key(&key) {
            // An ended leg with the same key can still exist if the remote party retries a rejected
            // call with the same SIP identifiers. Remove it to make room for the new leg.
            self.remove_leg(key);
        }
        self.legs.entry(key).or_insert(leg)
    }

    fn remove_leg(&mut self, key: MediaLegId) {
        self.stop_bot(key);
        self.stop_recognition(key);
        self.machine_detections.remove(&key);
        self.pending_invites.remove(&key);
        self.hand_backs.remove(&key);
        self.returns.take_yielded_flow(key);
        self.webrtc_deadlines.remove(key);
        self.recordings.remove(&key);
        self.voicemail_downloads.remove(&key);
        self.recorded_legs.remove(&key);
        self.update_recording_control(key, None);
        if let Some(leg) = self.legs.remove(&key) {
            if leg.port.is_some() {
                self.media.close(key);
            }
            self.campaign_legs.release_channel(key);
            self.config.metrics.record_leg_phase(Some(leg.phase), None);
            if !leg.tombstoned {
                self.release_held_leg();
            }
        }
        self.forget_emergency_call(key.call);
    }

    fn set_phase(&mut self, key: MediaLegId, phase: CallLegPhase) {
        if let Some(leg) = self.legs.get_mut(&key)
            && leg.phase != phase
        {
            self.config.metrics.record_leg_phase(Some(leg.phase), Some(phase));
            leg.phase = phase;
        }
    }

    fn sync_epoch(&self, tenant: u32) -> u32 {
        self.sync_epochs.get(&tenant).copied().unwrap_or(0)
    }

    /// Ends a call leg with a BYE, a CANCEL or an error response with `status`, depending on the
    /// leg's state. `cause` is reported to the cluster once the leg has ended.
    fn end_leg(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        cause: v1::EndCause,
        status: u16,
        reason: &str,
    ) {
        let Some(leg) = self.legs.get_mut(&key) else { return };
        leg.cause.get_or_insert(cause);
        let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
        if self.endpoint.end(TimestampMs(now_ms), id, status, reason).is_err() {
            self.on_leg_ended(key, cause, 0);
        }
    }

    /// Releases the resources of a leg whose SIP dialog has ended, and reports the end to the
    /// cluster. Nothing is reported if the leg had already ended, or if the cluster rejected it or
    /// never heard of it.
    fn on_leg_ended(&mut self, key: MediaLegId, cause: v1::EndCause, status: u16) {
        // Send the buffered DTMF digits and stop everything that runs on the leg before its end is
        // reported.
        self.stop_early_media(key);
        self.stop_bot(key);
        self.stop_recognition(key);
        self.machine_detections.remove(&key);
        self.campaign_legs.release_channel(key);
        self.flush_dtmf_batch(key);

        let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.is_active()) else { return };
        let tenant = leg.tenant;
        let generation = leg.generation;
        let owner_epoch = leg.owner_epoch;
        // The media plane may report no quality statistics for a leg that was answered less than
        // `SHORT_LEG_MS` ago, so do not wait for them.
        let may_have_statistics =
            leg.answered && leg.answered_ms + media::SHORT_LEG_MS <= self.now_ms;
        let is_handed_back = leg.is_handed_back;
        let known = leg.acceptance != LegAcceptanceStatus::Unknown;
        let moved_to = leg.redirect_contacts.take().map_or_else(Vec::new, |moved_to| *moved_to);

        // If the gateway ended the leg itself, its own reason is more exact than the SIP cause.
        let cause = match (leg.cause.unwrap_or(cause), leg.webrtc) {
            // The agent gave up waiting for audio, which is not the same as declining the call.
            (v1::EndCause::Hangup, WebrtcState::AnswerHeld) => v1::EndCause::NoMedia,
            (cause, _) => cause,
        };

        // Dropping the slot frees the leg's channel on its trunk.
        leg.trunk_slot = None;
        leg.outbound = None;
        let had_port = leg.port.take().is_some();
        if had_port {
            self.media.close(key);
        }
        self.recordings.remove(&key);
        self.set_phase(key, CallLegPhase::Ended);

        // The cluster would reject a report about a leg that it does not know.
        if !known {
            self.end_if_standalone(key, status);
            self.remove_leg(key);
            return;
        }

        // The Q.850 cause counts only if it comes from the message that ended the leg.
        let not_dialled = self.campaign_legs.is_not_dialled(key);
        let is_request = matches!(cause, v1::EndCause::Hangup | v1::EndCause::Cancelled);
        let message = self.inbound.as_ref().filter(|it| is_request || it.status == Some(status));
        let q850_cause = message.and_then(|message| message.q850_cause);
        let end = v1::EndLeg {
            call: key.call,
            leg: key.leg,
            cause: cause.into(),
            sip_status: if not_dialled { 0 } else { status.into() },
            tenure: owner_epoch,
            moved_to,
            sound: None,
            not_dialled,
            q850_cause: q850_cause.map_or(0, u32::from),
            trunk_refusal: self.campaign_legs.trunk_refusal(key).into(),
            is_handed_back,
            report: self.take_leg_report(key, cause),
        };
        self.queue_end_report(
            LegEndReport { tenant, generation, end },
            had_port && may_have_statistics,
        );
        self.end_if_standalone(key, status);
    }

    fn submit(
        &mut self,
        tenant: u32,
        kind: Kind,
        urgency: CommandUrgency,
        ticket: Option<CommandReplyTag>,
    ) -> bool {
        if let Some(call) = kind.call().filter(|_| !matches!(kind, Kind::EndLeg(_))) {
            self.flush_ends(call);
        }
        let command = v1::Command { kind: Some(kind) };
        self.io
            .submit(tenant, ShardCommand { command, urgency, worker: self.config.worker, ticket })
    }

    /// Remembers an ended leg for `TOMBSTONE_MS` after the cluster has acknowledged its end, so
    /// that late instructions for it are ignored.
    fn tombstone_leg(&mut self, now_ms: u64, key: MediaLegId, generation: u32) {
        let Some(leg) =
            self.legs.get_mut(&key).filter(|leg| leg.generation == generation && !leg.tombstoned)
        else {
            return;
        };
        leg.tombstoned = true;
        self.recorded_legs.remove(&key);
        self.update_recording_control(key, None);
        self.release_held_leg();
        self.tombstones.push_back((now_ms + TOMBSTONE_MS, key, generation));
    }
}
