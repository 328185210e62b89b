//! Implements `cordctl flow`, which shows an IVR flow as a tree, reports its statistics,
//! simulates a call through it, tests its speech menus, or manages its draft.

mod caller_inputs;
mod flow_check;
mod flow_drafts;
mod flow_export;
mod flow_tree;
mod menu_test;
mod menu_test_report;
mod sentence_matching;
mod test_files;

use std::{collections::BTreeMap, path::PathBuf};

use api_types::TenantName;
use clap::{Args, Subcommand};
use config::{ConfigSubmitter, DocumentStore};
use proto::v1::{
    CallOutcome, CallRecord, Document, FlowTestInput, GetStatusRequest, IntentExplanation,
    ListQueuesRequest, ListSchedulesRequest, RecognitionResult, admin_client::AdminClient,
    document, record,
};
use serde::Serialize;
use simulator::what_if_analysis::{
    IvrTestCall, IvrTraceEntry, IvrTraceEvent, add_test_number, simulate_flow,
};

use self::{
    caller_inputs::CallerInputs,
    sentence_matching::{format_scores, match_sentences, missing_meaning},
};
use super::{config_files, record_stream::RecordStream, simulate_command::simulation_config};
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{ToJson as _, impl_to_json},
    local_time_parsing::{TimeArg, now_ms, parse_time},
    output_rendering::{OutputRenderer, format_duration, non_empty, state_cell, text_cell},
    record_views::recognition_outcome_name,
    terminal_text::sanitize,
};

/// Show and test IVR flows, view their statistics, and publish their drafts.
#[derive(Debug, Subcommand)]
pub(crate) enum FlowCommand {
    /// Print an IVR flow as a tree of prompts, menu options and destinations.
    ///
    /// JSON output is an array with one object for each line of the IVR tree, giving the line's
    /// `text` and its indentation level (`depth`).
    Show {
        /// Flow name.
        name: String,
    },
    /// Show how many calls reached each step of an IVR flow, which DTMF keys callers pressed and
    /// how many callers hung up.
    ///
    /// JSON output is an array with one object for each IVR step, with these fields:
    ///
    /// - `step`: The position of the step in the IVR flow.
    ///
    /// - `came`: How often calls reached the IVR step. A call that returns to the step is counted
    ///   again.
    ///
    /// - `pressed`: How often callers pressed each DTMF key at the IVR step. Input of more than one
    ///   digit is counted under `several`, and a spoken intent under its name.
    ///
    /// - `gave_up`: The number of callers who hung up at the IVR step.
    #[command(name = "stats", alias = "counts")]
    Counts {
        /// Flow name.
        name: String,
        /// Count calls that ended at or after this time: `yesterday`, `monday`, `2026-05-04`,
        /// `2026-05-04T09:00`, an RFC 3339 timestamp, or a relative time such as `-2h`.
        #[arg(long, value_name = "TIME", default_value = "today", value_parser = parse_time, allow_hyphen_values = true)]
        from: TimeArg,
    },
    /// Simulate a call through an IVR flow, showing what the caller hears and where the call is
    /// routed.
    ///
    /// No real call is placed. The simulation stops when the call joins a queue. The simulation
    /// ignores current agent states and assumes that every agent is logged in but never answers.
    /// Switches and manual closures count. To give the answer of a lookup, use `cordctl flow check`.
    ///
    /// JSON output is an array with one object for each event of the simulated call, with these
    /// fields:
    ///
    /// - `after_ms`: The time from the start of the simulated call until the event.
    ///
    /// - `event`: What the simulated caller does, such as `hears` (a prompt), `presses` (DTMF
    ///   keys) or `says` (a sentence).
    ///
    /// - `what`: The details of the event, such as the prompt that plays or the DTMF keys pressed.
    ///
    /// - `recognition`: For `says` at a step that accepts speech, the `outcome` (`match`,
    ///   `uncertain`, `no-match` or `no-speech`), and the `intent`, `alternative` and `digits`.
    ///
    /// - `explanation`: For a sentence that was compared with intents, whether its `meaning` was
    ///   `used`, the `reason` for the outcome, the best `scores`, and the thresholds.
    Try {
        /// Flow name, or the phone number that the simulated caller dials.
        name: String,
        /// Caller ID of the simulated call.
        #[arg(long, value_name = "NUMBER", default_value = "anonymous")]
        caller: String,
        /// Phone number that forwarded the simulated call, for `forwarded-from` conditions.
        #[arg(long, value_name = "NUMBER")]
        forwarded_from: Option<String>,
        /// Time of the simulated call in the contact centre's time zone, such as "friday 19:00".
        /// Without --at, the simulated call arrives at the current time.
        #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
        at: Option<TimeArg>,
        #[command(flatten)]
        inputs: CallerInputs,
        #[command(flatten)]
        source: FlowSource,
    },
    /// Measure how well a speech menu understands a spreadsheet of sentences.
    ///
    /// The sentences are matched exactly as in a call, including matching by meaning, but no
    /// speech-to-text engine is involved. The report shows the accuracy, the results of each intent,
    /// the intents that are confused, and the sentences that went wrong.
    ///
    /// JSON output is an object with these fields:
    ///
    /// - `flow`, `step`: The menu that was tested.
    ///
    /// - `meaning`: `used`, or `not-configured` if only the phrases were matched.
    ///
    /// - `accuracy`: The share of sentences, from 0 to 1, that were routed to their intent without a
    ///   confirmation, or were rejected because they are out of scope.
    ///
    /// - `covered`, `out_of_scope`, `intents`: The number of `sentences` with an intent, without one,
    ///   and of each intent, and how many were `routed_correctly`, `confirmed_correctly`,
    ///   `routed_wrongly`, `confirmed_wrongly` and `rejected`.
    ///
    /// - `confusions`: How many `sentences` of each `expected` intent got another `intent`.
    ///
    /// - `unknown_intents`: The file's intents that the menu lacks. They count as out of scope.
    ///
    /// - `results`: Each sentence with its `action` (`routed`, `confirmed` or `rejected`), `intent`
    ///   and `explanation`.
    Test(menu_test::MenuTestArgs),
    Check(flow_check::CheckArgs),
    Export(flow_export::ExportArgs),
    #[command(subcommand)]
    Draft(flow_drafts::DraftCommand),
}

