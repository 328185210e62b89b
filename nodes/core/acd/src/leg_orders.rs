//! Builds leg orders, the messages that tell a gateway what to do with a call leg, such as ringing
//! a phone, playing audio or hanging up.

use cluster_version::Feature;
use core_types::v1::leg_failover::PendingInvite;
use core_types::v1::order::LegInstruction;
use core_types::v1::play_audio::Announcement;
use core_types::v1::{
    AlertCaller, DialOut, HearAudio, LegFailover, Order, PhoneRoute, ReleaseLeg, RingPhone,
    SourceLeg,
};

use crate::call_store::{
    AudioMix, CALLER_LEG, Call, CallLeg, CallState, ConnectedParty, DesiredLegState, DialDetails,
    PhoneRingTarget, PromptKind, TransferKind,
};
use crate::config_document::{AnswerMode, Presentation};
use crate::context::Context;
use crate::ivr::{self, bot_for_leg};
use crate::monitoring::without_call_routing;
use crate::parts::Parts;
use crate::{Name, campaigns};

/// The gateways' built-in tone for a call that is connected without ringing.
const ZIP_TONE: &str = "zip-tone";

/// Appends the latest desired state of each changed leg to the output, addressed to the leg's
/// gateway.
pub(crate) fn emit_orders(cx: &mut Context<Parts>) {
    debug_assert!(cx.recording_worklist.is_empty(), "the orders must include every pause");

    let mut refusals = std::mem::take(&mut cx.refusals);
    for (call, leg, is_resend) in cx.calls.changed_legs() {
        let gateway = &cx.gateways[call.gateway()];
        if gateway.up {
            let mut order = build_order(cx, call, leg, is_resend || leg.previous_gateway.is_some());
            order.refusal = refusals.remove(&(call.id(), leg.number())).map(Box::new);
            cx.out.orders.push((gateway.id().clone(), order));
        }
    }
    cx.calls.clear_changed_legs();
    // Tell the previous gateway to give up its legs only after the new gateway has been told to
    // take them (make before break).
    for (gateway, mut order) in cx.gateways.take_yield_orders() {
        order.revision = cx.calls.next_revision();
        cx.out.orders.push((gateway, order));
    }
}

/// Builds the message that tells a gateway the desired state of a leg. If `routes` is true, the
/// message also lists the SIP routes to the agent's phones, so that a gateway that has lost
/// contact with the phone can reach it again.
pub(crate) fn build_order(cx: &Context<Parts>, call: &Call, leg: &CallLeg, routes: bool) -> Order {
    // A gateway that takes over a released leg needs its INVITE in order to send the CANCEL.
    let takeover = leg.previous_gateway.as_ref().map(|previous| {
        let invite = leg.cancelled_invite.as_ref().map(|it| encode_leg_state(cx, call, leg, it));
        let rang = match invite {
            Some(LegInstruction::Ring(ring)) => Some(PendingInvite::Ring(ring)),
            Some(LegInstruction::Dial(dial)) => Some(PendingInvite::Dial(dial)),
            _ => None,
        };
        let may_return = Feature::DrainKeepsCalls.is_enabled(cx.cluster_version)
            && cx.gateways.taking_calls_back(previous).is_some_and(|it| it != call.gateway());
        LegFailover {
            passport: leg.dialog_state.to_vec(),
            former_sip: previous.to_string(),
            rang,
            may_return,
            silence_suppression: leg.quality.as_ref().map_or(0, |it| it.silence_suppression),
        }
    });

    let (id, number, owner_epoch) = call.gateway_leg_id(leg);
    Order {
        call: id,
        leg: number,
        revision: leg.revision(),
        trace: call.trace_context(),
        tenure: owner_epoch,
        takeover,
        ways: if routes { phone_routes(cx, leg) } else { Vec::new() },
        want: Some(encode_leg_state(cx, call, leg, &leg.desired)),
        call_recording: call.recording_order(leg),
        recording_control: call.leg_control(leg.number()).cloned().map(Box::new),
        refusal: None,
    }
}

/// Returns the SIP routes (Contact and Path) by which the agent on an answered leg can currently be
/// reached. Registrations at a disconnected gateway are left out. A phone without a Path needs no
/// route, and is listed only beside others, so that a gateway does not take one of those for it.
fn phone_routes(cx: &Context, leg: &CallLeg) -> Vec<PhoneRoute> {
    let known = leg.answered && Feature::PhoneRecovery.is_enabled(cx.cluster_version);
    let agent = leg.party.as_ref().filter(|_| known).and_then(|name| cx.router.agents().find(name));
    let contacts = agent.map(|key| &cx.router[key].contacts[..]).unwrap_or_default();
    let is_up = |gateway: &str| cx.gateways.find(gateway).is_some_and(|key| cx.gateways[key].up);
    let reachable = contacts.iter().filter(|it| it.path.is_none() || is_up(&it.gateway));
    if reachable.clone().all(|it| it.path.is_none()) {
        return Vec::new();
    }
    reachable.map(|it| PhoneRoute { contact: it.uri.to_string(), path: text(&it.path) }).collect()
}

