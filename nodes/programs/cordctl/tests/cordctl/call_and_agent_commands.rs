//! Tests call control, agent commands, gateway drains and statistics.

use std::process::Command;

use proto::v1::{AgentChange, CallControl, act_on_call_request::Action, target};

use super::{FakeNode, start_cluster, start_cluster_with, stderr, stdout};

#[test]
fn each_call_action_sends_the_matching_request() {
    let cluster = start_cluster();
    for line in [
        "call pull deadbeef anna",
        "call change deadbeef --priority 2 --boost 30s --move-to sales",
        "call transfer deadbeef anna queue:sales",
        "call consult deadbeef anna sip:bob@example.test",
        "call hold deadbeef anna",
        "call resume deadbeef anna",
        "call complete deadbeef anna",
        "call swap deadbeef anna",
        "call conference deadbeef anna",
        "call take-back deadbeef anna",
        "call leave deadbeef anna",
        "call record deadbeef pause",
        "call callback deadbeef --number 555",
        "call cancel-callback deadbeef",
    ] {
        assert_eq!(cluster.json(line)["state"], "talking", "{line}");
    }
    let actions = &cluster.received.blocking_lock().actions;
    let mut actions =
        actions.iter().map(|act| act.action.clone().expect("the request has an action"));
    let mut next = || actions.next().expect("the node received another call action");
    let call = 0xdead_beef;
    assert!(
        matches!(next(), Action::Pull(pull) if pull.call == call && pull.agent == "anna" && !pull.by.is_empty())
    );
    assert!(
        matches!(next(), Action::Change(to) if (to.call, to.priority, to.boost_seconds) == (call, 2, 30)
        && to.move_to == "sales")
    );
    assert!(matches!(next(), Action::Transfer(to)
        if to.agent == "anna" && to.target.clone().and_then(|to| to.kind) == Some(target::Kind::Queue("sales".into()))));
    assert!(matches!(next(), Action::Consult(to)
        if to.target.clone().and_then(|to| to.kind) == Some(target::Kind::Sip("sip:bob@example.test".into()))));
    for expected in [
        CallControl::Hold,
        CallControl::Resume,
        CallControl::Complete,
        CallControl::Swap,
        CallControl::Conference,
        CallControl::TakeBack,
        CallControl::Leave,
    ] {
        assert!(
            matches!(next(), Action::Control(to) if to.control() == expected && to.agent == "anna"),
            "{expected:?}"
        );
    }
    assert!(matches!(next(), Action::Recording(to)
        if to.call == call && to.control() == proto::v1::RecordingControl::Pause && !to.by.is_empty()));
    assert!(matches!(next(), Action::Callback(to) if to.call == call && to.number == "555"));
    assert!(matches!(next(), Action::CancelCallback(to) if to.call == call));
}

#[test]
fn monitoring_commands_send_the_supervisor_and_the_mode() {
    let cluster = start_cluster();
    for (line, mode) in [
        ("call monitor deadbeef --as sam", "listen"),
        ("call monitor deadbeef --as sam --mode whisper", "whisper"),
        ("call monitor deadbeef --as sam --mode barge", "barge"),
        ("call take-over deadbeef --as sam", "take-over"),
    ] {
        let monitor = cluster.json(line)["monitors"][0].take();
        assert_eq!(monitor["mode"], mode, "{line}");
        assert_eq!(monitor["supervisor"], "sam", "{line}");
        assert_eq!(monitor["call"], "00000000deadbeef", "{line}");
    }
    let following = cluster.json("call follow ben --as sam --mode whisper")["monitoring"].take();
    assert_eq!(following["agent"], "ben");
    assert_eq!(following["mode"], "whisper");
    let stopped = cluster.json("call stop-monitoring --as sam");
    assert!(stopped["supervisor"] == "sam" && stopped["monitoring"].is_null(), "{stopped}");
}

