//! Generates the simulated IVR flows: entry menus, an in-queue flow and a post-call survey.
//! Simulated callers recognise a menu by its prompt name.

use fastrand::Rng;
use proto::v1::{
    Action, Announcement, AnnouncementKind, Condition, Document, Flow, FlowKey, FlowStep, HangUp,
    Mailbox, Number, Question, Speech, SpeechPart, SpokenAs, Target, VariableCondition,
    action::Kind as ActionKind, document::Kind, flow_step::Kind as StepKind,
    target::Kind as TargetKind,
};

/// Number of simulated phone numbers that route to an IVR flow.
pub(super) const MENUS: usize = 3;
/// The name of the IVR flow that runs while a caller waits in a queue.
const IN_QUEUE_FLOW: &str = "comfort";
const SURVEY: &str = "survey";

/// The index, among the simulated IVR menus, of the one that asks for a card number.
pub(crate) const CARD_MENU: usize = 2;
pub(crate) const CARD_PROMPT: &str = "card";
pub(crate) const CARD_IS: &str = "card-is";
/// The card number that every caller enters.
pub(crate) const CARD: &str = "481516";

/// Returns the phone number that routes to the IVR menu with this index.
pub(crate) fn number(index: usize) -> String {
    format!("600{index}")
}

/// Adds IVR flows, and phone numbers that route to them, to `documents`. It also assigns in-queue
/// and post-call flows to queues. `queues` and `agents` are the names that the flows may route
/// calls to.
pub(super) fn add(
    rng: &mut Rng,
    documents: &mut Vec<Document>,
    queues: &[String],
    agents: &[String],
) {
    for document in documents.iter_mut() {
        if let Some(Kind::Queue(queue)) = &mut document.kind {
            if rng.u8(0..3) > 0 {
                queue.while_waiting = IN_QUEUE_FLOW.into();
            }
            if rng.u8(0..3) > 0 {
                queue.after_talk = SURVEY.into();
            }
            if rng.bool() {
                let prompt = "patience".to_owned();
                let (after_seconds, every_seconds) = (rng.u32(1..6), rng.u32(3..8));
                let kind = AnnouncementKind::Prompt.into();
                queue.announcements.push(Announcement {
                    after_seconds,
                    every_seconds,
                    kind,
                    prompt,
                });
            }
        }
    }
    let mut flows = vec![in_queue_flow(rng, queues), survey()];
    for index in 0..MENUS {
        let flow =
            if index == CARD_MENU { card(rng, queues) } else { menu(rng, index, queues, agents) };
        let number = Number { name: number(index), flow: flow.name.clone(), ..Number::default() };
        documents.push(Document { kind: Some(Kind::Number(number)), ..Document::default() });
        flows.push(flow);
    }
    let flows = flows
        .into_iter()
        .map(|flow| Document { kind: Some(Kind::Flow(flow)), ..Document::default() });
    documents.extend(flows);
}

/// Updates IVR flows that route calls to the queue `deleted`, so that they route to the queue `to`
/// instead.
pub(super) fn redirect_queue(documents: &mut [Document], deleted: &str, to: &str) {
    let redirect =
        |action: &mut Option<Action>| match action.as_mut().and_then(|action| action.kind.as_mut())
        {
            Some(ActionKind::Go(Target { kind: Some(TargetKind::Queue(queue)) }))
                if *queue == deleted =>
            {
                to.clone_into(queue)
            }
            Some(ActionKind::Go(Target { kind: Some(TargetKind::Message(mailbox)) }))
                if mailbox.queue == deleted =>
            {
                to.clone_into(&mut mailbox.queue)
            }
            _ => {}
        };
    for document in documents {
        let Some(Kind::Flow(flow)) = &mut document.kind else { continue };
        for step in &mut flow.steps {
            match &mut step.kind {
                Some(StepKind::Act(act)) => {
                    let mut action = Some(std::mem::take(act));
                    redirect(&mut action);
                    *act = action.unwrap_or_default();
                }
                Some(StepKind::Ask(ask)) => {
                    ask.keys.iter_mut().for_each(|key| redirect(&mut key.action));
                    redirect(&mut ask.otherwise);
                }
                _ => {}
            }
        }
    }
}

