//! Defines the sections of `docs/configuration-reference.md` on IVR flows, and on the conditions,
//! destinations and actions that IVR flows share with queue rules.

use std::fmt::Write as _;

use super::{
    ConfigReferencePage, definition,
    reference_table_rows::{
        choice, duration, integer, list, lookup, mapping, one_or_more, row, scalar_rows, skills,
        text,
    },
};
use crate::{DocumentKind, limits, routing_rules};

pub(super) fn flow(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let speech = one_or_more(
        "prompt names or variables as `{ FORMAT: VARIABLE }`",
        limits::SPEECH_PARTS_MAX,
    );
    let otherwise =
        |message: &str| row("otherwise", &format!("{message}.otherwise"), "[action](#actions)");
    page.kind(
        kind,
        &[row("steps", "Flow.steps", &list("[steps](#flow-step)", limits::STEPS_MAX)).required()],
    );
    page.section(
        "### Flow step",
        &format!(
            "{} A step can also be a routing [action](#actions), such as `hang-up`.",
            definition("FlowStep").comment
        ),
        &[
            row("label", "FlowStep.label", "name"),
            row("when", "FlowStep.when", "[condition](#conditions)"),
            row("say", "FlowStep.say", &speech).with_values("SpokenAs"),
            otherwise("FlowStep"),
            row("ask", "FlowStep.ask", "see [Ask step](#ask-step)"),
            duration("wait", "FlowStep.wait_seconds", &limits::POSITIVE_DURATION_SECONDS),
            row("set", "FlowStep.set", "see [Set step](#set-step)"),
            row("http-lookup", "FlowStep.look_up", "see [HTTP lookup step](#http-lookup-step)"),
            row("bot", "FlowStep.robot", "see [Voice bot step](#voice-bot-step)"),
            duration("ring", "FlowStep.ring_seconds", &limits::RING_SECONDS),
            row("press-a-key", "FlowStep.key", "boolean").with_default("false"),
        ],
    );
    let digits = format!("{}-{}", limits::ANSWER_DIGITS.start(), limits::ANSWER_DIGITS.end());
    page.nested(
        "Ask step",
        "Question",
        &[
            row("ask", "Question.prompt", &speech).required(),
            row(
                "keys",
                "Question.keys",
                "mapping of DTMF key (`0` to `9`, `*`, `#`) to [action](#actions) or `again`",
            ),
            integer("extensions", "Question.extensions", &limits::EXTENSION_DIGITS),
            row("keep", "Question.keep", "name"),
            row("digits", "Question.digits_max", &format!("a count or a range within {digits}"))
                .with_default(&digits),
            row("secret", "Question.secret", "boolean").with_default("false"),
            row(
                "csat",
                "Question.marks",
                &format!(
                    "a highest score from {} to {}, or a range from 0",
                    limits::CSAT_SCALE.start(),
                    limits::CSAT_SCALE.end()
                ),
            ),
            duration("wait", "Question.wait_seconds", &limits::ASK_SECONDS),
            integer("tries", "Question.tries", &limits::TRIES),
            otherwise("Question"),
        ],
    );
    page.nested(
        "Set step",
        "FlowSet",
        &[
            integer("priority", "FlowSet.priority", &limits::PRIORITY),
            duration("boost", "FlowSet.boost_seconds", &limits::POSITIVE_DURATION_SECONDS),
            skills("FlowSet.skills"),
            row("language", "FlowSet.language", "language code, such as `de`"),
            row(
                "data",
                "FlowSet.data",
                &mapping("variable name to text", limits::CALL_VARIABLES_MAX),
            ),
        ],
    );
    let within = format!(
        "duration, {}ms to {}ms",
        limits::HTTP_LOOKUP_MS.start(),
        limits::HTTP_LOOKUP_MS.end()
    );
    page.nested(
        "HTTP lookup step",
        "LookUp",
        &[
            row("http-lookup", "LookUp.url", "URL").required(),
            row("method", "LookUp.method", "`GET`, `POST`, `PUT`").with_default("GET"),
            row("headers", "LookUp.headers", &mapping("header name to value", limits::HEADERS_MAX)),
            row(
                "send",
                "LookUp.send",
                &mapping("body field to variable name", limits::CALL_VARIABLES_MAX),
            ),
            row("body", "LookUp.body", &text(limits::BODY_CHARS_MAX)),
            row("oauth", "LookUp.oauth", "[OAuth client](#oauth-client)"),
            row("within", "LookUp.within_ms", &within)
                .with_default(&format!("{}ms", lookup("LookUp.within_ms").1.default_number)),
            row(
                "keep",
                "LookUp.keep",
                &mapping("variable name to JSON path", limits::CALL_VARIABLES_MAX),
            )
            .required(),
            otherwise("LookUp"),
        ],
    );
    let oauth = vec![
        row("token_url", "OAuthClient.token_url", "URL").required(),
        row("client", "OAuthClient.client", &text(limits::LOGIN_CHARS_MAX)).required(),
        row("secret", "OAuthClient.secret", "name").required(),
    ];
    page.nested("OAuth client", "OAuthClient", &[oauth, scalar_rows("OAuthClient")].concat());
    page.nested(
        "Voice bot step",
        "Robot",
        &[
            row("bot", "Robot.url", "`wss://` or `ws://` URL").required(),
            row(
                "send",
                "Robot.send",
                &mapping("parameter name to variable name", limits::CALL_VARIABLES_MAX),
            ),
            duration("wait", "Robot.wait_seconds", &limits::BOT_WAIT_SECONDS),
            duration("at-most", "Robot.at_most_seconds", &limits::BOT_SECONDS),
            row("keep", "Robot.keep", &one_or_more("names", limits::CALL_VARIABLES_MAX)),
            row(
                "intents",
                "Robot.intents",
                &mapping("intent to [action](#actions)", limits::INTENTS_MAX),
            ),
            otherwise("Robot"),
        ],
    );
}

