//! Tests the checks that follow from a query's declaration.

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    queries::{self, ParameterKind},
};
use auth::{AuthConfigSnapshot, Authenticator, TokenSigningKeys};
use config::DocumentStore;
use proto::v1::{HistoryPagePosition, HistoryVisibility, SourceFile};
use tonic::Code;

use super::*;

const MIDNIGHT_MS: u64 = 20_000 * 86_400_000;
const USERS: &str = "\
--- { kind: Queue, name: support }
--- { kind: Queue, name: sales }
--- { kind: Team, name: north, queues: [support] }
--- { kind: Agent, name: anna, password: secret, team: north }
--- { kind: Agent, name: ben, password: secret, queues: [sales] }
--- { kind: Agent, name: kim, password: secret, role: supervisor, leads: [north] }
";

fn query(method: &str) -> Query {
    *queries::find(method).expect("the query is declared")
}

fn with(name: &'static str, value: &str) -> Arguments {
    let mut arguments = Arguments::default();
    arguments.set(name, value.to_owned());
    arguments
}

fn planner() -> QueryPlanner {
    QueryPlanner {
        tenant: TenantName::new("acme").into_owned(),
        time_zone: "UTC".into(),
        country: None,
        visibility: Some(HistoryVisibility::default()),
        now_ms: MIDNIGHT_MS + 60_000,
    }
}

/// Returns the access of Kim, who supervises Anna's team.
fn team_supervisor() -> TenantAccessLevel {
    let version = cluster_version::LATEST_VERSION;
    let file = SourceFile { name: "users.yaml".into(), text: USERS.into() };
    let plan = config::check(&DocumentStore::default(), version, &[file]).expect("it is valid");
    let authenticator = Authenticator::new(|| ());
    authenticator.update(AuthConfigSnapshot {
        accounts: auth::UserAccounts::default(),
        documents: Arc::new(plan.upserts.into_iter().collect()),
        revoked_sessions: Default::default(),
        desk_displays: Default::default(),
        login_passwords: Default::default(),
        sso: Default::default(),
        api_tokens: Default::default(),
        keys: TokenSigningKeys::derive(&[7; 32]),
        cluster_version: version,
        suspended_tenants: Default::default(),
        tenants: BTreeMap::new(),
    });

    let (user, _) = authenticator.log_in_as(TenantName::DEFAULT, "kim", 1).expect("Kim exists");
    TenantAccessLevel::of_user(&Arc::new(user))
}

#[test]
fn team_supervisor_needs_team_access_and_the_named_agent_or_queue() {
    let kim = team_supervisor();
    let refusal = |query: Query, arguments| {
        assert!(authorize(&query, &arguments, &TenantAccessLevel::All).is_ok());
        authorize(&query, &arguments, &kim).err().map(|status| status.code())
    };
    let denied = Some(Code::PermissionDenied);

    for query in ["History/ListAgentActivity", "History/GetAgentReport"].map(query) {
        assert_eq!(refusal(query, Arguments::default()), None);
        assert_eq!(refusal(query, with("agent", "anna")), None);
        assert_eq!(refusal(query, with("agent", "ben")), denied);
        assert_eq!(
            refusal(Query { has_team_access: false, ..query }, Arguments::default()),
            denied
        );
    }

    let overrides = query("Forecasts/ListForecastOverrides");
    assert_eq!(refusal(overrides, with("queue", "support")), None);
    assert_eq!(refusal(overrides, with("queue", "sales")), denied);
    assert_eq!(refusal(overrides, Arguments::default()), denied);
}

#[test]
fn task_has_the_users_scope_and_the_declared_period_and_page() {
    let task =
        |method, arguments| plan(&query(method), &arguments, &planner()).expect("it is valid");

    let report = task("Transcripts/GetUnmatchedSpeechReport", Arguments::default());
    assert_eq!((report.tenant.as_str(), report.visibility.is_some()), ("acme", true));
    assert_eq!((report.from_ms, report.page_size), (MIDNIGHT_MS, 100));
    let yesterday = task("History/GetAgentReport", with("date", "yesterday"));
    assert_eq!(yesterday.until_ms, MIDNIGHT_MS);

    // Release 0.1.0 issued the same token.
    let after = HistoryPagePosition { started_ms: 1, ..HistoryPagePosition::default() };
    let mut arguments = with("page_token", &page_tokens::encode("activity", &after));
    arguments.set("page_size", u64::MAX);
    let page = task("History/ListAgentActivity", arguments);
    assert_eq!((page.from_ms, page.page_size, page.after), (0, 1_000, Some(after)));
}

#[test]
fn invalid_text_in_any_parameter_is_refused_by_name() {
    for query in QUERIES {
        let texts = query.parameters.iter().filter(|it| it.kind == ParameterKind::Text);
        for &Parameter { name, choices, .. } in texts {
            let unknown_choice = choices.first().map(|choice| format!("{choice}s"));
            for value in ["a\0".to_owned(), "a".repeat(2_000)].into_iter().chain(unknown_choice) {
                let error = plan(query, &with(name, &value), &planner()).expect_err(name);
                assert!(error.starts_with(&format!("{name}: ")), "{}: {error}", query.method);
            }
        }
    }
}
