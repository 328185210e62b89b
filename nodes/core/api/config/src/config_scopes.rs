//! Checks the scopes of an API token or a custom role against the documents that it reads or changes (ADR 0131).
//!
//! A document can give access to other data: a password opens a login, and a webhook or an e-mail
//! address receives events. Such a change also needs the scopes that read that data.

use api_types::{
    rpc_policies::{METHODS, Role},
    token_scopes::{self, Scope, ScopeAccess},
};
use config::{ConfigChangePlan, DocumentStore, is_above_agent, retention_settings};
use node::rbac::{require_no_scopes, require_scopes};
use proto::v1::{Agent, Centre, Document, document::Kind};
use tonic::Status;

/// Requires a scope that reads the documents of a kind. An empty kind means all documents.
pub fn authorize_read(scopes: &[String], kind: &str) -> Result<(), Status> {
    // Users' documents name units.
    let is_for_users = kind.eq_ignore_ascii_case("unit") && Scope::UsersRead.is_granted(scopes);
    if is_for_users || Scope::ConfigRead.is_granted(scopes) {
        return Ok(());
    }
    let (_, read) = scopes_of_kind(kind);
    require_scopes(scopes, &[read], "read these documents")
}

/// Requires the scopes for every document that a plan changes.
pub(crate) fn authorize_change(
    scopes: &[String],
    current: &DocumentStore,
    plan: &ConfigChangePlan,
) -> Result<(), Status> {
    if scopes.is_empty() {
        return Ok(());
    }
    let upserts = plan.upserts.iter().filter_map(|after| Some((config::key(after)?, Some(after))));
    let removals = plan.removals.iter().map(|key| (key.clone(), None));
    for (key, after) in upserts.chain(removals).filter(|(key, _)| key.kind.is_user_kind()) {
        let name = format!("{} {}", key.kind.name, key.name);
        let change = match scopes_of_kind(key.kind.name) {
            (Scope::Tables, _) if Scope::Config.is_granted(scopes) => Scope::Config,
            (change, _) => change,
        };
        require_scopes(scopes, &[change], &format!("change {name}"))?;

        let before = current.get(&key).map(|document| &**document);
        authorize_fields(scopes, &name, before, after)?;
    }
    Ok(())
}

/// Returns the scopes that change and read the documents of a kind.
fn scopes_of_kind(kind: &str) -> (Scope, Scope) {
    match kind.to_ascii_lowercase().as_str() {
        "agent" | "team" | "group" | "role" | "routingprofile" => (Scope::Users, Scope::UsersRead),
        "webhook" => (Scope::Webhooks, Scope::WebhooksRead),
        "table" | "switch" => (Scope::Tables, Scope::TablesRead),
        _ => (Scope::Config, Scope::ConfigRead),
    }
}

/// Requires the scopes of the data that a changed document gives access to, or deletes.
fn authorize_fields(
    scopes: &[String],
    name: &str,
    before: Option<&Document>,
    after: Option<&Document>,
) -> Result<(), Status> {
    for (old, new) in retention_settings(before).into_iter().zip(retention_settings(after)) {
        if old != new {
            let is_history = new.0 == "history_retention_days";
            let scope = if is_history { Scope::Erasure } else { Scope::Recordings };
            require_scopes(scopes, &[scope], &format!("change {} of {name}", new.0))?;
        }
    }

    if before.map_or(&[][..], config::granted_units) != after.map_or(&[][..], config::granted_units)
        && after.is_some()
    {
        require_no_scopes(scopes, &format!("change the units of {name}"))?;
    }

    let before = before.and_then(|document| document.kind.as_ref());
    let after = after.and_then(|document| document.kind.as_ref());
    if let Some(field) = changed_login_setting(before, after) {
        require_no_scopes(scopes, &format!("change {field} of {name}"))?;
    }
    if voicemail_recipients(after).iter().any(|it| !voicemail_recipients(before).contains(it)) {
        require_scopes(scopes, &[Scope::VoicemailRead], &format!("add to mail_to of {name}"))?;
    }

    let action = format!("change {name}");
    match after {
        Some(Kind::Agent(new)) => {
            let old = if let Some(Kind::Agent(old)) = before { old } else { &Agent::default() };
            authorize_user(scopes, name, old, new)
        }
        // The earlier events count too, because their backlog goes to the new URL.
        Some(Kind::Webhook(new)) => {
            let old = if let Some(Kind::Webhook(old)) = before { &old.events[..] } else { &[] };
            let events = old.iter().chain(&new.events);
            let needed: Vec<Scope> = events.filter_map(|event| Scope::of_event(event)).collect();
            require_scopes(scopes, &needed, &format!("send the events of {name}"))
        }
        Some(Kind::Group(group)) if is_above_agent(group.role()) => {
            require_no_scopes(scopes, &format!("change {name}, which grants a role"))
        }
        Some(Kind::Role(_)) => {
            require_no_scopes(scopes, &format!("change {name}, which grants permissions"))
        }
        Some(Kind::Report(report))
            if report.list() == proto::v1::ReportListKind::UnmatchedSpeech =>
        {
            require_scopes(scopes, &[Scope::HistoryRead, Scope::Transcripts], &action)
        }
        Some(Kind::Report(_)) => require_scopes(scopes, &[Scope::HistoryRead], &action),
        Some(Kind::SmsProvider(_)) => require_scopes(scopes, &[Scope::Sms], &action),
        Some(Kind::Inbox(inbox)) if !inbox.provider.is_empty() => {
            require_scopes(scopes, &[Scope::Sms], &action)
        }
        // A mail server receives the replies, and a signed identity opens a visitor's chat.
        Some(Kind::Inbox(inbox)) if !config::inbox_secrets(inbox).is_empty() => {
            require_scopes(scopes, &[Scope::Conversations], &action)
        }
        _ => Ok(()),
    }
}

