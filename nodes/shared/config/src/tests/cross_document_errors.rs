//! Tests the configuration errors that involve several YAML documents, such as dangling references
//! and routing loops. Each is reported with its line and field.

use super::*;

/// A base configuration that the documents under test can refer to.
const BASE_CONFIG: &str = "kind: Queue\nname: support\n---\nkind: Queue\nname: sales\n---\nkind: Agent\nname: anna\n---\n\
                     kind: Agent\nname: ben\n---\nkind: Skill\nname: english\n---\nkind: Schedule\nname: days\n\
                     zone: UTC\nhours: mon-fri 09:00-17:00\n";

fn base_documents() -> Vec<Document> {
    check_text(&[], BASE_CONFIG).expect("the configuration is valid").upserts
}

#[track_caller]
fn assert_rejected_with_base(text: &str, expected: &str) {
    assert_rejected(&base_documents(), text, expected);
}

#[test]
fn every_dangling_reference_is_reported_with_its_field() {
    let text = "kind: Number
name: 1
route:
  queue: q1
  agent: a1
  timed:
    - { schedule: s1, queue: q2 }
skills: { k1: 5 }
---
kind: Queue
name: desk
skills:
  k2: 10
join:
  - when: { open: s2 }
    do: { move-to: q3 }
overflow:
  - after: 10s
    when:
      closed: s3
    do:
      add-queue: q4
  - { after: 20s, do: { relax: { k3: 5 } } }
leave: { when: { some-wait: true }, do: { forward: { queue: q5 } } }
schedule: s4
closed: { forward: { agent: a2 } }
keys:
  1: { move-to: q6 }
---
kind: Agent
name: carl
queues:
  - q7
  - name: q8
skills: { k4: 7 }
---
kind: Caller
name: c
numbers: 5
agent: a3
---
kind: Forwarding
name: f
agent: a4
rules:
  - when: busy
    to: { agent: a5 }
  - when: no-answer
    to:
      - queue: q9
---
kind: Centre
name: main
transfer_failed: { agent: a6 }
";
    assert_rejected_with_base(
        text,
        r#"
centre.yaml:4: Number 1: route.queue: queue "q1" does not exist (allowed: desk, sales, support)
centre.yaml:5: Number 1: route.agent: agent "a1" does not exist (allowed: anna, ben, carl)
centre.yaml:7: Number 1: route.timed[0].schedule: schedule "s1" does not exist (allowed: days)
centre.yaml:7: Number 1: route.timed[0].queue: queue "q2" does not exist (allowed: desk, sales, support)
centre.yaml:8: Number 1: skills.k1: skill "k1" does not exist (allowed: english)
centre.yaml:13: Queue desk: skills.k2: skill "k2" does not exist (allowed: english)
centre.yaml:15: Queue desk: join[0].when.open: schedule "s2" does not exist (allowed: days)
centre.yaml:16: Queue desk: join[0].do.move-to: queue "q3" does not exist (allowed: desk, sales, support)
centre.yaml:20: Queue desk: overflow[0].when.closed: schedule "s3" does not exist (allowed: days)
centre.yaml:22: Queue desk: overflow[0].do.add-queue: queue "q4" does not exist (allowed: desk, sales, support)
centre.yaml:23: Queue desk: overflow[1].do.relax.k3: skill "k3" does not exist (allowed: english)
centre.yaml:24: Queue desk: leave.do.forward.queue: queue "q5" does not exist (allowed: desk, sales, support)
centre.yaml:25: Queue desk: schedule: schedule "s4" does not exist (allowed: days)
centre.yaml:26: Queue desk: closed.forward.agent: agent "a2" does not exist (allowed: anna, ben, carl)
centre.yaml:28: Queue desk: keys.1.move-to: queue "q6" does not exist (allowed: desk, sales, support)
centre.yaml:33: Agent carl: queues[0]: queue "q7" does not exist (allowed: desk, sales, support)
centre.yaml:34: Agent carl: queues[1].name: queue "q8" does not exist (allowed: desk, sales, support)
centre.yaml:35: Agent carl: skills.k4: skill "k4" does not exist (allowed: english)
centre.yaml:40: Caller c: agent: agent "a3" does not exist (allowed: anna, ben, carl)
centre.yaml:44: Forwarding f: agent: agent "a4" does not exist (allowed: anna, ben, carl)
centre.yaml:47: Forwarding f: rules[0].to: agent "a5" does not exist (allowed: anna, ben, carl)
centre.yaml:50: Forwarding f: rules[1].to[0].queue: queue "q9" does not exist (allowed: desk, sales, support)
centre.yaml:54: Centre main: transfer_failed.agent: agent "a6" does not exist (allowed: anna, ben, carl)
"#,
    );
}