// The options that choose the version of a flow. A doc comment would replace the commands' help.
#[derive(Debug, Args)]
pub(crate) struct FlowSource {
    /// Include the configuration documents in this file in the simulation, without applying
    /// them to the cluster.
    #[arg(short, long, value_name = "FILE")]
    file: Vec<PathBuf>,
    /// Use the flow's unpublished draft instead of the live flow.
    #[arg(long, conflicts_with = "file")]
    draft: bool,
}

pub(crate) const EXAMPLES: &str = "\
cordctl flow show front
cordctl flow try front --at sunday --dtmf 1             # simulate a Sunday caller who presses 1
cordctl flow try front -f menu.yaml --caller +493012345
cordctl flow try front --say billing --say yes          # speak, then confirm
cordctl flow test front sentences.csv                   # measure the speech menu
cordctl flow check -f centre/ --tests tests/            # validate and test without a cluster
cordctl flow export promoted/ front                     # with its sub-flows, prompts and audio
cordctl flow stats front --from monday
cordctl flow draft list
cordctl flow draft show front
cordctl flow draft publish front --dry-run              # review the unpublished changes
cordctl flow draft discard front
";

struct FlowEventView {
    after_ms: u64,
    event: &'static str,
    what: String,
    recognition: Option<RecognitionResult>,
    explanation: Option<IntentExplanation>,
}

impl_to_json! { FlowEventView => after_ms, event, what, recognition: OmitEmpty, explanation: OmitEmpty }

impl_to_json! { RecognitionResult as it =>
    outcome = recognition_outcome_name(it.outcome()), intent: Nullable, alternative: Nullable,
    digits: Nullable, value: OmitEmpty, command: OmitEmpty = it.command().word(),
}

