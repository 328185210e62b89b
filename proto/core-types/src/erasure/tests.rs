//! Tests of finding a phone number and of removing it from records.

use super::*;
use crate::v1::{
    CallEventRecord, CallPart, CallRecord, CallSegment, CallVariable, Country, DispositionRecord,
    MediaQualityRecord, NumberSearch, RecordingRecord, RecordingSpan, StepRecord, TransferRecord,
};

const NUMBER: &str = "+4930555123";
const SEARCHED_MS: u64 = 9_000;

fn germany() -> Country {
    Country {
        name: "DE".into(),
        code: 49,
        international: vec!["00".into()],
        national: "0".into(),
        digits_min: 5,
        digits_max: 15,
    }
}

fn person(number: &str) -> PersonNumber {
    let (number, countries) = (number.to_owned(), vec![germany()]);
    PersonNumber::new(&NumberSearch { number, countries, ..NumberSearch::default() })
}

fn record(at_ms: u64, kind: Kind) -> Record {
    Record { at_ms, kind: Some(kind), ..Record::default() }
}

fn cdr(caller: &str, offered_ms: u64) -> CallRecord {
    CallRecord {
        call: 7,
        caller: caller.into(),
        number: "+4989700100".into(),
        agent: "100234".into(),
        offered_ms,
        kept: vec![CallVariable { name: "customer".into(), value: "Ada".into() }],
        steps: vec![StepRecord { pressed: "4711".into(), ..StepRecord::default() }],
        sip_call_id: "abc".into(),
        ..CallRecord::default()
    }
}

fn note(at_ms: u64, note: &str) -> Record {
    record(
        at_ms,
        Kind::Result(DispositionRecord { call: 7, note: note.into(), ..Default::default() }),
    )
}

fn search(records: &[Record], next_call_ms: Option<u64>) -> ErasedCalls {
    let found = records.iter().filter_map(|record| person(NUMBER).find_in(record));
    let found = merge_calls(found.map(|call| call.bounded(SEARCHED_MS, next_call_ms)).collect());
    assert_eq!(found.len(), 1, "{found:?}");
    let mut erased = ErasedCalls::default();
    erased.extend("", &found);
    erased
}

#[test]
fn utterances_are_searched_and_erased_like_variables() {
    for (caller, text) in [(NUMBER, "my invoice".to_owned()), ("555", format!("call {NUMBER}"))] {
        let mut call = cdr(caller, 1_000);
        call.steps[0].utterances = vec![crate::v1::Utterance { text, ..Default::default() }];
        let records = [record(2_000, Kind::Call(call))];
        let redacted = search(&records, None).redacted(&records[0]).and_then(|it| it.kind);
        let Some(Kind::Call(call)) = redacted else { panic!("the CDR is redacted") };
        assert_eq!(call.steps[0].utterances, []);
    }
}

#[test]
fn recording_loses_its_customer_or_its_external_parties() {
    let recording = |caller: &str, party: &str| {
        let span = |party: &str| RecordingSpan { party: party.into(), ..RecordingSpan::default() };
        let recording = RecordingRecord {
            call: 7,
            call_started_at_ms: 1_000,
            direction: "inbound".into(),
            caller: caller.into(),
            timeline: vec![span("anna"), span(party)],
            ..RecordingRecord::default()
        };
        record(5_000, Kind::Recording(recording))
    };
    for (original, expected) in [
        (recording("030555123", "ben"), recording("", "ben")),
        (recording("+4940111222", "004930555123"), recording("+4940111222", "")),
    ] {
        let erased = search(std::slice::from_ref(&original), None);
        assert_eq!(erased.redacted(&original), Some(expected));
    }
}

#[test]
fn typed_number_is_normalised_or_refused() {
    for (written, country, expected) in [
        ("030 555-123", Some(germany()), Some(NUMBER)),
        ("+49 (0)30 555123", None, Some(NUMBER)),
        ("0049 30 555123", None, Some(NUMBER)),
        ("4930555123", None, Some(NUMBER)),
        ("030 555123", None, Some("030555123")),
        ("1001", Some(germany()), Some("1001")),
        ("", None, None),
        ("+4", None, None),
        ("anonymous", None, None),
        ("030%", None, None),
        ("1234567890123456789012", None, None),
    ] {
        let normalised = PersonNumber::normalise(written, country.as_ref());
        assert_eq!(normalised.as_deref(), expected, "{written}");
    }
}

#[test]
fn every_spelling_matches_and_similar_numbers_do_not() {
    let person = person(NUMBER);
    for spelling in [
        NUMBER,
        "4930555123",
        "004930555123",
        "(030) 555 1-23",
        "+49 (0)30\u{a0}555123",
        "sip:+4930555123@192.0.2.1:5060;user=phone",
        "tel:030-555123",
    ] {
        assert!(person.is(spelling), "{spelling}");
        assert!(
            person.occurs_in(&format!("Müller, 2 calls from {spelling} 3 times")),
            "{spelling}"
        );
    }
    for other in ["", "+49305551234", "+4940555123", "+4330555123", "1030555123", "555123"] {
        assert!(!person.is(other) && !person.occurs_in(&format!("call {other}.")), "{other}");
    }
    assert!(!person.is("+49 30 555123 4"), "a longer number is another person's");
    assert!(!person.is_caller("030555123", "+4330555123"), "the E.164 form decides");
    assert!(self::person("1001").is("1001") && !self::person("1001").occurs_in("PIN 1001"));
}

