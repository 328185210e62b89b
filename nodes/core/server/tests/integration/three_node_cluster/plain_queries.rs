//! Tests that plain queries give the same answers while a worker of release 0.1.0 is connected.

use std::fmt::Debug;

use proto::v1::{
    DatabaseStatus, GetAgentReportRequest, GetCategoryReportRequest,
    GetUnmatchedSpeechReportRequest, ListAgentActivityRequest, ListForecastOverridesRequest,
    ListMissedRecordingsRequest, SetForecastOverrideRequest, TaskPriority, WorkerCapability,
    WorkerHello, WorkerMessage, forecasts_client::ForecastsClient, history_client::HistoryClient,
    transcripts_client::TranscriptsClient, worker_message, workers_client::WorkersClient,
};

use super::{
    agent_desktop_api::apply_and_sync,
    recordings::{CONFIG, TestWorker, record_two_calls},
    *,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tasks_of_the_previous_release_give_the_same_answers() {
    let cluster = ThreeNodeCluster::start().await;
    let worker = TestWorker::start(&cluster, &["master.key"]).await;
    apply_and_sync(&cluster, CONFIG, "applied").await;
    Box::pin(record_two_calls(&cluster)).await;

    let endpoint = format!("http://{}", cluster.nodes[0].endpoint);
    let node = Channel::from_shared(endpoint).expect("the URL is valid").connect_lazy();
    let exclusion = SetForecastOverrideRequest {
        queue: "support".into(),
        date: "yesterday".into(),
        excluded: true,
        ..Default::default()
    };
    let set = ForecastsClient::new(node.clone()).set_forecast_override(exclusion).await;
    set.expect("the day is excluded");
    let answers = Box::pin(ask_every_query(&node)).await;

    // This worker gets no tasks, because it cannot reach its database.
    let hello = WorkerHello {
        id: "released".into(),
        priority: TaskPriority::Background.into(),
        capabilities: vec![WorkerCapability::Database.into()],
        database: Some(DatabaseStatus { error: "it is down".into(), ..Default::default() }),
        ..Default::default()
    };
    let hello = WorkerMessage { kind: Some(worker_message::Kind::Hello(hello)) };
    let messages = tokio_stream::once(hello).chain(tokio_stream::pending());
    let _stream = WorkersClient::new(node.clone()).work(messages).await.expect("it is attached");

    assert_eq!(Box::pin(ask_every_query(&node)).await, answers);
    worker.stop().await;
}

/// Returns the answers as text, without the durations of the sessions, which still grow.
async fn ask_every_query(node: &Channel) -> Vec<String> {
    let mut history = HistoryClient::new(node.clone());
    let mut transcripts = TranscriptsClient::new(node.clone());
    let from = || "yesterday".to_owned();

    let request = ListMissedRecordingsRequest { page_size: 1, ..Default::default() };
    let first = history.list_missed_recordings(request.clone()).await;
    let first = first.expect("it succeeds").into_inner();
    let page_token = first.next_page_token.clone();
    let second =
        history.list_missed_recordings(ListMissedRecordingsRequest { page_token, ..request });
    let second = second.await.expect("it succeeds").into_inner();
    assert_eq!(
        [&*first.calls[0].agent, &second.calls[0].agent, &second.next_page_token],
        ["ben", "anna", ""]
    );

    let request = ListAgentActivityRequest { agent: "anna".into(), ..Default::default() };
    let activity = history.list_agent_activity(request).await.expect("it succeeds").into_inner();
    let activity: Vec<_> = activity.activities.into_iter().map(|it| (it.agent, it.kind)).collect();
    let request = GetAgentReportRequest { from: from(), ..Default::default() };
    let totals = history.get_agent_report(request).await.expect("it succeeds").into_inner();
    let totals: Vec<_> = totals.rows.into_iter().map(|it| (it.agent, it.sessions)).collect();
    assert_eq!((activity.len(), totals.len()), (1, 2));

    let request = GetCategoryReportRequest { from: from(), ..Default::default() };
    let categories = transcripts.get_category_report(request).await.expect("it succeeds");
    // Transcripts may still be arriving.
    let categories = categories.into_inner().total.is_some();
    let request = GetUnmatchedSpeechReportRequest { from: from(), ..Default::default() };
    let unmatched = transcripts.get_unmatched_speech_report(request).await.expect("it succeeds");

    let request = ListForecastOverridesRequest { queue: "support".into() };
    let overrides = ForecastsClient::new(node.clone()).list_forecast_overrides(request).await;
    let overrides = overrides.expect("it succeeds").into_inner().overrides;
    assert_eq!(overrides.len(), 1);

    let calls =
        [first.calls[0].call_id.clone(), first.next_page_token, second.calls[0].call_id.clone()];
    [&calls as &dyn Debug, &activity, &totals, &categories, unmatched.get_ref(), &overrides]
        .map(|answer| format!("{answer:?}"))
        .into()
}
