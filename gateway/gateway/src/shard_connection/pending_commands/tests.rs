//! Tests the batching, ordering and retrying of the commands that a gateway sends to the cluster.

use proto::v1::{
    Accepted, EndLeg, NotLeader, Outcome, Rejection, RejectionCode, Unavailable, command::Kind,
};

use super::*;

fn end_leg_command(call: u64, urgency: CommandUrgency) -> ShardCommand {
    let command = v1::Command { kind: Some(Kind::EndLeg(EndLeg { call, ..Default::default() })) };
    ShardCommand { command, urgency, worker: 0, ticket: None }
}

fn pending() -> PendingCommands {
    PendingCommands::new(1, 77, CallTraceSampler::default())
}

fn calls(batch: &v1::SubmitRequest) -> Vec<u64> {
    let call = |s: &v1::Submission| match s.command.as_ref().and_then(|c| c.kind.as_ref()) {
        Some(Kind::EndLeg(end)) => end.call,
        _ => 0,
    };
    batch.submissions.iter().map(call).collect()
}

fn numbers(batch: &v1::SubmitRequest) -> Vec<u64> {
    batch.submissions.iter().map(|s| s.id.unwrap().number).collect()
}

fn outcome(number: u64, result: OutcomeResult) -> Outcome {
    Outcome { id: Some(v1::CommandId { sender: 77, number }), shard: 1, result: Some(result) }
}

fn accepted(number: u64) -> Outcome {
    outcome(number, OutcomeResult::Accepted(Accepted::default()))
}

#[test]
fn idle_connection_sends_commands_at_once() {
    let mut pending = pending();
    assert_eq!(pending.due_ms(100), None);
    pending.submit(100, end_leg_command(1, CommandUrgency::Urgent));
    assert_eq!(pending.due_ms(100), Some(100));
    assert_eq!(calls(&pending.next_batch(100).unwrap()), [1]);
    assert_eq!(pending.due_ms(100), None);
}

#[test]
fn busy_connection_batches_commands_briefly() {
    let mut pending = pending();
    for call in 1..=3 {
        pending.submit(100, end_leg_command(call, CommandUrgency::Urgent));
    }
    pending.next_batch(100).unwrap();
    pending.submit(101, end_leg_command(4, CommandUrgency::Urgent));
    pending.submit(103, end_leg_command(5, CommandUrgency::Urgent));
    assert_eq!(pending.due_ms(103), Some(106));
    for number in 1..=2 {
        pending.on_outcome(104, accepted(number));
    }
    assert!(
        pending.due_ms(104).unwrap() <= 104,
        "commands are due at once when the connection is idle again"
    );
    assert_eq!(calls(&pending.next_batch(104).unwrap()), [4, 5]);
}

#[test]
fn deferred_command_is_sent_with_the_next_urgent_one() {
    let mut pending = pending();
    pending.submit(100, end_leg_command(1, CommandUrgency::Deferred));
    assert_eq!(pending.due_ms(100), Some(150));
    pending.submit(120, end_leg_command(2, CommandUrgency::Urgent));
    assert_eq!(pending.due_ms(120), Some(120));
    assert_eq!(
        calls(&pending.next_batch(120).unwrap()),
        [1, 2],
        "commands are sent in submission order"
    );
}

#[test]
fn leader_change_resends_pending_commands_with_the_same_ids() {
    let mut pending = pending();
    for call in 1..=3 {
        pending.submit(100, end_leg_command(call, CommandUrgency::Urgent));
    }
    let first = pending.next_batch(100).unwrap();
    assert!(matches!(pending.on_outcome(101, accepted(2)), CommandReplyAction::Final(..)));
    let not_leader = OutcomeResult::NotLeader(NotLeader {
        leader: "n2".into(),
        endpoint: "n2:1".into(),
        is_quarantined: false,
    });
    assert!(
        matches!(pending.on_outcome(101, outcome(3, not_leader)), CommandReplyAction::NotLeader(n) if n.endpoint == "n2:1")
    );
    pending.submit(110, end_leg_command(4, CommandUrgency::Urgent));
    pending.resend_all(120);
    assert!(pending.due_ms(120).unwrap() <= 120);
    let again = pending.next_batch(120).unwrap();
    assert_eq!(numbers(&again), [1, 3, 4]);
    assert_eq!(again.submissions[0].id, first.submissions[0].id);
    assert_eq!(again.submissions[0].settled_below, 1);
}

#[test]
fn settled_below_tracks_the_oldest_pending_command() {
    let mut pending = pending();
    pending.submit(100, end_leg_command(1, CommandUrgency::Urgent));
    pending.submit(100, end_leg_command(2, CommandUrgency::Urgent));
    pending.next_batch(100);
    pending.on_outcome(101, accepted(2));
    pending.submit(102, end_leg_command(3, CommandUrgency::Urgent));
    assert_eq!(pending.next_batch(102).unwrap().submissions[0].settled_below, 1);
    pending.on_outcome(103, accepted(1));
    pending.on_outcome(103, accepted(3));
    pending.submit(104, end_leg_command(4, CommandUrgency::Urgent));
    assert_eq!(pending.next_batch(104).unwrap().submissions[0].settled_below, 4);
}

#[test]
fn unavailable_outcome_is_retried_after_a_delay() {
    let mut pending = pending();
    pending.submit(100, end_leg_command(1, CommandUrgency::Urgent));
    pending.next_batch(100);
    let unavailable = OutcomeResult::Unavailable(Unavailable::default());
    assert!(matches!(pending.on_outcome(101, outcome(1, unavailable)), CommandReplyAction::Retry));
    assert_eq!(pending.due_ms(101), Some(151));
    assert_eq!(numbers(&pending.next_batch(151).unwrap()), [1]);
}

