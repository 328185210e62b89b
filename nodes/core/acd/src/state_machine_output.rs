//! The outputs of the ACD state machine: instructions for gateways, CDRs and events, and requests
//! to external services.

use std::collections::BTreeSet;

pub use core_types::v1::{
    AgentRecord, CallRecord, DecisionRecord, ExternalServiceRequest, MediaQualityRecord, Order,
    Record, order::LegInstruction, record::Kind as RecordKind,
};
pub(crate) use core_types::v1::{CallPart, Candidate, Exclusion, IntervalRecord, TransferRecord};

use crate::{CallId, Name};

/// The accumulated outputs of one or more calls to [`crate::Tenant::apply`], in order.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StateMachineOutput {
    /// The new desired state of each changed call leg, with the ID of the gateway that must act on
    /// it. Each command emits only the latest state of a leg.
    pub orders: Vec<(Name, Order)>,
    /// The CDRs and events to store.
    pub records: Vec<Record>,
    /// The routing requests, HTTP lookups and e-mails for the Raft leader's node to send. Except
    /// for e-mails, they stay in [`crate::Tenant::pending_requests`] until answered.
    pub requests: Vec<ExternalServiceRequest>,
    /// The IVR steps that could not read a variable aloud, for the Raft leader's node to log.
    pub speech_errors: Vec<SpeechError>,
    /// If a test sets this, it collects the flow and the index of each IVR step that runs.
    pub executed_steps: Option<BTreeSet<(String, u32)>>,
}

/// An IVR step that took its fallback because it could not read a variable aloud.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpeechError {
    /// The affected call.
    pub call: CallId,
    /// The name of the IVR flow.
    pub flow: Name,
    /// The step's position in the flow, starting at 1.
    pub step: u32,
    /// The variable's name and the cause. It never contains the variable's value.
    pub reason: String,
}

/// The final outcome of a call. The values match `log.proto`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i32)]
pub enum CallOutcome {
    /// The caller was served.
    Completed = 1,
    /// The caller hung up before an answer.
    Abandoned = 2,
    /// The contact centre rejected the call.
    Refused = 3,
    /// A technical failure ended the call.
    Failed = 4,
}

impl CallOutcome {
    /// Returns the outcome's lower-case name.
    pub fn name(self) -> &'static str {
        match self {
            CallOutcome::Completed => "completed",
            CallOutcome::Abandoned => "abandoned",
            CallOutcome::Refused => "refused",
            CallOutcome::Failed => "failed",
        }
    }

    /// Converts the numeric outcome that is stored in a CDR. Returns `None` for an unknown value.
    pub fn from_number(number: i32) -> Option<Self> {
        use CallOutcome::*;
        [Completed, Abandoned, Refused, Failed]
            .into_iter()
            .find(|outcome| *outcome as i32 == number)
    }
}

/// Formats a call ID as 16 hexadecimal digits.
pub fn id_to_hex(call: CallId) -> String {
    format!("{call:016x}")
}
