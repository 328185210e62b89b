//! Tests of the route table and of the conversions between HTTP and protobuf.

use std::collections::BTreeSet;

use api_types::rpc_policies;
use prost::Message;
use proto::v1::{
    ActOnCallRequest, AgentInfo, CallControl, CallDetail, CallInfo, CallOutcome, CallRecord,
    CallSegment, CallVariable, ChangeVoicemailRequest, Counts, DocumentList, GetDocumentsRequest,
    IntervalRecord, QueueInfo, QueueList, SearchContactsRequest, SendSmsRequest, StatsReply,
    StatsRequest, VoicemailInfo, VoicemailList, VoicemailState, act_on_call_request::Action,
    target,
};
use serde_json::{Value, json};

use super::{fields::Format, paging::PageRequest, routes::List, *};
use crate::conversation_requests::BodyLimit;

const CALL: &str = "00ab000000000001";

pub(super) fn api() -> &'static RestApi {
    RestApi::get().expect("the routes in the .proto files are valid")
}

/// Reads a request such as `GET /queues` with a JSON body, as far as the desk does before the RPC.
async fn read(line: &str, body: &str) -> Result<(&'static Route, HttpInput), ApiError> {
    let (method, uri) = line.split_once(' ').expect("the line has a method and a path");
    let request = Request::builder().method(method).uri(uri).header(header::CONTENT_TYPE, JSON);
    let request = request.body(Body::from(body.to_owned())).expect("the request is valid");
    let (parts, body) = request.into_parts();
    let route = routes::find(&api().routes, &parts.method, parts.uri.path())?;
    let path = route.path_values(parts.uri.path())?;
    Ok((route, HttpInput::read(route, path, parts, body, &BodyLimit::USUAL).await?))
}

pub(super) async fn build(line: &str, body: &str) -> Result<DynamicMessage, ApiError> {
    let (route, input) = read(line, body).await?;
    if route.is_paged_by_desk() {
        PageRequest::new(route, &input)?;
    }
    request_values::build(&api().fields, route, &input)
}

async fn rpc_request<T: Message + Default>(line: &str, body: &str) -> T {
    let request = build(line, body).await.expect("the request is accepted");
    request.transcode_to().expect("the request has the RPC's type")
}

fn to_json(name: &str, message: &impl Message) -> Value {
    let descriptor = api().pool.get_message_by_name(&format!("cordboard.v1.{name}"));
    let mut dynamic = DynamicMessage::new(descriptor.expect("the message exists"));
    dynamic.transcode_from(message).expect("the message has this type");
    response_json::message(&api().fields, &dynamic)
}

fn list_of(route: &Route) -> &List {
    let Shape::List(list) = &route.shape else { panic!("{} is not a list", route.id) };
    list
}

async fn page(line: &str, reply: &impl Message) -> Value {
    let (route, input) = read(line, "").await.expect("the request is accepted");
    let page = PageRequest::new(route, &input).expect("the page is valid");
    let reply = reply.encode_to_vec().into();
    let page = lists::json_page(api(), route, list_of(route), Some(&page), reply);
    page.expect("the reply is valid").0
}

fn queues(names: &[&str]) -> QueueList {
    let queue = |name: &&str| QueueInfo { name: (*name).to_owned(), ..QueueInfo::default() };
    QueueList { queues: names.iter().map(queue).collect() }
}

pub(super) fn column<'a>(items: &'a Value, name: &str) -> Vec<&'a str> {
    let items = items.as_array().expect("the value is a list");
    items.iter().filter_map(|item| item[name].as_str()).collect()
}

fn assert_unique<'a>(owner: &str, names: impl Iterator<Item = &'a str>) {
    let mut seen = BTreeSet::new();
    for name in names {
        assert!(seen.insert(name), "{owner} has two of {name}; rename one with rest_field");
    }
}

