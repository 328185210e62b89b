//! Derives a call's disposition, script answers and customer from its records and its state.

use std::collections::{BTreeMap, HashMap};

use proto::v1::{CallDetail, CallInfo, Record, ScriptAnswer, record::Kind};

/// Returns the disposition and the note that result from a call's records. With an `author`, only
/// that agent's records count.
pub fn latest_disposition(records: &[Record], author: Option<&str>) -> (String, String) {
    let (mut disposition, mut note) = ("", "");
    for record in records {
        if let Some(Kind::Result(set)) = &record.kind
            && !set.answers_only
            && author.is_none_or(|author| author == set.agent)
        {
            // A record with only a note keeps the disposition. One with neither clears both.
            if !set.result.is_empty() || set.note.is_empty() {
                disposition = &set.result;
            }
            note = &set.note;
        }
    }
    (disposition.to_owned(), note.to_owned())
}

/// Returns the latest answer to each field, including the removed ones, in order of field name.
pub fn latest_answers(records: &[Record]) -> Vec<ScriptAnswer> {
    let mut latest: BTreeMap<&str, &ScriptAnswer> = BTreeMap::new();
    for record in records {
        let Some(Kind::Result(set)) = &record.kind else { continue };
        for answer in &set.answers {
            let known = latest.entry(&answer.field).or_insert(answer);
            if answer.set_at_ms >= known.set_at_ms {
                *known = answer;
            }
        }
    }
    latest.into_values().cloned().collect()
}

/// Returns the answers that have not been removed, by field name.
pub fn values_of(answers: &[ScriptAnswer]) -> HashMap<String, String> {
    let given = answers.iter().filter(|answer| !answer.value.is_empty());
    given.map(|answer| (answer.field.clone(), answer.value.clone())).collect()
}

/// Returns whether a call shows its agents the customer's history. A user can dial any number or
/// request a callback to it, so such a call does that only once the customer has answered.
pub fn opens_customer_history(call: &CallDetail) -> bool {
    let Some(info) = &call.info else { return false };
    match (info.direction.as_str(), info.state.as_str()) {
        (_, "ended") => call.record.as_ref().is_some_and(|record| record.answered_ms > 0),
        // A callback counts as an inbound call.
        ("inbound", "waiting" | "asking") => !call.callback,
        ("inbound", "calling") | (_, "leaving") => false,
        ("inbound", _) => true,
        // Only a campaign's call has a queue while it is previewed or dialled.
        (_, "calling" | "moving") => !info.queue.is_empty(),
        _ => true,
    }
}

/// Returns the phone number of a call's customer. An internal or anonymous call has none.
pub fn customer_number(call: &CallInfo) -> Option<&str> {
    let number = match call.direction.as_str() {
        "internal" => return None,
        "outbound" => &call.number,
        _ if call.caller_normal.is_empty() => &call.caller,
        _ => &call.caller_normal,
    };
    number.bytes().any(|byte| byte.is_ascii_digit()).then_some(number)
}