#[test]
fn external_number_needs_no_document() {
    let text =
        "kind: Queue\nname: q\noverflow: [{ after: 5s, do: { forward: { number: \"+4930\" } } }]\n";
    assert!(check_text(&[], text).is_ok());
}

#[test]
fn empty_tier_is_reported_at_the_queue() {
    let text = "kind: Queue\nname: q\ntiers:\n  2: 10s\n  3: 20s\n---\nkind: Agent\nname: a\nqueues: [{ name: q, tier: 2 }]\n";
    assert_rejected(
        &[],
        text,
        "centre.yaml:5: Queue q: tiers.3: no agent is in tier 3 \
         (allowed: tiers that have an agent, assigned with queues: [{ name: q, tier: 3 }])",
    );
}

#[test]
fn the_last_agent_of_a_tier_cannot_leave_it() {
    let text = "kind: Queue\nname: q\ntiers: { 2: 10s }\n---\nkind: Agent\nname: a\nqueues: [{ name: q, tier: 2 }]\n";
    let current = check_text(&[], text).expect("the configuration is valid").upserts;
    assert_rejected(
        &current,
        "kind: Agent\nname: a\n\nqueues: [q]\n",
        "centre.yaml:4: Agent a: queues: tier 2 of queue \"q\" would have no agent \
         (allowed: tiers that have an agent, assigned with queues: [{ name: q, tier: 2 }])",
    );
}

#[test]
fn second_centre_is_rejected() {
    let current =
        check_text(&[], "kind: Centre\nname: main\n").expect("the configuration is valid").upserts;
    assert_rejected(
        &current,
        "\nkind: Centre\nname: other\n",
        "centre.yaml:2: Centre other: too many Centre documents: there would be 2 (allowed: up to 1)",
    );
    assert!(check_text(&current, "kind: Centre\nname: main\nhops_max: 3\n").is_ok());
}

#[test]
fn second_forwarding_for_an_agent_is_rejected() {
    let text = "kind: Forwarding\nname: one\nagent: anna\nrules: [{ when: busy, to: { agent: ben } }]\n---\n\
                kind: Forwarding\nname: two\nagent: anna\nrules: [{ when: always, to: { agent: ben } }]\n";
    assert_rejected_with_base(
        text,
        "centre.yaml:8: Forwarding two: agent: agent \"anna\" is already used by Forwarding one (allowed: each value in only one document)",
    );
}

#[test]
fn caller_id_may_appear_in_only_one_document() {
    let current = check_text(&[], "kind: Caller\nname: one\nnumbers: [1, 2]\n")
        .expect("the configuration is valid")
        .upserts;
    assert_rejected(
        &current,
        "kind: Caller\nname: two\nnumbers:\n  - 3\n  - 2\n",
        "centre.yaml:5: Caller two: numbers[1]: number \"2\" is already used by Caller one (allowed: each value in only one document)",
    );
}

#[test]
fn shared_contact_causes_a_warning() {
    let agent =
        |name: &str, contact: &str| format!("---\nkind: Agent\nname: {name}\ncontact: {contact}\n");
    let warnings = |current: &[Document], text: &str| -> Vec<String> {
        check_text(current, text)
            .expect("the proposal is accepted")
            .warnings
            .iter()
            .map(format_error)
            .collect()
    };
    let desk = "sip:desk7@10.0.0.7";
    let warned = |line: u32, name: &str, other: &str| {
        format!(
            "centre.yaml:{line}: Agent {name}: contact: contact \"{desk}\" is already used by Agent {other} (allowed: one \
             phone per agent; a shared phone rings for one agent while the other is on a call)"
        )
    };
    let both = agent("anna", desk) + &agent("ben", desk);
    assert_eq!(warnings(&[], &both), [warned(8, "ben", "anna")]);
    let anna = check_text(&[], &agent("anna", desk)).expect("the configuration is valid").upserts;
    assert_eq!(warnings(&anna, &agent("ben", desk)), [warned(4, "ben", "anna")]);
    assert!(warnings(&anna, &agent("anna", desk)).is_empty());
    assert!(
        warnings(&anna, &(agent("anna", "sip:anna@10.0.0.8") + &agent("ben", desk))).is_empty()
    );
}

#[test]
fn mutual_overflow_is_a_routing_loop() {
    let text = "kind: Queue\nname: a\noverflow:\n  - { after: 10s, do: { move-to: b } }\n---\n\
                kind: Queue\nname: b\noverflow:\n  - { after: 10s, do: { move-to: a } }\n";
    assert_rejected(
        &[],
        text,
        "centre.yaml:4: Queue a: overflow[0].do.move-to: routing loop: queue a -> queue b -> queue a \
         (allowed: routes that do not lead back to their start)",
    );
}

