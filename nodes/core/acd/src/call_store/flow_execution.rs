//! The state of a call's IVR flow execution, and the attributes that flows set on the call.

use std::sync::Arc;

use core_types::v1::hear_audio::VoiceBotStream;
use core_types::v1::{CallRecord, CallVariable, Question, RequiredSkill, StepRecord, SurveyAnswer};

use super::{Call, CallState, CallStore};
use crate::config_document::Document;
use crate::dtmf_rules::{PreviousAnswer, is_placeholder};
use crate::slab_table::CallKey;
use crate::tenant_limits::{NOTICE_CHARS_MAX, NOTICES_MAX, VARIABLES_MAX};
use crate::{Name, Timestamp};

/// A call's progress through an IVR flow.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct FlowExecution {
    pub(crate) flow: Name,
    /// The zero-based index of the current step.
    pub(crate) step: u16,
    pub(crate) stage: IvrStepStage,
    /// The time at which the current wait, such as for a prompt or a DTMF digit, times out.
    pub(crate) until: Timestamp,
    /// The number of missing or invalid answers to the current question.
    pub(crate) tries: u8,
    /// The number of times that the current question was asked again without using an attempt.
    pub(crate) repeats: u8,
    /// The DTMF digits of the current answer so far.
    pub(crate) typed: String,
    /// True if the current answer began before its question was played.
    pub(crate) is_typed_ahead: bool,
    /// The DTMF digits that were pressed before a question asked for them.
    pub(crate) type_ahead: String,
    /// After a failover, DTMF digits are ignored until this time, because they may be the rest of
    /// input whose start was lost. It is 0 otherwise.
    pub(crate) ignore_digits_until: Timestamp,
    /// If the IVR flow was edited during this call, the key in `IvrStore::retired_flows` of the old
    /// version that the call continues to run. Otherwise 0.
    pub(crate) retired_flow: u64,
    /// A temporary IVR flow that prompts the caller to re-enter a secret, such as a PIN, that was
    /// lost in a Raft leader failover. The current step resumes afterwards.
    pub(crate) repeat: Option<Arc<Document>>,
    /// True if an external target must confirm with a DTMF digit, because an answering machine may
    /// pick up.
    pub(crate) requires_confirmation: bool,
    /// The request ID of the pending HTTP lookup, or 0 if there is none.
    pub(crate) lookup_id: u64,
    /// Detects endless loops in the IVR flow. It holds the timestamp of the latest jump between
    /// steps and the number of jumps made at that same timestamp.
    pub(crate) jumps: (Timestamp, u16),
    /// The active voice bot session, as sent to the gateway.
    pub(crate) bot: Option<Box<VoiceBotStream>>,
    /// The state of speech recognition, once a step that accepts speech has asked its question.
    pub(crate) speech: Option<Box<SpeechInput>>,
    /// The readings of the time that the caller gave together with the latest date.
    pub(crate) mentioned_times: Vec<String>,
    /// The steps that wait for a sub-flow to return, outermost first.
    pub(crate) callers: Vec<CallingStep>,
    /// The time at which the latest sub-flow began.
    pub(crate) called_at: Timestamp,
    /// The number of sub-flows that began at that time.
    pub(crate) instant_calls: u16,
}

/// A step that has called a sub-flow. Its fields mean the same as in [`FlowExecution`].
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct CallingStep {
    pub(crate) flow: Name,
    pub(crate) step: u16,
    pub(crate) retired_flow: u64,
}

/// The event that the current flow step waits for. The discriminants are stored in snapshots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(u32)]
pub(crate) enum IvrStepStage {
    /// The step waits for a prompt to finish.
    PlayingPrompt = 1,
    /// The step waits for a DTMF digit or a timeout.
    #[default]
    AwaitingDigit = 2,
    /// The step waits for the response to an HTTP lookup.
    AwaitingLookup = 3,
    /// The step waits for a voice bot's result.
    AwaitingBot = 4,
    /// The step waits for a recording to end and be stored.
    Recording = 5,
    /// The step waits for the Raft leader to compare a secret value, such as a PIN, with the
    /// patterns in the routing conditions.
    AwaitingMatches = 6,
    /// The caller has begun to speak, and the step waits for the recognition result.
    AwaitingSpeech = 7,
}