/// Converts a desired leg state to its protobuf form.
fn encode_leg_state(
    cx: &Context<Parts>,
    call: &Call,
    leg: &CallLeg,
    desired: &DesiredLegState,
) -> LegInstruction {
    let want = match desired {
        DesiredLegState::Alert => {
            // Only a queue with early music plays anything before the answer.
            let queue = call.queue().map(|queue| &cx.router[queue].policy.document);
            let queue = queue.filter(|queue| queue.answer() == AnswerMode::EarlyMusic);
            LegInstruction::Alert(AlertCaller {
                prompt: queue.map_or_else(String::new, |it| it.music.clone()),
            })
        }
        DesiredLegState::Ring(phone) => LegInstruction::Ring(ring_order(cx, call, leg, phone)),
        DesiredLegState::Dial { target, caller_id: None, details } => {
            LegInstruction::Dial(dial_order(cx, call, leg, target, details.as_deref()))
        }
        // The caller ID of an agent or a campaign overrides the tenant's setting.
        DesiredLegState::Dial { target, caller_id: Some(caller_id), details, .. } => {
            LegInstruction::Dial(DialOut {
                caller: caller_id.to_string(),
                caller_name: String::new(),
                hidden: false,
                is_caller_chosen: true,
                is_caller_unverified: false,
                replaces: String::new(),
                ..dial_order(cx, call, leg, target, details.as_deref())
            })
        }
        DesiredLegState::Hear(mix) => hear_order(cx, call, leg, mix).into_order(cx.cluster_version),
        DesiredLegState::Released { .. } if leg.idle_until().is_some() => {
            LegInstruction::Hear(HearAudio::default())
        }
        DesiredLegState::Released { release, status } => {
            let (usual_status, reason) = release.sip_status_and_text();
            let sip_status = if *status == 0 { usual_status } else { u32::from(*status) };
            LegInstruction::Gone(ReleaseLeg { sip_status, reason: reason.to_owned() })
        }
    };

    if leg.is_monitor { without_call_routing(want) } else { want }
}

fn ring_order(cx: &Context, call: &Call, leg: &CallLeg, phone: &PhoneRingTarget) -> RingPhone {
    // For a click to call, the phone shows whom the agent is about to call.
    let (caller, caller_name) = match call.requested_by() {
        Some(_) if leg.party == call.placed_by => {
            (&call.number, call.called_name().unwrap_or_default())
        }
        _ => (call.caller(), &*call.caller_name),
    };
    RingPhone {
        contact: phone.contact.to_string(),
        path: text(&phone.path),
        replaces: text(&phone.replaces),
        history: call.history.to_vec(),
        agent: text(&leg.party),
        caller: caller.to_string(),
        caller_name: caller_name.to_owned(),
        number: call.number.to_string(),
        queue: call.queue().map_or_else(String::new, |queue| cx.router[queue].name().to_string()),
        srtp: phone.srtp.into(),
        auto_answer: call.answers_automatically(leg) || phone.auto_answer,
        reserve_trunk_channel: campaigns::reserves_trunk_channel(cx.cluster_version, call, leg),
    }
}

/// Combines an answered leg's audio mix with what each part wants the gateway to do on that leg.
fn hear_order(cx: &Context<Parts>, call: &Call, leg: &CallLeg, mix: &AudioMix) -> HearAudio {
    // A voice bot replaces the music on hold.
    let bot = bot_for_leg(call, leg);
    let prompt = match call.queue() {
        _ if call.misses_early_media(leg) => "ringing",
        _ if mix.prompt != PromptKind::Music || bot.is_some() => "",
        // The agent of a click to call has answered already, and hears ringback from the gateway.
        _ if matches!(&call.state, CallState::Transferring(it) if it.kind == TransferKind::Dialled) => {
            "ringing"
        }
        Some(queue) => &cx.router[queue].policy.document.music,
        None => "music",
    };

    // The gateway knows a moved leg by its original call. The ID 0 means the listener's own call.
    let (own_call, ..) = call.gateway_leg_id(leg);
    let gets_keys = mix.legs.len() > 1 && gets_conference_keys(cx, leg);
    let audio_source = |&number: &u32| {
        let source = call.leg(number);
        let moved = source.and_then(CallLeg::origin);
        let (id, leg) = moved.map_or((call.id(), number), |origin| (origin.call, origin.leg));
        let passes_keys = gets_keys && source.is_some_and(|it| !it.is_monitor);
        SourceLeg { leg, call: if id == own_call { 0 } else { id }, passes_keys }
    };

    let Parts { ivr, voicemail, campaigns, .. } = &cx.parts;
    HearAudio {
        prompt: prompt.to_owned(),
        legs: mix.legs.iter().map(audio_source).collect(),
        announcement: leg_announcement(call, leg, mix.prompt),
        record: voicemail.recording_of(call, leg),
        robot: bot,
        recognize: ivr::recognition_order(ivr, &cx.documents, call, leg).map(Box::new),
        detect_machine: call.detects_machine(leg),
        machine_greeting_ms: campaigns::machine_greeting_ms(
            campaigns,
            cx.cluster_version,
            call,
            leg,
        ),
        media_timeout_seconds: media_timeout_seconds(cx, call, leg),
    }
}

