//! Tests permanent and temporary changes to agents' queues and skills.

use api_types::v1::SourceFile;
use cluster_version::LATEST_VERSION;

use super::*;
use crate::{DocumentKind, PrunableDocuments, format_error, to_yaml};

const NOW_MS: u64 = 1_800_000_000_000;
const QUEUES: &str = "\
--- { kind: Skill, name: english }
--- { kind: Skill, name: german }
--- { kind: Queue, name: sales }
--- { kind: Queue, name: support }
--- { kind: Team, name: north, queues: [{ name: support, tier: 2 }], skills: { english: 3 } }
";
const BILLING: &str = "--- { kind: Queue, name: billing, skills: { german: 5 } }\n";
const ANNA: &str = "--- { kind: Agent, name: anna, team: north, queues: [sales] }\n";

fn files(text: &str) -> [SourceFile; 1] {
    [SourceFile { name: "test".into(), text: text.into() }]
}

fn commit(store: &mut DocumentStore, plan: PlanResult) {
    let plan = plan.expect("the change is valid");
    plan.removals.iter().for_each(|key| drop(store.remove(key)));
    plan.upserts.into_iter().for_each(|document| drop(store.put(&Arc::new(document))));
}

fn apply(store: &mut DocumentStore, text: &str) {
    let plan = crate::check(store, LATEST_VERSION, &files(text));
    commit(store, plan);
}

fn centre() -> DocumentStore {
    let mut store = DocumentStore::default();
    apply(&mut store, &[QUEUES, BILLING, ANNA].concat());
    store
}

/// Builds a request for `anna` from words: `+queue`, `-queue`, `skill=level` and `!skill`.
fn request(words: &str, minutes: u32) -> ChangeAssignmentsRequest {
    let mut request =
        ChangeAssignmentsRequest { agents: vec!["anna".into()], minutes, ..Default::default() };
    for word in words.split_whitespace() {
        match (word.split_at(1), word.split_once('=')) {
            (_, Some((skill, level))) => {
                let level = level.parse().expect("the level is a number");
                request.set_skills.push(SkillLevel { skill: skill.into(), level });
            }
            (("+", queue), _) => {
                request.add_queues.push(Membership { queue: queue.into(), ..Default::default() });
            }
            (("-", queue), _) => request.remove_queues.push(queue.into()),
            ((_, skill), _) => request.remove_skills.push(skill.into()),
        }
    }
    request
}

fn change(store: &mut DocumentStore, request: &ChangeAssignmentsRequest, now_ms: u64) {
    let plan = plan_assignments(store, "", request, now_ms);
    commit(store, plan);
}

fn expire(store: &mut DocumentStore, minutes: u64) {
    let plan = plan_expiry(store, NOW_MS + minutes * 60_000);
    commit(store, Ok(plan));
}

fn anna(store: &DocumentStore) -> &Document {
    store.find("Agent", "", "anna").expect("the agent exists")
}

/// Returns the queues with their tiers, and the skills with their levels, that routing uses.
fn routed(store: &DocumentStore) -> String {
    let document = crate::effective_document(store, &Arc::new(anna(store).clone()));
    let Some(Kind::Agent(agent)) = &document.kind else { panic!("the document is an agent") };
    let queues = agent.queues.iter().map(|it| format!("{}:{}", it.queue, it.tier.max(1)));
    let skills = agent.skills.iter().map(|it| format!("{}={}", it.skill, it.level));
    queues.chain(skills).collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>().join(" ")
}

#[test]
fn temporary_move_with_required_skills_expires() {
    let mut store = centre();
    let moved = ChangeAssignmentsRequest {
        grant_required_skills: true,
        ..request("+billing -support", 30)
    };
    change(&mut store, &moved, NOW_MS);
    expire(&mut store, 29);
    assert_eq!(routed(&store), "billing:1 english=3 german=5 sales:1");
    let queues: Vec<_> = store.assignments().queues_of_team("", "north").collect();
    assert_eq!(queues, [("billing", true), ("sales", false)]);

    expire(&mut store, 30);
    assert_eq!(store, centre());
    assert_eq!(store.assignments().expired(u64::MAX).count(), 0);
    assert_eq!(store.assignments().queues_of_team("", "north").count(), 1);
}

#[test]
fn early_end_covers_both_halves_of_a_move_and_no_other_change() {
    let mut store = centre();
    change(&mut store, &request("+billing -support", 30), NOW_MS);
    change(&mut store, &request("english=9", 30), NOW_MS + 1);
    let (agents, queue) = (vec!["anna".into()], "billing".into());
    let end = EndTemporaryAssignmentsRequest { agents, queue, ..Default::default() };
    let plan = plan_early_end(&store, "", &end);
    commit(&mut store, plan);
    assert_eq!(routed(&store), "english=9 sales:1 support:2");
}

#[test]
fn agent_leaves_and_rejoins_what_the_team_provides() {
    let mut store = centre();
    change(&mut store, &request("-support !english", 0), NOW_MS);
    assert_eq!(routed(&store), "sales:1");
    assert!(to_yaml(&[anna(&store).clone()]).contains("excluded_queues"));

    change(&mut store, &request("+support english=3", 0), NOW_MS);
    assert_eq!(store, centre());
}