pub(super) fn conditions(page: &mut ConfigReferencePage) {
    let states =
        "one or more of `ready`, `not-ready`, `wrap-up`, `ringing`, `talking`, `unreachable`";
    page.section(
        "## Conditions",
        definition("Condition").comment,
        &[
            integer("waiting-over", "Condition.waiting_over", &limits::WAITING_OVER),
            row("some-wait", "Condition.some_wait", "boolean"),
            duration(
                "estimate-over",
                "Condition.estimate_over_seconds",
                &limits::POSITIVE_DURATION_SECONDS,
            ),
            row(
                "waiting-per-agent-over",
                "Condition.waiting_per_agent_over_percent",
                "0.01 to 9999.99",
            ),
            row("nobody", "Condition.nobody", states),
            row("of", "Condition.queue", "name"),
            row("open", "Condition.open", "name"),
            row("closed", "Condition.closed", "name"),
            row("region", "Condition.region", "name"),
            row("caller", "Condition.caller", "name"),
            row(
                "kept",
                "Condition.kept",
                &mapping("variable name to one or more values", limits::CALL_VARIABLES_MAX),
            ),
        ],
    );
}

pub(super) fn destinations(page: &mut ConfigReferencePage) {
    page.section(
        "## Destinations",
        "A destination says where a call goes, and is a YAML mapping with exactly one of the fields below. A \
         destination can be used wherever a queue rule or an IVR step expects an action.",
        &[
            row("queue", "Target.queue", "name"),
            row("agent", "Target.agent", "name"),
            row("number", "Target.number", "phone number"),
            row("sip", "Target.sip", "SIP URI"),
            row("flow", "Target.flow", "name"),
            row("voicemail", "Target.message", "[voicemail box](#voicemail-box)"),
        ],
    );
    page.nested(
        "Voicemail box",
        "Mailbox",
        &[
            row("queue", "Mailbox.queue", "name"),
            row("agent", "Mailbox.agent", "name"),
            row("greeting", "Mailbox.greeting", "name"),
        ],
    );
}

pub(super) fn actions(page: &mut ConfigReferencePage) {
    let contexts: [(&str, &[&str]); 5] = [
        ("queue entry rules (`join`)", &routing_rules::JOIN_ACTIONS),
        ("overflow rules (`overflow`)", &routing_rules::OVERFLOW_ACTIONS),
        ("a queue's DTMF menu (`keys`)", &routing_rules::DTMF_ACTIONS),
        ("a queue's `leave` and `closed` fields", &routing_rules::EXIT_ACTIONS),
        ("IVR flows", &crate::ivr_flow_parser::FLOW_ACTIONS),
    ];
    let mut rows = [
        row(
            "hang-up",
            "Action.hang_up",
            "no value, a prompt's name, or [hang-up settings](#hang-up-settings)",
        ),
        row("move-to", "Action.move_to", "name"),
        row("forward", "Action.forward", "[destination](#destinations)"),
        row("add-queue", "Action.add_queue", "name"),
        integer("open-tier", "Action.open_tier", &limits::DELAYED_TIER),
        row("relax", "Action.relax", "`{ SKILL: LEVEL }`"),
        integer("priority", "Action.priority", &limits::PRIORITY),
        duration("boost", "Action.boost_seconds", &limits::POSITIVE_DURATION_SECONDS),
        row("announce", "Action.announce", "name"),
        row("offer-callback", "Action.offer_callback", "no value"),
        row("take-callback", "Action.take_callback", "no value"),
        row("callback", "Action.call_back", "name"),
        row("jump", "Action.jump", "name"),
        choice("recording", "Action.recording"),
    ];
    for action in &mut rows {
        let allowed = contexts.iter().filter(|(_, keys)| keys.iter().any(|key| *key == action.key));
        let allowed: Vec<&str> = allowed.map(|(context, _)| *context).collect();
        let _ = write!(
            action.description,
            " This routing action is allowed in: {}.",
            allowed.join("; ")
        );
    }
    let introduction = "A routing action says what a queue rule or an IVR step does with a call. Write an action as a \
                        [destination](#destinations), or as a YAML mapping with exactly one of the fields below. An \
                        action that takes no argument can be written as a single word, such as `hang-up`. A \
                        call that is sent to another queue with `queue` or `move-to` keeps its accumulated waiting \
                        time.";
    page.section("## Actions", introduction, &rows);
    page.nested(
        "Hang-up settings",
        "HangUp",
        &[
            row("prompt", "HangUp.prompt", "name"),
            integer("sip_status", "HangUp.sip_status", &limits::SIP_STATUS),
        ],
    );
}
