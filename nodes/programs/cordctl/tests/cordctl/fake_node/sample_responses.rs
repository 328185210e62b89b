//! Fixed test data for the fake node: agents, a queue, and one call with its history.

use proto::v1::*;

/// Start time of the test data, in November 2023.
pub(super) const START_MS: u64 = 1_700_000_000_000;

pub(super) fn agent(name: &str) -> AgentInfo {
    AgentInfo {
        name: name.to_owned(),
        state: "ready".to_owned(),
        in_state_ms: 12_300,
        queues: vec!["support".to_owned()],
        contacts: vec!["sip:anna@127.0.0.1:15080".to_owned()],
        calls_answered: 7,
        skills: vec![SkillLevel { skill: "english".to_owned(), level: 50 }],
        state_ms: vec![0, 60_000, 12_300, 0, 600_000, 0, 0, 30_000, 0],
        capacity: 2,
        calls: vec!["00000000deadbeef".to_owned()],
        ..AgentInfo::default()
    }
}

pub(super) fn monitor() -> MonitorInfo {
    MonitorInfo {
        agent: "anna".to_owned(),
        state: "connecting".to_owned(),
        ..MonitorInfo::default()
    }
}

pub(super) fn queue() -> QueueInfo {
    QueueInfo {
        name: "support".to_owned(),
        waiting: 2,
        offered: 1,
        agents_ready: 1,
        agents_logged_in: 1,
        agents_total: 2,
        longest_wait_ms: 65_000,
        calls_offered: 10,
        calls_answered: 7,
        calls_abandoned: 1,
        strategy: "longest-idle".to_owned(),
        open: true,
        callbacks: 1,
        estimate_low_ms: 65_000,
        estimate_high_ms: 130_000,
        now: Some(counts()),
        ..QueueInfo::default()
    }
}

/// Returns sample queue statistics with a service level of 75%. Of 25 offered calls, one is a short
/// abandon that does not count, and 18 were answered within the threshold.
pub(super) fn counts() -> Counts {
    let mut buckets = vec![0; 24];
    (buckets[4], buckets[8], buckets[23]) = (10, 8, 2);
    Counts {
        offered: 25,
        answered: 20,
        abandoned: 5,
        abandoned_short: 1,
        within_threshold: 18,
        wait_ms: 200_000,
        talk_ms: 3_000_000,
        hold_ms: 100_000,
        wrap_up_ms: 300_000,
        transferred_out: 3,
        callbacks_asked: 2,
        callbacks_done: 1,
        rona: 4,
        state_ms: vec![9_000, 1_000, 2_000, 0, 4_000, 1_000, 0, 2_000, 0],
        waits: Some(Histogram { buckets }),
        ..Counts::default()
    }
}

pub(super) fn call(state: &str) -> CallInfo {
    CallInfo {
        call: "00000000deadbeef".to_owned(),
        state: state.to_owned(),
        number: "5000".to_owned(),
        caller: "\x1b[2Jmallory\u{9b}".to_owned(),
        queue: "support".to_owned(),
        age_ms: 5_000,
        waited_ms: 4_000,
        gateway: "g1".to_owned(),
        ..CallInfo::default()
    }
}

/// Returns a call's SIP trace from two gateways.
pub(super) fn call_trace() -> CallTrace {
    let at = |ms: u64, what| SipTraceEntry { at_us: (START_MS + ms) * 1_000, what: Some(what) };
    let message = |peer: &str, sent, text: &str| {
        let text = text.as_bytes().to_vec();
        sip_trace_entry::SipTraceEntryKind::Message(SipMessage {
            transport: "udp".to_owned(),
            far: peer.to_owned(),
            sent,
            text,
        })
    };
    let command_result = CommandCompleted {
        leg: 1,
        command: "offer_call".to_owned(),
        took_ms: 3,
        rejected: String::new(),
    };
    let events = vec![
        at(
            1,
            message(
                "192.0.2.7:5060",
                false,
                "INVITE sip:5000@10.0.0.1 SIP/2.0\r\nFrom: \u{1b}]0;owned\u{7}\r\n\r\n",
            ),
        ),
        at(4, sip_trace_entry::SipTraceEntryKind::Command(command_result)),
        at(
            5,
            sip_trace_entry::SipTraceEntryKind::Order(OrderReceived {
                leg: 1,
                want: "listen".to_owned(),
            }),
        ),
        at(6, message("192.0.2.7:5060", true, "SIP/2.0 200 OK\r\nCSeq: 1 INVITE\r\n\r\n")),
        at(2_000, message("10.0.0.2:5060", true, "BYE sip:anna@10.0.0.9 SIP/2.0\r\n\r\n")),
    ];
    let gateway = |id: &str, sip: &str| GatewaySipTrace {
        gateway: id.to_owned(),
        sip: sip.to_owned(),
        ..GatewaySipTrace::default()
    };
    let decision = DecisionRecord {
        queue: "support".to_owned(),
        strategy: "longest-idle".to_owned(),
        chosen: "anna".to_owned(),
        waited_ms: 1_200,
        position: 1,
        ..DecisionRecord::default()
    };
    let record = Record {
        at_ms: START_MS + 1_200,
        kind: Some(record::Kind::Decision(decision)),
        ..Record::default()
    };
    CallTrace {
        info: Some(call("talking")),
        traceparent: String::new(),
        records: vec![record],
        gateways: vec![
            GatewaySipTrace {
                since_ms: START_MS - 20_000,
                moments: events,
                ..gateway("g1", "10.0.0.1:5060")
            },
            GatewaySipTrace { fault: "it is gone".to_owned(), ..gateway("g2", "10.0.0.2:5060") },
        ],
    }
}

