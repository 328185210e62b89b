//! Tests business units, custom roles and routing profiles.

use std::sync::Arc;

use super::*;
use crate::model::document_kinds::agent_in;

const CENTRE: &str = "
--- { kind: Unit, name: sales, numbers: ['+4930555*'] }
--- { kind: Unit, name: claims, numbers: ['+4930888*'] }
--- { kind: Skill, name: german }
--- { kind: Skill, name: medical, unit: claims }
--- { kind: Role, name: coach, base: supervisor, scopes: [quality] }
--- { kind: Queue, name: orders, unit: sales }
--- { kind: Queue, name: injuries, unit: claims }
--- { kind: Queue, name: overflow, unit: claims, staffing_teams: [north] }
--- { kind: Queue, name: switchboard }
--- { kind: Flow, name: policy-holder, unit: claims, steps: [{ say: welcome }] }
--- { kind: Table, name: policies, unit: claims }
--- { kind: Number, name: '+4930777', unit: claims, route: { queue: overflow } }
--- { kind: Team, name: north, unit: sales, queues: [orders] }
--- { kind: Team, name: south, unit: claims, queues: [injuries] }
--- { kind: Agent, name: anna, team: north }
--- { kind: Agent, name: boris, team: south }
--- { kind: Agent, name: root, role: admin, team: north }
";

/// The stored configuration of a tenant.
struct Tenant {
    documents: DocumentStore,
    marks: PrunableDocuments,
}

impl Tenant {
    fn new() -> Self {
        let mut tenant =
            Self { documents: DocumentStore::default(), marks: PrunableDocuments::default() };
        tenant.apply("", CENTRE).expect("the configuration is valid");
        tenant
    }

    /// Applies a file as an admin of the units that `units` lists, and returns what has changed.
    fn apply(&mut self, units: &str, text: &str) -> Result<Vec<String>, String> {
        self.change(units, |author, it| {
            check_as(author, &it.documents, u32::MAX, &[file("f", text)])
        })
    }

    fn prune(&mut self, units: &str, text: &str) -> Result<Vec<String>, String> {
        self.change(units, |author, it| {
            prune(author, &it.documents, &it.marks, u32::MAX, &[file("f", text)], None)
        })
    }

    fn delete(&mut self, units: &str, kind: &str, name: &str) -> Result<Vec<String>, String> {
        let kind = DocumentKind::from_name(kind).expect("the kind exists");
        self.change(units, |_, it| plan_removal(&it.documents, kind, "", &[name.to_owned()]))
    }

    fn change(
        &mut self,
        units: &str,
        plan: impl FnOnce(&ConfigSubmitter, &Self) -> Result<ConfigChangePlan, Vec<DocumentError>>,
    ) -> Result<Vec<String>, String> {
        let units: Vec<String> = units.split_whitespace().map(str::to_owned).collect();
        let mut plan = plan(&ConfigSubmitter::within("", &units), self)
            .and_then(|plan| keep_within_units(&self.documents, &units, plan))
            .map_err(|errors| errors.iter().map(format_error).collect::<Vec<_>>().join("\n"))?;
        retire_names(&self.documents, Vec::new, &mut plan);

        for key in &plan.removals {
            self.documents.remove(key);
            self.marks.unmark(key);
        }
        plan.upserts.into_iter().for_each(|it| drop(self.documents.put(&Arc::new(it))));
        plan.prune_marks.into_iter().for_each(|(key, digest)| self.marks.mark(key, digest));
        let changes = plan.changes.iter().filter(|it| it.action != "unchanged");
        Ok(changes.map(|it| format!("{} {}", it.action, it.name)).collect())
    }

    fn user(&self, name: &str) -> &Document {
        self.documents.find("Agent", "", name).expect("the user exists")
    }

    /// Returns the queues that an agent serves.
    fn queues(&self, name: &str) -> Vec<String> {
        let agent = agent_in(self.user(name)).expect("the document is an Agent");
        effective_agent(&self.documents, "", agent).queues.into_iter().map(|it| it.queue).collect()
    }
}

