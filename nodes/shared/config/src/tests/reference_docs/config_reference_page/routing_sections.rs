//! Defines the sections of `docs/reference/configuration-reference.md` on IVR flows, and on the conditions,
//! destinations and actions that IVR flows share with queue rules.

use std::fmt::Write as _;

use api_types::TextFormat;

use super::{
    ConfigReferencePage, definition,
    reference_table_rows::{
        choice, described, duration, integer, lookup, row, scalar_rows, skills,
    },
    value_types::{
        ValueType::{self, Boolean, Decimal, Empty, Integer, Milliseconds, Reference},
        action, condition, destination, dtmf_key, either, formatted, hang_up, limited_text, list,
        mapping, name, one_or_more, section, text, url, words,
    },
};
use crate::{
    DocumentKind, documents::ivr_flow_parser::FLOW_ACTIONS, documents::routing_rules, limits,
};

fn variable() -> ValueType {
    formatted("name", "variable name")
}

fn expression() -> ValueType {
    limited_text("expression", expressions::CHARS_MAX).worded("[expression](expressions.md)")
}

/// Returns the type of a value that an expression can give instead.
fn or_computed(constant: ValueType) -> ValueType {
    either([constant, section("computed-value", "computed value")])
}

fn translated(max_chars: usize) -> ValueType {
    let language = formatted("language", "language");
    either([
        text(max_chars),
        mapping(language, text(max_chars).worded("text"), limits::LANGUAGES_MAX),
    ])
}

fn speech() -> ValueType {
    let formats = definition("SpokenAs").members.iter().filter(|it| !it.comment.is_empty());
    let spoken_variable = mapping(words(formats.map(|format| format.name)), variable(), 1);
    let part = either([Reference("Prompt"), spoken_variable, section("spoken-text", "text")])
        .worded("prompt names, [texts](#spoken-text) or variables as `{ FORMAT: VARIABLE }`");
    one_or_more(part, limits::SPEECH_PARTS_MAX)
}