/// Builds a menu that greets the caller, collects digits, branches on them and may ring an agent.
/// It ends in a queue, voicemail or a hangup.
fn menu(rng: &mut Rng, index: usize, queues: &[String], agents: &[String]) -> Flow {
    let mut queue = || queues[rng.usize(0..queues.len())].clone();
    let (one, two, by_account, last) = (queue(), queue(), queue(), queue());
    let choose = Question {
        prompt: Some(speech("choose")),
        wait_seconds: rng.u32(1..5),
        tries: rng.u32(1..4),
        keys: vec![
            key("1", go(TargetKind::Queue(one.clone()))),
            key("2", go(TargetKind::Queue(two))),
            key("3", ActionKind::Jump("account".into())),
            key("4", to_voicemail(one)),
            FlowKey { button: Vec::new(), key: "#".into(), again: true, action: None },
        ],
        otherwise: rng.bool().then(|| action(ActionKind::Jump("duty".into()))),
        ..Question::default()
    };
    let account = Question {
        prompt: Some(speech("account")),
        wait_seconds: rng.u32(1..4),
        tries: rng.u32(1..3),
        keep: "account".into(),
        digits_min: 1,
        digits_max: 3,
        ..Question::default()
    };
    let known = Condition {
        kept: vec![VariableCondition {
            name: "account".into(),
            values: vec!["1*".into(), "2*".into()],
        }],
        ..Condition::default()
    };
    let mut read_back = speech("you-said");
    read_back.parts.push(SpeechPart {
        spoken: SpokenAs::Digits.into(),
        value: "account".into(),
        ..SpeechPart::default()
    });
    let mut steps = vec![
        step(StepKind::Ask(choose)),
        FlowStep { label: "account".into(), ..step(StepKind::Ask(account)) },
        step(StepKind::Say(read_back)),
        FlowStep {
            when: Some(known),
            ..step(StepKind::Act(action(go(TargetKind::Queue(by_account)))))
        },
        FlowStep { label: "duty".into(), ..step(StepKind::WaitSeconds(1)) },
    ];
    if rng.bool() {
        steps.insert(0, step(StepKind::Say(speech("hello"))));
    }
    if rng.bool() {
        let agent = agents[rng.usize(0..agents.len())].clone();
        steps.push(FlowStep {
            ring_seconds: rng.u32(2..5),
            ..step(StepKind::Act(action(go(TargetKind::Agent(agent)))))
        });
        steps.push(step(StepKind::Say(speech("sorry"))));
    }
    steps.push(step(StepKind::Act(action(match rng.u8(0..4) {
        0 => to_voicemail(last),
        1 => ActionKind::HangUp(HangUp { prompt: "goodbye".into(), sip_status: 0 }),
        _ => go(TargetKind::Queue(last)),
    }))));
    Flow { name: format!("menu{index}"), steps, ..Flow::default() }
}

/// Builds an IVR flow that collects a card number by DTMF, reads it back and sends the call to a
/// queue. In half of the runs, the input is marked as secret.
fn card(rng: &mut Rng, queues: &[String]) -> Flow {
    let ask = Question {
        prompt: Some(speech(CARD_PROMPT)),
        wait_seconds: 4,
        tries: 2,
        keep: "card".into(),
        digits_min: 1,
        digits_max: 12,
        secret: rng.bool(),
        ..Question::default()
    };
    let mut read_back = speech(CARD_IS);
    read_back.parts.push(SpeechPart {
        spoken: SpokenAs::Digits.into(),
        value: "card".into(),
        ..SpeechPart::default()
    });
    let queue = queues[rng.usize(0..queues.len())].clone();
    let steps = [
        StepKind::Ask(ask),
        StepKind::WaitSeconds(2),
        StepKind::Say(read_back),
        StepKind::Act(action(go(TargetKind::Queue(queue)))),
    ];
    Flow { name: format!("menu{CARD_MENU}"), steps: steps.map(step).into(), ..Flow::default() }
}

/// Builds the IVR flow for queued callers, which repeats an announcement over the music on hold and
/// offers voicemail.
fn in_queue_flow(rng: &mut Rng, queues: &[String]) -> Flow {
    let offer_voicemail = Question {
        prompt: Some(speech("rather")),
        wait_seconds: 2,
        tries: 1,
        keys: vec![key("1", to_voicemail(queues[rng.usize(0..queues.len())].clone()))],
        ..Question::default()
    };
    let top = FlowStep { label: "top".into(), ..step(StepKind::WaitSeconds(rng.u32(1..4))) };
    let steps = vec![
        top,
        step(StepKind::Say(speech("sorry"))),
        step(StepKind::Ask(offer_voicemail)),
        step(StepKind::Act(action(ActionKind::Jump("top".into())))),
    ];
    Flow { name: IN_QUEUE_FLOW.into(), steps, ..Flow::default() }
}

fn survey() -> Flow {
    let ask = Question {
        prompt: Some(speech("how-was-it")),
        wait_seconds: 3,
        tries: 2,
        marks: 5,
        ..Question::default()
    };
    Flow {
        name: SURVEY.into(),
        steps: vec![step(StepKind::Ask(ask)), step(StepKind::Say(speech("goodbye")))],
        ..Flow::default()
    }
}

fn step(kind: StepKind) -> FlowStep {
    FlowStep { kind: Some(kind), ..FlowStep::default() }
}

pub(super) fn speech(prompt: &str) -> Speech {
    Speech { parts: vec![SpeechPart { prompt: prompt.into(), ..SpeechPart::default() }] }
}

fn action(kind: ActionKind) -> Action {
    Action { kind: Some(kind) }
}

fn go(to: TargetKind) -> ActionKind {
    ActionKind::Go(Target { kind: Some(to) })
}

fn to_voicemail(queue: String) -> ActionKind {
    go(TargetKind::Message(Mailbox { queue, ..Mailbox::default() }))
}

fn key(key: &str, act: ActionKind) -> FlowKey {
    FlowKey { button: Vec::new(), key: key.into(), again: false, action: Some(action(act)) }
}