impl FlowExecution {
    pub(crate) fn begin(flow: Name, now: Timestamp) -> FlowExecution {
        FlowExecution { flow, until: now, jumps: (now, 0), ..FlowExecution::default() }
    }
}

/// The routing attributes, variables and step history that IVR flows have stored on a call.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct CallAttributes {
    /// The language of the IVR prompts. If it is empty, the caller's configured language or the
    /// tenant's default applies.
    pub(crate) language: String,
    /// The call's priority. If it is 0, the priority configured for the caller or the DID applies.
    pub(crate) priority: u8,
    pub(crate) boost_seconds: u32,
    pub(crate) skills: Vec<RequiredSkill>,
    pub(crate) variables: Vec<FlowVariable>,
    /// The flow steps that the call has reached.
    pub(crate) steps: Vec<StepRecord>,
    /// The CSAT scores that the caller has given.
    pub(crate) surveys: Vec<SurveyAnswer>,
    /// DTMF input that is waiting to be processed. It is held up until the Raft leader reveals the
    /// first digit, which is masked in case it is part of a PIN. Type-ahead also passes through
    /// here when the call leaves a flow (see `type_ahead.rs`).
    pub(crate) input: String,
    /// The time of the caller's last key press, or 0 if there was none.
    pub(crate) last_key_at: Timestamp,
    /// The number of HTTP lookups that have started since that key press.
    pub(crate) lookups_since_key: u8,
    pub(crate) previous_answer: PreviousAnswer,
    /// The lowest sequence number that the call's next masked DTMF digit may have. A masked digit
    /// with a lower number is out of order and is dropped. See `dtmf_masking.rs`.
    pub(crate) references: u32,
    /// The number of the latest utterance that a gateway was told to listen for.
    pub(crate) recognitions: u32,
    /// The number of text messages that flows have requested.
    pub(crate) sms_requests: u8,
    /// The number of variables from a campaign's contact, which do not count towards the limit.
    pub(crate) contact_variables: u32,
    /// What was left out or cut short in the call, for its CDR.
    pub(crate) notices: Vec<String>,
    /// True if the caller ID has failed verification. Unlike its variable, this cannot be changed.
    pub(crate) is_caller_unverified: bool,
    /// When the external party that was dialled is hung up, by `external_call_minutes_max`.
    pub(crate) external_until: Option<Timestamp>,
    /// The `DropCause` for the CDR.
    pub(crate) drop_cause: i32,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FlowVariable {
    pub(crate) name: String,
    pub(crate) value: String,
    /// True if the value is masked wherever it is displayed.
    pub(crate) secret: bool,
    /// Present if the value consists of placeholders for secret DTMF digits that only the Raft
    /// leader holds.
    pub(crate) masked: Option<Box<MaskedSecret>>,
}

/// What the replicas know about a secret IVR value, such as a PIN, whose digits only the Raft
/// leader holds.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct MaskedSecret {
    /// The IVR prompt and input settings that collected this secret. They are used to ask the
    /// caller again if the digits are lost.
    pub(crate) question: Question,
    /// The patterns in routing conditions that the secret value matches. It is `None` until the
    /// Raft leader has compared them.
    pub(crate) matches: Option<Vec<String>>,
    /// True if the digits are lost, because the Raft leader that held them is gone.
    pub(crate) lost: bool,
}

