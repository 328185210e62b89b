//! Implements the subcommands of `cordctl agent` that list and change agents' queues and skills.

use std::collections::BTreeMap;

use clap::{ArgGroup, Args, Subcommand, value_parser};
use proto::v1::{
    AgentAssignments, ChangeAssignmentsRequest, EndTemporaryAssignmentsRequest,
    ListAssignmentsRequest, Membership, SkillLevel, TemporaryAssignment,
    staffing_client::StaffingClient,
};

use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::impl_to_json,
    list_rendering::TableRow,
    object_names::NamedObjectKind,
    output_rendering::OutputRenderer,
    table_columns::TableColumn,
    time_formats::parse_duration_ms,
};

const PAGE_SIZE: u32 = 1_000;

/// The subcommands for agents' queues and skills.
#[derive(Debug, Subcommand)]
pub(crate) enum AssignmentCommand {
    /// List agents' queues and skills, and the temporary changes to them.
    ///
    /// JSON output is an array with one object for each agent, with these fields:
    ///
    /// - `name`, `title`, `team`: The agent's name, display name and team.
    ///
    /// - `queues`: The `queue`, `tier` and `weight` of each queue that the agent serves now.
    ///
    /// - `skills`: The agent's current level in each skill.
    ///
    /// - `temporary_assignments`: The changes that end at a set time. Each has a `queue` or a
    ///   `skill`, `removed`, `tier`, `weight`, `level`, `since_ms`, `until_ms` and `by`.
    Assignments {
        /// Agent names. By default, all agents are listed.
        #[arg(value_name = "NAME")]
        name: Vec<String>,
        /// Show only agents who serve this queue or have left it temporarily.
        #[arg(long)]
        queue: Option<String>,
        /// Show only agents who have a temporary assignment.
        #[arg(long)]
        temporary: bool,
    },
    Assign(Box<AssignArgs>),
    /// End agents' temporary assignments now. Both halves of a move end together.
    ///
    /// JSON output has the format of `cordctl agent assignments`.
    EndAssignment {
        /// Agent names.
        #[arg(value_name = "NAME", required = true)]
        name: Vec<String>,
        /// End only the change that concerns this queue.
        #[arg(long)]
        queue: Option<String>,
        /// End only the change that concerns this skill.
        #[arg(long)]
        skill: Option<String>,
    },
}

/// Add agents to queues, remove them from queues or change their skills.
///
/// Without --for, the change edits the Agent documents, so applying an older file undoes it. With
/// --for, it ends by itself, and applying a file keeps it.
///
/// JSON output has the format of `cordctl agent assignments`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("change").required(true).multiple(true)))]
pub(crate) struct AssignArgs {
    /// Agent names.
    #[arg(value_name = "NAME", required = true)]
    name: Vec<String>,
    /// Queues that the agents join (comma-separated).
    #[arg(long, value_name = "QUEUE", value_delimiter = ',', group = "change")]
    add_queue: Vec<String>,
    /// Queues that the agents leave (comma-separated).
    #[arg(long, value_name = "QUEUE", value_delimiter = ',', group = "change")]
    remove_queue: Vec<String>,
    /// Skills that the agents get, each with a level from 1 to 100, such as german=5.
    #[arg(long, value_name = "SKILL=LEVEL", value_delimiter = ',', value_parser = parse_skill, group = "change")]
    set_skill: Vec<SkillLevel>,
    /// Skills that the agents lose (comma-separated).
    #[arg(long, value_name = "SKILL", value_delimiter = ',', group = "change")]
    remove_skill: Vec<String>,
    /// Tier in the added queues, from 1 to 9. By default, a member keeps their tier.
    #[arg(long, requires = "add_queue", value_parser = value_parser!(u32).range(1..=9))]
    tier: Option<u32>,
    /// Weight in the added queues, from 1 to 100. By default, a member keeps their weight.
    #[arg(long, requires = "add_queue", value_parser = value_parser!(u32).range(1..=100))]
    weight: Option<u32>,
    /// Also give the agents the skill levels that the added queues require.
    #[arg(long, requires = "add_queue")]
    grant_required_skills: bool,
    /// How long the change lasts, such as 30m or 2h, up to 7d. By default, it is permanent.
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_minutes)]
    minutes: Option<u32>,
}

impl_to_json! { Membership => queue, tier, weight }
impl_to_json! { TemporaryAssignment =>
    queue: Nullable, skill: Nullable, removed, tier: Nullable, weight: Nullable, level: Nullable,
    since_ms, until_ms, by: Nullable,
}
impl_to_json! { AgentAssignments as it =>
    name, title: Nullable, team: Nullable, queues, skills = skill_levels(it), temporary_assignments,
}