#[test]
fn units_admin_cannot_reach_beyond_the_unit() {
    let cases = [
        (
            "{ kind: Queue, name: injuries, ring_seconds: 9 }",
            "already used outside your business unit",
        ),
        ("{ kind: Queue, name: injuries, unit: sales }", "already used outside your business unit"),
        (
            "{ kind: Queue, name: switchboard, unit: sales }",
            "already used outside your business unit",
        ),
        (
            "{ kind: Queue, name: orders, unit: claims }",
            "the unit claims does not belong to your business unit",
        ),
        ("{ kind: Skill, name: german, title: Mine }", "does not belong to your business unit"),
        ("{ kind: Unit, name: sales, numbers: ['+49*'] }", "does not belong to your business unit"),
        ("{ kind: Unit, name: third }", "applies to the whole tenant"),
        ("{ kind: Centre, name: main }", "applies to the whole tenant"),
        ("{ kind: Role, name: all, base: admin, scopes: config }", "applies to the whole tenant"),
        ("{ kind: Group, name: mine, role: admin }", "applies to the whole tenant"),
        ("{ kind: Agent, name: boris, team: north }", "already used outside your business unit"),
        ("{ kind: Agent, name: anna, team: south }", "does not belong to your business unit"),
        ("{ kind: Agent, name: root, role: admin, team: north, password: mine }", "rights outside"),
        ("{ kind: Agent, name: new, role: admin, role_units: [claims] }", "business unit"),
        ("{ kind: Agent, name: new, role: supervisor, leads: [south] }", "south"),
        ("{ kind: Agent, name: new, queues: [injuries] }", "not open to your agents"),
        (
            "{ kind: Agent, name: new, skills: { medical: 1 } }",
            "does not belong to your business unit",
        ),
        ("{ kind: Agent, name: new, extension: '0301234567' }", "could be an external number"),
        (
            "{ kind: Site, name: new, street: a, city: b, country: DE, callback_number: '+4930777' }",
            "does not belong",
        ),
        ("{ kind: Agent, name: new, sso_name: root }", "SSO applies to the whole tenant"),
        ("{ kind: Agent, name: new, number: '+4930777' }", "belongs to another business unit"),
        ("{ kind: Agent, name: new, number: '+49308881' }", "belongs to another business unit"),
        ("{ kind: RoutingProfile, name: new, queues: [injuries] }", "not open to your agents"),
        (
            "{ kind: Forwarding, name: boris, agent: boris, rules: [{ when: always, to: { agent: anna } }] }",
            "business unit",
        ),
        ("{ kind: Number, name: '+4930666', route: { queue: orders } }", "has not been given"),
        ("{ kind: Flow, name: new, steps: [{ call: policy-holder }] }", "does not belong"),
        (
            "{ kind: Flow, name: new, steps: [{ when: { expr: 'caller in tables.policies' }, say: welcome }] }",
            "does not belong",
        ),
        ("{ kind: Report, name: new, mail_to: a@example.com }", "would include the other units"),
        ("{ kind: Report, name: new, mail_to: a@example.com, only: injuries }", "does not belong"),
        (
            "{ kind: Flow, name: new, steps: [{ look-up: 'https://example.com/', keep: { a: b }, headers: { Authorization: { secret: crm } } }, hang-up] }",
            "does not use the secret crm",
        ),
    ];
    for (text, expected) in cases {
        let error = Tenant::new().apply("sales", text).expect_err(text);
        assert!(error.contains(expected), "{text}: {error}");
    }
    for (kind, name) in
        [("Agent", "boris"), ("Agent", "root"), ("Skill", "german"), ("Queue", "switchboard")]
    {
        Tenant::new().delete("sales", kind, name).expect_err(name);
    }
}

#[test]
fn units_admin_works_without_naming_the_unit() {
    let mut tenant = Tenant::new();
    let text = "
--- { kind: Queue, name: returns, skills: { german: 1 } }
--- { kind: Flow, name: front, steps: [{ queue: injuries }] }
--- { kind: Number, name: '+4930555100', route: { flow: front } }
--- { kind: Team, name: west, queues: [returns, overflow] }
--- { kind: Agent, name: deputy, team: west, role: admin }
--- { kind: Agent, name: coach, custom_role: coach }
";
    assert_eq!(tenant.apply("sales", text).map(|it| it.len()), Ok(6));
    assert_eq!(tenant.apply("sales", text), Ok(Vec::new()));
    assert_eq!(tenant.documents.unit_named("Flow", "", "front"), "sales");
    for name in ["deputy", "coach"] {
        assert_eq!(RoleLimits::of_user(&tenant.documents, tenant.user(name)).units, ["sales"]);
    }
    assert_eq!(tenant.documents.scopes_of(tenant.user("coach")), ["quality"]);

    let error = tenant.apply("sales claims", "{ kind: Queue, name: unclear }");
    assert!(error.is_err_and(|it| it.contains("you manage several units")));
}

#[test]
fn prune_stays_within_the_units_of_its_files() {
    let queue =
        |name: &str, unit: &str| format!("--- {{ kind: Queue, name: {name}, unit: {unit} }}\n");
    let (kept, shared) = (queue("a", "sales"), "--- { kind: Skill, name: shared }\n");
    for author in ["", "sales"] {
        let mut tenant = Tenant::new();
        let all = format!("{kept}{}{}{shared}", queue("b", "sales"), queue("c", "claims"));
        tenant.prune("", &all).expect("the configuration is valid");
        assert_eq!(tenant.prune(author, &kept), Ok(vec!["removed b".to_owned()]));
    }

    // A unit's own document does not make its file the whole tenant's.
    let (mut tenant, third) = (Tenant::new(), "--- { kind: Unit, name: third }\n");
    let all =
        format!("{third}--- {{ kind: Unit, name: fourth }}\n{}{shared}", queue("d", "fourth"));
    tenant.prune("", &all).expect("the configuration is valid");
    assert_eq!(tenant.prune("", third), Ok(Vec::new()));

    // Repeating a shared document does not let a unit's prune take its neighbours.
    let mut tenant = Tenant::new();
    tenant.prune("", &format!("{shared}--- {{ kind: Skill, name: other }}")).expect("it is valid");
    assert_eq!(tenant.prune("sales", &format!("{kept}{shared}")), Ok(vec!["created a".to_owned()]));
}

