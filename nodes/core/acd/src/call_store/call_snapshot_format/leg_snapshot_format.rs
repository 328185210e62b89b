//! The snapshot format of call legs.

use core_types::v1::{CallVariable, LegMediaQuality};

use crate::call_store::call_leg::{MovedLegOrigin, ReportedQuality};
use crate::call_store::{
    AgentConnection, AudioMix, CallLeg, DesiredLegState, DialDetails, PhoneRingTarget, PromptKind,
    ReleaseReason,
};
use crate::config_document::Srtp;
use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};

stored! {
    CallLeg as SavedCallLeg {
        number: uint32 = 1,
        party: optional string = 2,
        answered: bool = 3,
        is_monitor: bool = 110, // Since cluster version 14.
        revision: uint64 = 4,
        dialog_state: bytes = 5,
        previous_gateway: optional string = 16,
        origin: optional message<SavedMovedLegOrigin> = 18, // Since cluster version 8.
        dialled_by: optional string = 930, // Since cluster version 16.
        connection: optional message<SavedAgentConnection> = 931, // Since cluster version 16.
        failovers: uint32 = 950, // Since cluster version 16.
        quality: optional message<SavedReportedQuality> = 951, // Since cluster version 16.
    }
    save(row) {
        desired: oneof(SavedLegState) in "6, 7, 8, 9, 10, 12, 13, 14" =>
            Some(save_desired(&row.desired)),
        status: uint32 = 11 => match row.desired {
            DesiredLegState::Released { status, .. } => status.into(),
            _ => 0,
        },
        options: optional message<SavedInviteOptions> = 15 => save_options(&row.desired),
        cancelled_invite: optional message<SavedCancelledInvite> = 17 =>
            row.cancelled_invite.as_deref().and_then(save_cancelled_invite),
    }
    restore(saved) {
        desired: {
            let desired = saved.desired.ok_or(Corrupt("invalid desired state of a call leg"))?;
            restore_desired(desired, saved.status as u16, saved.options)?
        },
        cancelled_invite: saved.cancelled_invite.map(|invite| {
            Box::new(match invite.contact {
                Some(contact) => restore_ring(contact, invite.options),
                None => restore_dial(invite.target, invite.options),
            })
        }),
    }
}

stored! {
    AgentConnection as SavedAgentConnection {
        number: string = 1,
        uses: uint32 = 2,
        idle_until: optional uint64 = 3 as time,
        move_until: optional uint64 = 4 as time,
    }
}

stored! {
    ReportedQuality as SavedReportedQuality {
        earlier: optional message<LegMediaQuality> = 1,
        latest: optional message<LegMediaQuality> = 2,
        owner_epoch: uint32 = 3,
        silence_suppression: int32 = 4,
    }
}

stored! {
    MovedLegOrigin as SavedMovedLegOrigin {
        call: fixed64 = 1,
        leg: uint32 = 2,
        epoch_offset: sint32 = 3,
    }
}

#[derive(Clone, PartialEq, prost::Oneof)]
pub(crate) enum SavedLegState {
    #[prost(message, tag = "6")]
    Alert(()),
    #[prost(string, tag = "7")]
    Ring(String),
    #[prost(message, tag = "8")]
    Prompt(SavedPromptKind),
    #[prost(uint32, tag = "9")]
    Bridge(u32),
    #[prost(int32, tag = "10")]
    Released(i32),
    #[prost(string, tag = "12")]
    Dial(String),
    #[prost(message, tag = "13")]
    Silence(()),
    #[prost(message, tag = "14")]
    Conference(SavedConferenceLegs),
}

message! {
    SavedPromptKind {
        /// The prompt kind, since cluster version 8. The value 0 means music.
        kind: uint32 = 1,
    }

    SavedConferenceLegs {
        legs: repeated uint32 = 1,
    }

    /// The routing and media options of an outgoing INVITE.
    SavedInviteOptions {
        path: optional string = 1,
        replaces: optional string = 2,
        srtp: int32 = 3, // Since cluster version 7.
        caller_id: optional string = 4, // Since cluster version 8.
        agent: string = 930, // Since cluster version 16.
        variables: repeated message<CallVariable> = 931, // Since cluster version 16.
        may_hand_back: bool = 932, // Since cluster version 16.
        auto_answer: bool = 933, // Since cluster version 16.
    }

    SavedCancelledInvite {
        /// The contact of an agent's phone. If it is unset, `target` holds the dialled address.
        contact: optional string = 1,
        target: string = 2,
        options: optional message<SavedInviteOptions> = 3,
    }
}