impl CallAttributes {
    /// Sets a flow variable, replacing any previous value.
    pub(crate) fn set_variable(&mut self, name: &str, value: &str, secret: bool) {
        // Remove the characters that serve as placeholders for secret DTMF digits, so that text
        // from an external service cannot be used to reveal those digits.
        let value: String =
            value.chars().filter(|character| secret || !is_placeholder(*character)).collect();
        let value = FlowVariable { name: name.to_owned(), value, secret, masked: None };
        match self.variables.iter().position(|variable| variable.name == name) {
            Some(at) => self.variables[at] = value,
            None if self.variables.len() < self.variables_max() => self.variables.push(value),
            None => {}
        }
    }

    /// Adds a notice, unless the call has it already or has too many.
    pub(crate) fn add_notice(&mut self, notice: &str) {
        let notice: String = notice.chars().take(NOTICE_CHARS_MAX).collect();
        if self.notices.len() < NOTICES_MAX && !self.notices.contains(&notice) {
            self.notices.push(notice);
        }
    }

    pub(crate) fn variables_max(&self) -> usize {
        VARIABLES_MAX + self.contact_variables as usize
    }

    /// Returns a CDR that contains these attributes, with secret values masked.
    pub(crate) fn to_call_record(&self) -> CallRecord {
        let variables = self.variables.iter().map(|variables| CallVariable {
            name: variables.name.clone(),
            value: variables.display_value(),
        });
        CallRecord {
            language: self.language.clone(),
            kept: variables.collect(),
            steps: self.steps.clone(),
            surveys: self.surveys.clone(),
            notices: self.notices.clone(),
            drop_cause: self.drop_cause,
            ..CallRecord::default()
        }
    }

    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        self.variables
            .iter()
            .find(|variable| variable.name == name)
            .map(|variable| variable.value.as_str())
    }
}

impl FlowVariable {
    /// Returns the value for display, masked if it is secret.
    pub(crate) fn display_value(&self) -> String {
        if self.secret { "•".repeat(self.value.chars().count()) } else { self.value.clone() }
    }
}

/// The state of an `ask` step that accepts speech. It is dropped when the call leaves the step.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct SpeechInput {
    /// The number of the utterance that the gateway listens for, or 0 while it does not listen.
    pub(crate) number: u32,
    /// The language of that utterance.
    pub(crate) language: String,
    /// What else the grammar of that utterance needs. Before cluster version 15 it is `None`, and
    /// the caller can neither give a command nor correct an answer.
    pub(crate) dialogue: Option<DialogueContext>,
    /// The answer that the caller is being asked to confirm.
    pub(crate) confirmation: Option<Confirmation>,
    /// A built-in prompt to play before the next question, or an empty string.
    pub(crate) notice: String,
    /// The number of utterances that were only noise.
    pub(crate) noises: u8,
    /// True after the engine has failed. The step then accepts only DTMF.
    pub(crate) is_dtmf_only: bool,
    /// The number of times that the engine has failed at this step. Before cluster version 16, it is 0.
    pub(crate) failures: u8,
    /// True while the step listens in silence, because the caller has asked it to wait.
    pub(crate) is_waiting: bool,
}

/// The settings that applied when a gateway was told to listen. They keep its order unchanged.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct DialogueContext {
    /// The date in the contact centre's time zone, in ISO 8601 format.
    pub(crate) today: String,
    /// The contact centre's country.
    pub(crate) country: String,
    /// True if the caller can ask the step to wait.
    pub(crate) accepts_wait: bool,
}

/// A valid answer that a caller has spoken, or has entered for a slot.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum SpokenAnswer {
    Intent(String),
    /// A string of digits, or a CSAT score.
    Digits(String),
    /// The value of a slot, as it is stored.
    Value(String),
}

/// A request to confirm an answer.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Confirmation {
    pub(crate) answer: SpokenAnswer,
    /// The intent or slot value to offer if the caller says no, or an empty string.
    pub(crate) alternative: String,
    /// The time from which 1 and 2 mean yes and no while the prompt is playing.
    pub(crate) keys_from: Timestamp,
    /// True until the caller has heard a slot's value to its end. Input is ignored meanwhile.
    pub(crate) is_reading_back: bool,
}