#[test]
fn deleted_queue_keeps_its_name_and_history_in_its_unit() {
    let mut tenant = Tenant::new();
    tenant
        .apply("claims", "{ kind: Queue, name: fraud, channel: email, customer_history: unit }")
        .expect("the queue is valid");
    tenant.delete("claims", "Queue", "fraud").expect("the queue is unused");
    let queues = tenant.documents.names_in_units("Queue", "", &["claims".to_owned()]);
    assert_eq!(queues, ["injuries", "overflow", "fraud"]);
    assert!(tenant.documents.queues_with_private_history("").any(|it| it == ("fraud", "claims")));

    let error = tenant.apply("sales", "{ kind: Queue, name: fraud }");
    assert!(error.is_err_and(|it| it.contains("belong to a deleted queue")));
    tenant.apply("claims", "{ kind: Queue, name: fraud }").expect("the unit may use its own name");
}

#[test]
fn routing_profile_replaces_the_teams_queues() {
    let mut tenant = Tenant::new();
    let text = "
--- { kind: RoutingProfile, name: nights, queues: [injuries, overflow] }
--- { kind: Agent, name: anna, team: north, routing_profile: nights, excluded_queues: overflow, queues: [switchboard] }
";
    tenant.apply("", text).expect("the configuration is valid");
    assert_eq!(tenant.queues("anna"), ["switchboard", "injuries"]);
    assert_eq!(tenant.documents.unit_of(tenant.user("anna")), "sales");
    tenant.delete("", "RoutingProfile", "nights").expect_err("an agent has the profile");

    // The owner of a queue can delete it although another unit's agents serve it.
    tenant.apply("", "{ kind: Team, name: south, unit: claims }").expect("the team is valid");
    tenant.delete("claims", "Queue", "injuries").expect("the memberships go with the queue");
    assert_eq!(tenant.queues("anna"), ["switchboard"]);
}

#[test]
fn inconsistent_roles_are_refused() {
    let cases = [
        ("{ kind: Agent, name: a, custom_role: coach, role: admin }", "is based on supervisor"),
        ("{ kind: Agent, name: a, custom_role: nobody }", "does not exist"),
        ("{ kind: Agent, name: a, role_units: [sales] }", "an agent's role covers only"),
        ("{ kind: Agent, name: a, team: north, unit: claims }", "belongs to the unit sales"),
        ("{ kind: Role, name: a, base: admin, scopes: [] }", "scopes"),
        ("{ kind: Role, name: a, base: admin, scopes: [everything] }", "is not a scope"),
        ("{ kind: Webhook, name: a, unit: sales }", "unit"),
        (
            "--- { kind: Agent, name: a, custom_role: coach }\n--- { kind: Role, name: coach, base: admin, scopes: quality }",
            "with another base",
        ),
    ];
    let mut tenant = Tenant::new();
    tenant.apply("", "{ kind: Agent, name: b, custom_role: coach }").expect("the user is valid");
    for (text, expected) in cases {
        let error = tenant.apply("", text).expect_err(text);
        assert!(error.contains(expected), "{text}: {error}");
    }
    tenant.delete("", "Role", "coach").expect_err("its users would get the whole role");
    tenant.delete("", "Unit", "sales").expect_err("its admins would get the whole tenant");
}

#[test]
fn several_groups_never_grant_more_than_one_of_them() {
    let limits = |groups: &[&str]| {
        let text = groups.iter().enumerate();
        let text = text.map(|(at, it)| format!("--- {{ kind: Group, name: g{at}, {it} }}\n"));
        let mut tenant = Tenant::new();
        tenant.apply("", &text.collect::<String>()).expect("the groups are valid");
        let groups_now: Vec<_> = tenant.documents.of_kind_named("Group").cloned().collect();
        for mut group in groups_now {
            if let Some(document::Kind::Group(it)) = &mut Arc::make_mut(&mut group).kind {
                it.scim.get_or_insert_default();
            }
            tenant.documents.put(&group);
        }

        let mut agent = api_types::v1::Agent { name: "eve".into(), ..Default::default() };
        agent.scim.get_or_insert_default().groups =
            (0..groups.len()).map(|at| format!("g{at}")).collect();
        follow_groups(&tenant.documents, "", &mut agent);
        format!("{} {:?} {:?}", agent.role().word(), agent.role_units, agent.custom_role)
    };
    let (sales, claims) = ("role: admin, role_units: sales", "role: admin, role_units: claims");
    assert_eq!(limits(&[sales, claims]), r#"admin ["claims", "sales"] """#);
    assert_eq!(limits(&[sales, "role: viewer"]), r#"admin ["sales"] """#);
    assert_eq!(limits(&[sales, "role: admin"]), r#"admin [] """#);
    let groups = ["custom_role: coach", "role: supervisor, role_units: sales"];
    assert_eq!(limits(&groups), r#"supervisor ["sales"] """#);
}
