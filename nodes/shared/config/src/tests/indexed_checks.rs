//! Tests that the checks that use the `DocumentIndex` give the same verdicts as a scan of all
//! documents, after seeded random changes.

use fastrand::Rng;

use super::*;
use crate::model::{
    document_index::reserved_login, document_kinds::agent_in, document_references::references,
};

const TENANTS: [&str; 2] = ["", "acme"];
const BASE: &str = "{ kind: Tenant, name: acme }
--- { kind: Queue, name: support }
--- { kind: Queue, name: support, tenant: acme }";

/// Returns the YAML of a random document. Values come from small sets, so that they often collide.
fn random_document(rng: &mut Rng) -> String {
    let at = rng.usize(..TENANTS.len());
    let (tenant, letter) = (["main", "acme"][at], ["m", "a"][at]);
    let (one, other) = (rng.u8(..6), rng.u8(..6));
    let fields = match rng.u8(..8) {
        0 | 1 => format!("kind: Team, name: t{}", one % 3),
        2 => format!("kind: Caller, name: c{one}, numbers: '30{one}', agent: {letter}{other}"),
        3 => format!(
            "kind: Forwarding, name: f{one}, agent: {letter}{one}, rules: [{{ when: busy, to: {{ number: '2{other}' }} }}]"
        ),
        _ => {
            let options = [
                format!(", login_name: {}{other}", ["m", "M", "a", "x@"][rng.usize(..4)]),
                format!(", team: t{}", other % 3),
                format!(", role: supervisor, leads: [t{}]", rng.u8(..3)),
                format!(", extension: '2{}'", rng.u8(..6)),
                format!(", recording: {}", ["never", "mandatory"][rng.usize(..2)]),
            ];
            let chosen: String = options.into_iter().filter(|_| rng.u8(..5) < 2).collect();
            format!("kind: Agent, name: {letter}{one}{chosen}")
        }
    };
    format!("{{ {fields}, tenant: {tenant} }}")
}

fn others<'a>(store: &'a DocumentStore, document: &'a Document) -> Vec<&'a Document> {
    let all = store.documents().map(|it| &**it);
    all.filter(|it| it.tenant == document.tenant && key(it) != key(document)).collect()
}

fn has_login_conflict(store: &DocumentStore, document: &Document) -> bool {
    let Some(agent) = agent_in(document) else { return false };
    others(store, document).into_iter().filter_map(agent_in).any(|other| {
        let [own, theirs] = [agent, other].map(|it| reserved_login(it).map(str::to_lowercase));
        own == theirs && !(agent.login_name.is_empty() && other.login_name.is_empty())
    })
}

fn has_recording_conflict(store: &DocumentStore, document: &Document) -> bool {
    let Some(agent) = agent_in(document).filter(|it| !it.recording.is_empty()) else {
        return false;
    };
    let mut agents = others(store, document).into_iter().filter_map(agent_in);
    agents.any(|other| !other.recording.is_empty() && other.recording != agent.recording)
}

/// Returns the documents that would have a broken reference without `document`.
fn referrers(store: &DocumentStore, document: &Document) -> BTreeSet<String> {
    let removed = key(document).expect("the document has a kind");
    let extension = agent_in(document).map_or("", |agent| &agent.extension);
    let refers = |other: &&Document| {
        references(other).iter().any(|it| {
            (it.kind == removed.kind.name && it.name == removed.name)
                || (it.kind == "Number" && it.name == extension)
        })
    };
    let keys = others(store, document).into_iter().filter(refers).filter_map(key);
    keys.map(|key| format!("{} {}", key.kind.name, key.name)).collect()
}

/// Applies a random document. Returns whether it had a login conflict and a recording conflict.
fn apply_random(store: &mut DocumentStore, rng: &mut Rng) -> [bool; 2] {
    let text = random_document(rng);
    let files = [file("one.yaml", &text)];
    let document = parse(&files).expect(&text).remove(0).document;
    let planned = crate::check(store, u32::MAX, &files);

    let mut errors = planned.as_ref().err().into_iter().flatten();
    let is_refused = errors.any(|it| it.message.contains("already logs in"));
    assert_eq!(is_refused, has_login_conflict(store, &document), "{text}");
    let Ok(plan) = planned else { return [is_refused, false] };

    let is_warned = plan.warnings.iter().any(|it| it.field == "recording");
    assert_eq!(is_warned, has_recording_conflict(store, &document), "{text}");
    store.put(&document);
    [is_refused, is_warned]
}

/// Deletes a random agent or team. Returns whether a reference prevented that.
fn delete_random(store: &mut DocumentStore, rng: &mut Rng) -> bool {
    let kind = ["Agent", "Team"][rng.usize(..2)];
    let all: Vec<_> = store.of_kind_named(kind).cloned().collect();
    let Some(document) = rng.choice(all) else { return false };
    let removed = key(&document).expect("the document has a kind");

    let names = std::slice::from_ref(&removed.name);
    let errors = plan_removal(store, removed.kind, &document.tenant, names).err();
    let blockers: BTreeSet<_> = errors.into_iter().flatten().map(|it| it.document).collect();
    assert_eq!(blockers, referrers(store, &document), "{removed:?}");
    if blockers.is_empty() {
        store.remove(&removed);
    }
    !blockers.is_empty()
}

#[test]
fn indexed_checks_agree_with_a_scan_of_all_documents() {
    let mut findings = [0; 3];
    for seed in 0..20 {
        let mut rng = Rng::with_seed(seed);
        let base = check_text(&[], BASE).expect("the documents are valid");
        let mut store: DocumentStore = base.upserts.into_iter().collect();
        for _ in 0..100 {
            let [login, recording] = apply_random(&mut store, &mut rng);
            let reference = rng.u8(..4) == 0 && delete_random(&mut store, &mut rng);
            for (count, found) in findings.iter_mut().zip([login, recording, reference]) {
                *count += usize::from(found);
            }
        }

        let rebuilt: DocumentStore = store.documents().map(|it| Document::clone(it)).collect();
        assert_eq!(store.debug_dump(), rebuilt.debug_dump(), "seed {seed}");
        for tenant in TENANTS {
            let members = store.documents().filter(|it| {
                it.tenant == tenant && agent_in(it).is_some_and(|agent| agent.team == "t0")
            });
            assert!(members.eq(store.agents_of_team(tenant, "t0")), "seed {seed}");
        }
    }
    assert!(findings.iter().all(|count| *count > 20), "too few cases were refused: {findings:?}");
}