#[test]
fn unknown_gateway_rejection_is_retried_a_limited_number_of_times() {
    let mut pending = pending();
    pending.submit(100, end_leg_command(1, CommandUrgency::Urgent));
    let unknown = || {
        OutcomeResult::Rejection(Rejection {
            code: RejectionCode::UnknownGateway.into(),
            detail: String::new(),
        })
    };
    let mut number = 1;
    for _ in 0..REATTACH_MAX {
        assert_eq!(numbers(&pending.next_batch(100).unwrap()), [number]);
        assert!(matches!(
            pending.on_outcome(101, outcome(number, unknown())),
            CommandReplyAction::Unattached
        ));
        assert!(pending.next_batch(102).is_none());
        pending.resend_all(103);
        pending.reattached(103);
        number += 1;
    }
    pending.next_batch(104);
    assert!(matches!(
        pending.on_outcome(105, outcome(number, unknown())),
        CommandReplyAction::Final(_, CommandOutcome::Rejected(RejectionCode::UnknownGateway), 5, _)
    ));
}

#[test]
fn foreign_and_duplicate_outcomes_are_ignored() {
    let mut pending = pending();
    pending.submit(100, end_leg_command(1, CommandUrgency::Urgent));
    pending.next_batch(100);
    let mut foreign = accepted(1);
    foreign.id.as_mut().unwrap().sender = 5;
    assert!(matches!(pending.on_outcome(101, foreign), CommandReplyAction::Unknown));
    assert!(matches!(pending.on_outcome(101, accepted(9)), CommandReplyAction::Unknown));
    assert!(matches!(pending.on_outcome(101, accepted(1)), CommandReplyAction::Final(..)));
    assert!(
        matches!(pending.on_outcome(101, accepted(1)), CommandReplyAction::Unknown),
        "a duplicate outcome is ignored"
    );
}

#[test]
fn each_retry_of_a_recording_code_says_how_long_ago_it_was_dialled() {
    let command = v1::Command { kind: Some(Kind::ReportRecordingCode(Default::default())) };
    let mut pending = pending();
    let urgency = CommandUrgency::Urgent;
    let ticket = Some(CommandReplyTag::RecordingCode { pressed_at_ms: 100 });
    pending.submit(1_500, ShardCommand { command, urgency, worker: 0, ticket });
    for now_ms in [1_500, 6_100] {
        pending.resend_all(now_ms);
        let sent = pending.next_batch(now_ms).unwrap().submissions.remove(0).command.unwrap();
        let Some(Kind::ReportRecordingCode(report)) = sent.kind else { panic!("{sent:?}") };
        assert_eq!(report.delay_ms, now_ms - 100);
    }
}

/// Returns what is sent for one command at each of some times.
fn attempts<const N: usize>(kind: Kind, ticket: CommandReplyTag, times_ms: [u64; N]) -> [Kind; N] {
    let (command, urgency) = (v1::Command { kind: Some(kind) }, CommandUrgency::Urgent);
    let mut pending = pending();
    pending.submit(0, ShardCommand { command, urgency, worker: 0, ticket: Some(ticket) });
    times_ms.map(|now_ms| {
        pending.resend_all(now_ms);
        pending.next_batch(now_ms).unwrap().submissions.remove(0).command.unwrap().kind.unwrap()
    })
}

#[test]
fn each_retry_of_a_hangup_says_how_long_ago_it_was() {
    let end = v1::EndLeg { report: Some(Box::default()), ..Default::default() };
    let ticket = CommandReplyTag::End { call: 7, leg: 1, generation: 0, ended_at_ms: 100 };
    let delays = attempts(Kind::EndLeg(end), ticket, [100, 6_100]).map(|sent| match sent {
        Kind::EndLeg(end) => end.report.unwrap().delay_ms,
        other => panic!("{other:?}"),
    });
    assert_eq!(delays, [0, 6_000]);
}

#[test]
fn refused_call_is_no_longer_offered() {
    let offer = Kind::OfferCall(v1::OfferCall { call: 7, ..Default::default() });
    let ticket = CommandReplyTag::Offer { call: 7, generation: 0, refused_at_ms: Some(5_000) };
    let [early, late] = attempts(offer.clone(), ticket, [5_000, 5_001]);
    assert_eq!(early, offer);
    assert!(matches!(late, Kind::EndLeg(v1::EndLeg { call: 7, leg: 0, .. })), "{late:?}");
}

#[test]
fn transfer_is_withdrawn_after_ten_seconds() {
    let refer = Kind::ReferLeg(v1::ReferLeg { call: 7, leg: 2, ..Default::default() });
    let ticket = CommandReplyTag::Refer { call: 7, leg: 2, generation: 0, requested_at_ms: 100 };
    let [early, late] = attempts(refer.clone(), ticket, [10_100, 10_101]);
    assert_eq!([early, late], [refer, withdrawal(7)]);
}

#[test]
fn only_a_standalone_answer_says_how_long_ago_it_was() {
    for (connected_at_ms, connected_ms) in [(Some(100), 6_000), (None, 0)] {
        let ticket = CommandReplyTag::Answer { call: 7, leg: 2, generation: 0, connected_at_ms };
        let [sent] = attempts(Kind::AnswerLeg(Default::default()), ticket, [6_100]);
        assert_eq!(sent, Kind::AnswerLeg(v1::AnswerLeg { connected_ms, ..Default::default() }));
    }
}
