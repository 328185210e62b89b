//! Tests the isolation of documents and names between tenants.

use api_types::TenantName;

use super::*;

const ACME: &str = "kind: Tenant\nname: acme\n---\nkind: Queue\nname: support\ntenant: acme\n---\nkind: Agent\nname: ann\n\
                    tenant: acme\nqueues: [{ name: support }]\n---\nkind: Number\nname: 6000\ntenant: acme\n\
                    route: { queue: support }\n---\nkind: Centre\nname: acme\ntenant: acme\nzone: UTC\n";

/// Returns the documents of the tenants `main` and `acme`.
fn two_tenants() -> Vec<Document> {
    let mut documents = example_documents();
    documents.extend(
        check_text(&example_documents(), ACME).expect("the configuration is valid").upserts,
    );
    documents
}

#[test]
fn two_tenants_may_use_the_same_queue_name() {
    let documents = two_tenants();
    let queues =
        documents.iter().filter(|document| key(document).is_some_and(|key| key.name == "support"));
    assert_eq!(
        queues.map(|queue| TenantName::new(&queue.tenant).display_name()).collect::<Vec<_>>(),
        ["main", "acme"]
    );
    // Printing both tenants' configuration as YAML and applying it again must change nothing.
    let plan = check_text(&documents, &to_yaml(&documents)).expect("the configuration is valid");
    assert!(plan.upserts.is_empty(), "{plan:?}");
    let changed =
        check_text(&documents, "kind: Queue\nname: support\ntenant: acme\nring_seconds: 33\n")
            .expect("the configuration is valid");
    assert_eq!(
        changed.upserts.iter().map(|queue| queue.tenant.as_str()).collect::<Vec<_>>(),
        ["acme"]
    );
}

#[test]
fn the_main_tenant_may_be_named() {
    let plan = check_text(
        &example_documents(),
        "kind: Queue\nname: support\ntenant: main\nring_seconds: 15\nwrap_up_seconds: 0\n",
    );
    assert_eq!(plan.expect("the configuration is valid").changes[0].action, "unchanged");
}

#[test]
fn unknown_tenant_is_rejected() {
    assert_rejected(
        &two_tenants(),
        "kind: Queue\nname: sales\ntenant: acne\n",
        r#"centre.yaml:3: Queue sales: tenant: tenant "acne" does not exist (allowed: acme)"#,
    );
}

#[test]
fn reference_to_another_tenant_is_rejected() {
    assert_rejected(
        &two_tenants(),
        "kind: Agent\nname: bob\ntenant: acme\nqueues: [{ name: billing }]\n---\nkind: Queue\nname: billing\n",
        r#"centre.yaml:4: Agent bob: queues[0].name: queue "billing" does not exist (allowed: support)"#,
    );
}

#[test]
fn number_and_agent_names_are_unique_across_tenants() {
    let text = "kind: Number\nname: 6000\nroute: { queue: support }\n---\nkind: Agent\nname: agent0001\ntenant: acme\n";
    assert_rejected(
        &two_tenants(),
        text,
        "centre.yaml:2: Number 6000: name: Number 6000 already belongs to tenant acme (allowed: number names that are unique across tenants)\n\
         centre.yaml:6: Agent agent0001: name: Agent agent0001 already belongs to tenant main (allowed: agent names that \
         are unique across tenants)",
    );
}

#[test]
fn tenant_cannot_change_cluster_wide_settings() {
    assert_rejected(
        &two_tenants(),
        "kind: Centre\nname: acme\ntenant: acme\nemergency: [\"112\"]\n",
        "centre.yaml:4: Centre acme: emergency: this setting applies to the whole cluster (allowed: only in the Centre \
         of tenant main)",
    );
    let trunk =
        check_text(&two_tenants(), "kind: Trunk\nname: t\ntenant: acme\naddresses: [192.0.2.1]\n");
    assert!(trunk.expect_err("the operation is rejected").contains("tenant: unknown field"));
}

#[test]
fn each_tenant_has_at_most_one_centre() {
    let errors = check_text(&two_tenants(), "kind: Centre\nname: other\ntenant: acme\n")
        .expect_err("the operation is rejected");
    assert_eq!(
        errors,
        "centre.yaml:1: Centre other: too many Centre documents: there would be 2 (allowed: up to 1)"
    );
    check_text(&two_tenants(), "kind: Centre\nname: other\n")
        .expect("the tenant main has no Centre document yet");
}

