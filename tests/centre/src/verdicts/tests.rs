//! Each test changes the ledger of a good day in one way, and expects exactly the named rules to fail.

use serde_json::{Value, json};

use super::judge;
use crate::ledger::Entry;

/// A ledger as JSON, so that these tests also fix the documented format.
struct Day(Vec<Value>);

impl Day {
    /// The centre is open from second 10 to second 1,000.
    fn good() -> Self {
        let mut day = Self(Vec::new());
        day.add(
            0,
            "operator",
            "day",
            json!({ "seed": 1, "opens_ms": 10_000, "closes_ms": 1_000_000 }),
        );
        day.add(0, "anna", "logged-in", json!({ "phone": "scripted", "queues": [], "skills": [] }));
        day.add(
            0,
            "emil",
            "logged-in",
            json!({ "phone": "scripted", "queues": [], "skills": ["billing"] }),
        );
        day.call(20, "+1", "billing", &[("emil", 23, 30)]);
        day.call(40, "+2", "overflow", &[("anna", 48, 55)]);
        day.call(60, "+3", "transfer", &[("anna", 63, 66), ("emil", 67, 75)]);
        day.add(66_000, "anna", "transferred", json!({ "call": "anna+3", "to": "+9" }));
        day.add(0, "+4", "listed", json!({ "campaign": "renewals" }));
        day.leg("+4", "anna", 80, 90, "done");
        day.leg("anna", "+4", 80, 90, "remote");
        day.add(95_000, "+5", "sent", json!({ "channel": "sms", "text": "Hello" }));
        day.add(96_000, "tara", "received", json!({ "channel": "sms", "text": "Hello" }));
        day
    }

    fn add(&mut self, at_ms: u64, who: &str, event: &str, mut fields: Value) {
        fields["at_ms"] = json!(at_ms);
        fields["who"] = json!(who);
        fields["event"] = json!(event);
        self.0.push(fields);
    }

    fn hear(&mut self, who: &str, call: &str, sound: &Value, since_ms: u64, until_ms: u64) {
        let span =
            json!({ "call": call, "sound": sound, "since_ms": since_ms, "until_ms": until_ms });
        self.add(until_ms, who, "heard", span);
    }

    /// Adds an inbound call, in which each agent talks between two seconds.
    fn call(&mut self, second: u64, who: &str, purpose: &str, talks: &[(&str, u64, u64)]) {
        let start_ms = second * 1_000;
        self.add(
            start_ms,
            who,
            "dialled",
            json!({ "call": who, "number": "+9", "purpose": purpose }),
        );
        self.add(start_ms, who, "connected", json!({ "call": who }));
        self.hear(who, who, &json!("menu"), start_ms + 100, start_ms + 1_000);
        self.add(start_ms + 1_000, who, "pressed", json!({ "call": who, "key": 1 }));
        let music_end_ms = talks.first().map_or(start_ms + 2_000, |talk| talk.1 * 1_000);
        self.hear(who, who, &json!("music"), start_ms + 1_000, music_end_ms);
        for (agent, since, until) in talks {
            self.hear(who, who, &json!({ "voice": agent }), since * 1_000, until * 1_000);
            self.leg(agent, who, *since, *until, "remote");
        }

        let end_ms = talks.last().map_or(music_end_ms, |talk| talk.2 * 1_000);
        self.add(end_ms, who, "ended", json!({ "call": who, "reason": "done" }));
        let contact = json!({
            "call": who, "started_ms": start_ms, "duration_ms": end_ms - start_ms,
            "recorded_ms": end_ms - music_end_ms,
        });
        self.add(end_ms, "operator", "stored", contact);
    }

    /// Adds the side of somebody who is called.
    fn leg(&mut self, who: &str, other: &str, since: u64, until: u64, reason: &str) {
        let call = format!("{who}{other}");
        self.add(since * 1_000, who, "rang", json!({ "call": call, "from": other }));
        self.hear(who, &call, &json!({ "voice": other }), since * 1_000, until * 1_000);
        self.add(until * 1_000, who, "ended", json!({ "call": call, "reason": reason }));
    }

