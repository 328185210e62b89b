//! Suggests a summary and a disposition to an agent, and stores what the agent makes of them.

use std::time::Duration;

use api_types::{
    SUMMARY_STATEMENT_CHARS_MAX,
    worker_tasks::{WorkerTask as _, assist},
};
use node::monotonic_clock::now_us;
use node_api_history::history_service::visibility;
use proto::v1::{
    AssistSource, ContactSummary, Dialogue, DispositionSearch, NewSummary, Queue,
    ReviewSummaryRequest, SuggestSummaryRequest, SuggestedSummary, SummaryPrompt, SummaryReview,
    SummaryState, document::Kind,
};
use tokio::time::Instant;
use tonic::{Request, Status};

use super::{
    AssistService, Client, centre, checked_source, context,
    dialogues::{Contact, language, require_conversation_scope},
    document, has_assist, queues,
};

const SUGGEST: &str = "Assist.SuggestSummary";
const LIST: &str = "Assist.ListSummaries";
/// The most segments and the most messages that are read.
const SEGMENTS_MAX: u32 = 4_000;
const MESSAGES_MAX: u32 = 200;
/// How long a summary waits for the last turns of a call.
const LAST_TURNS_WAIT: Duration = Duration::from_secs(4);
/// How long it waits for a transcript that lacks more.
const MISSING_SPEECH_WAIT: Duration = Duration::from_secs(15);
const MISSING_SPEECH: &str = "a part of the call has not been transcribed yet";

impl AssistService {
    pub(super) async fn suggest(
        &self,
        client: &Client,
        request: &Request<SuggestSummaryRequest>,
    ) -> Result<SuggestedSummary, Status> {
        let &SuggestSummaryRequest { call_id, conversation_id, is_handover, ref queue } =
            request.get_ref();
        let source = checked_source(AssistSource { call_id, conversation_id })?;
        let has_examples =
            || queues(&client.tenant).any(|queue| !queue.disposition_examples.is_empty());
        if !has_summaries(client) && (is_handover || !has_examples()) {
            return Ok(SuggestedSummary::default());
        }

        let turns_max = if call_id == 0 { MESSAGES_MAX } else { SEGMENTS_MAX };
        let contact = self.read_dialogue(client, request, SUGGEST, source, turns_max).await?;
        let Some(contact) = contact else { return Ok(SuggestedSummary::default()) };
        if is_handover {
            let contact = self.await_last_turns(client, request, contact).await?;
            let mut suggested = self.ask_workers(client, contact.dialogue, None).await;
            if contact.lacks_speech && suggested.problem.is_empty() {
                MISSING_SPEECH.clone_into(&mut suggested.problem);
            }
            return Ok(suggested);
        }

        let key = contact.key.clone().ok_or_else(|| {
            Status::permission_denied("only an agent who has handled the contact gets a summary to confirm; set is_handover to read one")
        })?;
        let stored = self.query(client, None, assist::ReadSummary(key.clone())).await?;
        if stored
            .as_ref()
            .is_some_and(|it| it.state() != SummaryState::Unspecified || !has_summaries(client))
        {
            return Ok(SuggestedSummary { summary: stored, problem: String::new() });
        }

        let mut contact = self.await_last_turns(client, request, contact).await?;
        if contact.lacks_speech {
            return Ok(SuggestedSummary { summary: None, problem: MISSING_SPEECH.to_owned() });
        }
        if !queue.is_empty() {
            contact.queue.clone_from(queue);
        }
        Box::pin(self.suggest_and_store(client, Contact { key: Some(key), ..contact })).await
    }

    /// Gives the transcript of a call some time to catch up with what was said before the request.
    async fn await_last_turns(
        &self,
        client: &Client,
        request: &Request<SuggestSummaryRequest>,
        mut contact: Contact,
    ) -> Result<Contact, Status> {
        let source = AssistSource { call_id: request.get_ref().call_id, conversation_id: 0 };
        let started = Instant::now();
        while let Some(revision) = contact.unfinished_revision.take() {
            let wait = if contact.lacks_speech { MISSING_SPEECH_WAIT } else { LAST_TURNS_WAIT };
            let Some(wait) = wait.checked_sub(started.elapsed()) else { break };
            self.wait_for_change(client, source.call_id, &revision, wait).await;
            let reading = self.read_dialogue(client, request, SUGGEST, source, SEGMENTS_MAX);
            contact = Box::pin(reading).await?.unwrap_or(contact);
        }
        Ok(contact)
    }

    pub(super) async fn review(
        &self,
        client: &Client,
        mut request: ReviewSummaryRequest,
    ) -> Result<ContactSummary, Status> {
        let user = client.user.as_ref().ok_or_else(|| {
            Status::permission_denied("only a logged-in agent can review a summary")
        })?;
        let ReviewSummaryRequest { id, reason, outcome, follow_up } = &mut request;
        for (field, text) in [("reason", reason), ("outcome", outcome), ("follow_up", follow_up)] {
            *text = Vec::from_iter(text.split_whitespace()).join(" ");
            if text.chars().count() > SUMMARY_STATEMENT_CHARS_MAX || text.contains(char::is_control)
            {
                return Err(Status::invalid_argument(format!(
                    "{field}: write at most {SUMMARY_STATEMENT_CHARS_MAX} characters, without control characters"
                )));
            }
        }

        let missing = Status::not_found(format!(
            "no summary {id:016x} was suggested to {}, or its source has been deleted",
            user.name
        ));
        if !has_assist(&client.tenant) {
            return Err(missing);
        }
        let review = SummaryReview { request: Some(request), agent: user.name.clone() };
        self.query(client, None, assist::ReviewSummary(review)).await?.ok_or(missing)
    }