#[test]
fn invalid_arguments_are_usage_errors() {
    let cluster = start_cluster();
    for (line, expected) in [
        ("call record deadbeef mute", "pause"),
        ("call change deadbeef", "--priority"),
        ("call change deadbeef --priority 10", "from 1 (highest) to 9"),
        ("call change deadbeef --boost 2days", "such as 30s"),
        ("call transfer deadbeef anna bob", "agent:NAME, queue:NAME"),
        ("call consult deadbeef anna agent:", "agent:NAME, queue:NAME"),
        ("agent extend-wrap-up anna 0", "such as 30s"),
        ("stats queue --from someday", "RFC 3339"),
        ("stats queue --from -1h --until -2h", "--from must be earlier than --until"),
        ("stats trunk", "queue, agent, number"),
    ] {
        let output = cluster.run(line);
        assert_eq!(output.status.code(), Some(2), "{line}: {}", stderr(&output));
        assert!(stderr(&output).contains(expected), "{line}: {}", stderr(&output));
    }
    assert!(cluster.received.blocking_lock().actions.is_empty());
}

#[test]
fn server_rejection_is_printed_verbatim() {
    let output = start_cluster().run("call pull deadbeef ben");
    assert_eq!(output.status.code(), Some(1));
    assert!(
        stderr(&output).contains("call pull 00000000deadbeef: ")
            && stderr(&output).contains("refused: ben is talking")
    );
}

#[test]
fn call_action_is_not_retried_after_a_lost_response() {
    let cluster =
        start_cluster_with(FakeNode { loses_action_responses: true, ..FakeNode::default() });
    let other = cluster
        .runtime
        .block_on(FakeNode { received: cluster.received.clone(), ..FakeNode::default() }.serve());
    let output = Command::new(env!("CARGO_BIN_EXE_cordctl"))
        .args([
            "call",
            "swap",
            "deadbeef",
            "anna",
            "--endpoint",
            &format!("{},{other}", cluster.endpoint),
        ])
        .output()
        .expect("cordctl runs");
    assert_eq!(output.status.code(), Some(3), "{}", stderr(&output));
    assert!(stderr(&output).contains("may or may not have been applied"), "{}", stderr(&output));
    assert_eq!(cluster.received.blocking_lock().actions.len(), 1);
}

#[test]
fn wrap_up_is_extended_by_seconds() {
    let cluster = start_cluster();
    cluster.text("agent extend-wrap-up anna 2m");
    let changes = &cluster.received.blocking_lock().changes;
    assert_eq!((changes[0].change(), changes[0].seconds), (AgentChange::ExtendWrapUp, 120));
}

#[test]
fn agent_show_prints_skills_times_and_active_calls() {
    let text = start_cluster().text("agent show anna");
    for expected in
        ["english:50", "1 of 2", "not-ready 1m00s, ready 12s, talking 10m00s, wrap-up 30s"]
    {
        assert!(text.contains(expected), "{expected} is not in\n{text}");
    }
}

#[test]
fn queue_show_prints_current_statistics() {
    let text = start_cluster().text("queue show support");
    for expected in ["1m05s-2m10s", "75.0%", "unknown", "english:50", "5.0s-9.0s", "1 completed"] {
        assert!(text.contains(expected), "{expected} is not in\n{text}");
    }
}