/// Refuses to let anybody log in with more permissions than the token has.
fn authorize_user(scopes: &[String], name: &str, old: &Agent, new: &Agent) -> Result<(), Status> {
    let mut pairs = credentials(old).into_iter().zip(credentials(new));
    let credential = pairs.find(|(old, new)| old != new && !new.1.is_empty()).map(|(_, new)| new.0);

    if is_above_agent(new.role()) {
        let field = if (old.role, &old.leads, &old.custom_role)
            == (new.role, &new.leads, &new.custom_role)
        {
            credential
        } else {
            Some("role or leads")
        };
        return field.map_or(Ok(()), |field| {
            require_no_scopes(scopes, &format!("set {field} of {name}, who is not a plain agent"))
        });
    }
    credential.map_or(Ok(()), |field| {
        require_scopes(scopes, &scopes_of_agents(), &format!("set {field} of {name}"))
    })
}

/// Returns the fields through which somebody can log in or call as the user, with their values.
fn credentials(agent: &Agent) -> Vec<(&'static str, &[u8])> {
    vec![
        ("password", agent.ha1_md5.as_slice()),
        ("password", agent.ha1_sha256.as_slice()),
        ("email", agent.email.as_bytes()),
        ("login_name", agent.login_name.as_bytes()),
        ("sso_name", agent.sso_name.as_bytes()),
        ("contact", agent.contact.as_bytes()),
    ]
}

/// Returns the scopes of the customers' data that a logged-in agent can reach.
fn scopes_of_agents() -> Vec<Scope> {
    let methods = METHODS.iter().filter(|method| method.roles.contains(&Role::Agent));
    let scopes = methods.filter_map(|method| match token_scopes::access_of(method.name) {
        // Of several scopes, the last is the narrowest.
        ScopeAccess::AnyOf(any) => any.last().copied(),
        ScopeAccess::AnyToken | ScopeAccess::UnscopedOnly => None,
    });
    // Agents read only the transcripts of their own calls, which they can also hear.
    scopes.filter(|scope| *scope != Scope::Transcripts).collect()
}

/// Returns a changed setting that decides who can log in, or act as a logged-in user.
fn changed_login_setting(before: Option<&Kind>, after: Option<&Kind>) -> Option<&'static str> {
    let unset = Centre::default();
    let [old, new] = [before, after].map(|kind| match kind {
        Some(Kind::Centre(centre)) => &**centre,
        _ => &unset,
    });
    let settings = [
        ("sso", old.log_in != new.log_in),
        ("login_policy", old.login_policy != new.login_policy),
        ("audit_retention_days", old.audit_retention_days != new.audit_retention_days),
        ("public_url", old.public_url != new.public_url),
        ("embed_origins", old.embed_origins != new.embed_origins),
        ("scim_access", old.scim_access != new.scim_access),
    ];
    settings.into_iter().find_map(|(field, is_changed)| is_changed.then_some(field))
}