    pub(super) async fn confirmed_summaries(
        &self,
        client: &Client,
        request: &Request<AssistSource>,
    ) -> Result<Vec<ContactSummary>, Status> {
        let source = checked_source(*request.get_ref())?;
        if !has_assist(&client.tenant) {
            return Ok(Vec::new());
        }
        if source.call_id != 0 {
            let visibility = visibility(self.querier.shards.queries(), &client.access).await;
            let summaries = self.query(client, visibility, assist::ListSummaries(source)).await?;
            if !summaries.is_empty() {
                self.audit_call(client, request, LIST, source.call_id).await?;
            }
            return Ok(summaries);
        }

        require_conversation_scope(request)?;
        let live = self.conversations.live(client, source.conversation_id).await?;
        let last = self
            .conversations
            .audited_access(request, LIST, client, source.conversation_id, live.as_ref())
            .await?;
        let mut summaries = self.query(client, None, assist::ListSummaries(source)).await?;
        // A user may have access to one contact of the conversation, but not to the later ones.
        summaries.retain(|it| {
            let cited = [&it.reason, &it.outcome, &it.follow_up]
                .into_iter()
                .flatten()
                .flat_map(|it| &it.citations);
            cited.max().map_or(u32::MAX, |number| *number) <= last
        });
        Ok(summaries)
    }

    async fn suggest_and_store(
        &self,
        client: &Client,
        contact: Contact,
    ) -> Result<SuggestedSummary, Status> {
        let unqueued = Queue::default();
        let queue =
            queues(&client.tenant).find(|queue| queue.name == contact.queue).unwrap_or(&unqueued);
        let mut suggested = self.ask_workers(client, contact.dialogue, Some(queue)).await;
        let Some(summary) = suggested.summary.take() else { return Ok(suggested) };

        let agent = contact.key.as_ref().map_or("", |key| &key.agent);
        let team = match document(&client.tenant, "Agent", agent) {
            Some(Kind::Agent(agent)) => agent.team.clone(),
            _ => String::new(),
        };
        let id =
            getrandom::u64().map_err(|_| Status::internal("no random ID is available"))?.max(1);
        let new = NewSummary {
            key: contact.key,
            summary: Some(ContactSummary { id, ..summary }),
            queue: queue.name.clone(),
            team,
        };
        suggested.summary = self.query(client, None, assist::StoreSummary(new)).await?;
        Ok(suggested)
    }

    /// Asks the language model and the classifier at once. Without a queue, it suggests no disposition.
    async fn ask_workers(
        &self,
        client: &Client,
        dialogue: Dialogue,
        queue: Option<&Queue>,
    ) -> SuggestedSummary {
        if dialogue.turns.is_empty() {
            return SuggestedSummary::default();
        }
        let dispositions =
            queue.map(|queue| offered_dispositions(client, queue)).unwrap_or_default();
        let mut examples =
            queue.map(|queue| queue.disposition_examples.clone()).unwrap_or_default();
        examples.retain(|it| dispositions.contains(&it.disposition));

        let search = DispositionSearch { dialogue: Some(dialogue.clone()), dispositions: examples };
        let classifying = async {
            match search.dispositions.is_empty() {
                true => Ok(Vec::new()),
                false => {
                    self.dispatcher
                        .run(
                            assist::FindDisposition(search)
                                .with_context(context(&client.tenant, None)),
                        )
                        .await
                }
            }
        };
        let prompt =
            SummaryPrompt { dialogue: Some(dialogue), dispositions, language: language(client) };
        let summarising = async {
            match has_summaries(client) {
                true => {
                    self.dispatcher
                        .run(assist::Summarise(prompt).with_context(context(&client.tenant, None)))
                        .await
                }
                false => Ok(None),
            }
        };
        let (classified, summarised) = tokio::join!(Box::pin(classifying), Box::pin(summarising));

        let problem =
            summarised.as_ref().err().or(classified.as_ref().err()).map(ToString::to_string);
        let mut summary = summarised.unwrap_or_default();
        // The examples are the centre's own, and the classifier's accuracy is known.
        if let Some(disposition) = classified.unwrap_or_default().pop() {
            summary.get_or_insert_default().suggested_disposition = disposition;
        }
        let summary = summary.map(|it| ContactSummary { created_at_ms: now_us() / 1_000, ..it });
        SuggestedSummary { summary, problem: problem.unwrap_or_default() }
    }
}

fn has_summaries(client: &Client) -> bool {
    centre(&client.tenant).is_some_and(|centre| centre.summaries)
}

fn offered_dispositions(client: &Client, queue: &Queue) -> Vec<String> {
    match centre(&client.tenant) {
        Some(centre) if queue.dispositions.is_empty() => centre.results.clone(),
        _ => queue.dispositions.clone(),
    }
}