pub(super) fn flow(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let otherwise =
        |message: &str| row("otherwise", &format!("{message}.otherwise"), action(&FLOW_ACTIONS));
    page.kind(
        kind,
        &[
            row("steps", "Flow.steps", list(section("flow-step", "step"), limits::STEPS_MAX))
                .required(),
            row("agent-request", "Flow.agent_request", action(&FLOW_ACTIONS)),
        ],
    );
    let branch = ValueType::Choice {
        sections: vec!["actions", "destinations"],
        keys: FLOW_ACTIONS.map(str::to_owned).into(),
        extra: Some("split-branch"),
    };
    let branch = branch.worded("[actions](#actions) with a [percentage](#split-branch)");
    page.section(
        "### Flow step",
        &format!(
            "{} A step can also be a routing [action](#actions), such as `hang-up`.",
            definition("FlowStep").comment
        ),
        &[
            row("label", "FlowStep.label", name()),
            row("when", "FlowStep.when", condition()),
            row("say", "FlowStep.say", speech()).with_values("SpokenAs"),
            otherwise("FlowStep"),
            row("ask", "FlowStep.ask", section("ask-step", "Ask step")),
            duration("wait", "FlowStep.wait_seconds", &limits::POSITIVE_DURATION_SECONDS),
            row("set", "FlowStep.set", section("set-step", "Set step")),
            row("split", "FlowStep.split", list(branch, limits::SPLIT_BRANCHES_MAX)),
            row("http-lookup", "FlowStep.look_up", section("http-lookup-step", "HTTP lookup step")),
            row("bot", "FlowStep.robot", section("voice-bot-step", "Voice bot step")),
            row(
                "sms",
                "FlowStep.sms",
                either([Reference("SmsTemplate"), section("sms-step", "SMS step")]),
            ),
            duration("ring", "FlowStep.ring_seconds", &limits::RING_SECONDS),
            row("press-a-key", "FlowStep.key", Boolean).with_default("false"),
        ],
    );
    let digits = format!("{}-{}", limits::ANSWER_DIGITS.start(), limits::ANSWER_DIGITS.end());
    let intent = ValueType::Choice {
        sections: vec!["actions", "destinations"],
        keys: FLOW_ACTIONS.map(str::to_owned).into(),
        extra: Some("speech-intent"),
    };
    let intent = intent.worded("[action](#actions) with [intent settings](#speech-intent)");
    let slot_choice = either([TextFormat::Label.into(), section("slot-choice", "choice")])
        .worded("value or [choice](#slot-choice)");
    page.nested(
        "Ask step",
        "Question",
        &[
            row("ask", "Question.prompt", speech()).required(),
            row(
                "keys",
                "Question.keys",
                mapping(dtmf_key(), either([action(&FLOW_ACTIONS), words(["again"])]), None),
            ),
            row(
                "buttons",
                "FlowKey.button",
                mapping(
                    dtmf_key(),
                    translated(limits::BUTTON_CHARS_MAX)
                        .worded("text, or a text for each language"),
                    None,
                ),
            ),
            row(
                "intents",
                "Question.intents",
                mapping(formatted("name", "intent name"), intent, limits::SPEECH_INTENTS_MAX),
            ),
            row(
                "out-of-scope",
                "Question.out_of_scope",
                one_or_more(text(limits::PHRASE_CHARS_MAX), limits::OUT_OF_SCOPE_MAX),
            ),
            integer("confirm-threshold", "Question.confirm_threshold", &limits::CONFIDENCE_SCORE),
            integer("route-threshold", "Question.route_threshold", &limits::CONFIDENCE_SCORE),
            integer("route-margin", "Question.route_margin", &limits::CONFIDENCE_SCORE),
            integer("extensions", "Question.extensions", &limits::EXTENSION_DIGITS),
            row("keep", "Question.keep", name()),
            choice("type", "Question.slot_type"),
            choice("dates", "Question.dates"),
            row("require-year", "Question.require_year", Boolean).with_default("false"),
            row("day", "Question.day", name()),
            row("earliest", "Question.earliest", text(16)),
            row("latest", "Question.latest", text(16)),
            row("choices", "Question.choices", list(slot_choice, limits::SLOT_CHOICES_MAX)),
            row(
                "digits",
                "Question.digits_max",
                formatted("range", &format!("a count or a range within {digits}")),
            )
            .with_default(&digits),
            row("secret", "Question.secret", Boolean).with_default("false"),
            row(
                "csat",
                "Question.marks",
                formatted(
                    "range",
                    &format!(
                        "a highest score from {} to {}, or a range from 0",
                        limits::CSAT_SCALE.start(),
                        limits::CSAT_SCALE.end()
                    ),
                ),
            ),
            row("speech", "Question.speech", Boolean).with_default("false"),
            row("always-confirm", "Question.always_confirm", Boolean).with_default("false"),
            row("keypad-prompt", "Question.keypad_prompt", Reference("Prompt")),
            duration("wait", "Question.wait_seconds", &limits::ASK_SECONDS),
            integer("tries", "Question.tries", &limits::TRIES),
            otherwise("Question"),
        ],
    );
    let phrases = one_or_more(text(limits::PHRASE_CHARS_MAX), limits::INTENT_PHRASES_MAX);
    page.nested(
        "Speech intent",
        "SpeechIntent",
        &[
            row("phrases", "SpeechIntent.phrases", phrases),
            row("confirm-prompt", "SpeechIntent.confirm_prompt", Reference("Prompt")),
            row("always-confirm", "SpeechIntent.always_confirm", Boolean).with_default("false"),
        ],
    );
    let synonyms = one_or_more(TextFormat::Label.into(), limits::SYNONYMS_MAX);
    page.nested(
        "Slot choice",
        "SlotChoice",
        &[
            row("value", "SlotChoice.value", TextFormat::Label.into()).required(),
            row("synonyms", "SlotChoice.synonyms", synonyms),
            row("confirm-prompt", "SlotChoice.confirm_prompt", Reference("Prompt")),
        ],
    );
    page.nested(
        "Set step",
        "FlowSet",
        &[
            row("priority", "FlowSet.priority", or_computed(Integer(limits::PRIORITY))),
            duration("boost", "FlowSet.boost_seconds", &limits::POSITIVE_DURATION_SECONDS),
            skills("FlowSet.skills"),
            row(
                "language",
                "FlowSet.language",
                or_computed(formatted("language", "language tag, such as `de` or `fr-CA`")),
            ),
            row(
                "data",
                "FlowSet.data",
                mapping(
                    variable(),
                    or_computed(formatted("free", "text")),
                    limits::CALL_VARIABLES_MAX,
                ),
            ),
        ],
    );
    page.section(
        "### Computed value",
        "A value of a `set` step that is the result of an expression. It requires cluster version 16.",
        &[described("expr", expression(), "The expression. If it fails, the step sets nothing, and takes its `otherwise` action.").required()],
    );
    page.section(
        "### Spoken text",
        "A part of `say` or `ask` that needs no Prompt document. In a chat or an SMS, it is sent as it is.",
        &[row("text", "SpeechPart.text", translated(api_types::SENTENCE_CHARS_MAX)).required()],
    );
    let percent = integer("percent", "SplitBranch.percent", &limits::SPLIT_PERCENT);
    page.nested("Split branch", "SplitBranch", &[percent.required()]);
    page.form_section("secret-header", &[described("secret", name(), "").required()]);
    let header_value =
        either([formatted("free", "text"), section("secret-header", "")]).worded("value");
    page.nested(
        "HTTP lookup step",
        "LookUp",
        &[
            row("http-lookup", "LookUp.url", url()).required(),
            row("method", "LookUp.method", words(["GET", "POST", "PUT"])).with_default("GET"),
            row(
                "headers",
                "LookUp.headers",
                mapping(formatted("header", "header name"), header_value, limits::HEADERS_MAX),
            ),
            row(
                "send",
                "LookUp.send",
                mapping(formatted("free", "body field"), variable(), limits::CALL_VARIABLES_MAX),
            ),
            row("body", "LookUp.body", text(limits::BODY_CHARS_MAX)),
            row("oauth", "LookUp.oauth", section("oauth-client", "OAuth client")),
            row("within", "LookUp.within_ms", Milliseconds(limits::HTTP_LOOKUP_MS))
                .with_default(&format!("{}ms", lookup("LookUp.within_ms").1.default_number)),
            row(
                "keep",
                "LookUp.keep",
                mapping(
                    variable(),
                    formatted("json-path", "JSON path"),
                    limits::CALL_VARIABLES_MAX,
                ),
            )
            .required(),
            otherwise("LookUp"),
        ],
    );
    let oauth = vec![
        row("token_url", "OAuthClient.token_url", url()).required(),
        row("client", "OAuthClient.client", text(limits::LOGIN_CHARS_MAX)).required(),
        row("secret", "OAuthClient.secret", name()).required(),
    ];
    page.nested("OAuth client", "OAuthClient", &[oauth, scalar_rows("OAuthClient")].concat());
    page.nested("SMS step", "SmsStep", &scalar_rows("SmsStep"));
    page.nested(
        "Voice bot step",
        "Robot",
        &[
            row("bot", "Robot.url", formatted("websocket-url", "`wss://` or `ws://` URL"))
                .required(),
            row(
                "send",
                "Robot.send",
                mapping(
                    formatted("free", "parameter name"),
                    variable(),
                    limits::CALL_VARIABLES_MAX,
                ),
            ),
            duration("wait", "Robot.wait_seconds", &limits::BOT_WAIT_SECONDS),
            duration("at-most", "Robot.at_most_seconds", &limits::BOT_SECONDS),
            row("keep", "Robot.keep", one_or_more(name(), limits::CALL_VARIABLES_MAX)),
            row(
                "intents",
                "Robot.intents",
                mapping(formatted("free", "intent"), action(&FLOW_ACTIONS), limits::INTENTS_MAX),
            ),
            otherwise("Robot"),
        ],
    );
}

