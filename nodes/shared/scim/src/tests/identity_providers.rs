//! Plays the request sequences of Okta and Microsoft Entra ID, with their deviations from the RFC.

use serde_json::{Value, json};

use super::{ENTERPRISE, Server, column, encode, id_of, replace};

const CENTRE: &str = "{kind: Queue, name: support}";

#[test]
fn okta_creates_updates_deactivates_and_reactivates_a_user() {
    let mut server = Server::new(CENTRE);
    let connection_test = server.get("/Users?startIndex=1&count=2");
    assert_eq!(
        (&connection_test["totalResults"], &connection_test["Resources"]),
        (&json!(0), &json!([]))
    );
    assert_eq!(
        server.search("/Users", r#"userName eq "J.Gross+cc@example.com""#)["totalResults"],
        0
    );

    // Okta sends a random password and the read-only `groups`.
    let new_user = json!({
        "schemas": ["urn:ietf:params:scim:schemas:core:2.0:User"],
        "userName": "J.Gross+cc@example.com",
        "name": { "givenName": "Jürgen", "familyName": "Groß" },
        "emails": [{ "primary": true, "value": "juergen@example.com", "type": "work" }],
        "locale": "de-DE",
        "externalId": "00u1abc",
        "groups": [],
        "password": "not-to-be-stored",
        "active": true,
    });
    let (status, mut user) = server.send("POST /Users", &new_user);
    assert_eq!((status, &user["userName"]), (201, &new_user["userName"]));
    assert_eq!(server.audit_outcome, "done: created Agent juergen-gross");
    let agent = server.agent("juergen-gross");
    assert_eq!(
        (&*agent.login_name, &*agent.email),
        ("J.Gross+cc@example.com", "juergen@example.com")
    );
    assert!(agent.ha1_md5.is_empty() && !format!("{agent:?}").contains("not-to-be-stored"));
    assert_eq!(
        server.fail("POST /Users", &json!({ "userName": "j.gross+CC@example.com" })),
        "409 uniqueness"
    );
    let found = server.search("/Users", r#"USERNAME Eq "j.gross+cc@EXAMPLE.com""#);
    assert_eq!(found["Resources"], json!([user]));

    // It updates a user by sending the whole resource back. The agent's name never changes.
    let path = format!("/Users/{}", id_of(&user));
    server.apply("{kind: Agent, name: juergen-gross, queues: [support], phone: '+4930123'}");
    server.succeed(&format!("PUT {path}"), &user);
    assert_eq!(server.written, 0);
    user["name"]["familyName"] = "Klein".into();
    user["userName"] = "j.klein@example.com".into();
    assert_eq!(server.succeed(&format!("PUT {path}"), &user)["id"], user["id"]);
    assert_eq!(server.store.title("Agent", "", "juergen-gross"), "Jürgen Klein");
    let agent = server.agent("juergen-gross");
    assert_eq!(
        (&*agent.login_name, &*agent.phone, agent.queues.len()),
        ("j.klein@example.com", "+4930123", 1)
    );

    for active in [false, true] {
        let patched =
            server.patch(&path, &[json!({ "op": "replace", "value": { "active": active } })]);
        assert_eq!(patched["active"], active);
        assert_eq!(server.agent("juergen-gross").deactivated, !active);
    }
    server.patch(&path, &[json!({ "op": "replace", "value": { "password": "new" } })]);
    assert_eq!(server.written, 0);
}

#[test]
fn okta_pushes_renames_empties_and_deletes_a_group() {
    let mut server = Server::new(CENTRE);
    let (anna, boris) = (server.user("anna@example.com"), server.user("boris@example.com"));
    let group = server.group("Sales North", &[]);
    let path = format!("/Groups/{group}");
    assert_eq!(server.get(&path)["members"], json!([]));

    let members = json!([{ "value": anna, "display": "anna@example.com" }, { "value": boris }]);
    for written in [3, 0] {
        server.patch(&path, &[json!({ "op": "add", "path": "members", "value": members })]);
        assert_eq!(server.written, written);
    }
    assert_eq!(server.agent("anna").team, "sales-north");
    assert_eq!(column(&server.get(&format!("/Users/{anna}"))["groups"], "value"), [&group]);

    // A new name comes without a path, and with the read-only `id`.
    server.patch(
        &path,
        &[json!({ "op": "replace", "value": { "id": group, "displayName": "Sales" } })],
    );
    assert_eq!(server.store.title("Team", "", "sales-north"), "Sales");
    assert_eq!(column(&server.get(&path)["members"], "value"), [&anna, &boris]);

    server.patch(
        &path,
        &[json!({ "op": "remove", "path": format!("members[value eq \"{anna}\"]") })],
    );
    assert_eq!(
        server.audit_outcome,
        "done: changed Group sales-north; changed Agent anna (left, no team)"
    );
    assert_eq!(column(&server.get(&path)["members"], "value"), [&boris]);

    // A complete list may still have a user who was deleted.
    let whole =
        json!({ "displayName": "Sales", "members": [{ "value": anna }, { "value": "gone" }] });
    assert_eq!(
        column(&server.succeed(&format!("PUT {path}"), &whole)["members"], "value"),
        [&anna]
    );
    server.patch(&path, &[replace("members", json!([]))]);
    assert_eq!(server.get(&path)["members"], json!([]));

    server.change_member(&group, "add", &boris);
    server.succeed(&format!("DELETE {path}"), &Value::Null);
    assert_eq!(server.fail(&format!("GET {path}"), &Value::Null), "404");
    assert!(server.agent("boris").team.is_empty());
    assert!(server.store.find("Team", "", "sales-north").is_some());
}

#[test]
fn entra_updates_a_user_in_its_former_and_its_current_format() {
    let mut server = Server::new(CENTRE);
    let boss = server.user("boss@example.com");
    assert_eq!(
        server.get("/Users?aadOptscim062020&filter=externalId+eq+ameyer")["totalResults"],
        0
    );
    let user = server.succeed(
        "POST /Users",
        &json!({
            "externalId": "ameyer",
            "userName": "anna_gmail.com#EXT#@corp.example",
            "active": "True",
            "displayName": "Meyer, Anna",
            "name": { "givenName": "Anna", "familyName": "Meyer" },
            "addresses": null,
            "roles": [],
            "meta": { "resourceType": "User" },
            ENTERPRISE: { "department": "Sales" },
        }),
    );
    let path = format!("/Users/{}", id_of(&user));
    assert_eq!(server.search("/Users", "externalId eq ameyer")["totalResults"], 1);
    assert_eq!(server.search("/Users", r#"externalId eq "AMEYER""#)["totalResults"], 0);

    let user = server.patch(&path, &[
        json!({ "op": "Replace", "path": "emails[type eq \"work\"].value", "value": "anna@example.com" }),
        json!({ "op": "Add", "path": "phoneNumbers[type eq \"mobile\"].value", "value": "+49 171 555" }),
        json!({ "op": "Add", "path": "addresses[type eq \"work\"].postalCode", "value": 10115 }),
        json!({ "op": "Add", "path": format!("{ENTERPRISE}:manager"), "value": boss }),
        json!({ "op": "Add", "path": "roles[primary eq \"True\"].value", "value": "admin" }),
        json!({ "op": "Add", "path": "urn:example:custom:2.0:User:badge", "value": "7" }),
    ]);
    assert_eq!(user["emails"], json!([{ "type": "work", "value": "anna@example.com" }]));
    assert_eq!(user["addresses"], json!([{ "type": "work", "postalCode": "10115" }]));
    assert_eq!(user[ENTERPRISE], json!({ "department": "Sales", "manager": { "value": boss } }));
    let agent = server.agent("anna-meyer");
    assert_eq!((&*agent.email, &*agent.phone, agent.role), ("anna@example.com", "", 0));
    for filter in [
        r#"emails[type eq "work"].value eq "Anna@example.com""#.to_owned(),
        format!(r#"id eq "{}" and manager eq "{boss}""#, id_of(&user)),
    ] {
        assert_eq!(server.search("/Users", &filter)["totalResults"], 1, "{filter}");
    }

    let dotted =
        json!({ "name.familyName": "Berg", format!("{ENTERPRISE}:department"): "Support" });
    let user = server.patch(&path, &[
        json!({ "op": "replace", "value": dotted }),
        json!({ "op": "Add", "path": "manager", "value": [{ "$ref": null, "value": "other" }] }),
        json!({ "op": "Remove", "path": "emails[type eq \"work\"].value" }),
    ]);
    assert_eq!(user["name"], json!({ "givenName": "Anna", "familyName": "Berg" }));
    assert_eq!(
        user[ENTERPRISE],
        json!({ "department": "Support", "manager": { "value": "other" } })
    );
    assert!(user["emails"].is_null() && server.agent("anna-meyer").email.is_empty());

    // A soft-deleted user is renamed and disabled, and must still be found.
    server
        .patch(&path, &[replace("active", "False"), replace("userName", "1f2eanna@corp.example")]);
    assert!(server.agent("anna-meyer").deactivated);
    let found = server.search("/Users", r#"userName eq "1f2eanna@corp.example""#);
    assert_eq!(found["Resources"][0]["active"], false);
}

#[test]
fn entra_checks_and_changes_members_without_listing_them() {
    let mut server = Server::new(CENTRE);
    let (anna, boris) = (server.user("anna@example.com"), server.user("boris@example.com"));
    let group = id_of(
        &server.succeed("POST /Groups", &json!({ "displayName": "Sales", "externalId": "8aa1" })),
    );
    let path = format!("/Groups/{group}");
    for user in [&anna, &boris] {
        let add =
            json!({ "op": "Add", "path": "members", "value": [{ "$ref": null, "value": user }] });
        assert_eq!(
            server.send(&format!("PATCH {path}"), &json!({ "Operations": [add] })),
            (204, Value::Null)
        );
    }

    // Removing a member by value must not remove the others.
    server.change_member(&group, "Remove", &anna);
    assert_eq!(column(&server.get(&path)["members"], "value"), [&boris]);
    for (user, expected) in [(&anna, 0), (&boris, 1)] {
        for member in [format!("members eq \"{user}\""), format!("members[value eq \"{user}\"]")] {
            let filter = encode(&format!("id eq \"{group}\" and {member}"));
            let found = server.get(&format!("/Groups?excludedAttributes=members&filter={filter}"));
            assert_eq!(found["totalResults"], expected, "{member}");
            assert!(found["Resources"][0]["members"].is_null());
        }
    }
    assert_eq!(
        server.search("/Groups", r#"displayName eq "sales""#)["Resources"][0]["externalId"],
        "8aa1"
    );
    assert_eq!(server.fail("POST /Groups", &json!({ "displayName": "SALES" })), "409 uniqueness");
}