    fn refuse(&mut self, second: u64, who: &str) {
        let dialled = json!({ "call": who, "number": "+9", "purpose": "probe" });
        self.add(second * 1_000, who, "dialled", dialled);
        self.add(
            second * 1_000 + 50,
            who,
            "ended",
            json!({ "call": who, "reason": { "refused": 503 } }),
        );
    }

    fn fault(&mut self, fault: &str, since: u64, until: u64) {
        self.add(since * 1_000, "operator", "fault-began", json!({ "fault": fault }));
        self.add(
            until * 1_000,
            "operator",
            "fault-ended",
            json!({ "fault": fault, "evidence": "" }),
        );
    }

    /// Interrupts what the agent of the first call hears, from second 25.
    fn interrupt(&mut self, gap_ms: u64) {
        self.last("heard", "emil+1")["until_ms"] = json!(25_000);
        self.hear("emil", "emil+1", &json!({ "voice": "+1" }), 25_020 + gap_ms, 30_000);
    }

    fn last(&mut self, event: &str, call: &str) -> &mut Value {
        let found = self.0.iter_mut().rfind(|it| it["event"] == event && it["call"] == call);
        found.expect("the day has this entry")
    }
}

#[track_caller]
fn expect(change: impl FnOnce(&mut Day), expected: &[&str]) {
    let mut day = Day::good();
    change(&mut day);
    let entries: Vec<Entry> = serde_json::from_value(json!(day.0)).expect("the entries are valid");
    let failed: Vec<_> = judge(&entries).into_iter().filter(|it| !it.has_passed()).collect();
    let is_expected = failed.len() == expected.len()
        && failed.iter().zip(expected).all(|(verdict, words)| verdict.rule.contains(words));
    assert!(is_expected, "{failed:#?}");
}

#[test]
fn good_day_passes() {
    expect(|_| {}, &[]);
}

/// The count has tests of its own. Here it finds no visit for any of the day's calls.
#[test]
fn figures_that_differ_from_the_count_fail() {
    let mut day = Day::good();
    for view in ["contacts", "visits", "agent_work", "agent_states"] {
        let report = json!({ "source": format!("SQL {view}"), "report": [] });
        day.add(1_100_000, "operator", "reported", report);
    }

    let entries: Vec<Entry> = serde_json::from_value(json!(day.0)).expect("the entries are valid");
    let failed: Vec<_> = judge(&entries).into_iter().filter(|it| !it.has_passed()).collect();
    let [verdict] = &failed[..] else { panic!("{failed:#?}") };
    assert!(verdict.violations[0].contains("the answered visit to billing"), "{verdict}");
}

/// Adds a call in which the adviser `mia` holds the customer, who then hears `last`.
fn add_advice(day: &mut Day, second: u64, who: &str, last: &str) {
    day.add(0, "mia", "logged-in", json!({ "phone": "mobile", "queues": [], "skills": [] }));
    day.call(second, who, "conference", &[("mia", second + 3, second + 5)]);
    let ms = |offset: u64| (second + offset) * 1_000;
    day.hear(who, who, &json!("music"), ms(5), ms(7));
    day.hear(who, who, &json!(last), ms(7), ms(9));
    day.last("stored", who)["duration_ms"] = json!(9_000);
}

#[test]
fn conference_must_be_heard_and_its_line_reused() {
    expect(|day| add_advice(day, 100, "+6", "conference"), &[]);
    expect(|day| add_advice(day, 100, "+6", "music"), &["conferences"]);
    let twice = |day: &mut Day| {
        add_advice(day, 100, "+6", "conference");
        add_advice(day, 120, "+7", "conference");
    };
    expect(twice, &["line stays open"]);
}

#[test]
fn rule_without_cases_fails() {
    expect(|day| day.0.retain(|entry| entry["channel"].is_null()), &["messages"]);
}

#[test]
fn failed_script_and_idle_fault_fail() {
    expect(|day| day.add(0, "anna", "failed", json!({ "error": "no phone" })), &["as planned"]);
    expect(|day| day.fault("gateway-drain", 200, 210), &["as planned"]);
    let unused = json!({ "phone": "chromium", "queues": [], "skills": [] });
    expect(|day| day.add(0, "carl", "logged-in", unused), &["as planned"]);
}

#[test]
fn refused_caller_fails() {
    expect(|day| day.refuse(100, "+6"), &["answered"]);
}