fn voicemail_recipients(kind: Option<&Kind>) -> &[String] {
    match kind {
        Some(Kind::Agent(agent)) => &agent.mail_to,
        Some(Kind::Queue(queue)) => &queue.mail_to,
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::SourceFile;
    use tonic::Code;

    use super::*;

    const CURRENT: &str = "kind: Agent\nname: boss\nrole: admin\n---\n\
        kind: Webhook\nname: sms\nurl: https://a.example/\nevents: [sms.received]\n";
    const AGENT_SCOPES: &str =
        "users calls history voicemail campaigns sms conversations quality:read planning:read";

    fn plan(current: &DocumentStore, yaml: &str) -> ConfigChangePlan {
        let file = SourceFile { name: "test.yaml".into(), text: yaml.into() };
        config::check(current, acd::LATEST_VERSION, &[file]).expect(yaml)
    }

    /// Returns the refusal of a change, or an empty text if it is allowed.
    fn refusal(scopes: &str, yaml: &str) -> String {
        let existing = plan(&DocumentStore::default(), CURRENT).upserts;
        let current: DocumentStore = existing.into_iter().collect();
        let scopes: Vec<String> = scopes.split_whitespace().map(str::to_owned).collect();
        let Err(status) = authorize_change(&scopes, &current, &plan(&current, yaml)) else {
            return String::new();
        };
        assert_eq!(status.code(), Code::PermissionDenied);
        status.message().to_owned()
    }

    #[test]
    fn change_that_reaches_other_data_needs_its_scope() {
        let agent = |fields: &str| format!("kind: Agent\nname: anna\n{fields}\n");
        let boss = |fields: &str| format!("kind: Agent\nname: boss\nrole: admin\n{fields}\n");
        let queue = |fields: &str| format!("kind: Queue\nname: sales\n{fields}\n");
        let centre = |fields: &str| format!("kind: Centre\nname: main\n{fields}\n");
        let webhook = |name: &str, event: &str| {
            format!("kind: Webhook\nname: {name}\nurl: https://b.example/\nevents: [{event}]\n")
        };
        let all = token_scopes::names().join(" ");
        let (unscoped, all) = ("without scopes", all.as_str());
        for (scopes, yaml, expected) in [
            ("config", queue(""), ""),
            ("users", queue(""), "the scope config to change Queue sales"),
            ("config", queue("mail_to: [a@example.com]"), "the scope voicemail:read"),
            ("config voicemail:read", queue("mail_to: [a@example.com]"), ""),
            ("config", queue("recording_retention_days: 1"), "the scope recordings"),
            ("config", centre("history_retention_days: 1"), "the scope erasure"),
            (all, centre("public_url: https://b.example"), unscoped),
            (all, centre("embed_origins: [https://b.example]"), unscoped),
            (all, "kind: Group\nname: staff\nrole: supervisor\n".to_owned(), unscoped),
            ("tables", "kind: Table\nname: vip\n".to_owned(), ""),
            ("config", "kind: Table\nname: vip\n".to_owned(), ""),
            ("tables", "kind: Flow\nname: main\nsteps: [hang-up]\n".to_owned(), "the scope config"),
            ("config", agent(""), "the scope users"),
            ("users", agent("title: Anna"), ""),
            ("users", agent("password: long-enough"), "voicemail"),
            ("users", agent("email: a@example.com"), "to set email of Agent anna"),
            ("users", agent("sso_name: somebody"), "to set sso_name"),
            (AGENT_SCOPES, agent("password: long-enough"), ""),
            (all, agent("role: supervisor"), unscoped),
            (all, boss("password: long-enough"), unscoped),
            (all, boss("email: a@example.com"), unscoped),
            ("users", boss("title: Boss"), ""),
            ("config calls", webhook("crm", "call.ended"), "the scope webhooks"),
            ("webhooks calls", webhook("crm", "call.ended"), ""),
            ("webhooks calls", webhook("crm", "voicemail.created"), "the scope voicemail:read"),
            ("webhooks calls", webhook("sms", "call.ended"), "the scope sms:read"),
            ("", boss("password: long-enough"), ""),
        ] {
            let refusal = refusal(scopes, &yaml);
            let is_expected =
                refusal.contains(expected) && refusal.is_empty() == expected.is_empty();
            assert!(is_expected, "{scopes}: {yaml}: {refusal}");
        }
    }

    #[test]
    fn each_kind_is_read_with_its_scope() {
        let may_read = |scope: &str, kind: &str| authorize_read(&[scope.to_owned()], kind).is_ok();
        assert!(["", "Agent", "Queue"].into_iter().all(|kind| may_read("config:read", kind)));
        assert!(may_read("users", "Team") && may_read("webhooks:read", "Webhook"));
        assert!(["", "Queue", "Webhook"].into_iter().all(|kind| !may_read("users", kind)));
    }
}