#[test]
fn older_file_replaces_permanent_changes_and_keeps_temporary_ones() {
    let mut store = centre();
    change(&mut store, &request("+billing", 30), NOW_MS);
    let plan = crate::check(&store, LATEST_VERSION, &files(ANNA)).expect("the file is valid");
    assert_eq!(plan.changes[0].action, "unchanged");

    change(&mut store, &request("-sales", 0), NOW_MS);
    let mut rolled_back = store.clone();
    apply(&mut store, ANNA);
    assert_eq!(routed(&store), "billing:1 english=3 sales:1 support:2");
    let rollback = crate::plan_rollback(&rolled_back, &centre(), 1);
    commit(&mut rolled_back, rollback);
    assert_eq!(rolled_back, store);
}

#[test]
fn deleting_or_pruning_a_queue_ends_its_assignments() {
    let prune = |store: &DocumentStore, marks: &PrunableDocuments, text: &str| {
        crate::prune(&ConfigSubmitter::Cluster, store, marks, LATEST_VERSION, &files(text), None)
    };
    let (mut store, mut marks) = (centre(), PrunableDocuments::default());
    let plan =
        prune(&store, &marks, &[QUEUES, BILLING, ANNA].concat()).expect("the files are valid");
    plan.prune_marks.into_iter().for_each(|(key, digest)| marks.mark(key, digest));
    change(&mut store, &request("+billing", 30), NOW_MS);

    let kind = DocumentKind::from_name("Queue").expect("the kind exists");
    let deletion = crate::plan_removal(&store, kind, "", &["billing".into()]);
    for plan in [deletion, prune(&store, &marks, &[QUEUES, ANNA].concat())] {
        let mut store = store.clone();
        commit(&mut store, plan);
        assert_eq!(anna(&store), anna(&centre()));
    }

    // A temporary assignment does not count as an edit that protects an agent from pruning.
    let plan = prune(&store, &marks, &[QUEUES, BILLING].concat()).expect("the files are valid");
    assert_eq!(plan.removals.len(), 1);
}

#[test]
fn invalid_requests_are_refused() {
    let mut store = centre();
    apply(&mut store, "--- { kind: Agent, name: ben, queues: [{ name: billing, tier: 2 }] }");
    apply(&mut store, "--- { kind: Queue, name: billing, tiers: { 2: 10s } }");
    apply(&mut store, "--- { kind: Agent, name: tom, deactivated: true }");
    let of = |agents: &[&str], words| ChangeAssignmentsRequest {
        agents: agents.iter().map(|it| (*it).to_owned()).collect(),
        ..request(words, 0)
    };
    for (request, expected) in [
        (request("", 0), "no queue and no skill"),
        (request("+sales -sales", 0), "Queue sales twice"),
        (request("+absent", 0), "there is no queue \"absent\""),
        (request("english=0", 0), "level: 0 is out of range"),
        (request("+billing", 10_081), "minutes: 10081 is out of range"),
        (of(&[], "+billing"), "1 to 200 agents"),
        (of(&["anna", "absent"], "+billing"), "there is no agent \"absent\""),
        (of(&["tom"], "+billing"), "tom is deactivated"),
        (of(&["ben"], "-billing"), "would have no agent"),
    ] {
        let errors = plan_assignments(&store, "", &request, NOW_MS).expect_err(expected);
        assert!(format_error(&errors[0]).contains(expected), "{errors:?}");
    }
    assert!(plan_assignments(&store, "acme", &request("+billing", 0), NOW_MS).is_err());
}

/// After any sequence of changes, the latest one holds, and expiry leaves only the permanent ones.
#[test]
fn random_changes_take_effect_and_only_permanent_ones_remain() {
    let words = [
        "+sales",
        "-sales",
        "+support",
        "-support",
        "+billing",
        "-billing",
        "english=3",
        "english=7",
        "!english",
        "german=2",
        "!german",
    ];
    for seed in 0..100 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let (mut store, mut permanent) = (centre(), centre());
        for step in 0..20 {
            let (word, minutes) = (words[rng.usize(..words.len())], rng.u32(..3));
            change(&mut store, &request(word, minutes), NOW_MS + step);
            if minutes == 0 {
                change(&mut permanent, &request(word, 0), NOW_MS);
            }
            let is_present = routed(&store).contains(word.trim_start_matches(['+', '-', '!']));
            assert_eq!(is_present, !word.starts_with(['-', '!']), "seed {seed}: {word}");

            let printed = to_yaml(&[anna(&store).clone()]);
            let plan = crate::check(&store, LATEST_VERSION, &files(&printed));
            assert_eq!(plan.map(|plan| plan.upserts), Ok(Vec::new()), "seed {seed}: {printed}");
        }
        expire(&mut store, 3);
        assert_eq!(routed(&store), routed(&permanent), "seed {seed}");
    }
}
