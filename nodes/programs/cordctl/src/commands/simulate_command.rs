//! Implements `cordctl simulate`, which replays recorded calls with a different configuration or
//! staffing. The output is deterministic for a given input and seed, and the cluster is not
//! changed.

pub(super) mod simulation_config;
mod simulation_input;
mod simulation_view;

use std::{collections::BTreeSet, path::PathBuf};

use clap::Args;
use simulator::what_if_analysis::{self, CdrReplayPlan, SimulationReport};

use super::config_files;
use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::ClusterConnection,
    local_time_parsing::{TimeArg, now_ms, parse_time},
    output_rendering::OutputRenderer,
    time_formats::format_utc,
};
use simulation_config::SimulatedConfigurations;
use simulation_input::SimulationInput;

/// Replay past calls and conversations from their records to predict the effect of a routing or
/// staffing change.
///
/// The simulation runs twice: once with the baseline (by default, the current configuration)
/// and once with your proposed configuration. Both simulation runs use the cluster's real
/// routing code, the same recorded calls and the same random seed, in simulated time. The
/// results for the baseline and the proposed configuration are printed side by side, and
/// nothing is applied to the cluster. A simulation of a short period only approximates what
/// really happened, so compare the results of the baseline and proposed configurations instead
/// of relying on exact values.
///
/// The output lists the simulation's assumptions. The simulation takes call arrival times, talk
/// times and agent availability from the recorded CDRs and agent state changes. Agents who
/// exist only in the proposed configuration are simulated as always available. If a caller
/// abandoned the real call, the simulated caller hangs up after the same wait time. For callers
/// who did not abandon, the simulation picks a random maximum wait time, based on how long
/// callers to the same number waited before hanging up (a Kaplan-Meier estimate). Transfers,
/// holds, DTMF input and callbacks are not simulated.
///
/// Chat, SMS and e-mail conversations are replayed from their contact records, with their recorded
/// handle times and the customers' pauses. A handle time does not grow with the number of
/// conversations that the agent has at once.
///
/// The simulation's input can contain at most 5,000,000 call and agent records and cover at
/// most 366 days. The simulation's input file can be at most 4 GiB, with at most 1 MiB per
/// line. If the input file contains invalid records, cordctl reports up to 20 invalid lines and
/// does not run the simulation.
///
/// JSON output is an object with these fields:
///
/// - `seed`, `assumed`: The simulation's random seed, and the list of the simulation's
///   assumptions.
///
/// - `recorded_calls`, `recorded_changes`: The number of recorded calls and agent state changes
///   in the input.
///
/// - `recorded_conversations`: The number of recorded chat, SMS and e-mail contacts in the input.
///
/// - `before`, `after`: The simulation results for the baseline configuration and for the
///   proposed configuration.
///
/// - `figures`: The rows of the comparison table, each with the item measured (`subject`), the
///   metric name (`figure`), and the baseline (`before`) and proposed (`after`) values.
///
/// The two JSON simulation results, `before` (baseline) and `after` (proposed), each have these
/// fields:
///
/// - `from_ms`, `until_ms`: The start and end of the simulated period.
///
/// - `whole`, `queues`: The call statistics for all simulated calls, and for each queue by
///   `name`.
///
/// - `conversations`: The same statistics for all simulated chat, SMS and e-mail contacts.
///
/// - `occupancy_permille`: The occupancy of the simulated agents, in thousandths.
///
/// - `gini_permille`: How unevenly work is spread across agents, as a Gini coefficient in
///   thousandths (0 is perfectly even).
///
/// - `places_lost`: How often a waiting caller was further back in the queue than a minute
///   earlier.
///
/// - `agents`: Each simulated agent's `name`, number of calls `answered` and occupancy
///   (`occupancy_permille`). The fields `signed_in_ms`, `talk_ms`, `wrap_up_ms`, `ring_ms`,
///   `ready_ms` and `not_ready_ms` give the time that each agent spent logged in and in each
///   state. `conversation_ms` is the time that they spent on conversations and on no call.
///
/// The table and all rates count visits to queues, by the centre's rules for the service level. The other
/// JSON fields count each call once, in its last queue. The simulated call statistics, both in total and
/// for each queue, have these fields:
///
/// - `offered`, `answered`, `abandoned`: The number of simulated calls that were offered,
///   answered and abandoned.
///
/// - `within_threshold`: The number of calls that were answered within the service level
///   threshold.
///
/// - `abandoned_short`: The number of calls that were abandoned within the queue's
///   `short_abandon_seconds`.
///
/// - `refused`, `failed`: The number of calls that Cordboard ended (for example, because the
///   queue was full or closed), and that ended in a technical failure.
///
/// - `unfinished`: The number of calls that were still in progress when the simulation ended.
///
/// - `wait_ms`, `abandon_ms`: The total wait time of answered calls, and of abandoned calls.
///
/// - `longest_wait_ms`, `asa_ms`: The longest wait time, and the average speed of answer (ASA).
///
/// - `talk_ms`, `average_talk_ms`: The total and the average talk time of the simulated calls.
///
/// - `service_level_permille`, `abandonment_permille`: The service level and abandonment rate,
///   in thousandths.
///
/// - `occupancy_permille`, `gini_permille` (queues only): The occupancy of the queue's agents
///   and how unevenly their work is spread, including their work for other queues.
#[derive(Debug, Args)]
pub(crate) struct SimulateArgs {
    /// Files or directories of YAML files (or - for stdin) with the configuration changes to
    /// simulate. The simulation applies the --policy changes on top of the baseline configuration.
    #[arg(long, num_args = 1.., value_name = "FILE", required_unless_present = "agents_from")]
    policy: Vec<PathBuf>,
    /// Baseline configuration files to compare against. Without --base, the baseline is the
    /// cluster's current configuration.
    #[arg(long, num_args = 1.., value_name = "FILE")]
    base: Vec<PathBuf>,
    /// Replace all agents in the proposed configuration with the agents in these files.
    /// --agents-from reads only Agent documents and ignores all other kinds.
    #[arg(long, num_args = 1.., value_name = "FILE")]
    agents_from: Vec<PathBuf>,
    /// File of call and agent records to replay, as written by `cordctl records -o json`, or - for
    /// stdin. The simulation uses only `call`, `agent` and `conversation_contact` records. The last
    /// are written only with `--kind call,agent,conversation-contact`.
    #[arg(long, value_name = "FILE", required_unless_present = "live", conflicts_with = "live")]
    from: Option<PathBuf>,
    /// Read the call and agent records for the simulation from the cluster instead of a file.
    #[arg(long)]
    live: bool,
    /// Replay only records from this time onwards: `yesterday`, `monday`, `2026-05-04`,
    /// `2026-05-04T09:00`, an RFC 3339 timestamp, or a relative time such as `-2h`. Without
    /// --since, cordctl replays the whole --from file, or the last 24 hours when you use --live.
    #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
    since: Option<TimeArg>,
    /// Seed for the simulation's random number generator. The same seed and input always produce
    /// the same output.
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

pub(crate) const EXAMPLES: &str = "\
cordctl simulate --policy new.yaml --live --since -24h
cordctl simulate --policy new.yaml --base old.yaml --from records.jsonl
";

/// How long the simulation continues after the last recorded event, so that calls still in a queue
/// have time to be answered or abandoned.
const EXTRA_TIME_MS: u64 = 3_600_000;
/// Default for `--since` with `--live`.
const LIVE_PERIOD_MS: u64 = 24 * 3_600_000;

pub(crate) async fn run(
    args: SimulateArgs,
    cluster: impl Fn() -> Result<ClusterConnection, CliError>,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let paths = || args.policy.iter().chain(&args.base).chain(&args.agents_from).chain(&args.from);
    if paths().filter(|path| config_files::is_stdin(path)).count() > 1 {
        return Err(CliError::Usage(
            "simulate: stdin can be read only once; pass - for at most one file".to_owned(),
        ));
    }
    let base = if args.base.is_empty() {
        simulation_config::fetch_current(&mut cluster()?).await?
    } else {
        simulation_config::apply_files(
            "simulate",
            &config::ConfigSubmitter::Cluster,
            &[],
            &config_files::read("simulate", &args.base)?,
        )?
    };
    // One simulation has one Centre, and one document of each kind and name.
    let mut seen = std::collections::BTreeSet::new();
    let keys = base.iter().filter_map(config::DocumentKind::of);
    let mut keys = keys.filter(|(it, _)| matches!(it.name, "Centre" | "Queue" | "Agent" | "Inbox"));
    if !keys.all(|(kind, name)| seen.insert((kind.name, (kind.name != "Centre").then_some(name)))) {
        return Err(CliError::Usage(
            "simulate: the configuration has several tenants; choose one with --tenant".to_owned(),
        ));
    }
    let changes = config_files::read("simulate", &args.policy)?;
    let staff = config_files::read("simulate", &args.agents_from)?;
    let policies = simulation_config::baseline_and_proposed(&base, &changes, &staff)?;
    let zone = base.iter().find_map(|document| match &document.kind {
        Some(proto::v1::document::Kind::Centre(centre)) => Some(centre.zone.as_str()),
        _ => None,
    });
    let zone = zone.filter(|zone| !zone.is_empty()).unwrap_or("UTC");
    let since = args.since.as_ref().map(|since| since.past_ms(zone));
    let since = since.or_else(|| args.live.then(|| now_ms().saturating_sub(LIVE_PERIOD_MS)));
    let recorded = match &args.from {
        Some(path) => simulation_input::from_lines(path, since)?,
        None => {
            let is_inbox = |it: &what_if_analysis::Document| {
                matches!(it, what_if_analysis::Document::Inbox(_))
            };
            let has_inboxes = policies.before.iter().any(is_inbox);
            simulation_input::from_cluster(&mut cluster()?, since, has_inboxes).await?
        }
    };
    let outcome = run_simulations(policies, &recorded, args.seed)?;
    output.show(&simulation_view::SimulationView::new(&outcome, &recorded, args.seed), |page| {
        simulation_view::draw(page, &outcome, &recorded, args.seed)
    })
}

/// The results of replaying the recorded calls with the original configuration and with the
/// proposed one.
struct SimulationResult {
    before: SimulationReport,
    after: SimulationReport,
    /// The simulation's assumptions, as sentences for the user.
    assumptions: Vec<String>,
}

fn run_simulations(
    policies: SimulatedConfigurations,
    recorded: &SimulationInput,
    seed: u64,
) -> Result<SimulationResult, CliError> {
    if recorded.calls.is_empty() && recorded.conversations.is_empty() {
        let why =
            "simulate: the records contain no calls to replay; use records from a longer period";
        return Err(CliError::Usage(why.to_owned()));
    }
    let SimulatedConfigurations { before, after } = policies;
    let replay = what_if_analysis::from_all_records(
        &recorded.calls,
        &recorded.conversations,
        &recorded.changes,
    );
    let horizon = replay.until_ms.saturating_add(EXTRA_TIME_MS);
    let with_new_agents = replay.clone().with_new_agents(&before, &after);
    let mut assumptions = list_assumptions(&replay, &with_new_agents, recorded);
    assumptions.extend(describe_absent_agents("the baseline configuration", &before, &replay));
    assumptions.extend(describe_absent_agents(
        "the proposed configuration",
        &after,
        &with_new_agents,
    ));
    let run = |name: &str, documents, replay: CdrReplayPlan| {
        what_if_analysis::run(documents, replay.plan, seed, horizon).map_err(|rejection| {
            let errors = vec![format!("the {name} configuration is invalid: {rejection}")];
            CliError::InvalidSimulation { what: "simulate", errors }
        })
    };
    let before = run("baseline", before, replay)?;
    let after = run("proposed", after, with_new_agents)?;
    Ok(SimulationResult { before, after, assumptions })
}

fn list_assumptions(
    replay: &CdrReplayPlan,
    with_new_agents: &CdrReplayPlan,
    recorded: &SimulationInput,
) -> Vec<String> {
    let answered = recorded.calls.iter().filter(|call| call.answered_ms > 0).count();
    let abandoned = recorded
        .calls
        .iter()
        .filter(|call| call.outcome == what_if_analysis::CallOutcome::Abandoned)
        .count();
    let (from, until) = (format_utc(replay.from_ms), format_utc(replay.until_ms));
    let new_agents: Vec<&str> = with_new_agents.plan.agents[replay.plan.agents.len()..]
        .iter()
        .map(|agent| agent.name.as_str())
        .collect();
    let mut assumptions = vec![
        format!(
            "input: {} to {}, with {}, recorded from {from} to {until}; calls arrive at their recorded times",
            pluralize(recorded.calls.len(), "call"),
            pluralize(replay.plan.traffic.len(), "number"),
            pluralize(replay.plan.agents.len(), "agent"),
        ),
        format!(
            "patience: the {abandoned} callers who abandoned hang up after their recorded wait; other callers would \
             wait longer than they did, by a Kaplan-Meier estimate for each dialled number"
        ),
        match answered {
            0 => "talk times: none recorded, so exponentially distributed, 3 minutes on average".to_owned(),
            _ => format!(
                "talk times: as recorded for the {answered} answered calls; other calls use talk times sampled from \
                 calls to the same number"
            ),
        },
        "repeat calls: a redial within an hour of an unanswered call is replayed only if the first call is \
         unanswered again; no other callers redial"
            .to_owned(),
        "agents: shifts, breaks and answer times are as recorded; agents still logged in at the last record log out \
         then; wrap-up times come from the configuration"
            .to_owned(),
        "not simulated: transfers, holds, DTMF input and callbacks; external routing services never respond".to_owned(),
        format!("both runs use the same seed and continue for {} minutes after the last record", EXTRA_TIME_MS / 60_000),
    ];
    if !recorded.conversations.is_empty() {
        assumptions.push(format!(
            "conversations: {}, with their recorded handle times and pauses, however many an agent has at once; \
             agents accept every offer; those of an inbox that is not configured are left out",
            pluralize(recorded.conversations.len(), "contact"),
        ));
    }
    if !new_agents.is_empty() {
        let names = abbreviate_names(&new_agents);
        assumptions.push(format!(
            "new agents, who are in neither the baseline nor the records, work for the whole period: {names}"
        ));
    }
    if recorded.duplicates > 0 {
        assumptions.push(format!("{} duplicate records were ignored", recorded.duplicates));
    }
    if recorded.pruned {
        assumptions
            .push("the oldest records of this period have expired and are not included".to_owned());
    }
    assumptions
}

/// Returns notes for the user that list the agents who take no calls in the simulation. An agent
/// takes calls only if it appears in both the configuration and the replayed records.
fn describe_absent_agents(
    policy: &str,
    documents: &[what_if_analysis::Document],
    replay: &CdrReplayPlan,
) -> Vec<String> {
    let named: BTreeSet<&str> = documents
        .iter()
        .filter_map(|document| match document {
            what_if_analysis::Document::Agent(agent) => Some(agent.name.as_str()),
            _ => None,
        })
        .collect();
    let working: BTreeSet<&str> =
        replay.plan.agents.iter().map(|worker| worker.name.as_str()).collect();
    let unrecorded: Vec<&str> = named.difference(&working).copied().collect();
    let unconfigured: Vec<&str> = working.difference(&named).copied().collect();
    let describe = |names: &[&str], what: &str| {
        (!names.is_empty()).then(|| {
            format!(
                "in {policy}, these agents take no calls because they {what}: {}",
                abbreviate_names(names)
            )
        })
    };
    [
        describe(&unrecorded, "are not in the records"),
        describe(&unconfigured, "are recorded but have no Agent document"),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Lists the first few names and counts the rest.
fn abbreviate_names(names: &[&str]) -> String {
    const SHOWN_MAX: usize = 10;
    let more = names.len().saturating_sub(SHOWN_MAX);
    let first = names.get(..SHOWN_MAX).unwrap_or(names).join(", ");
    if more > 0 { format!("{first} and {more} more") } else { first }
}
