//! Implements `cordctl agent`, which lists agents and changes their state.

use std::collections::BTreeMap;

use api_types::{TenantName, call_statistics::AGENT_STATES};
use clap::{Args, Subcommand, builder::PossibleValuesParser};
use proto::v1::{
    AgentChange, AgentInfo, ChangeAgentRequest, Command, GetAgentRequest, ListAgentsRequest,
    SetAgentDisposition, SetDisposition, TakeNext, admin_client::AdminClient, command::Kind,
};

use super::{
    agent_activity, agent_assignments, agent_self_service, login_password, user_access,
    user_accounts,
};
use crate::{
    call_statistics::times_by_state,
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::{ToJson as _, impl_to_json},
    list_rendering::{TableRow, matches_any},
    object_names::NamedObjectKind,
    output_rendering::{OutputRenderer, TextOutputBuffer, format_duration, state_cell, text_cell},
    table_columns::TableColumn,
    time_formats::parse_seconds,
};

/// List agents and change their state.
///
/// Subcommands that change an agent's state print the agent in the same format as `cordctl
/// agent show`.
#[derive(Debug, Subcommand)]
pub(crate) enum AgentCommand {
    /// List agents and their current state.
    ///
    /// JSON output is an array with one object for each agent, with these fields:
    ///
    /// - `tenant`, `name`, `title`: The agent's tenant, name and display name.
    ///
    /// - `state`, `in_state_ms`: The agent's current state, and how long the agent has been in that
    ///   state.
    ///
    /// - `reason`: The reason for the agent's state, such as a not-ready reason code.
    ///
    /// - `state_ms`: The time that the agent has spent in each state since logging in.
    ///
    /// - `call`, `calls`: The ID of the agent's most recent active call, and the IDs of all the
    ///   agent's active calls.
    ///
    /// - `calls_answered`: The number of calls that the agent has answered.
    ///
    /// - `capacity`: The maximum number of calls that the agent can handle at once.
    ///
    /// - `queues`, `skills`: The agent's queues, and the agent's level in each skill.
    ///
    /// - `contacts`: The SIP URIs of the agent's registered phones, followed by the agent's
    ///   configured `contact`, if any.
    ///
    /// - `deactivated`: True for a deactivated user. It is omitted for all others.
    List(AgentFilter),
    /// Show an agent's state, calls, skills and queues.
    ///
    /// JSON output is one object with the fields of `cordctl agent list`.
    #[command(alias = "get")]
    Show {
        /// Agent name.
        name: String,
    },
    Activity(Box<agent_activity::AgentActivityArgs>),
    #[command(flatten)]
    /// Subcommands for agents' queues and skills.
    Assignment(agent_assignments::AssignmentCommand),
    #[command(flatten)]
    /// Subcommands for script answers and forwarding.
    SelfService(agent_self_service::SelfServiceCommand),
    SetPassword(login_password::SetPasswordArgs),
    #[command(flatten)]
    /// Subcommands for user accounts.
    Account(user_accounts::AccountCommand),
    #[command(flatten)]
    /// Subcommands that review and repair access.
    Access(user_access::AccessCommand),
    #[command(flatten)]
    /// Subcommands that change an agent's state.
    Change(AgentAction),
}

/// The subcommands that change an agent's state.
#[derive(Debug, Subcommand)]
pub(crate) enum AgentAction {
    /// Make an agent available to receive calls.
    Ready {
        /// Agent name.
        name: String,
    },
    /// Pause an agent, so that queues stop offering calls to the agent.
    NotReady {
        /// Agent name.
        name: String,
        /// Reason for the pause, such as lunch.
        #[arg(long, default_value = "", hide_default_value = true)]
        reason: String,
    },
    /// Extend an agent's wrap-up (after-call work) time, up to the maximum that the queue allows.
    ExtendWrapUp {
        /// Agent name.
        name: String,
        /// New remaining wrap-up time for the agent, counted from now, such as 30s.
        #[arg(value_name = "DURATION", value_parser = parse_seconds)]
        span: u32,
    },
    /// Offer the next waiting call to an agent, even if the agent is not ready or is in wrap-up.
    Next {
        /// Agent name.
        name: String,
    },
    /// Set the disposition (wrap-up code) of an agent's current or most recent call.
    #[command(name = "disposition", alias = "result")]
    Result {
        /// Agent name.
        name: String,
        /// Disposition (wrap-up code) to set, which must be in the `dispositions` list of the
        /// contact centre's configuration. You can omit the disposition if you specify --note.
        #[arg(value_name = "DISPOSITION", required_unless_present = "note")]
        result: Option<String>,
        /// Free-text note to store with the call.
        #[arg(long, default_value = "", hide_default_value = true)]
        note: String,
        /// ID of the call to set the disposition for, instead of the agent's current or most recent
        /// call. The call given with --call must be one of the agent's last ten calls.
        #[arg(long, value_name = "ID", value_parser = call_id)]
        call: Option<u64>,
    },
    /// Log an agent in.
    Login {
        /// Agent name.
        name: String,
    },
    /// Log an agent out.
    Logout {
        /// Agent name.
        name: String,
    },
}

