//! Implements `cordctl flow show`, which prints a flow as a tree.

use proto::v1::{
    Action, Flow as Steps, FlowStep, Question, Speech, action, document, flow_step, target,
};
use serde::Serialize;

use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection,
    commands::simulate_command::simulation_config, output_rendering::OutputRenderer,
    terminal_text::sanitize,
};

/// One line of the tree that `cordctl flow show` prints.
#[derive(Serialize)]
struct FlowTreeLine {
    depth: usize,
    text: String,
}

pub(super) async fn show(
    name: &str,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let documents = simulation_config::fetch_current(cluster).await?;
    let flow = documents.into_iter().find_map(|document| match document.kind {
        Some(document::Kind::Flow(flow)) if flow.name == name => Some(flow),
        _ => None,
    });
    let Some(flow) = flow else {
        let why = "there is no such flow; run `cordctl get flows` to list the IVR flows".to_owned();
        return Err(CliError::NotFound { what: format!("flow show {name}"), why });
    };
    let tree = tree(&flow);
    output.show(&tree, |page| {
        page.line(sanitize(name));
        for (at, branch) in tree.iter().enumerate() {
            let is_last = |depth: usize| {
                !tree[at + 1..]
                    .iter()
                    .take_while(|next| next.depth >= depth)
                    .any(|next| next.depth == depth)
            };
            let stem: String =
                (0..branch.depth).map(|depth| if is_last(depth) { "   " } else { "│  " }).collect();
            let twig = if is_last(branch.depth) { "└─ " } else { "├─ " };
            page.line(format!("{stem}{twig}{}", sanitize(&branch.text)));
        }
    })
}

fn tree(flow: &Steps) -> Vec<FlowTreeLine> {
    let mut tree = Vec::new();
    for (index, step) in flow.steps.iter().enumerate() {
        let label = if step.label.is_empty() { String::new() } else { format!("{}: ", step.label) };
        let when = if step.when.is_some() { " (conditional)" } else { "" };
        tree.push(FlowTreeLine {
            depth: 0,
            text: format!("{} {label}{}{when}", index + 1, describe_step(step)),
        });
        let otherwise = |act: &Option<Action>| {
            act.as_ref().map(|act| format!("otherwise {}", describe_action(act)))
        };
        let branches = match &step.kind {
            Some(flow_step::Kind::Split(split)) => {
                let branches = split.branches.iter().filter_map(|branch| {
                    Some(format!(
                        "{}% {}",
                        branch.percent,
                        describe_action(branch.action.as_ref()?)
                    ))
                });
                branches.chain(otherwise(&step.otherwise)).collect()
            }
            Some(flow_step::Kind::Ask(ask)) => describe_inputs(ask),
            Some(flow_step::Kind::LookUp(request)) => {
                otherwise(&request.otherwise).into_iter().collect()
            }
            Some(flow_step::Kind::Robot(bot)) => {
                let known = bot.intents.iter().filter_map(|intent| {
                    Some(format!("{} {}", intent.name, describe_action(intent.action.as_ref()?)))
                });
                known.chain(otherwise(&bot.otherwise)).collect()
            }
            _ => otherwise(&step.otherwise).into_iter().collect(),
        };
        tree.extend(branches.into_iter().map(|text| FlowTreeLine { depth: 1, text }));
    }
    tree.extend(flow.agent_request.iter().map(|action| FlowTreeLine {
        depth: 0,
        text: format!("agent request: {}", describe_action(action)),
    }));
    tree
}