/// Returns the routing decisions, CDR and other events of a completed call with one transfer, for
/// `cordctl call explain`.
pub(super) fn call_explanation() -> CallExplanation {
    let decision = DecisionRecord {
        call: 0xdead_beef,
        queue: "support".to_owned(),
        strategy: "longest-idle".to_owned(),
        chosen: "anna".to_owned(),
        candidates: vec![
            Candidate { agent: "anna".to_owned(), figure: 12_300 },
            Candidate { agent: "ben".to_owned(), figure: 4_000 },
        ],
        candidates_total: 5,
        exclusions: vec![
            Exclusion { reason: "not-ready".to_owned(), agents: 2 },
            Exclusion { reason: "talking".to_owned(), agents: 1 },
        ],
        waited_ms: 1_200,
        position: 1,
        tie_break: "name".to_owned(),
        also: vec!["ben".to_owned()],
        rules: 1,
        tier: 2,
        skills: "english:50".to_owned(),
        cause: String::new(),
    };
    let activity = AgentRecord {
        agent: "anna".to_owned(),
        from: "reserved".to_owned(),
        to: "talking".to_owned(),
        spent_ms: 2_000,
        ..AgentRecord::default()
    };
    let ended = CallRecord {
        call: 0xdead_beef,
        number: "5000".to_owned(),
        agent: "anna".to_owned(),
        offered_ms: 1_700_000_001_200,
        answered_ms: 1_700_000_003_200,
        ended_ms: 1_700_000_008_200,
        outcome: CallOutcome::Completed.into(),
        ended_by: "caller".to_owned(),
        offers: 1,
        parts: vec![
            CallPart {
                agent: "anna".to_owned(),
                queue: "support".to_owned(),
                from_ms: 1_700_000_003_200,
                until_ms: 1_700_000_006_200,
                hold_ms: 1_000,
                ring_ms: 2_000,
                team: "night".to_owned(),
            },
            CallPart {
                agent: "ben".to_owned(),
                from_ms: 1_700_000_006_200,
                until_ms: 1_700_000_008_200,
                ..CallPart::default()
            },
        ],
        priority: 5,
        skills: "english:50".to_owned(),
        waited_ms: 3_200,
        ..CallRecord::default()
    };
    let sticky = DecisionRecord {
        call: 0xdead_beef,
        queue: "support".to_owned(),
        chosen: "anna".to_owned(),
        position: 1,
        cause: "sticky".to_owned(),
        ..DecisionRecord::default()
    };
    let transfer = TransferRecord {
        call: 0xdead_beef,
        agent: "anna".to_owned(),
        kind: "blind".to_owned(),
        target: "ben".to_owned(),
        result: "done".to_owned(),
    };
    let sound = MediaQualityRecord {
        call: 0xdead_beef,
        party: "ben".to_owned(),
        sound: Some(LegMediaQuality {
            received: Some(RtpStatistics {
                packets: 400,
                told: true,
                lost: 4,
                jitter_ms: 3,
                mos_x100: 427,
                ..RtpStatistics::default()
            }),
            sent: Some(RtpStatistics { packets: 410, ..RtpStatistics::default() }),
            round_trip_ms: 38,
            ..LegMediaQuality::default()
        }),
        leg: None,
    };
    let record = |at_ms, kind| Record { at_ms, kind: Some(kind), ..Record::default() };
    CallExplanation {
        waiting_reason: String::new(),
        info: Some(call("ended")),
        conversation: None,
        records: vec![
            record(1_700_000_000_000, record::Kind::Decision(sticky)),
            record(1_700_000_001_200, record::Kind::Decision(decision)),
            record(1_700_000_003_200, record::Kind::Agent(activity)),
            record(1_700_000_006_200, record::Kind::Transfer(transfer)),
            record(1_700_000_008_200, record::Kind::Call(ended)),
            record(1_700_000_008_300, record::Kind::Sound(sound)),
        ],
    }
}
