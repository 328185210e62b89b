//! Tests the change that agents make to their own `Forwarding` document.

use api_types::v1::SetMobileForwardingRequest;

use super::*;

const AGENTS: &str = "\
--- { kind: Agent, name: anna, calls_out: ['+49'] }
--- { kind: Agent, name: boris, calls_out: ['+49'] }
--- { kind: Forwarding, name: anna, agent: boris, rules: [{ when: busy, to: { agent: anna } }] }
";
const MOBILE: &str = "+491715550123";

fn set(documents: &[Document], agent: &str, number: &str) -> ConfigChangePlan {
    let (name, number) = (agent.to_owned(), number.to_owned());
    let request = SetMobileForwardingRequest { name, number, ..Default::default() };
    plan_mobile_forwarding(&documents.iter().cloned().collect(), u32::MAX, "", &request)
        .expect("the change is valid")
}

#[test]
fn administrators_rules_are_kept() {
    let documents = check_text(&[], AGENTS).expect("the documents are valid").upserts;
    let changed = set(&documents, "boris", MOBILE).upserts;
    let printed = to_yaml(&changed);
    assert!(changed.len() == 1 && printed.contains(MOBILE), "{printed}");
    assert!(printed.contains("when: busy"), "{printed}");
    assert!(set(&documents, "boris", "").removals.is_empty());
}

#[test]
fn agents_own_document_takes_a_free_name_and_goes_away_with_its_purpose() {
    let mut documents = check_text(&[], AGENTS).expect("the documents are valid").upserts;
    let created = set(&documents, "anna", MOBILE);
    assert_eq!(created.changes[0].name, "mobile-2");
    documents.extend(created.upserts);
    assert_eq!(set(&documents, "anna", "").removals.len(), 1);
}

#[test]
fn agent_is_deleted_together_with_the_forwarding_to_a_mobile() {
    let mut documents = check_text(&[], "{ kind: Agent, name: anna, calls_out: ['+49'] }")
        .expect("the agent is valid")
        .upserts;
    documents.extend(set(&documents, "anna", MOBILE).upserts);
    let kind = DocumentKind::from_name("Agent").expect("the document kind exists");
    let plan = plan_removal(&documents.into_iter().collect(), kind, "", &["anna".to_owned()]);
    assert_eq!(plan.expect("the agent can be deleted").removals.len(), 2);
}

#[test]
fn rollback_keeps_the_current_mobile() {
    let store = |rule: &str, mobile: &str| -> DocumentStore {
        let text =
            AGENTS.replace("rules: [{ when: busy", &format!("{mobile}rules: [{{ when: {rule}"));
        check_text(&[], &text).expect("the documents are valid").upserts.into_iter().collect()
    };
    let (then, now) = (store("busy", "mobile: '+491715550199', "), store("always", ""));
    let printed = to_yaml(&plan_rollback(&now, &then, 1).expect("the rollback is valid").upserts);
    assert!(printed.contains("when: busy") && !printed.contains("mobile"), "{printed}");
}