#[test]
fn routes_are_unambiguous_and_open_to_users() {
    let routes = &api().routes;
    assert_unique("the API", routes.iter().map(|route| route.id.as_str()));
    let mut messages = Vec::new();
    for route in routes {
        let rivals = routes.iter().filter(|other| other.matches(&route.template));
        assert_unique(&route.template, rivals.map(|other| other.method.as_str()));
        assert_unique(&route.id, route.inputs.iter().map(routes::Input::name));
        assert_unique(&route.id, route.query_names().into_iter());
        let policy = rpc_policies::find(route.grpc_path.path()).expect("every RPC has a policy");
        let is_for_users = policy.roles.contains(&rpc_policies::Role::Admin);
        assert!(is_for_users && !policy.certificate_only, "{}", route.id);
        let is_audited = !matches!(policy.audit, rpc_policies::Audit::None);
        // A message or a summary is its own record, because it names its author.
        let is_message = ["MessageReceipt", "SuggestedSummary", "ContactSummary"]
            .contains(&route.rpc.output().name());
        assert_eq!(
            is_audited || is_message,
            route.method != Method::GET,
            "only GET is safe: {}",
            route.id
        );
        assert_eq!(route.rpc.is_server_streaming(), matches!(route.shape, Shape::Audio));
        messages.extend((!route.is_documents()).then(|| route.rpc.output()));
    }
    let mut checked = BTreeSet::new();
    while let Some(message) = messages.pop() {
        if checked.insert(message.full_name().to_owned()) {
            let properties = api().fields.properties(&message);
            assert_unique(message.name(), properties.iter().map(fields::Property::name));
            for field in api().fields.of(&message) {
                if let Format::Object(inner) = &field.format {
                    messages.push(inner.clone());
                }
            }
        }
    }
}

#[tokio::test]
async fn unescaped_plus_signs_survive_in_numbers_and_times() {
    for (written, expected) in [
        ("+4930123", "+4930123"),
        ("%2B49+30+123", "+49 30 123"),
        ("+49%2030+123", "+49 30 123"),
        ("030+123", "030 123"),
    ] {
        let search: SearchContactsRequest =
            rpc_request(&format!("GET /contacts?caller={written}"), "").await;
        assert_eq!(search.caller, expected);
    }
    let line = "GET /contacts?from=2026-01-31T10:00:00+01:00&disposition=not+interested";
    let search: SearchContactsRequest = rpc_request(line, "").await;
    assert_eq!([search.from, search.disposition], ["2026-01-31T10:00:00+01:00", "not interested"]);
    let line = "GET /statistics/teams?from=1970-01-01T00:00:00Z&until=2026-01-31T10:00:00.5+01:00";
    let stats: StatsRequest = rpc_request(line, "").await;
    assert_eq!((&*stats.subject, stats.from_ms, stats.until_ms), ("team", 1, 1_769_850_000_500));
    assert_eq!([stats.from, stats.until], ["", ""]);
    let stats: StatsRequest = rpc_request("GET /statistics/teams?from=2026-01-31T09:00", "").await;
    assert_eq!((&*stats.from, stats.from_ms), ("2026-01-31T09:00", 1_769_850_000_000));
}

