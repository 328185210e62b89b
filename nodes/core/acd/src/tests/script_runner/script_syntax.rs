//! Parses and formats the values in golden scripts: calls, legs, durations, causes, commands and
//! requests.

use std::collections::BTreeMap;

use core_types::v1::{
    AuditTask, CallVariable, Command, ExternalServiceRequest, FlowStep, HttpLookupOrder,
    LegFailover, MonitorMode, VoicemailEmailOrder, command::Kind, leg_failover::PendingInvite,
};
use core_types::{Fields, Form, Value};

use crate::tenant_views::describe_order;
use crate::{CallId, Document, EndCause, LegInstruction, Order};

/// Describes the data with which a gateway takes over a leg in a failover.
pub(super) fn describe_failover(takeover: &LegFailover) -> String {
    let dialog_state = match takeover.passport.as_slice() {
        [] => "nothing".to_owned(),
        bytes => String::from_utf8_lossy(bytes).into_owned(),
    };
    let want = takeover.rang.clone().map(|ringing| match ringing {
        PendingInvite::Ring(ring) => LegInstruction::Ring(ring),
        PendingInvite::Dial(dial) => LegInstruction::Dial(dial),
    });
    let ringing = match want {
        Some(_) => {
            format!(", take back: {}", describe_order(0, &Order { want, ..Order::default() }))
        }
        None => String::new(),
    };
    format!(" (from {} with {dialog_state}{ringing})", takeover.former_sip)
}

/// Describes an external request: an audit record, an e-mail, an external routing request or an HTTP
/// lookup.
pub(super) fn describe_request(request: &ExternalServiceRequest) -> String {
    let (number, call) = (request.ask, request.call);
    if let Some(digest) = &request.alert_email {
        let records = digest.lines.iter().filter_map(|line| line.record.as_ref());
        let events: Vec<_> =
            records.map(|it| format!("{}{} {}", it.queue, it.agent, it.event().word())).collect();
        return format!("alert e-mail {number} to {}: {}", digest.to, events.join(", "));
    }
    if let Some(AuditTask { method, subject, outcome, .. }) = &request.audit {
        return format!("audit {number}: {method}, {subject}, {outcome}");
    }
    if let Some(VoicemailEmailOrder {
        message,
        to,
        inbox: _,
        agent,
        left_ms,
        offset_seconds,
        zone,
        length_ms,
        language,
        sounds: audio_files,
        caller_name,
        call_language,
    }) = &request.mail
    {
        let (of, length) = ([request.queue.as_str(), agent].concat(), seconds(*length_ms));
        let caller = format!("{caller_name} {}", request.caller);
        let caller = caller.trim_start();
        let language = match call_language.as_str() {
            "" => language.clone(),
            spoken => format!("{language} (spoken in {spoken})"),
        };
        return format!(
            "mail {number} with message {message} to {to}: for {of} from {caller} at {left_ms}{offset_seconds:+} {zone}, {length}, \
             {language}: {}",
            audio_files.join(" ")
        );
    }
    let Some(HttpLookupOrder { look_up: Some(look_up), kept: variables }) = &request.look_up else {
        let candidates: Vec<&str> =
            request.candidates.iter().map(|candidate| candidate.agent.as_str()).collect();
        return format!(
            "ask {number} for c{call} at {}: {}",
            request.endpoint,
            candidates.join(", ")
        );
    };
    let variables: String = variables
        .iter()
        .map(|variables| format!(", {} {}", variables.name, variables.value))
        .collect();
    let within = seconds(request.deadline_ms.into());
    format!(
        "look up {number} for c{call} at {} within {within}: caller {}, number {}{variables}",
        look_up.url, request.caller, request.number
    )
}

pub(super) fn flow_variable(name: &str, value: &str) -> CallVariable {
    CallVariable { name: name.to_owned(), value: value.to_owned() }
}

/// Describes the voice bot parameters in an instruction for a gateway.
pub(super) fn describe_bot_parameters(order: &Order) -> String {
    let bot = order.want.as_ref().and_then(|want| want.audio_sources()?.robot);
    let parameter = bot.map(|bot| bot.parameters).unwrap_or_default();
    parameter
        .iter()
        .filter(|parameter| !parameter.value.is_empty())
        .map(|parameter| format!(" {}={}", parameter.name, parameter.value))
        .collect()
}

pub(super) fn split_settings<'a>(words: &[&'a str]) -> (Vec<&'a str>, BTreeMap<&'a str, &'a str>) {
    let (settings, words): (Vec<&str>, Vec<&str>) =
        words.iter().partition(|word| word.contains('=') && !word.starts_with("sip:"));
    (words, settings.into_iter().filter_map(|setting| setting.split_once('=')).collect())
}

pub(super) fn parse_call(word: &str) -> CallId {
    word.trim_start_matches('c').parse().expect("the call has the form c1")
}

pub(super) fn parse_leg(word: &str) -> (CallId, u32) {
    let (call, leg) = word.split_once('.').expect("the leg has the form c1.2");
    (parse_call(call), leg.parse().expect("the leg number is an integer"))
}

pub(super) fn parse_cause(word: &str) -> i32 {
    EndCause::WORDS.iter().find(|known| known.word == word).expect("the end cause is known").value
}

pub(super) fn parse_monitor_mode(word: &str) -> i32 {
    MonitorMode::WORDS.iter().find(|known| known.word == word).expect("the mode is known").value
}