pub(crate) async fn run(
    request: FlowCommand,
    cluster: impl Fn() -> Result<ClusterConnection, CliError>,
    output: OutputRenderer,
) -> Result<String, CliError> {
    if let FlowCommand::Check(args) = &request {
        return flow_check::run(args, output);
    }
    let cluster = &mut cluster()?;
    match request {
        FlowCommand::Check(args) => flow_check::run(&args, output),
        FlowCommand::Export(args) => flow_export::run(args, cluster, output).await,
        FlowCommand::Show { name } => flow_tree::show(&name, cluster, output).await,
        FlowCommand::Counts { name, from } => {
            let zone = if from.is_local() {
                let request = GetStatusRequest::default();
                cluster.send("flow stats", request, AdminClient::get_status).await?.time_zone
            } else {
                String::new()
            };
            show_statistics(&name, from.past_ms(&zone), cluster, output).await
        }
        FlowCommand::Draft(command) => flow_drafts::run(command, cluster, output).await,
        FlowCommand::Test(args) => Box::pin(menu_test::run(args, cluster, output)).await,
        FlowCommand::Try { name, caller, forwarded_from, at, inputs, source } => {
            let (store, tenant, is_number) = source.load("flow try", &name, cluster).await?;
            let mut documents =
                simulation_config::for_shard(&config::effective_documents(&store, &tenant));
            let number = if is_number { None } else { add_test_number(&mut documents, &name, "") };
            let forwarded_from = forwarded_from.unwrap_or_default();
            let zone = Some(config::tenant_zone(&store, &tenant)).filter(|zone| !zone.is_empty());
            let at = at.map(|at| at.future_ms(zone.unwrap_or("UTC")));
            let at = at.unwrap_or_else(now_ms);
            let closures = manual_closures(&tenant, at, cluster).await?;

            let test_call = IvrTestCall {
                number: number.unwrap_or(name),
                caller_normal: config::e164_number(&store, &tenant, &caller).unwrap_or_default(),
                caller,
                forwarded_from: config::e164_number(&store, &tenant, &forwarded_from)
                    .unwrap_or(forwarded_from),
                at,
                ..closures
            };
            let events = simulate(&documents, test_call, &inputs.0, cluster).await?;
            let events: Vec<FlowEventView> = events.into_iter().map(FlowEventView::from).collect();
            output.show(&events.to_json(), |page| {
                let row = |it: &FlowEventView| [text_cell(format_duration(it.after_ms)), state_cell(it.event_label()), text_cell(it.details())];
                page.table(["TIME", "CALLER", "DETAILS"], events.iter().map(row));
                if events.iter().any(|it| it.event == "is put through") {
                    page.line("");
                    page.line("The simulation assumes that every agent is logged in and that nobody answers.");
                }
            })
        }
    }
}

/// Returns a test call with the schedules and queues that are still closed manually at its time.
async fn manual_closures(
    tenant: &str,
    at: u64,
    cluster: &mut ClusterConnection,
) -> Result<IvrTestCall, CliError> {
    let is_closed = |owner: &str, until_ms: u64| {
        TenantName::new(owner) == TenantName::new(tenant) && until_ms > at
    };
    let schedules = cluster
        .send("flow try", ListSchedulesRequest::default(), AdminClient::list_schedules)
        .await?
        .schedules;
    let queues = cluster
        .send("flow try", ListQueuesRequest::default(), AdminClient::list_queues)
        .await?
        .queues;
    Ok(IvrTestCall {
        closed_schedules: schedules
            .into_iter()
            .filter(|it| is_closed(&it.tenant, it.closed_until_ms))
            .map(|it| it.name)
            .collect(),
        closed_queues: queues
            .into_iter()
            .filter(|it| is_closed(&it.tenant, it.closed_until_ms))
            .map(|it| it.name)
            .collect(),
        ..IvrTestCall::default()
    })
}

