//! The snapshot format of IVR flow executions and call attributes.

use std::sync::Arc;

use core_types::v1::hear_audio::VoiceBotStream;
use core_types::v1::{Flow, Question, RequiredSkill, StepRecord, SurveyAnswer};

use super::{
    CallAttributes, CallingStep, Confirmation, DialogueContext, FlowExecution, FlowVariable,
    IvrStepStage, MaskedSecret, SpeechInput, SpokenAnswer,
};
use crate::config_document::{self, Document};
use crate::dtmf_rules::PreviousAnswer;
use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};

stored! {
    FlowExecution as SavedFlowExecution {
        flow: string = 1,
        step: uint32 = 2,
        until: uint64 = 3 as time,
        tries: uint32 = 4,
        repeats: uint32 = 5,
        typed: string = 6,
        type_ahead: string = 7,
        stage: uint32 = 8,
        requires_confirmation: bool = 11,
        bot: optional message<VoiceBotStream> = 14,
        lookup_id: uint64 = 20,
        ignore_digits_until: uint64 = 21 as time,
        retired_flow: uint64 = 22,
        is_typed_ahead: bool = 24,
        speech: optional message<SavedSpeechInput> = 25, // Since cluster version 14.
        callers: repeated message<SavedCallingStep> = 990, // Since cluster version 16.
        called_at: uint64 = 991 as time, // Since cluster version 16.
        instant_calls: uint32 = 992, // Since cluster version 16.
        mentioned_times: repeated string = 1000, // Since cluster version 16.
    }
    save(row) {
        jumped_at: uint64 = 9 as time => row.jumps.0,
        jumps: uint32 = 10 => row.jumps.1.into(),
        repeat: optional message<Flow> = 23 =>
            row.repeat.as_deref().and_then(config_document::flow).cloned(),
    }
    restore(saved) {
        jumps: (saved.jumped_at, saved.jumps as u16),
        repeat: saved.repeat.map(|flow| Arc::new(Document::Flow(flow))),
    }
}

stored! {
    CallingStep as SavedCallingStep {
        flow: string = 1,
        step: uint32 = 2,
        retired_flow: uint64 = 3,
    }
}

stored! {
    SpeechInput as SavedSpeechInput {
        number: uint32 = 1,
        language: string = 2,
        confirmation: optional message<SavedConfirmation> = 3,
        notice: string = 4,
        noises: uint32 = 5,
        is_dtmf_only: bool = 6,
        dialogue: optional message<SavedDialogueContext> = 7, // Since cluster version 15.
        failures: uint32 = 1000, // Since cluster version 16.
        is_waiting: bool = 1001, // Since cluster version 16.
    }
}

stored! {
    DialogueContext as SavedDialogueContext {
        today: string = 1,
        country: string = 2,
        accepts_wait: bool = 1000, // Since cluster version 16.
    }
}

stored! {
    Confirmation as SavedConfirmation {
        alternative: string = 3,
        keys_from: uint64 = 4 as time,
        is_reading_back: bool = 6, // Since cluster version 15.
    }
    save(row) {
        value: string = 1 => row.answer.value().to_owned(),
        is_digits: bool = 2 => matches!(row.answer, SpokenAnswer::Digits(_)),
        is_value: bool = 5 => matches!(row.answer, SpokenAnswer::Value(_)),
    }
    restore(saved) {
        answer: match (saved.is_digits, saved.is_value) {
            (true, _) => SpokenAnswer::Digits(saved.value),
            (false, true) => SpokenAnswer::Value(saved.value),
            (false, false) => SpokenAnswer::Intent(saved.value),
        },
    }
}

stored_enum! {
    IvrStepStage {
        PlayingPrompt, AwaitingDigit, AwaitingLookup, AwaitingBot, Recording, AwaitingMatches,
        AwaitingSpeech,
    } else "invalid IVR flow stage"
}

stored_enum! {
    PreviousAnswer { None, MayBeTerminated, Unterminated } else "invalid DTMF answer state"
}

stored! {
    CallAttributes as SavedCallAttributes {
        language: string = 1,
        boost_seconds: uint32 = 3,
        skills: repeated message<RequiredSkill> = 4,
        variables: repeated message<SavedFlowVariable> = 5,
        steps: repeated message<StepRecord> = 6,
        input: string = 7,
        references: uint32 = 8,
        last_key_at: uint64 = 9 as time,
        previous_answer: uint32 = 10,
        lookups_since_key: uint32 = 11,
        surveys: repeated message<SurveyAnswer> = 12, // Since cluster version 14.
        recognitions: uint32 = 13, // Since cluster version 14.
        sms_requests: uint32 = 200, // Since cluster version 14.
        contact_variables: uint32 = 201, // Since cluster version 14.
        notices: repeated string = 930, // Since cluster version 16.
        is_caller_unverified: bool = 931, // Since cluster version 16.
        external_until: optional uint64 = 932 as time, // Since cluster version 16.
        drop_cause: int32 = 950, // Since cluster version 16.
    }
    save(row) {
        priority: uint32 = 2 => row.priority.into(),
    }
    restore(saved) {
        priority: saved.priority.min(9) as u8,
    }
}

stored! {
    FlowVariable as SavedFlowVariable {
        name: string = 1,
        value: string = 2,
        secret: bool = 3,
        masked: optional message<SavedMaskedSecret> = 4,
    }
}

stored! {
    MaskedSecret as SavedMaskedSecret {
        question: required message<Question> = 1,
        lost: bool = 4,
    }
    save(row) {
        compared: bool = 2 => row.matches.is_some(),
        matches: repeated string = 3 => row.matches.clone().unwrap_or_default(),
    }
    restore(saved) {
        matches: saved.compared.then_some(saved.matches),
    }
}
