//! Collects a slot: a date, a time, an amount, a choice or free text.
//!
//! Every value, spoken or keyed, is read back and must be confirmed. The read-back is an
//! announcement of its own that neither speech nor keys interrupt, so a caller cannot confirm a
//! value that they have not heard. `speech_confirmation.rs` then handles the reply.

use core_types::v1::Question;

use super::speech_input::reject_utterance;
use super::{IvrHooks, slot_values};
use crate::business_hours;
use crate::call_store::{Call, CallStore, Confirmation, SpokenAnswer};
use crate::context::Context;
use crate::slab_table::CallKey;

/// Reads back the value that the caller has entered with keys.
pub(super) fn offer_keyed_value(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
) {
    let keys = std::mem::take(&mut cx.calls.execution_mut(key).typed);
    let values = slot_values::keyed_values(question, &keys, &today(cx), &cx.centre.country);
    offer_value(cx, key, question, values);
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
    mut values: Vec<String>,
) {
    let today = today(cx);
    values.retain(|value| slot_values::is_valid(question, value, &today));
    values.dedup();
    let mut values = values.into_iter();
    let Some(value) = values.next() else { return reject_utterance(cx, key, question) };
    // Keys that are already waiting cannot be a reply to the read-back.
    cx.calls.execution_mut(key).type_ahead.clear();
    let alternative = values.next().unwrap_or_default();
    cx.calls.speech_mut(key).confirmation =
        Some(Confirmation::new(SpokenAnswer::Value(value), alternative, 0));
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
