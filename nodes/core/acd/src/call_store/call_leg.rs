//! A call leg and the state that its gateway should bring it into.

use core_types::v1::LegMediaQuality;

use core_types::v1::CallVariable;

use super::ReleaseReason;
use crate::config_document::Srtp;
use crate::{CallId, Name, Timestamp};

/// The number of the leg on which a call arrives.
pub(crate) const CALLER_LEG: u32 = 1;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CallLeg {
    pub(super) number: u32,
    /// The agent's name or the dialled address, or `None` for the caller.
    pub(crate) party: Option<Name>,
    pub(crate) answered: bool,
    /// True if the party is a supervisor who monitors the call. The call's state does not refer to
    /// such a leg.
    pub(crate) is_monitor: bool,
    pub(crate) desired: DesiredLegState,
    pub(super) revision: u64,
    /// The opaque SIP dialog state, or the caller's unanswered INVITE, that another gateway needs
    /// to take over the leg.
    pub(crate) dialog_state: Box<[u8]>,
    /// During a failover, the SIP address of the gateway that had this leg before. It is cleared
    /// when the new gateway confirms that it has taken over the leg.
    pub(crate) previous_gateway: Option<Name>,
    /// If the leg was hung up while still ringing, the parameters of its INVITE. After a failover,
    /// the new gateway needs them to send the CANCEL.
    pub(crate) cancelled_invite: Option<Box<DesiredLegState>>,
    /// The leg's original identity, if a transfer or call pickup moved it here from another call.
    pub(super) origin: Option<Box<MovedLegOrigin>>,
    /// The agent towards whose `external_parties_max` the leg counts.
    pub(crate) dialled_by: Option<Name>,
    /// Set for a leg to an agent's `phone` that may stay connected between calls.
    pub(crate) connection: Option<Box<AgentConnection>>,
    /// How many times another gateway has taken the leg over.
    pub(crate) failovers: u8,
    /// Set once a gateway has reported impaired audio or silent pauses.
    pub(crate) quality: Option<Box<ReportedQuality>>,
}

/// The statistics that a leg's gateways have reported so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReportedQuality {
    /// The sum of the earlier gateways' last reports.
    pub(super) earlier: Option<LegMediaQuality>,
    pub(super) latest: Option<LegMediaQuality>,
    /// The owner epoch of the latest report.
    pub(super) owner_epoch: u32,
    /// A value of `SilenceSuppression`, which only the next gateway reads.
    pub(crate) silence_suppression: i32,
}

impl ReportedQuality {
    /// Takes a report, which covers the whole time since its gateway got the leg.
    pub(crate) fn update(&mut self, owner_epoch: u32, quality: LegMediaQuality) {
        if std::mem::replace(&mut self.owner_epoch, owner_epoch) != owner_epoch {
            self.earlier = self.total();
        }
        self.latest = Some(quality);
    }

    pub(crate) fn total(&self) -> Option<LegMediaQuality> {
        self.earlier.into_iter().chain(self.latest).reduce(LegMediaQuality::followed_by)
    }
}

/// A nailed-up connection, which passes from call to call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AgentConnection {
    /// The number that was dialled.
    pub(crate) number: Name,
    /// How many calls the agent has accepted or been offered on it. It is 0 until the first key
    /// press, because an answering machine may have picked up.
    pub(crate) uses: u32,
    /// When the connection is hung up, if its call has released it.
    pub(crate) idle_until: Option<Timestamp>,
    /// When an offer stops waiting for the carrier to accept the move to the call's gateway.
    pub(crate) move_until: Option<Timestamp>,
}

/// The original call ID and number of a leg that was moved to another call. The gateway still knows
/// the leg by these.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MovedLegOrigin {
    pub(crate) call: CallId,
    pub(crate) leg: u32,
    /// Added to the current call's `owner_epoch` (its failover count) to get the epoch that the
    /// gateway expects for this leg. The two can differ because the leg's original call may have
    /// had a different number of failovers.
    pub(crate) epoch_offset: i32,
}

impl CallLeg {
    pub(crate) fn number(&self) -> u32 {
        self.number
    }

    pub(crate) fn revision(&self) -> u64 {
        self.revision
    }

    pub(crate) fn origin(&self) -> Option<&MovedLegOrigin> {
        self.origin.as_deref()
    }

    pub(crate) fn is_released(&self) -> bool {
        matches!(self.desired, DesiredLegState::Released { .. })
    }

    /// Returns when a released leg that stays connected for the agent's next call is hung up.
    pub(crate) fn idle_until(&self) -> Option<Timestamp> {
        self.connection.as_ref()?.idle_until
    }

    /// Returns true for a connection whose carrier has not accepted its new gateway yet.
    pub(crate) fn is_moving_connection(&self) -> bool {
        self.connection.is_some() && self.previous_gateway.is_some()
    }

    /// Returns true for a connection that another call has opened, and whose agent hears nothing.
    pub(crate) fn is_silent_connection(&self) -> bool {
        self.connection.is_some()
            && self.origin.is_some()
            && self.desired == DesiredLegState::silence()
    }

    /// Returns true if the leg is being hung up.
    pub(crate) fn is_ending(&self) -> bool {
        self.is_released() && self.idle_until().is_none()
    }

