//! Sends seeded random requests, and compares the results with a model or checks invariants.

use std::collections::{BTreeMap, BTreeSet};

use config::DocumentStore;
use serde_json::{Value, json};

use super::{ENTERPRISE, Server, column, encode, replace};

fn pick<'a, T>(random: &mut fastrand::Rng, items: &'a [T]) -> &'a T {
    &items[random.usize(..items.len())]
}

#[test]
fn members_match_a_model_and_old_files_change_nothing() {
    for seed in 0..20 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut server = Server::new("{kind: Group, name: g0, role: supervisor}");
        let mut users: Vec<String> = (0..5).map(|it| server.user(&format!("u{it}"))).collect();
        let groups: Vec<String> = (0..3).map(|it| server.group(&format!("g{it}"), &[])).collect();
        let mut model: BTreeMap<&String, BTreeSet<String>> = BTreeMap::new();
        let mut old_files = vec![server.yaml()];

        for _ in 0..40 {
            let (group, at) = (pick(&mut random, &groups), random.usize(..users.len()));
            let (user, members) = (users[at].clone(), model.entry(group).or_default());
            match random.u8(..8) {
                0..4 => {
                    server.change_member(group, "add", &user);
                    members.insert(user);
                }
                4 | 5 => {
                    server.change_member(group, "remove", &user);
                    members.remove(&user);
                }
                6 => {
                    server.patch(&format!("/Groups/{group}"), &[replace("members", json!([user]))]);
                    *members = BTreeSet::from([user]);
                }
                _ => {
                    server.succeed(&format!("DELETE /Users/{user}"), &Value::Null);
                    model.values_mut().for_each(|members| members.retain(|id| *id != user));
                    users[at] = server.user(&format!("u{at}"));
                }
            }
            old_files.push(server.yaml());
            server.apply(pick(&mut random, &old_files).as_str());
            assert_eq!(server.written, 0, "seed {seed}");
        }

        // A replica that restores a snapshot builds the same index.
        server.store = server.store.documents().map(|it| (**it).clone()).collect::<DocumentStore>();
        for (group, members) in model {
            let listed = server.get(&format!("/Groups/{group}"));
            let listed = column(&listed["members"], "value").into_iter().map(str::to_owned);
            assert_eq!(listed.collect::<BTreeSet<_>>(), members, "seed {seed}");
        }
    }
}

#[test]
fn malformed_requests_get_scim_errors_and_leave_valid_documents() {
    let words = [
        "emails",
        "name",
        "active",
        "members",
        "userName",
        "displayName",
        "manager",
        ENTERPRISE,
        "value",
        "type",
        "primary",
        ".",
        ":",
        "[",
        "]",
        "(",
        ")",
        " eq ",
        " pr",
        " and ",
        " or ",
        "not ",
        "\"work\"",
        "\"",
        "\\",
        "true",
        "null",
        "ü",
        "[type eq \"work\"]",
        ".value",
    ];
    let values = [
        json!(null),
        json!(true),
        json!("False"),
        json!(7),
        json!("x@example.com"),
        json!(" \u{0} "),
        json!([]),
        json!([[]]),
        json!({}),
        json!([null, "a"]),
        json!({ "value": { "value": 1 } }),
        json!([{ "value": "a", "primary": true }, { "value": "b", "primary": "true" }]),
    ];
    let mut random = fastrand::Rng::with_seed(66);
    let mut server = Server::new("{kind: Queue, name: support}");
    let paths =
        [format!("/Users/{}", server.user("anna")), format!("/Groups/{}", server.group("A", &[]))];

    let mut accepted = 0;
    for _ in 0..3_000 {
        // Most paths begin with one of the first words, which are attributes.
        let mut text = words[random.usize(..9)].to_owned();
        text.extend((0..random.usize(..4)).map(|_| *pick(&mut random, &words)));
        let op = *pick(&mut random, &["add", "replace", "remove"]);
        let operation = json!({ "op": op, "path": text, "value": pick(&mut random, &values) });
        let patch = format!("PATCH {}", pick(&mut random, &paths));
        let search = format!("GET /?filter={0}&attributes={0}", encode(&text));
        for line in [patch, search] {
            let (status, body) = server.send(&line, &json!({ "Operations": [operation] }));
            assert!(status < 300 || body["scimType"].is_string(), "{line} {operation}: {body}");
            if server.written > 0 {
                accepted += 1;
                server.apply(&server.yaml());
                assert_eq!(server.written, 0, "{operation}");
            }
        }
    }
    assert!(accepted > 30, "only {accepted} operations changed anything");
}

#[test]
fn adding_a_member_writes_two_documents_whatever_the_size_of_the_group() {
    let mut server = Server::new("{kind: Queue, name: support}");
    let group = server.group("Everyone", &[]);
    for number in 0..300 {
        let user = server.user(&format!("user{number}@example.com"));
        assert_eq!(server.written, 1);
        server.change_member(&group, "add", &user);
        assert_eq!(server.written, 2);
    }
    let document = server.store.find("Group", "", "everyone").expect("the group exists");
    assert!(format!("{document:?}").len() < 1_000, "the group stores no members");
}