fn describe_step(step: &FlowStep) -> String {
    let speech = |speech: &Speech| {
        let part = |part: &proto::v1::SpeechPart| match part.text.first() {
            Some(first) => format!("{:?}", first.text),
            None if part.prompt.is_empty() => format!("<{}>", part.value),
            None => part.prompt.clone(),
        };
        speech.parts.iter().map(part).collect::<Vec<_>>().join(", ")
    };
    match &step.kind {
        Some(flow_step::Kind::Say(it)) => format!("say {}", speech(it)),
        Some(flow_step::Kind::Ask(ask)) => {
            format!("ask {}", ask.prompt.as_ref().map(speech).unwrap_or_default())
        }
        Some(flow_step::Kind::Act(act)) => describe_action(act),
        Some(flow_step::Kind::WaitSeconds(seconds)) => format!("wait {seconds}s"),
        Some(flow_step::Kind::Set(_)) => "set variables".to_owned(),
        Some(flow_step::Kind::Split(_)) => "percentage split".to_owned(),
        Some(flow_step::Kind::LookUp(request)) => format!("HTTP lookup {}", request.url),
        Some(flow_step::Kind::Robot(bot)) => format!("voice bot {}", bot.url),
        Some(flow_step::Kind::Sms(sms)) => format!("send SMS {}", sms.template),
        None => String::new(),
    }
}

fn describe_inputs(ask: &Question) -> Vec<String> {
    let mut answers: Vec<String> = ask
        .keys
        .iter()
        .map(|key| {
            format!(
                "{} {}",
                key.key,
                key.action.as_ref().map_or_else(|| "repeat the prompt".to_owned(), describe_action)
            )
        })
        .collect();
    answers.extend(ask.intents.iter().map(|intent| {
        let action = intent.action.as_ref().map_or_else(|| "continue".to_owned(), describe_action);
        format!("intent {} {action}", intent.name)
    }));
    if ask.slot_type != 0 {
        let values = ask.choices.iter().map(|choice| choice.value.as_str());
        let slot = match values.collect::<Vec<_>>().join(", ") {
            values if values.is_empty() => ask.slot_type().word().to_owned(),
            values => format!("choice of {values}"),
        };
        answers.push(format!("{slot}, stored in the variable {}", ask.keep));
    } else if !ask.keep.is_empty() {
        let source = if ask.speech { "spoken or DTMF" } else { "DTMF" };
        answers.push(format!("{source} digits, stored in the variable {}", ask.keep));
    }
    if ask.marks > 0 {
        answers.push(format!(
            "a CSAT score from {} to {}",
            u8::from(!ask.csat_from_zero),
            ask.marks
        ));
    }
    if ask.extensions > 0 {
        answers.push(format!("an extension of up to {} digits", ask.extensions));
    }
    answers.push(format!(
        "otherwise {}",
        ask.otherwise.as_ref().map_or_else(|| "continue".to_owned(), describe_action)
    ));
    answers
}

fn describe_action(act: &Action) -> String {
    match &act.kind {
        Some(action::Kind::Go(to)) => match &to.kind {
            Some(target::Kind::Queue(name)) => format!("→ queue {name}"),
            Some(target::Kind::Agent(name)) => format!("→ agent {name}"),
            Some(target::Kind::Number(name)) => format!("→ number {name}"),
            Some(target::Kind::Sip(uri)) => format!("→ {uri}"),
            Some(target::Kind::Flow(name)) => format!("→ flow {name}"),
            Some(target::Kind::Message(of)) => format!("→ voicemail for {}{}", of.queue, of.agent),
            None => String::new(),
        },
        Some(action::Kind::Computed(it)) => format!("→ {} <{}>", it.kind().word(), it.expr),
        Some(action::Kind::Jump(label)) => format!("→ {label}"),
        Some(action::Kind::Call(flow)) => format!("call flow {flow}"),
        Some(action::Kind::ReturnToFlow(_)) => "return".to_owned(),
        Some(action::Kind::CallBack(queue)) => format!("→ callback from queue {queue}"),
        Some(action::Kind::ScheduledCallback(it)) => {
            format!("→ scheduled callback from queue {}", it.queue)
        }
        Some(action::Kind::Recording(action)) => {
            let action = proto::v1::RecordingAction::try_from(*action).unwrap_or_default();
            format!("{} recording", action.word())
        }
        Some(action::Kind::HangUp(last)) if last.prompt.is_empty() => "hang up".to_owned(),
        Some(action::Kind::HangUp(last)) => format!("say {} and hang up", last.prompt),
        _ => String::new(),
    }
}