#[test]
fn placement_must_be_shared_or_own() {
    let plan = check_text(&[], "kind: Tenant\nname: acme\nplacement: own\n")
        .expect("the configuration is valid");
    assert!(to_yaml(&plan.upserts).contains("placement: own"));
    let errors = check_text(&[], "kind: Tenant\nname: acme\nplacement: alone\n")
        .expect_err("the operation is rejected");
    assert!(errors.contains("(allowed: shared, own)"), "{errors}");
}

#[test]
fn tenants_require_cluster_version_4() {
    let files = [file(
        "centre.yaml",
        "kind: Skill\nname: k\n---\nkind: Tenant\nname: acme\nplacement: own\n---\nkind: Queue\nname: q\n\ntenant: acme\n",
    )];
    let with_version =
        |cluster_version| super::super::check(&DocumentStore::default(), cluster_version, &files);
    assert!(with_version(4).is_ok());
    let errors: Vec<_> = with_version(3)
        .expect_err("cluster version 3 rejects tenants")
        .iter()
        .map(format_error)
        .collect();
    let finish = "requires cluster version 4 (current: 3) (allowed: after you upgrade every node and run \
                  `cordctl upgrade finish`)";
    assert_eq!(
        errors,
        [
            format!("centre.yaml:4: Tenant acme: kind: {finish}"),
            format!("centre.yaml:11: Queue q: tenant: {finish}")
        ]
    );
}

/// Validates YAML against the stored documents `current`, as if a user of `tenant` had submitted
/// it.
fn check_as_tenant(
    tenant: &str,
    current: &[Document],
    text: &str,
) -> Result<ConfigChangePlan, String> {
    let (author, store) =
        (ConfigSubmitter::Tenant(tenant.to_owned()), current.iter().cloned().collect());
    let checked = check_as(&author, &store, u32::MAX, &[file("centre.yaml", text)]);
    checked.map_err(|errors| errors.iter().map(format_error).collect::<Vec<_>>().join("\n"))
}

#[test]
fn document_defaults_to_the_authors_tenant() {
    let plan =
        check_as_tenant("acme", &two_tenants(), "kind: Agent\nname: bob\nqueues: [support]\n")
            .expect("the configuration is valid");
    assert_eq!(plan.upserts[0].tenant, "acme");
}

#[test]
fn errors_reveal_nothing_about_other_tenants() {
    for (text, expected) in [
        (
            "kind: Agent\nname: bob\ntenant: main\nqueues: [x]\n",
            "3: Agent bob: tenant: you cannot change the documents of another tenant (allowed: acme)",
        ),
        (
            "kind: Skill\nname: k\ntenant: nobody\n",
            "3: Skill k: tenant: you cannot change the documents of another tenant (allowed: acme)",
        ),
        (
            "kind: Number\nname: 7\nroute: { queue: support, agent: x }\n",
            r#"3: Number 7: route.agent: agent "x" does not exist (allowed: ann)"#,
        ),
        (
            "kind: Agent\nname: agent0001\n",
            "2: Agent agent0001: name: the name is already used by another tenant (allowed: a name that is unique in the cluster)",
        ),
        (
            "kind: Tenant\nname: mine\n",
            "1: Tenant mine: kind: this kind of document applies to the whole cluster (allowed: only for users of tenant main)",
        ),
    ] {
        assert_eq!(
            check_as_tenant("acme", &two_tenants(), text).expect_err(text),
            format!("centre.yaml:{expected}")
        );
    }
}

#[test]
fn user_of_main_fills_a_tenant_only_while_creating_it() {
    let with_admin = |tenant: &str, admin: &str| {
        let text = format!(
            "kind: Tenant\nname: {tenant}\n---\n\
             kind: Agent\nname: {admin}\ntenant: {tenant}\nrole: admin\npassword: a-secret\n"
        );
        check_as_tenant("", &two_tenants(), &text)
    };
    let plan = with_admin("globex", "boss").expect("the tenant is new");
    assert!(plan.upserts.iter().any(|document| document.tenant == "globex"));

    assert_eq!(
        with_admin("acme", "boss").expect_err("the tenant exists"),
        "centre.yaml:6: Agent boss: tenant: you cannot change the documents of another tenant \
         (allowed: main, or a tenant that the same change creates)"
    );
    for taken in ["ann", "agent0001"] {
        let error = with_admin("globex", taken).expect_err("another tenant has this user");
        assert!(error.contains("the name is already used by another tenant"), "{error}");
    }
}

