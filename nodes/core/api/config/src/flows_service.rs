//! The `Flows` gRPC service, which simulates calls through unsaved IVR flows and synthesises unsaved
//! prompts for the IVR editor. It also matches typed sentences with speech menus.

use std::sync::Arc;

use api_types::{
    TenantName,
    worker_tasks::{Budget, MatchSentences, SynthesizeSpeech, TaskRequest},
};
use config::{ConfigSubmitter, DocumentStore, limits::PROMPT_CHARS_MAX};
use futures::future::join_all;
use node::{
    audio_transfer::{AudioChunkStream, audio_response},
    directory::Directory,
    monotonic_clock::now_us,
    shard_router::ShardRouter,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use node_api::{
    cluster_querier::ClusterQuerier, grpc_errors::not_loaded_status, tenant_scope::TenantScope,
};
use prost::Message as _;
use proto::v1::{
    FlowTestEvent, FlowTestInput, ListQueuesRequest, ListSchedulesRequest, MatchSentencesRequest,
    MatchSentencesResponse, MatchSentencesTask, MeaningStatus, PreviewSpeechRequest, SentenceMatch,
    SpeechTask, TaskPriority, TestFlowReply, TestFlowRequest, WorkerCapability, flows_server,
    peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};
use simulator::what_if_analysis::{
    FlowWait, IvrTestCall, IvrTraceEntry, IvrTraceEvent, SENTENCE_CHARS_MAX, add_test_number,
    match_by_phrases, walk_flow,
};
use tonic::{Request, Response, Status};

use crate::config_edit_permissions::submitter_of;
use crate::config_validation_limiter::ConfigValidationLimiter;

/// Maximum number of inputs in one simulated call.
const INPUTS_MAX: usize = 200;
/// Maximum number of DTMF keys, and of variables, in one input.
const INPUT_ITEMS_MAX: usize = 32;
/// Maximum length of a caller ID, a start time, an intent or a variable's name.
const NAME_BYTES_MAX: usize = 64;
/// Maximum length of a variable's value.
const VALUE_CHARS_MAX: usize = 256;
/// Maximum number of sentences in a `MatchSentences` request.
const SENTENCES_MAX: usize = 100;
/// Maximum size of its grammar in bytes, which is twice that of the largest valid menu.
const GRAMMAR_BYTES_MAX: usize = 256 << 10;

/// The sentences of a test call that have been matched as in a real call.
type Matches = Vec<(MatchSentencesRequest, SentenceMatch)>;

/// The schedules and queues that have been closed manually, each with the end of its closure.
#[derive(Clone, Default)]
struct ManualClosures {
    schedules: Vec<(String, u64)>,
    queues: Vec<(String, u64)>,
}

/// The implementation of the `Flows` gRPC service.
pub(crate) struct FlowsService {
    shards: ShardRouter,
    dispatcher: TaskDispatcher,
    /// Runs one simulation at a time. Configuration changes have a limiter of their own, so a
    /// simulation never delays them.
    simulations: ConfigValidationLimiter,
}

impl FlowsService {
    pub(crate) fn new(shards: ShardRouter, dispatcher: TaskDispatcher) -> Self {
        Self { shards, dispatcher, simulations: ConfigValidationLimiter::default() }
    }

    /// Runs work that keeps a core busy.
    async fn run_limited<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Status> {
        let permit = self.simulations.acquire().await.map_err(|_| {
            Status::resource_exhausted("another IVR flow is being tested; try again")
        })?;
        permit.run(work).await
    }

    async fn manual_closures(&self, tenant: TenantName<&str>) -> Result<ManualClosures, Status> {
        let querier = ClusterQuerier { shards: self.shards.clone() };
        let scope = TenantScope::for_tenant(tenant);
        let schedules = PeerQuery::Schedules(ListSchedulesRequest::default());
        let mut replies = querier.query_all(&scope, schedules).await?;
        replies.extend(
            querier.query_all(&scope, PeerQuery::Queues(ListQueuesRequest::default())).await?,
        );

        let mut closures = ManualClosures::default();
        for reply in replies {
            match reply {
                PeerQueryResult::Schedules(list) => closures
                    .schedules
                    .extend(list.schedules.into_iter().map(|it| (it.name, it.closed_until_ms))),
                PeerQueryResult::Queues(list) => closures
                    .queues
                    .extend(list.queues.into_iter().map(|it| (it.name, it.closed_until_ms))),
                _ => {}
            }
        }
        Ok(closures)
    }

    /// Matches sentences on a worker that has an embeddings service, or else by their phrases.
    async fn match_like_a_call(
        &self,
        tenant: TenantName<&str>,
        request: MatchSentencesRequest,
    ) -> Result<MatchSentencesResponse, Status> {
        let task = MatchSentencesTask {
            tenant: tenant.display_name().to_owned(),
            request: Some(request.clone()),
        };
        let (status, error) = match self.dispatcher.run(MatchSentences(Box::new(task))).await {
            Ok(response) => return Ok(response),
            Err(WorkerTaskError::NotConfigured(_)) => (MeaningStatus::NotConfigured, String::new()),
            Err(error) => (MeaningStatus::Failed, error.to_string()),
        };
        self.run_limited(move || match_by_phrases(&request, status, &error)).await
    }
}

#[async_macros::grpc_service]
impl flows_server::Flows for FlowsService {
    async fn test_flow(
        &self,
        request: Request<TestFlowRequest>,
    ) -> Result<Response<TestFlowReply>, Status> {
        let scope = TenantScope::of(&request)?;
        let tenant = scope.tenant_or_default();
        let units = submitter_of(&request).units().to_vec();
        let request = request.into_inner();
        check_limits(&request)?;
        let read = |directory: &Directory| {
            directory.identity()?;
            Some((directory.cluster_version(), Arc::clone(directory.document_store())))
        };
        let stored = self.shards.queries().read_local_directory(read).await.flatten();
        let (cluster_version, stored) = stored.ok_or_else(not_loaded_status)?;
        let closures = self.manual_closures(tenant).await?;

        // A simulation cannot wait for a worker, so it is repeated with the worker's results. Each
        // round settles at least the first open sentence.
        let uses_meaning = !matches!(
            self.dispatcher.check(WorkerCapability::Embeddings, TaskPriority::Background),
            Err(WorkerTaskError::NotConfigured(_))
        );
        let mut matches = Matches::new();
        loop {
            let stored = Arc::clone(&stored);
            let author = ConfigSubmitter::within(tenant.wire_name(), &units);
            let (request, known) = (request.clone(), matches.clone());
            let closures = closures.clone();
            let simulation =
                move || simulate(&stored, cluster_version, &author, request, known, closures);
            let (reply, pending) = self.run_limited(simulation).await??;
            if pending.is_empty() || !uses_meaning {
                return Ok(Response::new(reply));
            }
            let mut tasks = Vec::new();
            for request in &pending {
                tasks.push(self.match_like_a_call(tenant, request.clone()));
            }
            let responses = join_all(tasks).await;
            for (request, response) in pending.into_iter().zip(responses) {
                matches.push((request, response?.matches.pop().unwrap_or_default()));
            }
        }
    }

    async fn match_sentences(
        &self,
        request: Request<MatchSentencesRequest>,
    ) -> Result<Response<MatchSentencesResponse>, Status> {
        let tenant = TenantScope::tenant_of(&request)?;
        let request = request.into_inner();
        check_sentences(&request).map_err(Status::invalid_argument)?;
        self.match_like_a_call(tenant.as_ref(), request).await.map(Response::new)
    }

    type PreviewSpeechStream = AudioChunkStream;

    async fn preview_speech(
        &self,
        request: Request<PreviewSpeechRequest>,
    ) -> Result<Response<Self::PreviewSpeechStream>, Status> {
        let scope = TenantScope::of(&request)?;
        let PreviewSpeechRequest { text, language } = request.into_inner();
        // The text of a Prompt document is normalised in the same way.
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        if text.is_empty() || text.chars().count() > PROMPT_CHARS_MAX {
            let message = format!("the text must have 1 to {PROMPT_CHARS_MAX} characters");
            return Err(Status::invalid_argument(message));
        }
        let language = api_types::language_tags::normalise(&language).ok_or_else(|| {
            Status::invalid_argument("the language must be a BCP 47 tag, such as en or fr-CA")
        })?;
        self.dispatcher
            .check(WorkerCapability::Tts, TaskPriority::Background)
            .map_err(|error| Status::failed_precondition(error.to_string()))?;

        let share = scope.tenant_or_default().display_name();
        let task = TaskRequest::from(SynthesizeSpeech(SpeechTask { text, language }));
        let sound = self.dispatcher.run_for_audio(share, task.with_budget(Budget::Preview));
        let sound = sound.await.map_err(|error| match error {
            WorkerTaskError::OverShare(_) => Status::resource_exhausted(error.to_string()),
            _ => Status::failed_precondition(error.to_string()),
        })?;
        Ok(audio_response(&audio::encode_wav(&sound)))
    }
}

fn check_limits(request: &TestFlowRequest) -> Result<(), Status> {
    let is_valid = |input: &FlowTestInput| {
        input.dtmf.len() <= INPUT_ITEMS_MAX
            && input.dtmf.bytes().all(|key| key.is_ascii_digit() || b"*#".contains(&key))
            && input.intent.len() <= NAME_BYTES_MAX
            && input.variables.len() <= INPUT_ITEMS_MAX
            && input.variables.iter().all(|variable| {
                variable.name.len() <= NAME_BYTES_MAX
                    && variable.value.chars().count() <= VALUE_CHARS_MAX
            })
    };
    let problem = if request.inputs.len() > INPUTS_MAX {
        format!("a test call can have at most {INPUTS_MAX} inputs; start a new one")
    } else if !request.inputs.iter().all(is_valid) {
        format!(
            "an input can have up to {INPUT_ITEMS_MAX} DTMF keys (0 to 9, * and #), \
             and up to {INPUT_ITEMS_MAX} variables of {VALUE_CHARS_MAX} characters"
        )
    } else if request.inputs.iter().any(|input| input.say.chars().count() > SENTENCE_CHARS_MAX) {
        format!("a sentence can have at most {SENTENCE_CHARS_MAX} characters")
    } else if request.inputs.iter().any(|input| !input.say.is_empty() && !input.dtmf.is_empty()) {
        "an input cannot have both `dtmf` and `say`; send them as two inputs".to_owned()
    } else if [&request.caller, &request.number, &request.forwarded_from, &request.at]
        .iter()
        .any(|text| text.len() > NAME_BYTES_MAX)
    {
        format!(
            "the caller ID, the dialled and the forwarding number and the time can each have at most {NAME_BYTES_MAX} bytes"
        )
    } else {
        return Ok(());
    };
    Err(Status::invalid_argument(problem))
}

fn check_sentences(request: &MatchSentencesRequest) -> Result<(), String> {
    match &request.grammar {
        None => Err("grammar is required".to_owned()),
        Some(grammar) if grammar.encoded_len() > GRAMMAR_BYTES_MAX => Err(format!(
            "grammar is larger than {} KiB; use fewer phrases",
            GRAMMAR_BYTES_MAX >> 10
        )),
        Some(_) if request.sentences.len() > SENTENCES_MAX => {
            Err(format!("a request can have at most {SENTENCES_MAX} sentences; send several"))
        }
        Some(_) if request.sentences.iter().any(|it| it.chars().count() > SENTENCE_CHARS_MAX) => {
            Err(format!("a sentence can have at most {SENTENCE_CHARS_MAX} characters"))
        }
        Some(_) => Ok(()),
    }
}

/// Applies the request's files to a copy of the configuration, and runs the test call in a
/// temporary state machine that has only the documents of the tenant. Also returns the sentences whose
/// meaning is missing from `matches`.
fn simulate(
    stored: &DocumentStore,
    cluster_version: u32,
    author: &ConfigSubmitter,
    request: TestFlowRequest,
    matches: Matches,
    closures: ManualClosures,
) -> Result<(TestFlowReply, Vec<MatchSentencesRequest>), Status> {
    let TestFlowRequest { flow, files, caller, at, inputs, forwarded_from, number } = request;
    let tenant = author.tenant().unwrap_or_default();
    let plan = config::check_as(author, stored, cluster_version, &files);
    let plan = match plan.and_then(|plan| config::keep_within_units(stored, author.units(), plan)) {
        Ok(plan) => plan,
        Err(errors) => {
            return Ok((TestFlowReply { errors, ..TestFlowReply::default() }, Vec::new()));
        }
    };

    let mut store = stored.clone();
    for document in plan.upserts {
        store.put(&Arc::new(document));
    }
    let documents = config::effective_documents(&store, tenant);
    let mut documents: Vec<_> = documents.into_iter().filter_map(|it| it.kind).collect();
    let is_hidden = |flow: &str| {
        let flow = store.find("Flow", tenant, flow);
        flow.is_some_and(|it| store.access_to(author.units(), it) < config::DocumentAccess::Read)
    };
    let number = add_test_number(&mut documents, &flow, &number)
        .filter(|_| !is_hidden(&flow))
        .ok_or_else(|| Status::not_found("there is no IVR flow with this name"))?;

    let now_ms = now_us() / 1_000;
    let at = match at.as_str() {
        "" => now_ms,
        at => config::TenantCalendar::new(config::tenant_zone(&store, tenant), now_ms)
            .parse_future_time(at)
            .map_err(|error| Status::invalid_argument(format!("at: {error}")))?,
    };
    let caller_normal = config::e164_number(&store, tenant, &caller).unwrap_or_default();
    let caller = if caller.is_empty() { "anonymous".to_owned() } else { caller };
    let forwarded_from =
        config::e164_number(&store, tenant, &forwarded_from).unwrap_or(forwarded_from);

    let still_closed = |closures: Vec<(String, u64)>| {
        closures.into_iter().filter(|(_, until_ms)| *until_ms > at).map(|(name, _)| name).collect()
    };
    let call = IvrTestCall {
        number,
        caller,
        caller_normal,
        forwarded_from,
        at,
        matches,
        closed_schedules: still_closed(closures.schedules),
        closed_queues: still_closed(closures.queues),
    };
    let mut walk = walk_flow(documents, call, inputs)
        .map_err(|rejection| Status::failed_precondition(rejection.to_string()))?;
    let steps = &walk.progress.steps;
    let may_be_cut_off = steps.len() >= acd::RECORDED_STEPS_MAX && !author.units().is_empty();
    if may_be_cut_off || steps.iter().any(|step| is_hidden(&step.flow)) {
        return Err(Status::permission_denied(
            "the call continues in another business unit's IVR flow, or has too many steps to tell",
        ));
    }

    let (awaits, current_step) = walk.progress.waiting.map_or(("", None), |(wait, step)| {
        let awaits = match wait {
            FlowWait::Dtmf => "dtmf",
            FlowWait::Lookup { .. } => "lookup",
            FlowWait::Bot { .. } => "bot",
            FlowWait::Timer => "",
        };
        (awaits, Some(step))
    });
    let pending = walk.trace.iter_mut().filter_map(|it| it.pending_match.take()).collect();
    let reply = TestFlowReply {
        errors: Vec::new(),
        events: walk.trace.into_iter().map(event_to_proto).collect(),
        steps: walk.progress.steps,
        awaits: awaits.to_owned(),
        current_step,
        variables: walk.progress.variables,
        accepts_speech: walk.accepts_speech,
        notices: walk.progress.notices,
    };
    Ok((reply, pending))
}

fn event_to_proto(entry: IvrTraceEntry) -> FlowTestEvent {
    let event = |kind: &str, detail: String| FlowTestEvent {
        after_ms: entry.after_ms,
        kind: kind.to_owned(),
        detail,
        ..FlowTestEvent::default()
    };
    match entry.event {
        IvrTraceEvent::PromptsPlayed { parts, language } => {
            FlowTestEvent { prompts: parts, language, ..event("prompts", String::new()) }
        }
        IvrTraceEvent::DigitsSent(keys) => event("dtmf", keys),
        IvrTraceEvent::Said { text, recognition } => {
            FlowTestEvent { recognition, explanation: entry.explanation, ..event("speech", text) }
        }
        IvrTraceEvent::InputTimeout => event("timeout", String::new()),
        IvrTraceEvent::Waited => event("wait", String::new()),
        IvrTraceEvent::LookupEnded { ok } => event("lookup", if ok { "ok" } else { "" }.to_owned()),
        IvrTraceEvent::BotEnded { intent } => event("bot", intent),
        IvrTraceEvent::VoicemailRecorded => event("voicemail", String::new()),
        IvrTraceEvent::TargetRang(target) => event("no-answer", target),
        IvrTraceEvent::Queued(queue) => event("queued", queue),
        IvrTraceEvent::Ended(reason) => event("ended", reason),
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{CallVariable, SourceFile};

    use super::*;

    const STORED: &str = "\
--- { kind: Centre, name: main, zone: Asia/Tokyo, country: DE }
--- { kind: Queue, name: sales }
--- { kind: Queue, name: vip }
--- { kind: Caller, name: friends, numbers: ['+49301234567'] }
--- { kind: Schedule, name: office, hours: mon-fri 09:00-17:00 }
--- { kind: Flow, name: saved, steps: [{ queue: sales }] }
--- { kind: Tenant, name: acme }
";

    fn file(text: &str) -> Vec<SourceFile> {
        vec![SourceFile { name: "draft.yaml".to_owned(), text: text.to_owned() }]
    }

    fn draft(steps: &str, inputs: Vec<FlowTestInput>) -> TestFlowRequest {
        let files = file(&format!("{{ kind: Flow, name: draft, steps: {steps} }}"));
        TestFlowRequest { flow: "draft".to_owned(), files, inputs, ..TestFlowRequest::default() }
    }

    fn run(tenant: &str, request: TestFlowRequest) -> Result<TestFlowReply, Status> {
        let plan = config::check(&DocumentStore::default(), acd::LATEST_VERSION, &file(STORED));
        let stored = plan.expect("the configuration is valid").upserts.into_iter().collect();
        check_limits(&request)?;
        simulate(
            &stored,
            acd::LATEST_VERSION,
            &ConfigSubmitter::Tenant(tenant.to_owned()),
            request,
            Matches::new(),
            ManualClosures::default(),
        )
        .map(|(reply, _)| reply)
    }

    /// Returns the last event of a test call in the tenant `main`, or the input that it waits for.
    fn outcome(request: TestFlowRequest) -> String {
        let reply = run("", request).expect("the request is valid");
        assert_eq!(reply.errors, []);
        match (reply.current_step, reply.events.last()) {
            (Some(step), _) => format!("{} at step {}", reply.awaits, step.step),
            (None, last) => last.map(|it| format!("{} {}", it.kind, it.detail)).unwrap_or_default(),
        }
    }

    fn keys(keys: &[&str]) -> Vec<FlowTestInput> {
        let press = |key: &&str| FlowTestInput { dtmf: (*key).to_owned(), ..Default::default() };
        keys.iter().map(press).collect()
    }

    fn sentences(texts: &[&str]) -> Vec<FlowTestInput> {
        let say = |text: &&str| FlowTestInput { say: (*text).to_owned(), ..Default::default() };
        texts.iter().map(say).collect()
    }

    #[test]
    fn sentences_choose_intents_and_give_digits() {
        let steps =
            "[{ ask: welcome, intents: { buy: { phrases: [order], queue: sales } } }, hang-up]";
        let reply = run("", draft(steps, sentences(&["no order"]))).expect("the request is valid");
        let said = reply.events.iter().find(|event| event.kind == "speech").expect("an event");
        let recognition = said.recognition.clone().unwrap_or_default();
        assert_eq!((said.detail.as_str(), recognition.intent.as_str()), ("no order", "buy"));
        assert!(reply.accepts_speech && reply.awaits == "dtmf", "{reply:?}");
        assert_eq!(outcome(draft(steps, sentences(&["no order", "yes"]))), "queued sales");

        let steps = "[{ ask: welcome, keep: id, digits: 2-4, speech: true }, \
                     { when: { kept: { id: '77' } }, queue: vip }, { queue: sales }]";
        assert_eq!(outcome(draft(steps, sentences(&["double seven"]))), "queued vip");
    }

    #[test]
    fn step_without_speech_ignores_a_sentence() {
        let steps = "[{ ask: welcome, keep: id, digits: 2-4 }, { queue: sales }]";
        let reply = run("", draft(steps, sentences(&["one two"]))).expect("the request is valid");
        assert!(!reply.accepts_speech && reply.awaits == "dtmf", "{reply:?}");
        assert_eq!(reply.events.last().map(|event| event.recognition.is_none()), Some(true));
    }

    #[test]
    fn call_advances_key_by_key() {
        let steps = "[{ wait: 2s }, { ask: welcome, keep: id, digits: 2-4 }, \
                     { when: { kept: { id: '77' } }, queue: vip }, { flow: saved }]";
        assert_eq!(outcome(draft(steps, keys(&[]))), "dtmf at step 2");
        assert_eq!(outcome(draft(steps, keys(&["7", "7"]))), "dtmf at step 2");
        assert_eq!(outcome(draft(steps, keys(&["7", "7", "#"]))), "queued vip");
        assert_eq!(outcome(draft(steps, keys(&["7", "8", ""]))), "queued sales");
    }

    #[test]
    fn time_and_caller_id_follow_the_tenants_zone_and_country() {
        let steps = "[{ when: { caller: friends }, queue: vip }, \
                     { when: { open: office }, queue: sales }, hang-up]";
        let call = |caller: &str, at: &str| {
            outcome(TestFlowRequest {
                caller: caller.into(),
                at: at.into(),
                ..draft(steps, vec![])
            })
        };
        assert_eq!(call("", "2027-01-04T09:00"), "queued sales");
        assert!(call("", "2027-01-04T08:59").starts_with("ended"));
        assert_eq!(call("0301234567", "2027-01-04T08:59"), "queued vip");
    }

    #[test]
    fn forwarding_number_matches_in_any_format() {
        for written in ["030 555123", "+49 30 555123", "0049-30-555123", "030555*"] {
            let steps = format!(
                "[{{ when: {{ forwarded-from: '{written}' }}, queue: vip }}, {{ queue: sales }}]"
            );
            let call = |number: &str| {
                outcome(TestFlowRequest { forwarded_from: number.into(), ..draft(&steps, vec![]) })
            };
            for received in ["030555123", "+4930555123", "004930555123", "4930555123"] {
                assert_eq!(call(received), "queued vip", "{written} and {received}");
            }
            assert_eq!([call(""), call("+4940555123")], ["queued sales"; 2], "{written}");
        }
    }

    #[test]
    fn lookup_and_bot_results_come_from_the_request() {
        let steps = "[{ http-lookup: 'https://crm.example/', keep: { tier: tier }, otherwise: hang-up }, \
                     { bot: 'wss://bot.example/', intents: { buy: { queue: vip } } }, { queue: sales }]";
        let variables = vec![CallVariable { name: "tier".into(), value: "gold".into() }];
        let found = FlowTestInput { variables, ..FlowTestInput::default() };
        let intent = |name: &str| FlowTestInput { intent: name.into(), ..Default::default() };
        assert_eq!(outcome(draft(steps, vec![])), "lookup at step 1");
        assert!(outcome(draft(steps, keys(&[""]))).starts_with("ended"));
        assert_eq!(outcome(draft(steps, vec![found.clone()])), "bot at step 2");
        assert_eq!(outcome(draft(steps, vec![found.clone(), intent("buy")])), "queued vip");
        assert_eq!(outcome(draft(steps, vec![found, intent("")])), "queued sales");
    }

    #[test]
    fn other_tenants_documents_are_out_of_reach() {
        let saved = TestFlowRequest { flow: "saved".to_owned(), ..TestFlowRequest::default() };
        assert_eq!(outcome(saved.clone()), "queued sales");
        assert_eq!(run("acme", saved).expect_err("acme has no flow").code(), tonic::Code::NotFound);
        let reply = run("acme", draft("[{ queue: sales }]", vec![])).expect("errors are a reply");
        assert!(reply.events.is_empty() && reply.errors.len() == 1, "{reply:?}");
        assert!(!reply.errors[0].allowed.contains("vip"), "{reply:?}");
    }

    #[test]
    fn oversized_or_malformed_input_is_rejected() {
        let bad_time = TestFlowRequest { at: "soon".into(), ..draft("[hang-up]", vec![]) };
        let too_many = draft("[hang-up]", keys(&["1"; INPUTS_MAX + 1]));
        let too_long = draft("[hang-up]", sentences(&[&"a".repeat(SENTENCE_CHARS_MAX + 1)]));
        let both = FlowTestInput { dtmf: "1".into(), say: "one".into(), ..Default::default() };
        let both = draft("[hang-up]", vec![both]);
        for request in [bad_time, too_many, too_long, both, draft("[hang-up]", keys(&["x"]))] {
            let error = run("", request).expect_err("the request is invalid");
            assert_eq!(error.code(), tonic::Code::InvalidArgument);
        }
    }
}