/// Returns the media timeout of a leg, or 0. Only an agent has one, and only while talking to a caller who can
/// return to a queue.
fn media_timeout_seconds(cx: &Context, call: &Call, leg: &CallLeg) -> u32 {
    let CallState::Talking(conversation) = &call.state else { return 0 };
    let is_agent =
        conversation.leg == leg.number() && matches!(conversation.party, ConnectedParty::Agent(_));
    let is_talking = conversation.held_since.is_none() && conversation.consultation.is_none();
    if is_agent && is_talking && call.queue().is_some() {
        cx.centre.media_timeout_seconds
    } else {
        0
    }
}

/// Returns true if a leg gets the other parties' key presses in a conference. An IVR needs them, but an
/// agent must not hear a customer's card number.
fn gets_conference_keys(cx: &Context, leg: &CallLeg) -> bool {
    leg.party.as_ref().is_none_or(|name| cx.router.agents().find(name).is_none())
}

/// Builds the instruction for a gateway to dial an external number, including the caller ID to
/// present.
fn dial_order(
    cx: &Context,
    call: &Call,
    leg: &CallLeg,
    target: &str,
    details: Option<&DialDetails>,
) -> DialOut {
    let centre = &cx.centre;
    let to_caller = leg.party.is_none();
    let presentation = if to_caller { Presentation::Company } else { centre.outside() };
    let main_number = if centre.number.is_empty() { &*call.number } else { &centre.number };
    let (caller, caller_name) = match presentation {
        Presentation::Unspecified | Presentation::Caller => {
            (call.caller().to_string(), call.caller_name.to_string())
        }
        Presentation::Company => (main_number.to_owned(), String::new()),
        // Set the main number even though the caller ID is hidden, because trusted trunks still
        // receive it in P-Asserted-Identity (RFC 3325).
        Presentation::Hidden => (main_number.to_owned(), String::new()),
    };
    let hidden = presentation == Presentation::Hidden;
    let passes_on_caller = matches!(presentation, Presentation::Unspecified | Presentation::Caller);
    let is_unverified = call.attributes.as_ref().is_some_and(|it| it.is_caller_unverified);
    let DialDetails { replaces, agent, variables, may_hand_back } =
        details.cloned().unwrap_or_default();

    DialOut {
        agent,
        variables,
        is_caller_unverified: passes_on_caller && is_unverified,
        hand_back_leg: if may_hand_back { CALLER_LEG } else { 0 },
        target: target.to_owned(),
        caller,
        caller_name,
        hidden,
        is_caller_chosen: !(passes_on_caller && call.has_original_caller()),
        history: call.history.to_vec(),
        replaces: text(&replaces),
        number: call.number.to_string(),
        diverted: call.diverted.into(),
        heard_by: call
            .early_media_listener(leg.number())
            .filter(|by| call.leg(*by).is_some_and(|by| by.origin().is_none()))
            .unwrap_or_default(),
        campaign: call.campaign_dial(leg),
        auto_answer: call.answers_automatically(leg),
        reserve_trunk_channel: campaigns::reserves_trunk_channel(cx.cluster_version, call, leg),
    }
}

/// Returns the announcement to play on a leg, if any. Depending on `audio_kind`, it is a built-in
/// prompt such as "press a key" or the call's current announcement, which only the caller hears.
fn leg_announcement(call: &Call, leg: &CallLeg, audio_kind: PromptKind) -> Option<Announcement> {
    let built_in = |prompt: &str| {
        Some(Announcement { number: 1, parts: vec![prompt.to_owned()], ..Announcement::default() })
    };
    let number = leg.announcement_number(audio_kind);
    match audio_kind {
        PromptKind::Success => built_in("yes"),
        PromptKind::Failure => built_in("no"),
        PromptKind::PressKey => built_in("press-a-key").map(|it| Announcement { number, ..it }),
        PromptKind::Whisper | PromptKind::ZipTone => {
            let tone = (audio_kind == PromptKind::ZipTone).then_some(ZIP_TONE);
            let parts = tone.into_iter().chain(call.whisper()).map(str::to_owned);
            Some(Announcement { number, parts: parts.collect(), tell: true, ..Default::default() })
        }
        PromptKind::Music | PromptKind::Announcement
            if call.announcement.number > 0 && leg.number() == call.caller_leg =>
        {
            Some(call.announcement.clone())
        }
        PromptKind::Music | PromptKind::Announcement | PromptKind::None => None,
    }
}

fn text(name: &Option<Name>) -> String {
    name.as_deref().unwrap_or_default().to_owned()
}
