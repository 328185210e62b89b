use core_types::v1::{
    Action, Flow, FlowKey, FlowStep, Question, Queue, Speech, SpeechIntent, SpeechPart, SpokenAs,
    Target, action, flow_step, target,
};

use super::*;
use crate::{
    CallArrivalProcess, CallArrivalRates, CallerBehaviour, DidTraffic, DurationDistribution,
    SimulationPlan,
};

fn press(keys: &str) -> FlowTestInput {
    FlowTestInput { dtmf: keys.to_owned(), ..FlowTestInput::default() }
}

fn say(sentence: &str) -> FlowTestInput {
    FlowTestInput { say: sentence.to_owned(), ..FlowTestInput::default() }
}

#[test]
fn each_input_answers_its_own_question() {
    let step = |kind| FlowStep { kind: Some(kind), ..FlowStep::default() };
    let ask = |name: &str| {
        let parts = vec![SpeechPart { prompt: name.to_owned(), ..SpeechPart::default() }];
        let (prompt, keep) = (Some(Speech { parts }), name.to_owned());
        let question = Question { prompt, keep, digits_max: 6, ..Question::default() };
        step(flow_step::Kind::Ask(question))
    };
    let read_back = ["account", "pin"].map(|name| SpeechPart {
        spoken: SpokenAs::Digits.into(),
        value: name.to_owned(),
        ..SpeechPart::default()
    });
    let read_back = step(flow_step::Kind::Say(Speech { parts: read_back.into() }));
    let steps = vec![ask("account"), ask("pin"), read_back];
    let documents = vec![
        Document::Flow(Flow { name: "f".to_owned(), steps, ..Flow::default() }),
        Document::Number(Number { name: "1".into(), flow: "f".into(), ..Number::default() }),
    ];
    let call = IvrTestCall { number: "1".to_owned(), at: 1_000_000, ..IvrTestCall::default() };
    let inputs = [press("123"), press("45")].into();
    let trace = simulate_flow(documents, call, inputs).expect("the configuration is valid");
    let parts = vec!["=digits:123".into(), "=digits:45".into()];
    let heard = IvrTraceEvent::PromptsPlayed { parts, language: String::new() };
    assert!(trace.iter().any(|entry| entry.event == heard), "{trace:?}");
}

/// Returns a flow at the number 1 with the intents `billing` and `support`. Each intent, and the
/// fallback `reception`, leads to the queue of that name.
fn speech_menu() -> Vec<Document> {
    let go = |queue: &str| {
        let target = Target { kind: Some(target::Kind::Queue(queue.to_owned())) };
        Some(Action { kind: Some(action::Kind::Go(target)) })
    };
    let intent = |name: &str| SpeechIntent {
        name: name.to_owned(),
        phrases: vec![name.to_owned()],
        action: go(name),
        ..SpeechIntent::default()
    };
    let parts = vec![SpeechPart { prompt: "menu".to_owned(), ..SpeechPart::default() }];
    let question = Question {
        prompt: Some(Speech { parts }),
        intents: ["billing", "support"].map(intent).into(),
        otherwise: go("reception"),
        ..Question::default()
    };
    let steps = vec![FlowStep { kind: Some(flow_step::Kind::Ask(question)), ..Default::default() }];
    let queue =
        |name: &str| Document::Queue(Box::new(Queue { name: name.to_owned(), ..Queue::default() }));
    let mut documents = Vec::from(["billing", "support", "reception"].map(queue));
    documents.push(Document::Flow(Flow { name: "f".to_owned(), steps, ..Flow::default() }));
    documents.push(Document::Number(Number {
        name: "1".into(),
        flow: "f".into(),
        ..Number::default()
    }));
    documents
}

#[test]
fn sentences_and_keys_answer_a_speech_menu_and_its_confirmation() {
    let cases = [
        (vec![say("Billing, please.")], "billing"),
        (vec![say("billing or support"), say("yes")], "billing"),
        (vec![say("billing or support"), say("no"), press("1")], "support"),
        (vec![say("Thanks for watching!"), say("support")], "support"),
        (vec![say("I don't want billing")], "reception"),
        (vec![], "reception"),
    ];
    for (inputs, queue) in cases {
        let call = IvrTestCall { number: "1".to_owned(), at: 1_000_000, ..IvrTestCall::default() };
        let trace = simulate_flow(speech_menu(), call, inputs.into()).expect("the flow is valid");
        let last = trace.last().map(|entry| &entry.event);
        assert_eq!(last, Some(&IvrTraceEvent::Queued(queue.to_owned())), "{trace:?}");
    }
}

#[test]
fn key_that_ends_the_listening_does_not_replay_the_question() {
    let mut documents = speech_menu();
    for document in &mut documents {
        if let Document::Flow(flow) = document
            && let Some(flow_step::Kind::Ask(question)) = &mut flow.steps[0].kind
        {
            let action = Some(action::Kind::Jump("pause".to_owned()).into());
            question.keys.push(FlowKey {
                button: Vec::new(),
                key: "1".to_owned(),
                again: false,
                action,
            });
            let kind = Some(flow_step::Kind::WaitSeconds(1));
            flow.steps.push(FlowStep { label: "pause".to_owned(), kind, ..FlowStep::default() });
        }
    }
    let call = IvrTestCall { number: "1".to_owned(), at: 1_000_000, ..IvrTestCall::default() };
    let trace = simulate_flow(documents, call, [press("1")].into()).expect("the flow is valid");
    let is_prompt =
        |entry: &&IvrTraceEntry| matches!(entry.event, IvrTraceEvent::PromptsPlayed { .. });
    assert_eq!(trace.iter().filter(is_prompt).count(), 1, "{trace:?}");
}

#[test]
fn silent_callers_of_a_what_if_run_take_the_fallback_of_a_speech_menu() {
    let rates =
        CallArrivalRates { from: 1_000_000, interval_ms: 60_000, calls: vec![20.0], rounds: 1 };
    let patience = DurationDistribution::Exponential { mean_ms: 1_000_000_000_000 };
    let traffic = vec![DidTraffic {
        number: "1".to_owned(),
        arrivals: CallArrivalProcess::Poisson(rates),
        behaviour: CallerBehaviour { patience, ..CallerBehaviour::default() },
    }];
    let mut documents = speech_menu();
    for document in &mut documents {
        if let Document::Flow(flow) = document
            && let Some(flow_step::Kind::Ask(question)) = &mut flow.steps[0].kind
        {
            question.otherwise =
                Some(Action { kind: Some(action::Kind::HangUp(Default::default())) });
        }
    }
    let plan = SimulationPlan { traffic, ..SimulationPlan::default() };
    let mut durations_ms = Vec::new();
    let mut observe = |record: &acd::Record| {
        if let Some(acd::RecordKind::Call(call)) = &record.kind {
            durations_ms.push(call.ended_ms - call.steps[0].from_ms);
        }
    };
    let report =
        crate::what_if_analysis::run_with_observer(documents, plan, 1, 2_000_000, &mut observe);
    assert_eq!(report.expect("the flow is valid").total.unfinished, 0);
    assert!(
        durations_ms.len() > 5 && durations_ms.iter().all(|ms| *ms < 60_000),
        "{durations_ms:?}"
    );
}