#[test]
fn inbound_call_keeps_only_anonymous_data() {
    let call = record(2_000, Kind::Call(cdr("030555123", 1_000)));
    let erased = search(std::slice::from_ref(&call), None);
    let anonymous = CallRecord {
        kept: Vec::new(),
        steps: vec![StepRecord::default()],
        sip_call_id: String::new(),
        ..cdr("", 1_000)
    };
    assert_eq!(erased.redacted(&call), Some(record(2_000, Kind::Call(anonymous))));
    let late_ms = SEARCHED_MS + 60_000;
    assert_eq!(erased.redacted(&note(late_ms, "Ada")), Some(note(late_ms, "")));
    let later_call = record(late_ms, Kind::Call(cdr(NUMBER, late_ms)));
    assert_eq!(erased.redacted(&later_call), None, "a later call with the same ID is kept");
    assert_eq!(erased.redacted(&Record { tenant: "acme".into(), ..call }), None);
}

#[test]
fn outbound_call_loses_the_number_in_every_record() {
    let text = || "030555123".to_owned();
    let outbound = CallRecord {
        number: text(),
        agent: text(),
        made_by: "anna".into(),
        parts: vec![CallPart { agent: text(), ..CallPart::default() }],
        segments: vec![CallSegment { target: text(), ..CallSegment::default() }],
        ..cdr("101", 1_000)
    };
    let records = [
        Kind::Call(outbound),
        Kind::CallEvent(CallEventRecord { call: 7, number: text(), ..Default::default() }),
        Kind::Transfer(TransferRecord { call: 7, agent: text(), ..Default::default() }),
        Kind::Sound(MediaQualityRecord { call: 7, party: text(), sound: None, leg: None }),
    ]
    .map(|kind| record(2_000, kind));
    let erased = search(&records, None);
    let redacted = format!("{:?}", records.map(|it| erased.redacted(&it).expect("it changes")));
    assert!(!redacted.contains("555123"), "{redacted}");
    assert!(redacted.contains("anna") && redacted.contains("\"101\""), "{redacted}");
}

#[test]
fn event_loses_a_variable_that_was_removed_before_the_call_ended() {
    let event = |variables| {
        let event = CallEventRecord { call: 7, variables, ..Default::default() };
        record(2_000, Kind::CallEvent(event))
    };
    let mobile = crate::v1::CallVariable { name: "mobile".into(), value: "030 555123".into() };
    let with_number = event(vec![mobile]);
    let erased = search(std::slice::from_ref(&with_number), None);
    assert_eq!(erased.redacted(&with_number), Some(event(Vec::new())));
}

#[test]
fn campaign_call_loses_the_number_and_the_answers_but_an_opt_out_is_kept() {
    use crate::v1::{CallDirection, CallVariable, CampaignAttemptRecord, DoNotCallRecord};
    let number = || "030555123".to_owned();
    let direction = CallDirection::Outbound.into();
    let call = CallRecord { number: number(), direction, ..cdr(&number(), 1_000) };
    let answers = vec![CallVariable { name: "rating".into(), value: "excellent".into() }];
    let attempt =
        CampaignAttemptRecord { attempt: 7, number: number(), answers, ..Default::default() };
    let opt_out = DoNotCallRecord { call: 7, number: number(), ..Default::default() };
    let records = [Kind::Call(call), Kind::CampaignAttempt(attempt), Kind::DoNotCall(opt_out)]
        .map(|kind| record(2_000, kind));
    let erased = search(&records, None);
    let [call, attempt, opt_out] = records.map(|it| erased.redacted(&it));
    let redacted = format!("{:?}", [call, attempt].map(|it| it.expect("it changes")));
    assert!(!redacted.contains("555123") && !redacted.contains("excellent"), "{redacted}");
    assert_eq!(opt_out, None);
}

#[test]
fn recording_record_loses_the_caller_and_external_parties() {
    let span = |party: &str| RecordingSpan { party: party.into(), ..RecordingSpan::default() };
    let recording = |caller: &str, consulted: &str| {
        let recording = RecordingRecord {
            call: 7,
            call_started_at_ms: 1_000,
            direction: "inbound".into(),
            caller: caller.into(),
            timeline: vec![span("anna"), span(consulted)],
            ..RecordingRecord::default()
        };
        record(2_000, Kind::Recording(recording))
    };
    for (before, after) in [
        (recording(NUMBER, "+4940111222"), recording("", "")),
        (recording("+4940111222", NUMBER), recording("+4940111222", "")),
    ] {
        assert_eq!(search(std::slice::from_ref(&before), None).redacted(&before), Some(after));
    }
}

#[test]
fn mention_in_another_call_erases_only_that_kind_of_data() {
    let (call, mention) =
        (record(2_000, Kind::Call(cdr("+4940111222", 1_000))), note(3_000, "see 030 555123"));
    let erased = search(&[call.clone(), mention.clone()], Some(5_000));
    assert_eq!(erased.redacted(&mention), Some(note(3_000, "")));
    assert_eq!(erased.redacted(&call), None);
    assert_eq!(erased.redacted(&note(5_000, "about the next call with this ID")), None);
    let to_own_number = CallRecord { number: NUMBER.into(), ..cdr("+4940111222", 1_000) };
    assert_eq!(person(NUMBER).find_in(&record(2_000, Kind::Call(to_own_number))), None);
}