#[test]
fn stats_derives_metrics_and_shows_empty_ratios_as_dashes() {
    let cluster = start_cluster();
    assert_eq!(
        cluster.text("stats queue"),
        "NAME     FROM (UTC)           OFFERED  ANSWERED  ABANDONED     SL  ASA    AHT  P95 WAIT\n\
         support  2023-11-14 22:13:20       25        20          5  75.0%  10s  2m50s  4h00m+\n\
         sales    2023-11-14 22:13:20        0         0          0      -    -      -  -\n"
    );
    let wide = cluster.text("stats queue -o wide");
    for expected in
        ["UNTIL", "16.7%", "3.0s-5.0s", "TRANSFERS OUT", "CALLBACKS REQUESTED", "REFUSED"]
    {
        assert!(wide.contains(expected), "{expected} is not in\n{wide}");
    }
    assert!(cluster.text("stats agent").contains("77.8%"), "occupancy is 7 of 9 seconds");
    let stats = cluster.json("stats queue");
    assert_eq!(stats["rows"][0]["service_level_permille"], 750);
    assert_eq!(
        stats["rows"][0]["wait_p95"],
        serde_json::json!({"at_least_ms": 14_400_000, "below_ms": null})
    );
    assert_eq!(stats["rows"][1]["service_level_permille"], serde_json::Value::Null);
    assert_eq!(stats["complete"], true);
    let output = cluster.run("stats queue support --from 2023-11-14T22:00:00Z --intervals");
    assert!(stderr(&output).contains("the statistics are incomplete"), "{}", stderr(&output));
    assert!(!stdout(&output).is_empty());
    let stats = &cluster.received.blocking_lock().stats;
    let last = stats.last().expect("the node received the request");
    assert_eq!(
        (last.from_ms, last.intervals, last.name.as_str()),
        (1_699_999_200_000, true, "support")
    );
}

#[test]
fn the_definitions_are_in_the_help() {
    let text = start_cluster().text("stats --help");
    for expected in ["service level", "ASA", "AHT", "abandonment", "occupancy", "RONA", "p50"] {
        assert!(text.contains(expected), "{expected} is not in\n{text}");
    }
}

#[test]
fn gateway_drain_waits_until_empty_or_the_deadline() {
    let cluster = start_cluster();
    let empty = cluster.json("gateway drain g1");
    assert_eq!(
        (&empty["id"], &empty["calls"], &empty["draining"]),
        (&"g1".into(), &0.into(), &true.into())
    );
    assert_eq!(cluster.json("gateway drain g1 --undo")["draining"], false);
    let unfinished = cluster.run("gateway drain g2 --deadline 1s");
    assert_eq!(unfinished.status.code(), Some(1));
    let message = stderr(&unfinished);
    let lines: Vec<_> = message.lines().collect();
    let [first, forced, last] = lines[..] else { panic!("progress is printed once: {message}") };
    assert!([first, last].iter().all(|line| line.contains("2 calls left")), "{message}");
    assert!(forced.ends_with("forcing the calls to fail over"), "{message}");
    assert_eq!(cluster.run("gateway drain g3").status.code(), Some(4));
}

#[test]
fn ended_calls_are_searched_in_all_records_and_their_reach_is_reported() {
    let call = |minute: u64| proto::v1::CallInfo {
        call: format!("{minute:016x}"),
        state: "ended".to_owned(),
        caller: format!("+493055{minute}"),
        ended_ms: minute * 60_000,
        ..Default::default()
    };
    let fake = FakeNode { ended_calls: (1..=7).rev().map(call).collect(), ..FakeNode::default() };
    let list = |cluster: &super::TestCluster, flags: &str| {
        let output = cluster.run(&format!("call list --ended -o json {flags}"));
        let calls: Vec<serde_json::Value> =
            serde_json::from_slice(&output.stdout).expect("the output is a JSON array");
        let callers = calls.iter().filter_map(|call| call["caller"].as_str());
        (callers.collect::<Vec<_>>().join(" "), stderr(&output))
    };
    let cluster = start_cluster_with(fake.clone());
    let (callers, note) = list(&cluster, "--caller 551");
    assert_eq!(callers, "+4930551");
    assert!(note.contains("the nodes hold the calls since 1970-01-01 00:01:00"), "{note}");
    let (callers, note) = list(&cluster, "--limit 3");
    assert_eq!(callers, "+4930557 +4930556 +4930555");
    assert!(note.contains("only the newest 3 calls"), "{note}");

    let cluster = start_cluster_with(FakeNode { has_second_tenant: true, ..fake });
    let (callers, note) = list(&cluster, "--caller 55");
    assert_eq!(callers, "+4930557 +4930556");
    assert!(note.contains("since 1970-01-01 00:06:00") && note.contains("--tenant"), "{note}");
}
