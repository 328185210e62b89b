//! Collects a slot: a date, a time, an amount, a choice or free text.
//!
//! Every value, spoken or keyed, is read back and must be confirmed. The read-back is an
//! announcement of its own that neither speech nor keys interrupt, so a caller cannot confirm a
//! value that they have not heard. `speech_confirmation.rs` then handles the reply.

use cluster_version::Feature;
use core_types::DateLimit;
use core_types::v1::{Question, RecognitionResult, SlotType};

use super::speech_input::reject_utterance;
use super::{IvrHooks, slot_values};
use crate::business_hours;
use crate::call_store::{Call, CallStore, Confirmation, SpokenAnswer};
use crate::context::Context;
use crate::dtmf_rules::slot_type;
use crate::slab_table::CallKey;

const DAY_SECONDS: i64 = 86_400;
/// A time has at most two readings.
const READINGS_MAX: usize = 2;

/// Reads back the value that the caller has entered with keys.
pub(super) fn offer_keyed_value(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
) {
    let keys = std::mem::take(&mut cx.calls.execution_mut(key).typed);
    let values = slot_values::keyed_values(question, &keys, &today(cx), &cx.centre.country);
    cx.calls.execution_mut(key).mentioned_times.clear();
    offer_value(cx, key, question, values);
}

/// Keeps the time that the caller gave together with a date. A correction of only the date keeps it.
pub(super) fn note_mentioned_times(cx: &mut Context, key: CallKey, result: &RecognitionResult) {
    let is_enabled = Feature::PatientSpeech.is_enabled(cx.cluster_version);
    let times = result.times.iter().filter(|time| is_enabled && slot_values::is_time(time));
    let times: Vec<String> = times.take(READINGS_MAX).cloned().collect();
    if !times.is_empty() {
        cx.calls.execution_mut(key).mentioned_times = times;
    }
}

/// Prepares a question that is about to be asked. A question for a day forgets the time that came
/// with an earlier one, and a question for that time reads it back instead.
pub(super) fn offer_mentioned_time(cx: &mut Context, key: CallKey, question: &Question) {
    let is_confirming = cx.calls.speech_mut(key).confirmation.is_some();
    let is_date = slot_type(question) == Some(SlotType::Date);
    if is_confirming || !is_date && question.day.is_empty() {
        return;
    }
    let times = std::mem::take(&mut cx.calls.execution_mut(key).mentioned_times);
    if !is_date {
        begin_read_back(cx, key, question, times);
    }
}

/// Returns the date in the contact centre's time zone, such as `2027-03-01`.
pub(super) fn today(cx: &Context) -> String {
    let (year, month, day) = business_hours::local_date(cx.zone.as_ref(), cx.now);
    format!("{year:04}-{month:02}-{day:02}")
}

/// Makes the step read back the first valid value next, and keeps the second as its alternative.
/// Without a valid value, the caller has used an attempt.
pub(super) fn offer_value(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
    values: Vec<String>,
) {
    if !begin_read_back(cx, key, question, values) {
        reject_utterance(cx, key, question);
    }
}

/// Returns false if none of the values is valid.
fn begin_read_back(
    cx: &mut Context,
    key: CallKey,
    question: &Question,
    mut values: Vec<String>,
) -> bool {
    let today = today(cx);
    values.retain(|value| {
        slot_values::is_valid(question, value, &today) && is_within_limits(cx, key, question, value)
    });
    values.dedup();
    let mut values = values.into_iter();
    let Some(value) = values.next() else { return false };

    // Keys that are already waiting cannot be a reply to the read-back.
    cx.calls.execution_mut(key).type_ahead.clear();
    let alternative = values.next().unwrap_or_default();
    cx.calls.speech_mut(key).confirmation =
        Some(Confirmation::new(SpokenAnswer::Value(value), alternative, 0));
    true
}

/// Applies `earliest`, `latest` and `day`. Stored dates and times sort in the order of time.
fn is_within_limits(cx: &Context, key: CallKey, question: &Question, value: &str) -> bool {
    let instant = (cx.now / 1_000) as i64;
    let local_seconds = instant + business_hours::offset(cx.zone.as_ref(), instant);
    let limit = |text: &str| {
        let (days, years) = match DateLimit::parse(text)? {
            DateLimit::Fixed(text) => return Some(text.to_owned()).filter(|it| !it.is_empty()),
            DateLimit::Days(days) => (days, 0),
            DateLimit::Years(years) => (0, years),
        };
        let (year, month, day) =
            business_hours::civil_date(local_seconds.div_euclid(DAY_SECONDS) + days);
        Some(format!("{:04}-{month:02}-{day:02}", year + years))
    };

    let day = cx.calls[key].variables().find(|it| !it.secret && it.name == question.day);
    let minutes = local_seconds.rem_euclid(DAY_SECONDS) / 60;
    let now = format!("{:02}:{:02}", minutes / 60, minutes % 60);
    let has_passed = day.is_some_and(|day| day.value == today(cx) && *value < *now);

    !has_passed
        && limit(&question.earliest).is_none_or(|earliest| *earliest <= *value)
        && limit(&question.latest).is_none_or(|latest| *value <= *latest)
}

impl Call {
    /// Returns true while the caller hears a slot's value.
    pub(super) fn is_reading_back(&self) -> bool {
        self.speech().and_then(|it| it.confirmation.as_ref()).is_some_and(|it| it.is_reading_back)
    }
}

impl CallStore {
    /// Sets whether the next announcement is the read-back or the request for yes or no. It has no
    /// effect unless the caller is confirming a slot's value.
    pub(super) fn set_reading_back(&mut self, key: CallKey, is_reading_back: bool) {
        let speech = self.execution_mut(key).speech.as_deref_mut();
        if let Some(confirmation) = speech.and_then(|speech| speech.confirmation.as_mut()) {
            confirmation.is_reading_back =
                is_reading_back && matches!(confirmation.answer, SpokenAnswer::Value(_));
        }
    }
}