/// Filters of `cordctl agent list`. An agent must match all of them.
#[derive(Debug, Default, Args)]
pub(crate) struct AgentFilter {
    /// Show only agents who are members of this queue.
    #[arg(long)]
    queue: Option<String>,
    /// Show only agents in these states (comma-separated).
    #[arg(long, value_delimiter = ',', ignore_case = true, value_parser = PossibleValuesParser::new(AGENT_STATES))]
    state: Vec<String>,
    /// Show only agents who have this skill.
    #[arg(long)]
    skill: Option<String>,
}

pub(crate) const EXAMPLES: &str = "\
cordctl agent list --queue support --state not-ready
cordctl agent list
cordctl agent list --skill english --sort-by state
cordctl agent show anna
cordctl agent ready anna
cordctl agent not-ready anna --reason lunch
cordctl agent login anna
cordctl agent logout anna
cordctl agent activity anna --from monday
cordctl agent activity --kind session --date yesterday --all -o csv > logins.csv
cordctl agent assignments --queue support
cordctl agent assign anna --add-queue sales --remove-queue support --for 30m
cordctl agent assign anna --set-skill english=5
cordctl agent end-assignment anna --queue sales
cordctl agent access -o csv > access-review.csv
cordctl agent reset-sso anna
cordctl agent reset-totp anna
cordctl agent set-password anna
cordctl agent set-password anna --clear
cordctl agent invite anna boris
cordctl agent invite anna --link-only
cordctl agent deactivate tom --note resigned
cordctl agent reactivate tom
cordctl agent next anna
cordctl agent extend-wrap-up anna 2m
cordctl agent disposition anna sold
cordctl agent answer anna order=4711 resolved=yes
cordctl agent forward anna +12025550147 --when unanswered --after 20s
cordctl agent forward anna --off
";

impl_to_json! { AgentInfo as it =>
    tenant: Tenant, name, title: Nullable, state, reason: Nullable, in_state_ms, call: Nullable,
    queues, contacts, calls_answered, skills = skill_levels(it),
    state_ms = times_by_state(&it.state_ms), capacity, calls, deactivated: OmitEmpty,
}

pub(crate) async fn run(
    command: AgentCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        AgentCommand::List(filter) => list(&filter, cluster, output).await,
        AgentCommand::Show { name } => show(name, cluster, output).await,
        AgentCommand::Activity(args) => agent_activity::run(*args, cluster, output).await,
        AgentCommand::Assignment(args) => agent_assignments::run(args, cluster, output).await,
        AgentCommand::SelfService(args) => agent_self_service::run(args, cluster, output).await,
        AgentCommand::SetPassword(args) => login_password::run(args, cluster, output).await,
        AgentCommand::Account(args) => user_accounts::run(args, cluster, output).await,
        AgentCommand::Access(args) => user_access::run(args, cluster, output).await,
        AgentCommand::Change(action) => {
            let (verb, request) = action.into_request();
            let what = format!("agent {verb} {}", request.name);
            let agent = cluster.send(&what, request, AdminClient::change_agent).await?;
            output.show(&agent.to_json(), |page| draw_details(page, &agent))
        }
    }
}

impl AgentAction {
    /// Returns the subcommand's name and its gRPC request.
    fn into_request(self) -> (&'static str, ChangeAgentRequest) {
        let change = |name, change: AgentChange| ChangeAgentRequest {
            name,
            change: change.into(),
            ..ChangeAgentRequest::default()
        };
        let command = |name: String, kind: &dyn Fn(String) -> Kind| {
            let command = Some(Command { kind: Some(kind(name.clone())) });
            ChangeAgentRequest { name, command, ..ChangeAgentRequest::default() }
        };
        match self {
            Self::Ready { name } => ("ready", change(name, AgentChange::Ready)),
            Self::NotReady { name, reason } => {
                ("not-ready", ChangeAgentRequest { reason, ..change(name, AgentChange::NotReady) })
            }
            Self::ExtendWrapUp { name, span: seconds } => (
                "extend-wrap-up",
                ChangeAgentRequest { seconds, ..change(name, AgentChange::ExtendWrapUp) },
            ),
            Self::Next { name } => (
                "next",
                command(name, &|agent| Kind::TakeNext(TakeNext { agent, by: current_user() })),
            ),
            Self::Result { name, result, note, call: Some(call_id) } => {
                let result = result.unwrap_or_default();
                let set = |agent| SetDisposition {
                    agent,
                    call_id,
                    result: result.clone(),
                    note: note.clone(),
                    ..SetDisposition::default()
                };
                ("disposition", command(name, &|agent| Kind::SetDisposition(set(agent))))
            }
            Self::Result { name, result, note, call: None } => {
                let given = |agent| SetAgentDisposition {
                    agent,
                    result: result.clone().unwrap_or_default(),
                    note: note.clone(),
                };
                ("disposition", command(name, &|agent| Kind::GiveResult(given(agent))))
            }
            Self::Login { name } => ("login", change(name, AgentChange::LogIn)),
            Self::Logout { name } => ("logout", change(name, AgentChange::LogOut)),
        }
    }
}

