//! Asks the cluster what a call would make of typed sentences.

use std::time::Duration;

use proto::v1::{
    IntentExplanation, IntentScore, MatchReason, MatchSentencesRequest, MeaningStatus,
    SentenceMatch, flows_client::FlowsClient,
};
use simulator::what_if_analysis::match_by_phrases;
use tokio::time::{Instant, sleep};

use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, json_output::impl_to_json,
};

/// How long a worker may take to fetch the embeddings of a new menu.
const LOADING_TIMEOUT: Duration = Duration::from_secs(150);
const LOADING_POLL_INTERVAL: Duration = Duration::from_millis(250);

impl_to_json! { IntentScore => intent: Nullable, score, closest_phrase }

impl_to_json! { IntentExplanation as it =>
    meaning = meaning_name(it.meaning()), meaning_error: Nullable,
    reason = reason_name(it.reason()), scores, out_of_scope, confirm_threshold, route_threshold,
    route_margin,
}

/// Returns a result for each sentence. If the node refuses the request, for example because it runs
/// an earlier release, the phrases are matched here, and the results say so.
pub(super) async fn match_sentences(
    what: &str,
    request: &MatchSentencesRequest,
    cluster: &mut ClusterConnection,
) -> Result<Vec<SentenceMatch>, CliError> {
    let deadline = Instant::now() + LOADING_TIMEOUT;
    loop {
        let response =
            cluster.send_long_running(what, request.clone(), FlowsClient::match_sentences);
        let matches = match response.await {
            Ok(response) => response.matches,
            Err(CliError::Refused { why, .. }) => {
                match_by_phrases(request, MeaningStatus::Failed, &why).matches
            }
            Err(error) => return Err(error),
        };
        let mut explanations = matches.iter().flat_map(|it| &it.explanation);
        let is_loading = explanations.any(|it| it.meaning() == MeaningStatus::Loading);
        if !is_loading || Instant::now() >= deadline {
            return Ok(matches);
        }
        sleep(LOADING_POLL_INTERVAL).await;
    }
}

/// Returns why a sentence was matched only by phrases, or `None` if its meaning was compared.
pub(super) fn missing_meaning(explanation: &IntentExplanation) -> Option<String> {
    match explanation.meaning() {
        MeaningStatus::Used => None,
        MeaningStatus::NotConfigured => Some(
            "matching by meaning is off, so only the phrases were matched, as in calls; to turn it \
             on, start the workers with --stt-embeddings-url"
                .to_owned(),
        ),
        MeaningStatus::UnsupportedLanguage => Some(format!(
            "only the phrases were matched, as in calls, because {}; to match by meaning, give the \
             embeddings service a multilingual model",
            explanation.meaning_error
        )),
        MeaningStatus::Failed | MeaningStatus::Loading | MeaningStatus::Unspecified => Some(format!(
            "matching by meaning was not available, so calls may get other results: {}",
            explanation.meaning_error
        )),
    }
}

/// Returns the best scores, such as `billing 72, support 31`.
pub(super) fn format_scores(explanation: &IntentExplanation) -> String {
    let intents = explanation.scores.iter().map(|it| format!("{} {}", it.intent, it.score));
    let out_of_scope =
        explanation.out_of_scope.iter().map(|it| format!("out of scope {}", it.score));
    intents.chain(out_of_scope).collect::<Vec<_>>().join(", ")
}

pub(super) const fn meaning_name(status: MeaningStatus) -> &'static str {
    match status {
        MeaningStatus::Used => "used",
        MeaningStatus::NotConfigured => "not-configured",
        MeaningStatus::Loading => "loading",
        MeaningStatus::UnsupportedLanguage => "unsupported-language",
        MeaningStatus::Failed | MeaningStatus::Unspecified => "failed",
    }
}

pub(super) const fn reason_name(reason: MatchReason) -> &'static str {
    match reason {
        MatchReason::HighScore => "high-score",
        MatchReason::Phrase => "phrase",
        MatchReason::LowScore => "low-score",
        MatchReason::Ambiguous => "ambiguous",
        MatchReason::Negated => "negated",
        MatchReason::OutOfScope => "out-of-scope",
        MatchReason::NoIntent | MatchReason::Unspecified => "no-intent",
    }
}