pub(crate) async fn run(
    command: AssignmentCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let agents = match command {
        AssignmentCommand::Assignments { name, queue, temporary } => {
            list(name, queue, temporary, cluster).await?
        }
        AssignmentCommand::Assign(args) => {
            let request = args.into_request();
            cluster
                .send_change("agent assign", request, StaffingClient::change_assignments)
                .await?
                .agents
        }
        AssignmentCommand::EndAssignment { name, queue, skill } => {
            let request = EndTemporaryAssignmentsRequest {
                agents: name,
                queue: queue.unwrap_or_default(),
                skill: skill.unwrap_or_default(),
                by: current_user(),
            };
            let rpc = StaffingClient::end_temporary_assignments;
            cluster.send("agent end-assignment", request, rpc).await?.agents
        }
    };
    output.list(cluster.tenant_scope(), agents)
}

async fn list(
    names: Vec<String>,
    queue: Option<String>,
    temporary: bool,
    cluster: &mut ClusterConnection,
) -> Result<Vec<AgentAssignments>, CliError> {
    let what = "agent assignments";
    let first_name = names.first().cloned();
    let mut request = ListAssignmentsRequest {
        agents: names,
        queue: queue.clone().unwrap_or_default(),
        temporary,
        page_size: PAGE_SIZE,
        page_token: String::new(),
    };
    let mut agents = Vec::new();
    loop {
        let page = cluster.send(what, request.clone(), StaffingClient::list_assignments).await?;
        agents.extend(page.agents);
        if page.next_page_token.is_empty() {
            break;
        }
        request.page_token = page.next_page_token;
    }

    if agents.is_empty() {
        let named = [(NamedObjectKind::Queue, &queue), (NamedObjectKind::Agent, &first_name)];
        NamedObjectKind::check_all_exist(what, named, cluster).await?;
    }
    Ok(agents)
}

impl AssignArgs {
    fn into_request(self) -> ChangeAssignmentsRequest {
        let (tier, weight) = (self.tier.unwrap_or_default(), self.weight.unwrap_or_default());
        let added = self.add_queue.into_iter().map(|queue| Membership { queue, tier, weight });
        ChangeAssignmentsRequest {
            agents: self.name,
            add_queues: added.collect(),
            remove_queues: self.remove_queue,
            set_skills: self.set_skill,
            remove_skills: self.remove_skill,
            grant_required_skills: self.grant_required_skills,
            minutes: self.minutes.unwrap_or_default(),
            by: current_user(),
        }
    }
}

fn parse_skill(text: &str) -> Result<SkillLevel, String> {
    let parsed = text.split_once('=').and_then(|(skill, level)| Some((skill, level.parse().ok()?)));
    let (skill, level) = parsed.ok_or("expected a skill and its level, such as german=5")?;
    Ok(SkillLevel { skill: skill.to_owned(), level })
}

fn parse_minutes(text: &str) -> Result<u32, String> {
    let has_unit = text.ends_with(char::is_alphabetic);
    let ms = parse_duration_ms(text).filter(|ms| has_unit && *ms > 0 && ms.is_multiple_of(60_000));
    ms.and_then(|ms| u32::try_from(ms / 60_000).ok())
        .ok_or_else(|| "expected whole minutes with a unit, such as 30m, 2h or 1d".to_owned())
}

impl TableRow for AgentAssignments {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::text("TEAM", |it| it.team.clone()),
        TableColumn::text("QUEUES", |it| join(it.queues.iter().map(|member| member.queue.clone()))),
        TableColumn::text("SKILLS", |it| {
            join(skill_levels(it).into_iter().map(|(skill, level)| format!("{skill}:{level}")))
        }),
        TableColumn::text("TEMPORARY", |it| join(it.temporary_assignments.iter().map(describe))),
        TableColumn::timestamp("NEXT END", |it| {
            it.temporary_assignments.iter().map(|assignment| assignment.until_ms).min()
        }),
    ];
}

fn join(items: impl Iterator<Item = String>) -> String {
    items.collect::<Vec<_>>().join(",")
}

/// Returns `+NAME` for a queue or skill that the agent has gained, and `-NAME` for a lost one.
fn describe(assignment: &TemporaryAssignment) -> String {
    let sign = if assignment.removed { '-' } else { '+' };
    format!("{sign}{}{}", assignment.queue, assignment.skill)
}

fn skill_levels(agent: &AgentAssignments) -> BTreeMap<&str, u32> {
    agent.skills.iter().map(|it| (it.skill.as_str(), it.level)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_must_be_whole_minutes_with_a_unit() {
        assert_eq!(parse_minutes("2h"), Ok(120));
        for text in ["", "30", "0m", "90s", "-1h"] {
            assert!(parse_minutes(text).is_err(), "{text}");
        }
    }
}