fn call_id(text: &str) -> Result<u64, String> {
    u64::from_str_radix(text, 16).ok().filter(|_| text.len() == 16).ok_or_else(|| {
        "a call ID must be 16 hex digits; `cordctl call list --ended` shows recent IDs".to_owned()
    })
}

async fn list(
    filter: &AgentFilter,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = "agent list";
    let request = ListAgentsRequest { queue: filter.queue.clone().unwrap_or_default() };
    let response = cluster.send(what, request, AdminClient::list_agents).await?;
    let agents: Vec<AgentInfo> =
        response.agents.into_iter().filter(|agent| matches_filter(agent, filter)).collect();
    if agents.is_empty() {
        NamedObjectKind::check_all_exist(
            what,
            [(NamedObjectKind::Queue, &filter.queue), (NamedObjectKind::SKILL, &filter.skill)],
            cluster,
        )
        .await?;
    }
    output.list(cluster.tenant_scope(), agents)
}

pub(super) async fn show(
    name: String,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = format!("agent show {name}");
    let agent = cluster.send(&what, GetAgentRequest { name }, AdminClient::get_agent).await?;
    output.show_rows(&agent.to_json(), std::slice::from_ref(&agent), |page| {
        draw_details(page, &agent)
    })
}

impl TableRow for AgentInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::text("TITLE", |it| it.title.clone()),
        TableColumn::state("STATE", |it| it.state.clone()),
        TableColumn::text("REASON", |it| reason_of(it).to_owned()),
        TableColumn::<Self>::duration("FOR", |it| Some(it.in_state_ms)).titled("DURATION"),
        TableColumn::text("CALL", |it| it.call.clone()),
        TableColumn::count("ANSWERED", |it| Some(it.calls_answered)),
        TableColumn::text("QUEUES", |it| it.queues.join(",")),
        TableColumn::<Self>::text("SKILLS", |it| format_skills(it, ",")).wide(),
        TableColumn::<Self>::text("CONTACTS", |it| it.contacts.join(",")).wide(),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}

fn reason_of(agent: &AgentInfo) -> &str {
    if agent.deactivated { "deactivated" } else { &agent.reason }
}

fn format_skills(agent: &AgentInfo, separator: &str) -> String {
    let skills: Vec<String> =
        skill_levels(agent).iter().map(|(skill, level)| format!("{skill}:{level}")).collect();
    skills.join(separator)
}

fn matches_filter(agent: &AgentInfo, filter: &AgentFilter) -> bool {
    matches_any(&filter.state, &agent.state)
        && filter
            .skill
            .as_ref()
            .is_none_or(|skill| agent.skills.iter().any(|it| it.skill == *skill))
}

fn draw_details(page: &mut TextOutputBuffer, agent: &AgentInfo) {
    let state_ms = times_by_state(&agent.state_ms);
    let times = AGENT_STATES.iter().filter_map(|state| Some((*state, *state_ms.get(state)?)));
    let times = times.filter(|(state, _)| agent.state != "logged-out" && *state != "logged-out");
    let times: Vec<String> =
        times.map(|(state, ms)| format!("{state} {}", format_duration(ms))).collect();
    page.pairs([
        ("name", text_cell(&agent.name)),
        ("state", state_cell(&agent.state)),
        ("reason", text_cell(reason_of(agent))),
        ("time in state", text_cell(format_duration(agent.in_state_ms))),
        ("call", text_cell(&agent.call)),
        ("active calls", text_cell(format!("{} of {}", agent.calls.len(), agent.capacity.max(1)))),
        ("call IDs", text_cell(agent.calls.join(", "))),
        ("answered", text_cell(agent.calls_answered)),
        ("skills", text_cell(format_skills(agent, ", "))),
        ("queues", text_cell(agent.queues.join(", "))),
        ("contacts", text_cell(agent.contacts.join(", "))),
        ("time since login", text_cell(times.join(", "))),
    ]);
}

/// Returns the level of each of the agent's skills, sorted by name.
fn skill_levels(agent: &AgentInfo) -> BTreeMap<&str, u32> {
    agent.skills.iter().map(|it| (it.skill.as_str(), it.level)).collect()
}
