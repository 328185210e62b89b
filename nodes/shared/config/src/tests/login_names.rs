//! Tests that a login name is unique within its tenant, and which user a username stands for.

use super::*;

const USERS: &str = "
--- { kind: Tenant, name: acme }
--- { kind: Tenant, name: beta }
--- { kind: Agent, name: anna, login_name: Anna@example.com }
--- { kind: Agent, name: root }
--- { kind: Agent, name: gone, deactivated: true }
--- { kind: Agent, name: eve, tenant: acme }
--- { kind: Agent, name: a1, tenant: acme, login_name: anna@example.com }
--- { kind: Agent, name: a2, tenant: acme, login_name: only@acme.example }
--- { kind: Agent, name: a3, tenant: acme, login_name: both@example.com }
--- { kind: Agent, name: b1, tenant: beta, login_name: both@example.com }
--- { kind: Agent, name: b2, tenant: beta, login_name: eve@acme }
--- { kind: Agent, name: b3, tenant: beta, login_name: root }
";

fn users() -> Vec<Document> {
    check_text(&[], USERS).expect("tenants may have the same login names").upserts
}

#[test]
fn username_is_looked_up_in_the_tenant_that_it_or_the_page_names() {
    let store: DocumentStore = users().into_iter().collect();
    for (username, page_tenant, expected) in [
        ("anna", "", "anna"),
        ("anna@main", "acme", "anna"),
        ("ANNA@EXAMPLE.COM", "", "anna"),
        ("anna@example.com", "acme", "a1"),
        ("anna@example.com@acme", "", "a1"),
        ("only@acme.example", "", "a2"),
        ("both@example.com", "", ""),
        ("both@example.com", "beta", "b1"),
        ("eve", "", ""),
        ("eve", "acme", "eve"),
        ("eve@beta", "", ""),
        ("eve@acme", "", "eve"),
        ("root", "", "root"),
        ("root", "acme", "root"),
        ("Root", "beta", "b3"),
        ("root@", "", ""),
    ] {
        let found = store.find_user(username, page_tenant).and_then(|user| key(user));
        let found = found.map(|key| key.name).unwrap_or_default();
        assert_eq!(found, expected, "{username} on the page of {page_tenant:?}");
    }

    for user in store.of_kind_named("Agent") {
        assert_eq!(store.find_user(&store.username_of(user), ""), Some(user));
    }
}

#[test]
fn login_name_must_differ_from_the_usernames_of_other_active_users() {
    let users = users();
    for (agent, expected) in [
        ("name: ben, login_name: ANNA@example.com", "login_name: Agent anna already logs in as"),
        ("name: ben, login_name: Root", "login_name: Agent root already logs in as"),
        ("name: Root, tenant: beta", "name: Agent b3 already logs in as"),
        ("name: ben, login_name: ' ben'", "starts or ends with a space"),
    ] {
        let error = check_text(&users, &format!("{{ kind: Agent, {agent} }}")).expect_err(agent);
        assert!(error.contains(expected), "{error}");
    }

    for accepted in [
        "{ kind: Agent, name: ben, login_name: gone }",
        "{ kind: Agent, name: Root }",
        "{ kind: Agent, name: anna, login_name: anna }
--- { kind: Agent, name: ben, login_name: anna@example.com }",
    ] {
        check_text(&users, accepted).expect(accepted);
    }
}