#[test]
fn queue_members_count_only_in_their_own_tenant() {
    let store: DocumentStore = two_tenants().into_iter().collect();
    assert!(store.has_queue_members("acme"));
    assert!(!store.has_queue_members("globex"));
}

fn number(name: &str, tenant: &str) -> String {
    format!("kind: Number\nname: \"{name}\"\ntenant: {tenant}\nroute: {{ queue: support }}\n")
}

/// Returns the documents of both tenants after applying more YAML.
fn two_tenants_with(text: &str) -> Vec<Document> {
    let mut documents = two_tenants();
    documents.extend(check_text(&documents, text).expect("the configuration is valid").upserts);
    documents
}

const GERMANY: &str = "kind: Centre\nname: main\ncountry: DE\n";

#[test]
fn number_of_another_tenant_is_rejected_in_every_format() {
    let formats =
        ["03055500", "+493055500", "00493055500", "493055500", "030-555-00", "+4903055500"];
    for ours in formats {
        let stored = two_tenants_with(&format!("{GERMANY}---\n{}", number(ours, "main")));
        for theirs in formats.into_iter().filter(|theirs| *theirs != ours) {
            let error =
                check_as_tenant("acme", &stored, &number(theirs, "acme")).expect_err(theirs);
            let expected = format!(
                "Number \"{theirs}\" is the same phone number as a Number of another tenant"
            );
            assert!(error.contains(&expected), "{ours}, {theirs}: {error}");
            let error = check_text(&stored, &number(theirs, "acme")).expect_err(theirs);
            assert!(error.contains(&format!("Number \"{ours}\" of tenant main")), "{error}");
        }
        check_as_tenant("acme", &stored, &number("+494055500", "acme"))
            .expect("a number with another area code is accepted");
    }
}

#[test]
fn separators_and_a_plus_sign_do_not_make_another_number() {
    let stored = two_tenants_with(&number("+49-30-5550101", "main"));
    for theirs in ["+49305550101", "+49.30.555.0101", "49305550101"] {
        let error = check_text(&stored, &number(theirs, "acme")).expect_err(theirs);
        assert!(error.contains("is the same phone number"), "{error}");
    }
}

#[test]
fn a_country_that_would_make_two_numbers_equal_is_refused() {
    let stored = two_tenants_with(&format!(
        "{}---\n{}",
        number("+493055500", "main"),
        number("03055500", "acme")
    ));
    for text in [
        GERMANY,
        "kind: Centre\nname: acme\ntenant: acme\ncountry: DE\n",
        "kind: Trunk\nname: berlin\naddresses: [198.51.100.1]\ncountry: DE\n",
    ] {
        let error = check_text(&stored, text).expect_err(text);
        assert_eq!(error.lines().count(), 1, "{error}");
        assert!(
            error.contains("country: Number \"03055500\" of tenant acme is the same phone number"),
            "{error}"
        );
    }
    check_text(&stored, "kind: Centre\nname: main\ncountry: FR\n")
        .expect("the numbers differ under French dialling rules");
}

#[test]
fn a_stored_collision_only_warns() {
    let mut stored = two_tenants_with(&format!("{GERMANY}---\n{}", number("03055500", "main")));
    let theirs = number("+493055500", "acme");
    stored.extend(
        check_text(&two_tenants(), &theirs)
            .expect("the number is valid without the conflicting number")
            .upserts,
    );
    let warnings = check_text(&stored, &theirs)
        .expect("an already stored conflicting number is still accepted")
        .warnings;
    assert!(
        warnings.iter().any(|warning| warning.message.contains("is the same phone number")),
        "{warnings:?}"
    );
}

#[test]
fn another_tenant_cannot_block_the_removal_of_a_number() {
    let forwarding = "kind: Forwarding\nname: away\ntenant: acme\nagent: ann\n\
                      rules: [{ when: always, to: { number: \"5000\" } }]\n";
    let store = two_tenants_with(forwarding).into_iter().collect();
    let plan = plan_removal(
        &store,
        DocumentKind::from_name("Number").expect("the Number kind exists"),
        "",
        &["5000".to_owned()],
    );
    assert_eq!(
        plan.expect("another tenant's forwarding rule does not block the deletion").removals.len(),
        1
    );
}