pub(super) fn milliseconds(word: &str) -> u64 {
    match word.strip_suffix("ms") {
        Some(ms) => ms.parse().expect("the time is a number of milliseconds"),
        None => {
            word.trim_end_matches('s').parse::<u64>().expect("the duration is a number of seconds")
                * 1000
        }
    }
}

pub(super) fn seconds(ms: u64) -> String {
    if ms.is_multiple_of(1000) { format!("{}s", ms / 1000) } else { format!("{ms}ms") }
}
/// Builds any command from its name and fields in `shard.proto`.
pub(super) fn build_command(name: &str, settings: &BTreeMap<&str, &str>) -> Kind {
    let mut command = Command::default();
    let at = command
        .fields()
        .iter()
        .position(|field| field.name == name)
        .expect("the command is defined in shard.proto");
    fill(
        command.make(at).expect("the command is a protobuf message"),
        settings.iter().map(|(name, value)| (*name, *value)),
    );
    command.kind.expect("the command kind was just set")
}

/// Builds any configuration document from its kind (a field name of the protobuf `Document`), its
/// name and its settings.
pub(super) fn build_document(kind: &str, name: &str, settings: &BTreeMap<&str, &str>) -> Document {
    let mut document = core_types::v1::Document::default();
    let at = document
        .fields()
        .iter()
        .position(|field| field.name == kind)
        .expect("the document kind is defined in document.proto");
    let inner = document.make(at).expect("the document is a protobuf message");
    fill(inner, settings.iter().map(|(name, value)| (*name, *value)).chain([("name", name)]));
    document.kind.expect("the document kind was just set")
}

pub(super) fn build_step(settings: &BTreeMap<&str, &str>) -> FlowStep {
    let mut step = FlowStep::default();
    fill(&mut step, settings.iter().map(|(name, value)| (*name, *value)));
    step
}

/// Splits text at a separator, except inside parentheses.
fn split_top_level(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut depth = 0;
    text.split(move |character: char| {
        depth += i32::from(character == '(') - i32::from(character == ')');
        character == separator && depth == 0
    })
}

/// Fills a message from settings. Nested messages use parentheses, as in
/// `action=(go:(queue:sales))`, and repeated ones use semicolons, as in
/// `dates=month:12,day:24;month:12,day:25`.
fn fill<'a>(message: &mut dyn Fields, settings: impl Iterator<Item = (&'a str, &'a str)>) {
    for (name, value) in settings {
        let number = || value.trim_start_matches('c').parse().expect("the field value is a number");
        match message.get_by_name(name) {
            Value::Number(_) | Value::Numbers(_) => {
                message.set_by_name(name, Value::Number(number()))
            }
            Value::Enum(_) => {
                let field = message.fields().iter().find(|field| field.name == name);
                let word = field.and_then(|field| field.words.iter().find(|it| it.word == value));
                let number = word.map(|it| it.value).or_else(|| value.parse().ok());
                message.set_by_name(name, Value::Enum(number.expect("the enum value exists")));
            }
            Value::Bool(_) => message.set_by_name(name, Value::Bool(value == "true")),
            Value::Text(_) | Value::Texts(_) => {
                value.split(',').for_each(|text| message.set_by_name(name, Value::Text(text)))
            }
            Value::Many(_) => {
                let value = value
                    .strip_prefix('(')
                    .and_then(|value| value.strip_suffix(')'))
                    .unwrap_or(value);
                let at = message
                    .fields()
                    .iter()
                    .position(|field| field.name == name)
                    .expect("the field exists");
                for one in split_top_level(value, ';') {
                    let settings: Vec<_> = split_top_level(one, ',')
                        .filter_map(|field| field.split_once(':'))
                        .collect();
                    fill(
                        message.make(at).expect("the field is a protobuf message"),
                        settings.into_iter(),
                    );
                }
            }
            Value::Nothing => {
                let at = message.fields().iter().position(|field| field.name == name);
                let at = at.unwrap_or_else(|| panic!("there is no field {name}"));
                match value.strip_prefix('(').and_then(|value| value.strip_suffix(')')) {
                    Some(value) => {
                        let settings: Vec<_> = split_top_level(value, ',')
                            .filter_map(|field| field.split_once(':'))
                            .collect();
                        fill(
                            message.make(at).expect("the field is a protobuf message"),
                            settings.into_iter(),
                        );
                    }
                    // The wait step of a flow is a number, but does not declare its form.
                    None if name == "wait_seconds"
                        || matches!(message.fields()[at].form, Form::Number(_)) =>
                    {
                        message.set(at, Value::Number(number()))
                    }
                    // An enum in a oneof is given by its name, as in `act:(recording:start)`.
                    None if !message.fields()[at].words.is_empty() => {
                        let word = message.fields()[at].words.iter().find(|it| it.word == value);
                        message.set(at, Value::Enum(word.expect("the enum value exists").value));
                    }
                    None if ["do_not_call", "return_to_flow"].contains(&name) => {
                        message.set(at, Value::Bool(true))
                    }
                    None => message.set(at, Value::Text(value)),
                }
            }
            other => panic!("scripts cannot set the field {name}: {other:?}"),
        }
    }
}

/// Parses the variables from SIP headers, such as `account:4711,result:paid`.
pub(super) fn header_variables(text: &str) -> Vec<core_types::v1::CallVariable> {
    let pairs = text.split(',').filter_map(|pair| pair.split_once(':'));
    pairs
        .map(|(name, value)| core_types::v1::CallVariable {
            name: name.into(),
            value: value.into(),
        })
        .collect()
}