#[test]
fn mutual_add_queue_is_not_a_loop() {
    let text = "kind: Queue\nname: a\noverflow:\n  - { after: 10s, do: { add-queue: b } }\n---\n\
                kind: Queue\nname: b\noverflow:\n  - { after: 10s, do: { add-queue: a } }\n";
    assert!(check_text(&[], text).is_ok());
}

#[test]
fn closed_action_to_the_same_queue_is_a_loop() {
    let text = "kind: Queue\nname: q\nschedule: days\nclosed: { move-to: q }\n";
    assert_rejected_with_base(
        text,
        "centre.yaml:4: Queue q: closed.move-to: routing loop: queue q -> queue q \
         (allowed: routes that do not lead back to their start)",
    );
}

#[test]
fn loop_through_a_number_and_leave_rule_is_detected() {
    let text = "kind: Number\nname: 5000\nroute:\n  queue: a\n---\nkind: Queue\nname: a\njoin:\n  - do: { move-to: b }\n---\n\
                kind: Queue\nname: b\nleave: { when: { some-wait: true }, do: { forward: { number: 5000 } } }\n";
    assert_rejected(
        &[],
        text,
        "centre.yaml:4: Number 5000: route.queue: routing loop: number 5000 -> queue a -> queue b -> number 5000 \
         (allowed: routes that do not lead back to their start)",
    );
}

#[test]
fn loop_is_reported_at_the_incoming_document() {
    let current = check_text(
        &[],
        "kind: Queue\nname: b\n---\nkind: Queue\nname: a\nleave: { when: { some-wait: true }, do: { move-to: b } }\n",
    );
    let current = current.expect("the configuration is valid").upserts;
    assert_rejected(
        &current,
        "kind: Queue\nname: b\noverflow:\n  - { after: 1s, do: { move-to: a } }\n",
        "centre.yaml:4: Queue b: overflow[0].do.move-to: routing loop: queue b -> queue a -> queue b \
         (allowed: routes that do not lead back to their start)",
    );
    // A new queue `c` that overflows into queue `a` is accepted, because no route leads back to
    // `c`.
    assert!(
        check_text(
            &current,
            "kind: Queue\nname: c\noverflow: [{ after: 1s, do: { move-to: a } }]\n"
        )
        .is_ok()
    );
}

#[test]
fn mutual_forwarding_is_a_loop() {
    let text = "kind: Forwarding\nname: f1\nagent: anna\nrules:\n  - when: always\n    to: { agent: ben }\n---\n\
                kind: Forwarding\nname: f2\nagent: ben\nrules:\n  - when: always\n    to:\n      - { sip: \"sip:x@192.0.2.1\" }\n      - { agent: anna }\n";
    assert_rejected_with_base(
        text,
        "centre.yaml:6: Forwarding f1: rules[0].to: routing loop: agent anna -> agent ben -> agent anna \
         (allowed: routes that do not lead back to their start)",
    );
}

#[test]
fn forwarding_to_oneself_is_a_loop() {
    let text = "kind: Forwarding\nname: f1\nagent: anna\nrules: [{ when: always, to: [{ agent: anna }] }]\n";
    assert_rejected_with_base(
        text,
        "centre.yaml:4: Forwarding f1: rules[0].to[0].agent: routing loop: agent anna -> agent anna \
         (allowed: routes that do not lead back to their start)",
    );
}

#[test]
fn every_loop_is_reported() {
    let text = "kind: Queue\nname: a\noverflow: [{ after: 1s, do: { move-to: a } }]\n---\nkind: Queue\nname: b\n\
                overflow: [{ after: 1s, do: { move-to: c } }]\n---\nkind: Queue\nname: c\noverflow: [{ after: 1s, do: { move-to: b } }]\n";
    let errors = check_text(&[], text).expect_err("both routing loops are rejected");
    let locations: Vec<_> = errors
        .lines()
        .map(|line| line.split(": routing loop").next().unwrap_or_default())
        .collect();
    assert_eq!(
        locations,
        [
            "centre.yaml:3: Queue a: overflow[0].do.move-to",
            "centre.yaml:7: Queue b: overflow[0].do.move-to"
        ]
    );
}

#[test]
fn dtmf_routes_are_not_loops() {
    let text = "kind: Queue\nname: a\nkeys: { 1: { move-to: b } }\n---\nkind: Queue\nname: b\nkeys: { 1: { move-to: a } }\n";
    assert!(check_text(&[], text).is_ok());
}

#[test]
fn converging_routes_are_not_loops() {
    let text = "kind: Queue\nname: a\noverflow: [{ after: 1s, do: { add-queue: b } }, { after: 2s, do: { move-to: c } }]\n---\n\
                kind: Queue\nname: b\noverflow: [{ after: 1s, do: { move-to: d } }]\n---\nkind: Queue\nname: c\n\
                overflow: [{ after: 1s, do: { move-to: d } }]\n---\nkind: Queue\nname: d\n";
    assert!(check_text(&[], text).is_ok());
}

