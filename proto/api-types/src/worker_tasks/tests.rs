//! Compares the table with the `.proto` files, which describe what released nodes and workers send.

use std::{collections::BTreeMap, fs, path::Path};

use super::*;
use crate::v1::{
    HistoryPagePosition, HistoryQueryResult, SearchContactsResponse, SmsOperation, SmsTask,
    history_query_result, sms_operation, task, task_result::Output,
};

/// The name and the output of each row of one oneof.
type Rows = &'static [(&'static str, &'static str)];

/// Each oneof of tasks, as its file, its message and its rows.
const ONEOFS: [(&str, &str, Rows); 14] = [
    ("worker", "Task", table::ROWS),
    ("assist_tasks", "AssistTask", assist::ROWS),
    ("campaign_tasks", "CampaignTask", campaigns::ROWS),
    ("conversation_tasks", "ConversationTask", conversations::ROWS),
    ("journal", "DatabaseTask", database::ROWS),
    ("erasure", "EraseHistoryTask", erasure::ROWS),
    ("history", "HistoryQueryTask", history::ROWS),
    ("planning_tasks", "PlanningTask", planning::ROWS),
    ("quality_tasks", "QualityTask", quality::ROWS),
    ("recording_tasks", "RecordingTask", recordings::ROWS),
    ("sms_tasks", "SmsOperation", sms::ROWS),
    ("transcript_tasks", "TranscriptionTask", transcription::ROWS),
    ("transcript_tasks", "TranscriptQueryTask", transcripts::ROWS),
    ("worker", "WebhookTask", webhooks::ROWS),
];

/// Gives `list_due` and `ListDue` the same spelling.
fn normalise(name: &str) -> String {
    name.replace('_', "").to_lowercase()
}

/// Returns each variant of a message's oneof with its comment.
fn variants(file: &str, message: &str) -> BTreeMap<String, String> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../cordboard/v1/{file}.proto"));
    let text = fs::read_to_string(path).expect("the file exists");
    let (_, body) = text.split_once(&format!("message {message} {{")).expect("the message exists");
    let lines = body.lines().map(str::trim).skip_while(|line| !line.starts_with("oneof "));

    let mut variants = BTreeMap::new();
    let mut comment = String::new();
    for line in lines.skip(1).take_while(|line| *line != "}") {
        if let Some(text) = line.strip_prefix("//") {
            comment.push_str(text);
        } else if let Some(name) = line.split(' ').nth(1) {
            variants.insert(normalise(name), std::mem::take(&mut comment));
        }
    }
    variants
}

#[test]
fn every_variant_is_declared() {
    for (file, message, rows) in ONEOFS {
        let mut declared: Vec<String> = rows.iter().map(|(name, _)| normalise(name)).collect();
        declared.sort();
        assert_eq!(declared, Vec::from_iter(variants(file, message).into_keys()), "{message}");
    }
}

#[test]
fn every_output_has_the_field_that_the_protocol_documents() {
    let mut compared = 0;
    for (file, message, rows) in ONEOFS {
        let variants = variants(file, message);
        for (name, output) in rows {
            let documented = variants[&normalise(name)].split_once("The result is `");
            let Some((field, _)) = documented.and_then(|(_, rest)| rest.split_once('`')) else {
                continue;
            };
            let mut words = output.split(|c: char| !c.is_alphanumeric() && c != '_');
            let is_declared = match *output {
                "()" => field == "done",
                whole if !whole.starts_with('(') => true,
                _ => words.any(|word| normalise(word) == normalise(field)),
            };
            assert!(is_declared, "{message}: {name} returns {output}, but `{field}` is documented");
            compared += 1;
        }
    }
    assert!(compared > 70, "only {compared} operations document their result");
}

#[test]
fn operation_is_sent_inside_its_context() {
    let operation = SmsOperation { tenant: "acme".into(), ..SmsOperation::default() };
    let context = SmsTask { operation: Some(operation.clone()), ..SmsTask::default() };
    let (task, properties) = sms::Get(7).with_context(context).into_parts();

    let operation = SmsOperation { kind: Some(sms_operation::Kind::Get(7)), ..operation };
    let expected = SmsTask { operation: Some(operation), ..SmsTask::default() };
    assert_eq!(task.kind, Some(task::Kind::Sms(Box::new(expected))));
    assert_eq!((properties.label, properties.is_repeatable), ("sms", false));
}

#[test]
fn plain_queries_keep_their_released_metric_labels() {
    for (method, label) in [
        ("History/ListAgentActivity", "history_query"),
        ("History/GetAgentReport", "history_query"),
        ("Transcripts/GetCategoryReport", "transcript_query"),
        ("Transcripts/GetUnmatchedSpeechReport", "transcript_query"),
        ("Forecasts/ListForecastOverrides", "planning"),
    ] {
        let query = crate::v1::PlainQuery { method: method.into(), request: Vec::new() };
        let task = history::Plain(query).with_context(crate::v1::HistoryQueryTask::default());
        assert_eq!(task.into_parts().1.label, label, "{method}");
    }
}

#[test]
fn output_of_several_fields_survives_both_directions() {
    let page = SearchContactsResponse::default();
    let next = Some(HistoryPagePosition { started_ms: 1, ..HistoryPagePosition::default() });
    let encoded = history::Search::encode((page.clone(), next.clone()));
    let reply = Some(history_query_result::Reply::Contacts(page.clone()));
    assert_eq!(encoded, HistoryQueryResult { reply, next: next.clone() });

    let result = QueryHistory::encode(Box::new(encoded));
    assert_eq!(history::Search::decode(result.clone()), Some((page, next)));
    assert_eq!(history::Report::decode(result), None);
}

#[test]
fn empty_output_is_done_on_the_wire() {
    let done = TaskResult { id: 0, output: Some(Output::Done(true)) };
    assert_eq!(Some(Encoded(PutObject::encode(())).into_output()), done.output);
    assert_eq!(Some(Encoded(GetObject::encode(None)).into_output()), done.output);
    assert_eq!(GetObject::decode(done.clone()), Some(None));
    assert_eq!(PutObject::decode(done), Some(()));
    assert_eq!(PutObject::decode(TaskResult::default()), None);
}

#[test]
fn budgets_are_listed_in_the_order_of_their_discriminants() {
    assert!(Budget::ALL.into_iter().enumerate().all(|(index, budget)| budget as usize == index));
}