#[test]
fn disconnection_silence_and_another_agent_are_lost_calls() {
    expect(|day| day.last("ended", "+1")["reason"] = json!("remote"), &["lost"]);
    expect(|day| day.last("ended", "emil+1")["reason"] = json!("silence"), &["lost"]);
    expect(
        |day| day.call(100, "+6", "support", &[("anna", 103, 105), ("emil", 106, 110)]),
        &["lost"],
    );
}

#[test]
fn offer_that_a_phone_refuses_fails() {
    expect(|day| day.add(30_000, "anna", "refused-offer", json!({ "status": 488 })), &["offer"]);
    let after_upgrade = |at_ms| {
        move |day: &mut Day| {
            day.fault("rolling-upgrade", 25, 35);
            day.add(at_ms, "anna", "refused-offer", json!({ "status": 488 }));
        }
    };
    expect(after_upgrade(34_000), &[]);
    expect(after_upgrade(36_000), &["offer"]);
}

#[test]
fn gap_limit_depends_on_the_fault() {
    let gap_during = |fault, gap_ms| {
        move |day: &mut Day| {
            day.fault(fault, 25, 35);
            day.interrupt(gap_ms);
        }
    };
    expect(gap_during("gateway-drain", 200), &[]);
    expect(gap_during("gateway-drain", 201), &["gaps"]);
    expect(gap_during("gateway-sigkill", 3_000), &[]);
    expect(gap_during("gateway-sigkill", 3_001), &["gaps"]);
}

#[test]
fn stall_of_the_test_machine_excuses_only_its_own_length() {
    let gap_with_stall = |gap_ms| {
        move |day: &mut Day| {
            day.interrupt(gap_ms);
            day.add(25_320, "+1", "stalled", json!({ "since_ms": 25_020 }));
            day.add(25_320, "emil", "stalled", json!({ "since_ms": 25_020 }));
        }
    };
    expect(gap_with_stall(500), &[]);
    expect(gap_with_stall(501), &["gaps"]);
}

#[test]
fn noise_in_place_of_a_voice_is_a_gap() {
    let garble = |day: &mut Day| {
        day.last("heard", "emil+1")["until_ms"] = json!(24_000);
        day.hear("emil", "emil+1", &json!("other"), 24_020, 30_000);
    };
    expect(garble, &["gaps"]);
}

#[test]
fn one_way_audio_fails() {
    expect(|day| day.last("heard", "emil+1")["sound"] = json!("other"), &["each other"]);
}

#[test]
fn menu_outside_the_hours_fails() {
    expect(|day| day.call(5, "+6", "abandon", &[]), &["hours"]);
    expect(|day| day.call(1_005, "+6", "abandon", &[]), &["hours"]);
}

#[test]
fn wrong_routing_fails() {
    expect(|day| day.call(100, "+6", "support", &[]), &["reach an agent"]);
    expect(|day| day.call(100, "+6", "billing", &[("anna", 103, 110)]), &["skill"]);
    expect(|day| day.call(100, "+6", "overflow", &[("anna", 103, 110)]), &["overflow"]);
    expect(|day| day.call(100, "+6", "transfer", &[("anna", 103, 110)]), &["transfers"]);
}

#[test]
fn missing_callback_and_second_campaign_call_fail() {
    expect(|day| day.call(100, "+6", "callback", &[]), &["call once"]);
    let call_again = |day: &mut Day| {
        day.leg("+4", "emil", 100, 110, "done");
        day.leg("emil", "+4", 100, 110, "remote");
    };
    expect(call_again, &["call once"]);
}

#[test]
fn lost_and_repeated_messages_fail() {
    let message = |text| json!({ "channel": "sms", "text": text });
    expect(|day| day.add(0, "+6", "sent", message("Anybody?")), &["messages"]);
    expect(|day| day.add(0, "tara", "received", message("Hello")), &["messages"]);
}

#[test]
fn wrong_history_fails() {
    expect(|day| day.last("stored", "+1")["duration_ms"] = json!(12_000), &["history"]);
    expect(|day| day.last("stored", "+1")["started_ms"] = json!(28_820_000), &["history"]);
    expect(|day| day.last("stored", "+1")["recorded_ms"] = json!(5_000), &["recorded"]);
    expect(|day| day.last("stored", "+1")["call"] = json!("other"), &["history", "recorded"]);
}

