//! Tests filters, paging, attribute selection, PATCH and errors as RFC 7644 defines them.

use serde_json::{Value, json};

use super::{ENTERPRISE, Server, column, encode, id_of, replace};

fn with_three_users() -> Server {
    let mut server = Server::new("{kind: Tenant, name: acme}");
    for user in [
        json!({ "userName": "anna", "title": "Lead", "emails": [
            { "value": "anna@work.example", "type": "work", "primary": true },
            { "value": "anna@home.example", "type": "home" },
        ] }),
        json!({ "userName": "boris", "active": false, ENTERPRISE: { "department": "Sales" } }),
        json!({ "userName": "Carla \"C\" (x)", "name": { "givenName": "Carla", "familyName": "O'Neil" } }),
    ] {
        server.succeed("POST /Users", &user);
    }
    server
}

#[test]
fn filters_follow_the_grammar_and_its_precedence() {
    let mut server = with_three_users();
    for (filter, initials) in [
        (r#"userName ne "anna""#, "bC"),
        (r#"userName eq "carla \"c\" (x)""#, "C"),
        (r#"userName eq "boris" or userName eq "anna" or userName eq "ANNA""#, "ab"),
        (r#"userName eq "boris" or title pr and active eq true"#, "ab"),
        (r#"(userName eq "boris" or title pr) and active eq true"#, "a"),
        (r#"not (userName sw "A") and not(name.familyName co "'n")"#, "b"),
        (r#"emails ew "HOME.example""#, "a"),
        (r#"emails[type eq "home" and primary eq true]"#, ""),
        (r#"emails.type eq "home" and emails.primary eq true"#, "a"),
        (r#"userName gt "anna" and userName le "boris""#, "b"),
        ("title eq null", "bC"),
        (r#"meta.created ge "2027-01-15T09:00:00.002+01:00""#, "bC"),
        (r#"urn:ietf:params:scim:schemas:core:2.0:User:userName lt "b""#, "a"),
        (
            r#"urn:ietf:params:scim:schemas:extension:enterprise:2.0:User:department eq "sales""#,
            "b",
        ),
    ] {
        let found = server.search("/Users", filter);
        let names = column(&found["Resources"], "userName");
        assert_eq!(names.iter().map(|name| &name[..1]).collect::<String>(), initials, "{filter}");
    }

    let nested = format!("{}title pr{}", "(".repeat(5_000), ")".repeat(5_000));
    for filter in [
        "",
        "userName",
        "userName eq",
        "userName is 1",
        "colour pr",
        "(title pr",
        "title pr)",
        r#"userName eq "open"#,
        "active gt true",
        "name eq x",
        "meta.created gt today",
        &nested,
    ] {
        let line = format!("GET /Users?filter={}", encode(filter));
        assert_eq!(server.fail(&line, &Value::Null), "400 invalidFilter", "{filter}");
    }
}

#[test]
fn pages_keep_the_order_of_creation() {
    let mut server = with_three_users();
    server.user("aaron");
    server.group("Sales", &[]);
    for (query, start, names) in [
        ("startIndex=-1&count=2", 1, &["anna", "boris"][..]),
        ("startIndex=4&count=2", 4, &["aaron"][..]),
        ("startIndex=9", 9, &[][..]),
        ("count=-1", 1, &[][..]),
    ] {
        let page = server.get(&format!("/Users?{query}"));
        assert_eq!(column(&page["Resources"], "userName"), names, "{query}");
        assert_eq!((&page["totalResults"], &page["startIndex"]), (&json!(4), &json!(start)));
        assert_eq!(page["itemsPerPage"], names.len());
    }
    assert_eq!(server.succeed("POST /.search", &json!({ "count": 1 }))["totalResults"], 5);
    assert_eq!(
        server.succeed("POST /.search", &json!({ "filter": "title pr" }))["totalResults"],
        1
    );
    assert_eq!(server.fail("GET /Users?count=many", &Value::Null), "400 invalidValue");
}

#[test]
fn responses_have_only_the_requested_attributes() {
    let mut server = with_three_users();
    let anna = server.get("/Users?attributes=emails.type,USERNAME,colour")["Resources"][0].take();
    let expected = json!({
        "schemas": anna["schemas"],
        "id": id_of(&anna),
        "userName": "anna",
        "emails": [{ "type": "work" }, { "type": "home" }],
    });
    assert_eq!(anna, expected);
    let carla =
        server.get("/Users?excludedAttributes=id,meta,name.givenName")["Resources"][2].take();
    assert!(carla["id"].is_string() && carla["meta"].is_null() && carla["active"] == true);
    assert_eq!(carla["name"], json!({ "familyName": "O'Neil" }));
}

#[test]
fn patch_keeps_one_primary_value_and_put_clears_what_it_omits() {
    let mut server = with_three_users();
    let path = format!("/Users/{}", id_of(&server.get("/Users")["Resources"][0]));
    let anna = server.patch(&path, &[replace("emails[type eq \"home\"].primary", true)]);
    assert_eq!(
        (&anna["emails"][0]["primary"], &anna["emails"][1]["primary"]),
        (&json!(false), &json!(true))
    );
    assert_eq!(server.agent("anna").email, "anna@home.example");
    let remove =
        json!({ "op": "remove", "path": "emails", "value": [{ "value": "anna@home.example" }] });
    assert_eq!(column(&server.patch(&path, &[remove])["emails"], "type"), ["work"]);

    server.patch(&path, &[replace("active", false)]);
    let anna = server.succeed(&format!("PUT {path}"), &json!({ "userName": "anna" }));
    assert!(anna["title"].is_null() && anna["emails"].is_null());
    assert_eq!(anna["active"], false);
    server.patch(&path, &[json!({ "op": "remove", "path": "active" })]);
    assert!(server.agent("anna").deactivated);
}

#[test]
fn invalid_operation_fails_the_whole_request_with_its_scim_type() {
    let mut server = with_three_users();
    let anna = id_of(&server.get("/Users")["Resources"][0]);
    let emails: Vec<Value> =
        (0..21).map(|number| json!({ "value": format!("{number}@a.example") })).collect();
    for (operation, expected) in [
        (json!({ "op": "move", "path": "title" }), "400 invalidSyntax"),
        (json!({ "op": "remove" }), "400 noTarget"),
        (json!({ "op": "add", "path": "title" }), "400 invalidValue"),
        (json!({ "op": "remove", "path": "userName" }), "400 mutability"),
        (replace("id", "other"), "400 mutability"),
        (replace("groups", json!([])), "400 mutability"),
        (replace("colour", "red"), "400 invalidPath"),
        (replace("title[type eq \"a\"]", "x"), "400 invalidPath"),
        (replace("emails[value co \"none\"].type", "work"), "400 noTarget"),
        (replace("active", "maybe"), "400 invalidValue"),
        (replace("name", "Anna"), "400 invalidValue"),
        (replace("emails", emails), "400 invalidValue"),
        (replace("title", "x".repeat(513)), "400 invalidValue"),
        (replace("userName", ""), "400 invalidValue"),
        (replace("userName", "an\nna"), "400 invalidValue"),
        (replace("userName", "BORIS"), "409 uniqueness"),
    ] {
        let body = json!({ "Operations": [replace("nickName", "Ann"), operation] });
        assert_eq!(server.fail(&format!("PATCH /Users/{anna}"), &body), expected, "{operation}");
    }
    for (line, body, expected) in [
        ("POST /Users", json!([]), "400 invalidSyntax"),
        ("POST /Users", json!({ "displayName": "Dora" }), "400 invalidValue"),
        (
            "POST /Groups",
            json!({ "displayName": "A", "members": [{ "value": "x" }] }),
            "400 invalidValue",
        ),
        ("DELETE /Users", Value::Null, "405"),
        ("PUT /Schemas", Value::Null, "405"),
        ("GET /Queues", Value::Null, "404"),
        ("POST /Bulk", Value::Null, "501"),
    ] {
        assert_eq!(server.fail(line, &body), expected, "{line}");
    }
}

#[test]
fn names_are_readable_and_unique_in_the_cluster() {
    let mut server = with_three_users();
    let other_anna = id_of(&server.get("/Users")["Resources"][0]);
    server.tenant = "acme";
    assert_eq!(server.get("/Users")["totalResults"], 0);
    assert_eq!(server.fail(&format!("DELETE /Users/{other_anna}"), &Value::Null), "404");
    for (user, name) in [
        (json!({ "userName": "anna" }), "anna-2"),
        (json!({ "userName": "a7", "displayName": "Анна\nКовальская" }), "anna-kovalskaya"),
        (json!({ "userName": "4711@example.com" }), "agent-4711"),
        (json!({ "userName": "???" }), "agent"),
    ] {
        server.succeed("POST /Users", &user);
        assert_eq!(user["userName"], server.agent(name).login_name);
    }
    for number in 0..30 {
        server.user(&format!("kim@{number}.example"));
    }
    assert_eq!(server.get("/Users")["totalResults"], 34);
}

#[test]
fn new_user_hides_neither_a_destination_nor_a_login() {
    let mut server = Server::new("{kind: Queue, name: support}");
    server
        .succeed("POST /Users", &json!({ "userName": "x@example.com", "displayName": "Support" }));
    assert_eq!(server.agent("support-2").login_name, "x@example.com");

    let lena = server.user("lena@example.com");
    let other = format!("PATCH /Users/{}", server.user("other@example.com"));
    let rename = json!({ "Operations": [replace("userName", "lena")] });
    assert_eq!(server.fail("POST /Users", &json!({ "userName": "Lena" })), "409 uniqueness");
    assert_eq!(server.fail(&other, &rename), "409 uniqueness");
    server.succeed(&format!("PATCH /Users/{lena}"), &rename);
}