fn save_desired(desired: &DesiredLegState) -> SavedLegState {
    match desired {
        DesiredLegState::Alert => SavedLegState::Alert(()),
        DesiredLegState::Ring(target) => SavedLegState::Ring(target.contact.save()),
        DesiredLegState::Dial { target, .. } => SavedLegState::Dial(target.save()),
        DesiredLegState::Released { release, .. } => SavedLegState::Released(*release as i32),
        // Save an audio mix as silence, a prompt, a bridge or a conference, because earlier
        // releases can read only those variants.
        DesiredLegState::Hear(AudioMix { prompt, legs }) => match (&**legs, *prompt) {
            ([], PromptKind::None) => SavedLegState::Silence(()),
            ([], PromptKind::Music) => SavedLegState::Prompt(SavedPromptKind { kind: 0 }),
            ([], prompt) => SavedLegState::Prompt(SavedPromptKind { kind: prompt as u32 }),
            ([leg], _) => SavedLegState::Bridge(*leg),
            (legs, _) => SavedLegState::Conference(SavedConferenceLegs { legs: legs.to_vec() }),
        },
    }
}

fn restore_desired(
    saved: SavedLegState,
    status: u16,
    options: Option<SavedInviteOptions>,
) -> Result<DesiredLegState> {
    Ok(match saved {
        SavedLegState::Alert(()) => DesiredLegState::Alert,
        SavedLegState::Ring(contact) => restore_ring(contact, options),
        SavedLegState::Dial(target) => restore_dial(target, options),
        SavedLegState::Released(number) => {
            let release = ReleaseReason::restore(number.cast_unsigned())?;
            DesiredLegState::Released { release, status }
        }
        SavedLegState::Silence(()) => DesiredLegState::silence(),
        SavedLegState::Prompt(SavedPromptKind { kind }) => {
            use PromptKind::{Announcement, Failure, Music, PressKey, Success, Whisper, ZipTone};
            let mut prompts =
                [Success, Failure, PressKey, Announcement, Whisper, ZipTone].into_iter();
            DesiredLegState::play(prompts.find(|prompt| *prompt as u32 == kind).unwrap_or(Music))
        }
        SavedLegState::Bridge(leg) => DesiredLegState::bridge([leg]),
        SavedLegState::Conference(SavedConferenceLegs { legs }) => {
            DesiredLegState::Hear(AudioMix { prompt: PromptKind::None, legs: legs.into() })
        }
    })
}

/// Returns the options of a ringing leg's INVITE, or `None` if no option is set.
fn save_options(desired: &DesiredLegState) -> Option<SavedInviteOptions> {
    let options = match desired {
        DesiredLegState::Ring(PhoneRingTarget {
            contact: _,
            path,
            replaces,
            srtp,
            auto_answer,
        }) => SavedInviteOptions {
            path: path.save(),
            replaces: replaces.save(),
            srtp: i32::from(*srtp),
            auto_answer: *auto_answer,
            ..SavedInviteOptions::default()
        },
        DesiredLegState::Dial { target: _, caller_id, details } => {
            let DialDetails { replaces, agent, variables, may_hand_back } =
                details.as_deref().cloned().unwrap_or_default();
            SavedInviteOptions {
                replaces: replaces.save(),
                caller_id: caller_id.save(),
                agent,
                variables,
                may_hand_back,
                ..SavedInviteOptions::default()
            }
        }
        _ => return None,
    };
    (options != SavedInviteOptions::default()).then_some(options)
}

fn save_cancelled_invite(invite: &DesiredLegState) -> Option<SavedCancelledInvite> {
    let (contact, target) = match invite {
        DesiredLegState::Ring(target) => (Some(target.contact.save()), String::new()),
        DesiredLegState::Dial { target, .. } => (None, target.save()),
        _ => return None,
    };
    Some(SavedCancelledInvite { contact, target, options: save_options(invite) })
}

fn restore_ring(contact: String, options: Option<SavedInviteOptions>) -> DesiredLegState {
    let SavedInviteOptions { path, replaces, srtp, auto_answer, .. } = options.unwrap_or_default();
    DesiredLegState::Ring(PhoneRingTarget {
        contact: contact.into(),
        path: path.map(Into::into),
        replaces: replaces.map(Into::into),
        srtp: Srtp::try_from(srtp).unwrap_or_default(),
        auto_answer,
    })
}

fn restore_dial(target: String, options: Option<SavedInviteOptions>) -> DesiredLegState {
    let SavedInviteOptions { replaces, caller_id, agent, variables, may_hand_back, .. } =
        options.unwrap_or_default();
    let details =
        DialDetails { replaces: replaces.map(Into::into), agent, variables, may_hand_back };
    DesiredLegState::Dial {
        target: target.into(),
        caller_id: caller_id.map(Into::into),
        details: details.boxed(),
    }
}

impl crate::time_shift::ShiftTimes for SavedLegState {}