impl FlowSource {
    /// Returns the configuration to simulate, the tenant that has the IVR flow or phone number
    /// `name`, and whether it is a phone number.
    async fn load(
        &self,
        what: &'static str,
        name: &str,
        cluster: &mut ClusterConnection,
    ) -> Result<(DocumentStore, String, bool), CliError> {
        let current = simulation_config::fetch_current(cluster).await?;
        let files =
            if self.file.is_empty() { Vec::new() } else { config_files::read(what, &self.file)? };

        // Even without files, this adds the countries' dialling rules, which nodes do not send.
        let author = ConfigSubmitter::Cluster;
        let mut documents = simulation_config::apply_files(what, &author, &current, &files)?;
        let (tenant, is_number) = if self.draft {
            let (tenant, files) = flow_drafts::files(what, name.to_owned(), cluster).await?;
            let author = ConfigSubmitter::Tenant(tenant.clone());
            documents = simulation_config::apply_files(what, &author, &documents, &files)?;
            (tenant, false)
        } else {
            find_tenant(what, name, &documents)?
        };
        Ok((documents.into_iter().collect(), tenant, is_number))
    }
}

/// Simulates the call. It is repeated until the cluster has matched each of its sentences.
async fn simulate(
    documents: &[simulator::what_if_analysis::Document],
    mut call: IvrTestCall,
    inputs: &[FlowTestInput],
    cluster: &mut ClusterConnection,
) -> Result<Vec<IvrTraceEntry>, CliError> {
    let what = "flow try";
    loop {
        let events = simulate_flow(documents.to_vec(), call.clone(), inputs.to_vec().into());
        let mut events = events.map_err(|rejection| CliError::InvalidSimulation {
            what,
            errors: vec![rejection.to_string()],
        })?;
        let Some(request) = events.iter_mut().find_map(|it| it.pending_match.take()) else {
            if let Some(why) =
                events.iter().flat_map(|it| &it.explanation).find_map(missing_meaning)
            {
                eprintln!("note: {}", sanitize(&why));
            }
            return Ok(events);
        };
        let found = match_sentences(what, &request, cluster).await?.pop();
        call.matches.push((request, found.unwrap_or_default()));
    }
}

/// Returns the tenant that has the phone number or IVR flow `name`, and whether it is a phone number.
/// If several tenants have the flow, the default tenant's is used.
fn find_tenant(what: &str, name: &str, documents: &[Document]) -> Result<(String, bool), CliError> {
    let is_number = |document: &&Document| matches!(&document.kind, Some(document::Kind::Number(number)) if number.name == name);
    if let Some(document) = documents.iter().find(is_number) {
        return Ok((document.tenant.clone(), true));
    }
    let is_flow = |document: &&Document| matches!(&document.kind, Some(document::Kind::Flow(flow)) if flow.name == name);
    let Some(tenant) =
        documents.iter().filter(is_flow).map(|document| document.tenant.clone()).min()
    else {
        let what = format!("{what} {name}");
        return Err(CliError::NotFound {
            what,
            why: "no IVR flow or phone number has this name; see `cordctl get flows` and `cordctl get numbers`"
                .to_owned(),
        });
    };
    Ok((tenant, false))
}

impl FlowEventView {
    /// Returns the label of a simulated IVR event for the terminal table. JSON output keeps the
    /// original `event` values for compatibility.
    fn event_label(&self) -> &'static str {
        match self.event {
            "is put through" => "is transferred",
            "is let go" => "is disconnected",
            event => event,
        }
    }

    /// Returns the details for the terminal table, which include what a sentence matched.
    fn details(&self) -> String {
        let what = &self.what;
        match &self.recognition {
            Some(result @ RecognitionResult { intent, alternative, digits, value, .. }) => {
                let outcome = recognition_outcome_name(result.outcome());
                let found = [intent.as_str(), digits, value, result.command().word()];
                let found = found.into_iter().find_map(non_empty).map(|found| format!(": {found}"));
                let alternative = non_empty(alternative).map(|other| format!(" or {other}"));
                let (found, alternative) =
                    (found.unwrap_or_default(), alternative.unwrap_or_default());
                let scores = self.explanation.as_ref().map(format_scores).and_then(non_empty);
                let scores = scores.map(|scores| format!("; scores: {scores}")).unwrap_or_default();
                format!("\"{what}\" ({outcome}{found}{alternative}{scores})")
            }
            None if self.event == "says" => {
                format!("\"{what}\" (this step does not accept speech)")
            }
            None => what.clone(),
        }
    }
}