#[tokio::test]
async fn path_body_and_presets_fill_nested_requests() {
    let hold: ActOnCallRequest =
        rpc_request(&format!("POST /calls/{CALL}/hold"), r#"{"agent": "anna"}"#).await;
    let Some(Action::Control(hold)) = hold.action else { panic!("{hold:?}") };
    assert_eq!((hold.call, hold.control()), (0x00ab_0000_0000_0001, CallControl::Hold));
    let body = r#"{"agent": "anna", "target": {"queue": "sales", "agent": null}}"#;
    let transfer: ActOnCallRequest =
        rpc_request(&format!("POST /calls/{CALL}/transfer"), body).await;
    let Some(Action::Transfer(transfer)) = transfer.action else { panic!("{transfer:?}") };
    assert_eq!(transfer.target, Some(target::Kind::Queue("sales".into()).into()));
    let line = "PATCH /voicemails/18446744073709551615";
    let change: ChangeVoicemailRequest = rpc_request(line, r#"{"state": "called-back"}"#).await;
    let change = change.change.unwrap_or_default();
    assert_eq!((change.message, change.state()), (u64::MAX, VoicemailState::CalledBack));
}

#[tokio::test]
async fn bad_input_is_refused_with_its_cause() {
    let transfer = format!("POST /calls/{CALL}/transfer");
    let cases = [
        ("GET /contacts?calller=1", "", "unknown query parameter \"calller\" (allowed: caller, "),
        ("GET /contacts?caller=", "", "caller is empty"),
        ("GET /contacts?caller=1&caller=2", "", "caller is given more than once"),
        ("GET /contacts?caller=%ff", "", "the URL must be percent-encoded UTF-8"),
        ("GET /contacts?page_size=-1", "", "page_size must be an integer"),
        ("GET /contacts?format=xml", "", "format must be json or csv"),
        ("GET /queues?page_size=many", "", "page_size must be an integer"),
        ("GET /queues?page_token=YWJj", "", "page_token must be the next_page_token"),
        ("GET /statistics/queues?from=1769850000", "", "from must be a day (2026-05-04"),
        ("GET /statistics/queues?intervals=yes", "", "intervals must be true or false"),
        ("GET /calls/+0ab000000000001", "", "call_id must be 16 hexadecimal digits"),
        ("DELETE /config/queues/a", r#"{"dry_run": true}"#, "a DELETE request has no body"),
        ("POST /erasures?dry_run=true", "{}", "dry_run belongs in the JSON body"),
        ("POST /erasures", r#"{"number": 4930123}"#, "number must be a string"),
        ("POST /erasures", r#"{"number": "1", "dry_run": "no"}"#, "dry_run must be true or false"),
        ("POST /erasures", "{", "the body is not valid JSON"),
        ("POST /erasures", "[]", "the body must be a JSON object"),
        (
            "POST /campaigns/a/contacts",
            r#"{"contacts": [{"data": {"age": 7}}]}"#,
            "contacts.data must be an object of strings",
        ),
        ("POST /queues/a/close", "", "until is required"),
        ("POST /tokens", r#"{"by": "boss"}"#, "the body has the unknown field \"by\""),
        ("PATCH /voicemails/1", r#"{"state": "read"}"#, "state must be one of new, taken, "),
        (
            transfer.as_str(),
            r#"{"agent": "a", "target": {"qeue": "b"}}"#,
            "target has the unknown field",
        ),
        (
            transfer.as_str(),
            r#"{"agent": "a", "target": {"agent": "b", "queue": "c"}}"#,
            "target.queue cannot be combined with agent",
        ),
    ];
    for (line, body, expected) in cases {
        let error = build(line, body).await.expect_err(line);
        assert_eq!(error.status, StatusCode::BAD_REQUEST, "{line}");
        assert!(error.message.starts_with(expected), "{line}: {}", error.message);
    }
    let every_voicemail = build("GET /voicemails/0", "").await.expect_err("0 is not an ID");
    assert_eq!(every_voicemail.status, StatusCode::NOT_FOUND);
}

#[test]
fn responses_have_standard_names_formats_and_defaults() {
    let record = CallRecord {
        call: 0x00ab_0000_0000_0001,
        offered_ms: 1_769_850_000_000,
        ended_ms: u64::MAX,
        outcome: CallOutcome::Abandoned.into(),
        ..CallRecord::default()
    };
    let info = Some(CallInfo { call: CALL.into(), ..CallInfo::default() });
    let detail = CallDetail { info, record: Some(record), ..CallDetail::default() };
    let json = to_json("CallDetail", &detail);
    let expected = [
        ("/call_id", json!(CALL)),
        ("/tenant", json!("main")),
        ("/caller_e164", json!("")),
        ("/waited_ms", json!(0)),
        ("/callback", json!(false)),
        ("/variables", json!([])),
        ("/record/call_id", json!(CALL)),
        ("/record/started_at", json!("2026-01-31T09:00:00.000Z")),
        ("/record/answered_at", Value::Null),
        ("/record/outcome", json!("abandoned")),
        ("/record/direction", Value::Null),
    ];
    for (pointer, value) in expected {
        assert_eq!(json.pointer(pointer), Some(&value), "{pointer}");
    }
    assert!(json["record"]["ended_at"].as_str().is_some_and(|time| time.starts_with("9999-")));
    assert_eq!(to_json("CallDetail", &CallDetail::default()).get("record"), Some(&Value::Null));
    let voicemail =
        to_json("MessageInfo", &VoicemailInfo { id: u64::MAX, ..VoicemailInfo::default() });
    assert_eq!(voicemail["id"], "18446744073709551615");
}

#[test]
fn deprecated_fields_stay_beside_their_replacements() {
    let kept = vec![CallVariable { name: "ticket".into(), value: "T-9".into() }];
    let segments = vec![CallSegment { from_ms: 1_000, until_ms: 2_000, ..CallSegment::default() }];
    let record = Some(CallRecord { kept: kept.clone(), segments, ..CallRecord::default() });
    let call = to_json("CallDetail", &CallDetail { record, kept, ..CallDetail::default() });
    for object in [&call, &call["record"]] {
        assert_eq!(object["variables"], json!([{ "name": "ticket", "value": "T-9" }]));
        assert_eq!(object["variables_by_name"], json!({ "ticket": "T-9" }));
    }
    let segment = &call["record"]["segments"][0];
    assert_eq!([&segment["from"], &segment["started_at"]], ["1970-01-01T00:00:01.000Z"; 2]);
    assert_eq!([&segment["until"], &segment["ended_at"]], ["1970-01-01T00:00:02.000Z"; 2]);

    let agent = AgentInfo { state_ms: vec![1, 2, 3, 4, 5, 6, 7, 8], ..AgentInfo::default() };
    let agent = to_json("AgentInfo", &agent);
    assert_eq!(agent["state_ms"], json!([1, 2, 3, 4, 5, 6, 7, 8]));
    let durations = ["not_ready_ms", "wrap_up_ms", "other_ms"];
    assert_eq!(json!(durations.map(|name| &agent["state_durations"][name])), json!([2, 8, 0]));

    let row = api().pool.get_message_by_name("cordboard.v1.IntervalRecord");
    let columns = api().fields.properties(&row.expect("the message exists"));
    assert_eq!(columns.last().map(fields::Property::name), Some("state_durations"));
}

#[tokio::test]
async fn sms_variables_are_an_object_or_the_released_list() {
    for variables in [r#"{"name": "Maria"}"#, r#"[{"name": "name", "value": "Maria"}]"#] {
        let body = format!(r#"{{"to": "+4930123", "variables": {variables}}}"#);
        let sms: SendSmsRequest = rpc_request("POST /sms/messages", &body).await;
        assert_eq!(sms.variables, [CallVariable { name: "name".into(), value: "Maria".into() }]);
    }
    let number = build("POST /sms/messages", r#"{"to": "1", "variables": {"a": 1}}"#).await;
    let error = number.expect_err("a variable is text");
    assert_eq!(error.message, "variables must be an object of strings");
}

#[tokio::test]
async fn statistics_include_the_service_level() {
    let counts = Counts { offered: 25, answered: 20, within_threshold: 18, ..Counts::default() };
    let row = IntervalRecord { counts: Some(counts), ..IntervalRecord::default() };
    let reply = StatsReply { rows: vec![row], ..StatsReply::default() };
    let row = page("GET /statistics/queues", &reply).await["rows"][0].take();
    assert_eq!([&row["offered"], &row["service_level"]], [&json!(25), &json!(0.72)]);
    assert_eq!(row.get("csat"), Some(&Value::Null));
}

#[tokio::test]
async fn paging_neither_skips_nor_repeats_when_the_list_changes() {
    let first = page("GET /queues?page_size=2", &queues(&["d", "b", "a", "c"])).await;
    assert_eq!(column(&first["queues"], "name"), ["a", "b"]);
    let token = first["next_page_token"].as_str().expect("the token is text");
    let line = format!("GET /queues?page_size=2&page_token={token}");
    let second = page(&line, &queues(&["d", "c"])).await;
    assert_eq!(column(&second["queues"], "name"), ["c", "d"]);
    assert_eq!(second["next_page_token"], "");
    let other_list = build(&format!("GET /agents?page_token={token}"), "").await;
    assert!(other_list.is_err());

    let voicemail = |id, left_ms| VoicemailInfo { id, left_ms, ..VoicemailInfo::default() };
    let list =
        VoicemailList { messages: vec![voicemail(1, 9), voicemail(2, 100), voicemail(3, 20)] };
    assert_eq!(column(&page("GET /voicemails", &list).await["voicemails"], "id"), ["2", "3", "1"]);
}

#[tokio::test]
async fn csv_has_every_row_and_keeps_text_as_text() {
    let names: Vec<String> = (0..=paging::PAGE_SIZE_DEFAULT).map(|n| format!("q{n}")).collect();
    let mut list = queues(&names.iter().map(String::as_str).collect::<Vec<_>>());
    list.queues[0].title = "=1+1, \"two\"".into();
    let (route, input) = read("GET /queues?format=csv", "").await.expect("the request is accepted");
    let page = PageRequest::new(route, &input).expect("the page is valid");
    let csv =
        lists::csv_page(api(), route, list_of(route), Some(&page), list.encode_to_vec().into());
    let csv = csv.expect("the reply is valid");
    assert_eq!((csv.rows.len(), &*csv.next_page_token), (names.len(), ""));
    assert!(csv.header_line().starts_with("name,waiting,"));
    assert!(csv.lines().starts_with("q0,0,") && csv.lines().contains(r#","'=1+1, ""two""","#));
}

#[tokio::test]
async fn put_takes_the_kind_and_the_name_from_the_path() {
    let selection = GetDocumentsRequest { kind: "Queue".into(), name: "a\"b".into() };
    let cases = [
        (" {}", Some(r#" {"kind": "Queue", "name": "a\"b"}"#)),
        (r#"{"z": {}, "kind": "Queue"}"#, Some(r#"{"name": "a\"b", "z": {}, "kind": "Queue"}"#)),
        (r#"{"kind": "Agent"}"#, None),
        (r#"{"name": "other"}"#, None),
        ("{}\n---\nkind: Agent\nname: second", None),
        ("[{}]", None),
    ];
    for (body, expected) in cases {
        let (_, input) = read("PUT /config/queues/a", body).await.expect("the request is read");
        assert_eq!(documents::single_document(&input, &selection).ok().as_deref(), expected);
    }
}

#[test]
fn documents_with_settings_of_a_later_release_are_not_shown_incompletely() {
    let mut reply = DocumentList { version: 7, ..DocumentList::default() }.encode_to_vec();
    assert!(documents::decode_completely(reply.clone().into()).is_ok());
    // A document that has only the unknown field 2047.
    reply.extend([0x1a, 3, 0xf8, 0x7f, 1]);
    let error = documents::decode_completely(reply.into()).expect_err("a field is unknown");
    assert_eq!(error.status, StatusCode::SERVICE_UNAVAILABLE);
}

#[tokio::test]
async fn documents_are_searched_sorted_and_skipped() {
    let agent = |(name, team): (&str, &str)| {
        let (name, team, ha1_md5) = (name.into(), team.into(), [0xfa, 0xde].repeat(8));
        let agent = proto::v1::Agent { name, team, ha1_md5, ..proto::v1::Agent::default() };
        let kind = Some(proto::v1::document::Kind::Agent(agent));
        proto::v1::Document { kind, ..proto::v1::Document::default() }
    };
    let agents = [("cleo", "Day"), ("anna", "night"), ("ben", "day"), ("dan", "läte")].map(agent);
    let select = async |query: &str| {
        let (route, input) = read(&format!("GET /config/agents?{query}"), "").await?;
        let search = document_search::DocumentSearch::new(&input)?;
        let (page, token, total) =
            search.select(agents.to_vec(), &PageRequest::new(route, &input)?);
        let names: Vec<_> =
            page.iter().filter_map(|it| Some(config::DocumentKind::of(it)?.1)).collect();
        let more = if token.is_empty() { "" } else { "..." };
        Ok::<_, ApiError>(format!("{}{more} of {total}", names.join(" ")))
    };

    for (query, expected) in [
        ("search=DAY", "ben cleo of 2"),
        ("search=LATE", "dan of 1"),
        ("search=n%C3%ADght", "anna of 1"),
        ("search=day+cl", "cleo of 1"),
        ("search=day&page_size=1", "ben... of 2"),
        ("search=fade", " of 0"),
        ("search=agent", " of 0"),
        ("skip=1&page_size=2", "ben cleo of 4"),
        ("order_by=-team&page_size=2", "anna dan of 4"),
        ("order_by=team&skip=9", " of 4"),
    ] {
        assert_eq!(select(query).await.ok().as_deref(), Some(expected), "{query}");
    }
    for query in ["skip=-1", "skip=1&page_token=x"] {
        assert!(select(query).await.is_err(), "{query}");
    }
}