#[test]
fn every_list_limit_is_enforced() {
    let many = |count: usize, item: fn(usize) -> String| {
        (0..count).map(item).collect::<Vec<_>>().join(", ")
    };
    let skills = many(limits::SKILL_LEVELS_MAX + 1, |n| format!("k{n}: 1"));
    let steps = many(limits::PROGRESSIVE_STEPS_MAX + 1, |_| "{ agents: 1, for: 1s }".to_owned());
    let overflow =
        many(limits::OVERFLOW_STEPS_MAX + 1, |n| format!("{{ after: {n}s, do: hang-up }}"));
    let join = many(limits::JOIN_RULES_MAX + 1, |_| {
        "{ when: { some-wait: true }, do: hang-up }".to_owned()
    });
    let announcements = many(limits::ANNOUNCEMENTS_MAX + 1, |_| "{ prompt: p }".to_owned());
    let dates =
        many(limits::DATES_MAX + 1, |n| format!("{}-01-{:02}: closed", 2000 + n / 28, n % 28 + 1));
    let hours = many(limits::HOURS_MAX + 1, |_| "mon 09:00-10:00".to_owned());
    let seasons = many(limits::SEASONS_MAX + 1, |n| {
        format!("{:02}-{:02}..{:02}-{:02}: closed", n / 28 + 1, n % 28 + 1, n / 28 + 1, n % 28 + 1)
    });
    let rules =
        many(limits::FORWARD_RULES_MAX + 1, |_| "{ when: busy, to: { agent: a } }".to_owned());
    let targets = many(limits::FORWARD_TARGETS_MAX + 1, |_| "{ agent: b }".to_owned());
    let numbers = many(limits::CALLER_NUMBERS_MAX + 1, |n| n.to_string());
    let routes = many(limits::ROUTES_MAX + 1, |_| "{ schedule: s, queue: q }".to_owned());
    let queues = many(limits::AGENT_QUEUES_MAX + 1, |n| format!("q{n}"));
    let networks =
        many(limits::TRUNK_ADDRESSES_MAX + 1, |n| format!("10.0.{}.{}", n / 256, n % 256));
    let text = format!(
        "kind: Queue\nname: q\nskills: {{ {skills} }}\nstrategy: progressive\nsteps: [{steps}]\noverflow: [{overflow}]\n\
         join: [{join}]\nannouncements: [{announcements}]\n---\nkind: Schedule\nname: s\nzone: UTC\nhours: [{hours}]\n\
         dates: {{ {dates} }}\nseasons: {{ {seasons} }}\n---\nkind: Agent\nname: a\nqueues: [{queues}]\n---\n\
         kind: Forwarding\nname: f\nagent: a\nrules: [{rules}]\n---\nkind: Forwarding\nname: g\nagent: b\n\
         rules: [{{ when: busy, to: [{targets}] }}]\n---\nkind: Agent\nname: b\n---\nkind: Caller\nname: c\nnumbers: [{numbers}]\n---\n\
         kind: Number\nname: n\nroute: {{ queue: q, timed: [{routes}] }}\n---\nkind: Trunk\nname: t\naddresses: [{networks}]\n"
    );
    let errors = check_text(&[], &text).expect_err("lists over their limits are rejected");
    let limit_errors: Vec<_> =
        errors.lines().filter(|line| line.contains("too many entries")).collect();
    let fields: Vec<_> = limit_errors.iter().filter_map(|line| line.split(": ").nth(2)).collect();
    assert_eq!(
        fields,
        [
            "skills",
            "steps",
            "overflow",
            "join",
            "announcements",
            "hours",
            "dates",
            "seasons",
            "queues",
            "rules",
            "rules[0].to",
            "numbers",
            "route.timed",
            "addresses"
        ],
        "{errors}"
    );
    assert!(limit_errors.iter().all(|line| line.contains("(allowed: up to ")), "{limit_errors:?}");
}

#[test]
fn extension_cannot_equal_a_did_or_emergency_number() {
    let others = "kind: Queue\nname: q\n---\nkind: Number\nname: \"21\"\nroute: { queue: q }\n---\n\
                  kind: Centre\nname: main\nemergency: [\"112\"]\n---\n";
    for (extension, reason) in [
        ("21", "\"21\" is already the name of a Number"),
        ("112", "\"112\" is an emergency number"),
    ] {
        let text = format!("{others}kind: Agent\nname: zoe\nextension: \"{extension}\"\n");
        let message = format!(
            "centre.yaml:14: Agent zoe: extension: {reason} (allowed: an extension that is not used for anything else)"
        );
        assert_rejected(&[], &text, &message);
    }
    assert!(
        check_text(&[], &format!("{others}kind: Agent\nname: zoe\nextension: \"22\"\n")).is_ok()
    );
}