    /// Returns the ID of the announcement for a leg that has not joined its call yet. A gateway plays
    /// each ID once.
    pub(crate) fn announcement_number(&self, prompt: PromptKind) -> u32 {
        let uses = self.connection.as_ref().map_or(0, |it| it.uses);
        uses.wrapping_mul(2).wrapping_add(if prompt == PromptKind::PressKey { 1 } else { 2 })
    }

    /// Returns the other legs that this leg's remote party hears.
    pub(crate) fn heard_legs(&self) -> &[u32] {
        if let DesiredLegState::Hear(mix) = &self.desired { &mix.legs } else { &[] }
    }

    /// Returns true if an outgoing INVITE is pending for this leg.
    pub(crate) fn is_ringing(&self) -> bool {
        matches!(self.desired, DesiredLegState::Ring(_) | DesiredLegState::Dial { .. })
    }

    /// Returns true if the leg can safely be handed over to another gateway: it is answered, has
    /// saved dialog state, and is neither in a failover nor being hung up.
    pub(crate) fn is_stable(&self) -> bool {
        self.answered
            && !self.dialog_state.is_empty()
            && self.previous_gateway.is_none()
            && !self.is_ending()
    }
}

/// The SIP address and options with which an agent's phone is rung.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PhoneRingTarget {
    pub(crate) contact: Name,
    /// The Path (RFC 3327) that the INVITE must follow.
    pub(crate) path: Option<Name>,
    /// The value of the Replaces header (RFC 3891).
    pub(crate) replaces: Option<Name>,
    /// The SRTP policy for the phone's media.
    pub(crate) srtp: Srtp,
    /// True if the phone is asked to answer a queue call by itself.
    pub(crate) auto_answer: bool,
}

/// The state that a gateway should bring a call leg into, such as ringing a phone, playing audio or
/// hanging up.
///
/// Data that belongs to the whole call, such as the customer's caller ID, is not repeated here.
/// `build_order` combines both into the message for the gateway.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DesiredLegState {
    Alert,
    Ring(PhoneRingTarget),
    Dial {
        target: Name,
        /// The caller ID for a call that an agent placed. Other calls use the tenant's setting.
        caller_id: Option<Name>,
        details: Option<Box<DialDetails>>,
    },
    /// The leg is answered, and its remote party hears this audio.
    Hear(AudioMix),
    /// The call no longer needs the leg, which is hung up unless it is an idle [`AgentConnection`]. A
    /// non-zero `status` overrides the SIP status of the release reason.
    Released {
        release: ReleaseReason,
        status: u16,
    },
}

/// What the call was like when an external party was dialled. It is kept, because a repeated order must
/// not differ from the INVITE.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DialDetails {
    /// The value of the Replaces header (RFC 3891).
    pub(crate) replaces: Option<Name>,
    /// The agent who dials or consults, or empty.
    pub(crate) agent: String,
    /// The variables that are not secret.
    pub(crate) variables: Vec<CallVariable>,
    /// True if the caller's trunk may take the call back instead.
    pub(crate) may_hand_back: bool,
}

impl DialDetails {
    /// Returns the details as a leg stores them. Most legs have none.
    pub(crate) fn boxed(self) -> Option<Box<Self>> {
        (self != Self::default()).then(|| Box::new(self))
    }
}

/// The audio sources that are mixed for a leg's remote party. An empty mix is silence.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AudioMix {
    pub(crate) prompt: PromptKind,
    /// The other legs whose audio is mixed in.
    pub(crate) legs: Box<[u32]>,
}

/// The kind of prompt that is played to a leg. The discriminants are stored in snapshots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(u32)]
pub(crate) enum PromptKind {
    #[default]
    None = 0,
    /// The queue's music on hold, or the default music.
    Music = 1,
    /// The prompt that confirms a star code.
    Success = 2,
    /// The prompt that reports a failed star code.
    Failure = 3,
    /// The prompt that asks for a DTMF confirmation.
    PressKey = 4,
    /// The call's current announcement, without music.
    Announcement = 5,
    /// The queue's announcement to the agent who has answered.
    Whisper = 6,
    /// The tone for an agent who is connected without having answered, followed by any whisper.
    ZipTone = 7,
}

impl DesiredLegState {
    pub(crate) fn music() -> Self {
        DesiredLegState::play(PromptKind::Music)
    }

    pub(crate) fn silence() -> Self {
        DesiredLegState::play(PromptKind::None)
    }

    pub(crate) fn play(prompt: PromptKind) -> Self {
        DesiredLegState::Hear(AudioMix { prompt, legs: Box::default() })
    }

    pub(crate) fn bridge<const N: usize>(legs: [u32; N]) -> Self {
        DesiredLegState::Hear(AudioMix { prompt: PromptKind::None, legs: legs.into() })
    }

    /// Returns true if an external phone has answered but not yet confirmed with a DTMF digit.
    pub(crate) fn awaits_confirmation(&self) -> bool {
        matches!(self, DesiredLegState::Hear(mix) if mix.prompt == PromptKind::PressKey)
    }

    /// Returns true if an agent is connected as soon as the announcement has ended.
    pub(crate) fn is_whisper(&self) -> bool {
        matches!(self, DesiredLegState::Hear(mix) if matches!(mix.prompt, PromptKind::Whisper | PromptKind::ZipTone))
    }

    pub(crate) fn is_music(&self) -> bool {
        matches!(self, DesiredLegState::Hear(mix) if mix.prompt == PromptKind::Music)
    }
}