pub(super) fn conditions(page: &mut ConfigReferencePage) {
    let states = words(["ready", "not-ready", "wrap-up", "ringing", "talking", "unreachable"]);
    page.section(
        "## Conditions",
        definition("Condition").comment,
        &[
            integer("waiting-over", "Condition.waiting_over", &limits::WAITING_OVER),
            row("some-wait", "Condition.some_wait", Boolean),
            duration(
                "estimate-over",
                "Condition.estimate_over_seconds",
                &limits::POSITIVE_DURATION_SECONDS,
            ),
            row(
                "waiting-per-agent-over",
                "Condition.waiting_per_agent_over_percent",
                Decimal(0.01..=9_999.99),
            ),
            row("nobody", "Condition.nobody", one_or_more(states, None)),
            row("of", "Condition.queue", Reference("Queue")),
            row("open", "Condition.open", Reference("Schedule")),
            row("closed", "Condition.closed", Reference("Schedule")),
            row("holiday", "Condition.holiday", Reference("Schedule")),
            row("switch", "Condition.switch", Reference("Switch")),
            row("region", "Condition.region", Reference("Region")),
            row("caller", "Condition.caller", Reference("Caller")),
            row(
                "forwarded-from",
                "Condition.forwarded_from",
                one_or_more(TextFormat::PhoneNumber.into(), limits::FORWARDING_NUMBERS_MAX),
            ),
            row(
                "kept",
                "Condition.kept",
                mapping(
                    variable(),
                    one_or_more(formatted("free", "values"), None),
                    limits::CALL_VARIABLES_MAX,
                ),
            ),
            row("expr", "Condition.expr", expression()),
        ],
    );
}