#[test]
fn slow_recovery_from_a_hung_disk_fails() {
    let next_call_at = |second| {
        move |day: &mut Day| {
            day.fault("disk-hang", 25, 37);
            day.refuse(26, "+6");
            day.call(second, "+7", "abandon", &[]);
        }
    };
    expect(next_call_at(29), &[]);
    expect(next_call_at(31), &["hung disk"]);
}

#[test]
fn late_or_minor_alert_fails() {
    let alert_at = |second: u64, severity| {
        move |day: &mut Day| {
            day.call(199, "+6", "abandon", &[]);
            day.fault("gateways-cut-off", 200, 340);
            day.refuse(205, "+7");
            day.add(
                second * 1_000,
                "operator",
                "alert",
                json!({ "name": "A", "severity": severity }),
            );
        }
    };
    expect(alert_at(320, "critical"), &[]);
    expect(alert_at(330, "critical"), &["alert"]);
    expect(alert_at(320, "warning"), &["alert"]);
}

#[test]
fn critical_alert_needs_a_fault() {
    let alert = json!({ "name": "A", "severity": "critical" });
    expect(|day| day.add(30_000, "operator", "alert", alert), &["pages nobody"]);
}

#[test]
fn election_needs_a_fault_of_a_node() {
    let election_during = |fault| {
        move |day: &mut Day| {
            day.fault(fault, 25, 35);
            day.add(30_000, "operator", "election", json!({ "shard": 1, "term": 2 }));
        }
    };
    expect(election_during("rolling-restart"), &[]);
    expect(election_during("database-away"), &["election"]);
}

#[test]
fn call_must_go_back_to_the_old_system_with_its_data() {
    let hand_over = |day: &mut Day, account: &str, result: &str| {
        day.call(100, "+6", "hand-over", &[("anna", 103, 110)]);
        day.hear("anna", "anna+6", &json!("whisper"), 102_000, 103_000);
        let whisper = day.0.pop().expect("it was just added");
        let rang = day.0.iter().position(|it| it["call"] == "anna+6").expect("the agent has a leg");
        day.0.insert(rang + 1, whisper);
        day.add(104_000, "anna", "saw", json!({ "customer": "+6", "account": account }));
        let address =
            format!("<sip:7001@old?User-to-User=04414343542d36%3Bencoding%3Dhex{result}>");
        day.add(110_000, "+6", "handed-back", json!({ "call": "+6", "address": address }));
    };
    expect(|day| hand_over(day, "ACCT-6", "&X-Result=anna"), &[]);
    expect(|day| hand_over(day, "ACCT-7", "&X-Result=anna"), &["old system"]);
    expect(|day| hand_over(day, "ACCT-6", ""), &["old system"]);
}

#[test]
fn emergency_call_that_reaches_nobody_fails() {
    let unanswered = |day: &mut Day| {
        let dialled = json!({ "call": "e", "number": "112", "purpose": "emergency" });
        day.add(200_000, "sven", "dialled", dialled);
        day.add(201_000, "sven", "ended", json!({ "call": "e", "reason": { "refused": 503 } }));
    };
    expect(unanswered, &["answered", "emergency"]);
}

#[test]
fn reports_must_name_the_bad_network_and_the_cause_of_a_drop() {
    let report = |day: &mut Day, worst: &str, cause: &str| {
        day.add(0, "ida", "bad-network", json!({ "kind": "agent" }));
        day.add(0, "+7", "cut-off", json!({ "cause": "no-response" }));
        day.add(
            0,
            "operator",
            "ranked",
            json!({ "kind": "agent", "name": worst, "mos_x100": 350 }),
        );
        day.add(0, "operator", "reported-drop", json!({ "caller": "+7", "cause": cause }));
    };
    expect(|day| report(day, "ida", "no-response"), &[]);
    expect(|day| report(day, "anna", "media-timeout"), &["bad networks", "their cause"]);
}

#[test]
fn support_case_with_a_problem_fails() {
    let case = |problem: &str| json!({ "name": "spam", "problem": problem });
    expect(|day| day.add(0, "ugo", "case", case("")), &[]);
    expect(|day| day.add(0, "ugo", "case", case("it is still open")), &["support team"]);
}