impl Confirmation {
    pub(crate) fn new(answer: SpokenAnswer, alternative: String, keys_from: Timestamp) -> Self {
        let is_reading_back = matches!(answer, SpokenAnswer::Value(_));
        Self { answer, alternative, keys_from, is_reading_back }
    }
}

impl SpokenAnswer {
    pub(crate) fn value(&self) -> &str {
        match self {
            Self::Intent(value) | Self::Digits(value) | Self::Value(value) => value,
        }
    }
}

impl CallStore {
    /// Copies the variables that are not secret to a call that continues another one. The variables
    /// that it has already stay unchanged.
    pub(crate) fn inherit_variables(&mut self, from: CallKey, to: CallKey) {
        for CallVariable { name, value } in self[from].public_variables() {
            let attributes = self[to].attributes.get_or_insert_default();
            if attributes.value(&name).is_none() {
                attributes.set_variable(&name, &value, false);
            }
        }
    }

    pub(crate) fn add_notices(&mut self, key: CallKey, notices: impl IntoIterator<Item = String>) {
        for notice in notices {
            self[key].attributes.get_or_insert_default().add_notice(&notice);
        }
    }

    /// Returns true if the call is executing an IVR flow.
    pub(crate) fn is_in_flow(&self, key: CallKey) -> bool {
        self.get(key).is_some_and(Call::is_in_flow)
    }

    pub(crate) fn execution_mut(&mut self, key: CallKey) -> &mut FlowExecution {
        self[key].execution.as_deref_mut().expect("the call is in an IVR flow")
    }

    /// Stops listening and drops the step's speech recognition state. Call this whenever a call
    /// leaves an IVR step.
    pub(crate) fn end_speech_input(&mut self, key: CallKey) {
        self.stop_listening(key);
        if let Some(execution) = self[key].execution.as_deref_mut() {
            execution.speech = None;
        }
    }

    pub(crate) fn stop_listening(&mut self, key: CallKey) {
        if self[key].speech().is_some_and(|speech| speech.number != 0) {
            self.speech_mut(key).number = 0;
            self.resend_caller_order(key);
        }
    }

    pub(crate) fn speech_mut(&mut self, key: CallKey) -> &mut SpeechInput {
        self.execution_mut(key).speech.get_or_insert_default()
    }

    pub(crate) fn resend_caller_order(&mut self, key: CallKey) {
        if let Some(leg) = self[key].caller_leg().map(|leg| leg.number()) {
            self.resend_order(key, leg);
        }
    }

    /// Disconnects the caller from the voice bot, if there is one.
    pub(crate) fn disconnect_bot(&mut self, key: CallKey) {
        if self[key].execution.as_deref_mut().and_then(|execution| execution.bot.take()).is_some() {
            self.resend_caller_order(key);
        }
    }
}

impl Call {
    /// Returns true if the call is executing an IVR flow, including while it is queued.
    pub(crate) fn is_in_flow(&self) -> bool {
        self.execution.is_some()
            && (self.state == CallState::InFlow || self.active_queue_entry().is_some())
    }

    pub(crate) fn variables(&self) -> impl Iterator<Item = &FlowVariable> {
        self.attributes.iter().flat_map(|attributes| &attributes.variables)
    }

    /// Returns the variables that are not secret, which is what call events carry.
    pub(crate) fn public_variables(&self) -> Vec<CallVariable> {
        let public = self.variables().filter(|variable| !variable.secret);
        public.map(|it| CallVariable { name: it.name.clone(), value: it.value.clone() }).collect()
    }

    /// Returns the speech recognition state of the current IVR step, if it has any.
    pub(crate) fn speech(&self) -> Option<&SpeechInput> {
        self.execution.as_deref()?.speech.as_deref()
    }
}