pub(super) fn destinations(page: &mut ConfigReferencePage) {
    page.section(
        "## Destinations",
        "A destination says where a call goes, and is a YAML mapping with exactly one of the fields below. A \
         destination can be used wherever a queue rule or an IVR step expects an action.",
        &[
            row("queue", "Target.queue", Reference("Queue")),
            row("agent", "Target.agent", Reference("Agent")),
            row("number", "Target.number", TextFormat::PhoneNumber.into()),
            row("sip", "Target.sip", formatted("sip-uri", "SIP URI")),
            row("flow", "Target.flow", Reference("Flow")),
            row("voicemail", "Target.message", section("voicemail-box", "voicemail box")),
        ],
    );
    page.nested(
        "Voicemail box",
        "Mailbox",
        &[
            row("queue", "Mailbox.queue", Reference("Queue")),
            row("agent", "Mailbox.agent", Reference("Agent")),
            row("greeting", "Mailbox.greeting", Reference("Prompt")),
        ],
    );
    let allowed =
        one_or_more(formatted("free", "numbers or prefixes"), limits::ALLOWED_NUMBERS_MAX);
    page.section(
        "### Computed destination",
        "In an IVR flow, an expression can name the destination of `queue`, `agent`, `number` or `flow`, as in \
         `queue: { expr: vars.department }`. This requires cluster version 16.",
        &[
            row("expr", "ComputedTarget.expr", expression()).required(),
            row("allow", "ComputedTarget.allow", allowed),
        ],
    );
}

pub(super) fn actions(page: &mut ConfigReferencePage) {
    let contexts: [(&str, &[&str]); 5] = [
        ("queue entry rules (`join`)", &routing_rules::JOIN_ACTIONS),
        ("overflow rules (`overflow`)", &routing_rules::OVERFLOW_ACTIONS),
        ("a queue's DTMF menu (`keys`)", &routing_rules::DTMF_ACTIONS),
        ("a queue's `leave` and `closed` fields", &routing_rules::EXIT_ACTIONS),
        ("IVR flows", &FLOW_ACTIONS),
    ];
    let mut rows = [
        row("hang-up", "Action.hang_up", hang_up(Empty)),
        row("move-to", "Action.move_to", Reference("Queue")),
        row("forward", "Action.forward", destination(&[], None)),
        row("add-queue", "Action.add_queue", Reference("Queue")),
        integer("open-tier", "Action.open_tier", &limits::DELAYED_TIER),
        row(
            "relax",
            "Action.relax",
            mapping(Reference("Skill"), Integer(limits::RELAXED_LEVEL), 1)
                .worded("`{ SKILL: LEVEL }`"),
        ),
        integer("priority", "Action.priority", &limits::PRIORITY),
        duration("boost", "Action.boost_seconds", &limits::POSITIVE_DURATION_SECONDS),
        row("announce", "Action.announce", Reference("Prompt")),
        row("offer-callback", "Action.offer_callback", Empty),
        row("take-callback", "Action.take_callback", Empty),
        row(
            "callback",
            "Action.call_back",
            either([Reference("Queue"), section("scheduled-callback", "scheduled callback")]),
        ),
        row("jump", "Action.jump", name()),
        row("call", "Action.call", Reference("Flow")),
        row("return", "Action.return_to_flow", Empty),
        choice("recording", "Action.recording"),
        row("do-not-call", "Action.do_not_call", Empty),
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
        "Scheduled callback",
        "ScheduledCallback",
        &[
            row("queue", "ScheduledCallback.queue", Reference("Queue")).required(),
            row(
                "number",
                "ScheduledCallback.number",
                section("computed-destination", "computed destination"),
            ),
            row("at", "ScheduledCallback.at", or_computed(formatted("free", "time"))),
        ],
    );
    page.nested(
        "Hang-up settings",
        "HangUp",
        &[
            row("prompt", "HangUp.prompt", Reference("Prompt")),
            integer("sip_status", "HangUp.sip_status", &limits::SIP_STATUS),
        ],
    );
}