impl From<IvrTraceEntry> for FlowEventView {
    fn from(entry: IvrTraceEntry) -> Self {
        let mut recognition = None;
        let (event, what) = match entry.event {
            IvrTraceEvent::PromptsPlayed { parts, .. } => {
                let quoted = |part: &String| {
                    part.strip_prefix("=say:")
                        .map_or_else(|| part.clone(), |text| format!("\"{text}\""))
                };
                ("hears", parts.iter().map(quoted).collect::<Vec<_>>().join(", "))
            }
            IvrTraceEvent::DigitsSent(keys) => ("presses", keys),
            IvrTraceEvent::Said { text, recognition: result } => {
                recognition = result;
                ("says", text)
            }
            IvrTraceEvent::InputTimeout
            | IvrTraceEvent::Waited
            | IvrTraceEvent::LookupEnded { .. }
            | IvrTraceEvent::BotEnded { .. } => ("is silent", String::new()),
            IvrTraceEvent::VoicemailRecorded => ("speaks", "and it is recorded".to_owned()),
            IvrTraceEvent::TargetRang(who) => {
                ("is put through", format!("to {who}, who does not answer"))
            }
            IvrTraceEvent::Queued(queue) => ("waits", format!("in queue {queue}")),
            IvrTraceEvent::Ended(why) => ("is let go", why),
        };
        Self { after_ms: entry.after_ms, event, what, recognition, explanation: entry.explanation }
    }
}

/// Caller statistics for one step of an IVR flow.
#[derive(Default, Serialize)]
struct IvrStepStatistics {
    step: u32,
    came: u64,
    /// How often each DTMF digit was pressed. All multi-digit inputs are counted together.
    pressed: BTreeMap<String, u64>,
    /// Number of callers who hung up at this IVR step.
    gave_up: u64,
}

async fn show_statistics(
    name: &str,
    from_ms: u64,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let mut records = RecordStream::after("flow stats", String::new(), &["call"], false);
    let mut steps: BTreeMap<u32, IvrStepStatistics> = BTreeMap::new();
    while let Some(batch) = records.next(cluster).await? {
        for record in batch.records {
            let Some(record::Kind::Call(ended)) = record.kind else { continue };
            if ended.ended_ms >= from_ms {
                count_call(&ended, name, &mut steps);
            }
        }
    }
    records.note_late_start(from_ms);
    let rows: Vec<IvrStepStatistics> = steps.into_values().collect();
    output.show(&rows, |page| {
        let row = |it: &IvrStepStatistics| {
            let pressed: Vec<String> =
                it.pressed.iter().map(|(key, times)| format!("{key}: {times}")).collect();
            [
                text_cell(it.step),
                text_cell(it.came),
                text_cell(pressed.join(", ")),
                text_cell(it.gave_up),
            ]
        };
        page.table(["STEP", "CALLS", "DTMF KEYS", "ABANDONED"], rows.iter().map(row));
    })
}

fn count_call(ended: &CallRecord, flow: &str, steps: &mut BTreeMap<u32, IvrStepStatistics>) {
    let last = ended.steps.len().wrapping_sub(1);
    for (index, step) in ended.steps.iter().enumerate().filter(|(_, step)| step.flow == flow) {
        let count = steps.entry(step.step).or_insert_with(|| IvrStepStatistics {
            step: step.step,
            ..IvrStepStatistics::default()
        });
        count.came += 1;
        if let Some(keys) = non_empty(&step.pressed) {
            let is_intent = !step.utterances.is_empty() && keys.contains(char::is_alphabetic);
            let keys =
                if is_intent || keys.chars().count() == 1 { keys.as_str() } else { "several" };
            *count.pressed.entry(keys.to_owned()).or_default() += 1;
        }
        count.gave_up += u64::from(
            index == last && ended.outcome() == CallOutcome::Abandoned && ended.queue.is_empty(),
        );
    }
}
