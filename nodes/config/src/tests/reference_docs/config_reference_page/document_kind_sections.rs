//! Defines the sections of `docs/configuration-reference.md` for each kind of YAML document except
//! IVR flows, including their hand-written table rows.

use super::{
    ConfigReferencePage, quoted,
    reference_table_rows::{
        ReferenceTableRow, choice, credentials, described, duration, integer, list, mapping,
        one_or_more, row, scalar_rows, skills, text,
    },
};
use crate::{BUILT_IN_PROMPTS, DocumentKind, limits, trunks::CODECS};

/// Returns the reference table rows for a kind of YAML document that has no nested mappings, such
/// as `Skill`.
pub(super) fn flat_kind(kind_name: &str) -> Vec<ReferenceTableRow> {
    let dates = |source: &str| {
        row("dates", source, &mapping("date to hours or `closed`", limits::DATES_MAX))
    };
    match kind_name {
        "Skill" => Vec::new(),
        "Schedule" => vec![
            row("zone", "Schedule.zone", "time zone, such as `Europe/Berlin`"),
            row(
                "hours",
                "Schedule.hours",
                &one_or_more("ranges such as `mon-fri 09:00-17:00`", limits::HOURS_MAX),
            )
            .required(),
            dates("Schedule.dates"),
            row(
                "seasons",
                "Schedule.seasons",
                &mapping("`MM-DD..MM-DD` to weekly hours", limits::SEASONS_MAX),
            ),
        ],
        "Calendar" => vec![dates("Calendar.dates")],
        "Caller" => vec![
            row(
                "numbers",
                "Caller.numbers",
                &one_or_more("phone numbers", limits::CALLER_NUMBERS_MAX),
            )
            .required(),
            row(
                "refuse",
                "Caller.refuse",
                "boolean, a prompt's name, or [hang-up settings](#hang-up-settings)",
            ),
        ],
        "Region" => {
            vec![
                row(
                    "numbers",
                    "Region.numbers",
                    &one_or_more("phone numbers", limits::REGION_NUMBERS_MAX),
                )
                .required(),
            ]
        }
        "Tenant" => {
            vec![row("placement", "Tenant.placement", "`shared`, `own`").with_default("shared")]
        }
        "Team" => membership("Team"),
        "Report" => vec![
            row("only", "Report.only", &one_or_more("names", limits::REPORT_NAMES_MAX)),
            row("at", "Report.at", "time of day"),
        ],
        "SamplingRule" => vec![row("form", "SamplingRule.form", "name").required()],
        "Webhook" => {
            let events = api_types::WebhookEventType::ALL.map(api_types::WebhookEventType::name);
            let events = format!("one or more of {}", quoted(events));
            vec![
                row("url", "Webhook.url", "URL").required(),
                row("secret", "Webhook.secret", "name").required(),
                row("events", "Webhook.events", &events).required(),
            ]
        }
        _ => panic!("the document kind {kind_name} needs a section in the reference"),
    }
}

pub(super) fn number(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let route = described("route", "[route](#route)", "Where calls to this number go.").required();
    page.kind(kind, &[vec![route], scalar_rows("Number"), vec![skills("Number.skills")]].concat());
    let cases = "mappings, each with [conditions](#conditions) and a [destination](#destinations) or `hang-up`";
    page.section(
        "### Route",
        "The `route` field of a Number document defines where calls to that number go.",
        &[
            row("queue", "Number.queue", "name"),
            row("flow", "Number.flow", "name"),
            row("agent", "Number.agent", "name"),
            integer("direct_seconds", "Number.direct_seconds", &limits::DURATION_SECONDS),
            row(
                "timed",
                "Number.routes",
                &list("[timed routes](#timed-route)", limits::ROUTES_MAX),
            ),
            row("first", "Number.first", &list(cases, limits::CONDITIONAL_ROUTES_MAX)),
        ],
    );
    page.nested(
        "Timed route",
        "TimedRoute",
        &[
            row("schedule", "TimedRoute.schedule", "name").required(),
            row("queue", "TimedRoute.queue", "name").required(),
        ],
    );
}

pub(super) fn queue(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let rest = vec![
        row("window", "Queue.window", "`shift`, `day`, or whole minutes from `1m` to `24h`")
            .with_default("shift"),
        row(
            "steps",
            "Queue.steps",
            &list("[stages](#progressive-stage)", limits::PROGRESSIVE_STEPS_MAX),
        ),
        row("chooser", "Queue.chooser", "[external routing settings](#external-routing)"),
        row("tiers", "Queue.tiers", "mapping of tier (2 to 9) to duration"),
        skills("Queue.skills"),
        row("sticky", "Queue.sticky", "boolean, or [sticky routing settings](#sticky-routing)")
            .with_default("false"),
        row("callback", "Queue.callback", "boolean, or [callback settings](#callbacks)")
            .with_default("false"),
        row("join", "Queue.join", &list("[entry rules](#entry-rule)", limits::JOIN_RULES_MAX)),
        row(
            "overflow",
            "Queue.overflow",
            &list("[overflow rules](#overflow-rule)", limits::OVERFLOW_STEPS_MAX),
        ),
        row(
            "leave",
            "Queue.leave",
            "mapping with a [condition](#conditions) in `when` and an [action](#actions) in `do`",
        ),
        row("closed", "Queue.closed", "[action](#actions)"),
        row(
            "keys",
            "Queue.keys",
            "mapping of DTMF key (`0` to `9`, `*`, `#`) to [action](#actions)",
        ),
        row(
            "announcements",
            "Queue.announcements",
            &list("[announcements](#announcement)", limits::ANNOUNCEMENTS_MAX),
        ),
    ];
    page.kind(kind, &[scalar_rows("Queue"), rest].concat());
    page.nested(
        "Progressive stage",
        "ProgressiveStep",
        &[
            integer("agents", "ProgressiveStep.agents", &limits::STEP_AGENTS).required(),
            duration("for", "ProgressiveStep.seconds", &limits::RING_SECONDS).required(),
        ],
    );
    let endpoint = row("endpoint", "Chooser.endpoint", "URL").required();
    page.nested("External routing", "Chooser", &[vec![endpoint], scalar_rows("Chooser")].concat());
    page.nested("Sticky routing", "Sticky", &scalar_rows("Sticky"));
    page.nested("Callbacks", "Callback", &scalar_rows("Callback"));
    page.nested(
        "Entry rule",
        "JoinRule",
        &[
            row("when", "JoinRule.when", "[condition](#conditions)"),
            row("do", "JoinRule.action", "[action](#actions)").required(),
        ],
    );
    page.nested(
        "Overflow rule",
        "OverflowStep",
        &[
            duration("after", "OverflowStep.after_seconds", &limits::DURATION_SECONDS).required(),
            row("when", "OverflowStep.when", "[condition](#conditions)"),
            row("do", "OverflowStep.action", "[action](#actions)").required(),
        ],
    );
    page.nested(
        "Announcement",
        "Announcement",
        &[
            choice("say", "Announcement.kind").with_default("prompt"),
            row("prompt", "Announcement.prompt", "name"),
            duration("after", "Announcement.after_seconds", &limits::DURATION_SECONDS)
                .with_default("0s"),
            duration("every", "Announcement.every_seconds", &limits::POSITIVE_DURATION_SECONDS),
        ],
    );
}

/// Returns the reference table rows for the YAML keys that agents and teams share.
fn membership(message: &str) -> Vec<ReferenceTableRow> {
    let queues =
        list("queue names or [queue memberships](#queue-membership)", limits::AGENT_QUEUES_MAX);
    let calls_out =
        format!("`no`, `national`, `all`, or {}", one_or_more("prefixes", limits::CALLS_OUT_MAX));
    vec![
        row("queues", &format!("{message}.queues"), &queues),
        skills(&format!("{message}.skills")),
        row("calls_out", &format!("{message}.calls_out"), &calls_out),
    ]
}

pub(super) fn agent(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let login = credentials(
        "Agent",
        "The password for SIP registration and for the web application (the desk).",
    );
    let rest =
        vec![row("contact", "Agent.contact", "SIP URI"), row("sso_name", "Agent.sso_name", "text")];
    page.kind(kind, &[login, membership("Agent"), scalar_rows("Agent"), rest].concat());
    let name = row("name", "Membership.queue", "name").required();
    page.nested(
        "Queue membership",
        "Membership",
        &[vec![name], scalar_rows("Membership")].concat(),
    );
}

pub(super) fn trunk(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let first = vec![
        row(
            "addresses",
            "Trunk.addresses",
            &list("IP addresses or CIDR blocks", limits::TRUNK_ADDRESSES_MAX),
        ),
        row("hosts", "Trunk.hosts", &list("[hosts](#trunk-host)", limits::TRUNK_HOSTS_MAX)),
        row("prefixes", "Trunk.prefixes", &one_or_more("prefixes", limits::TRUNK_PREFIXES_MAX)),
        row("login", "Trunk.login", "[login](#trunk-login)"),
        row("registration", "Trunk.registration", "[registration](#trunk-registration)"),
        row("codecs", "Trunk.codecs", &format!("one or more of {}", quoted(CODECS))),
        row("country", "Trunk.country", "country code, such as `DE`"),
    ];
    page.kind(kind, &[first, scalar_rows("Trunk")].concat());
    let host = row("host", "TrunkHost.host", "IP address or host name").required();
    page.nested("Trunk host", "TrunkHost", &[vec![host], scalar_rows("TrunkHost")].concat());
    let names = vec![
        row("user", "TrunkLogin.user", &text(limits::LOGIN_CHARS_MAX)).required(),
        row("realm", "TrunkLogin.realm", &text(limits::LOGIN_CHARS_MAX)).required(),
    ];
    page.nested(
        "Trunk login",
        "TrunkLogin",
        &[names, credentials("TrunkLogin", "The trunk's SIP password.")].concat(),
    );
    let aor = row("aor", "TrunkRegistration.aor", "SIP URI").required();
    page.nested(
        "Trunk registration",
        "TrunkRegistration",
        &[vec![aor], scalar_rows("TrunkRegistration")].concat(),
    );
}

pub(super) fn evaluation_form(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let sections = list("[sections](#form-section)", limits::FORM_SECTIONS_MAX);
    let sections = row("sections", "EvaluationForm.sections", &sections).required();
    page.kind(kind, &[vec![sections], scalar_rows("EvaluationForm")].concat());
    let questions = list("[questions](#form-question)", limits::FORM_QUESTIONS_MAX);
    let questions = row("questions", "EvaluationSection.questions", &questions).required();
    let options = list("[options](#answer-option)", limits::FORM_OPTIONS_MAX);
    let options = row("options", "EvaluationQuestion.options", &options);
    for (title, message, items) in [
        ("Form section", "EvaluationSection", vec![questions]),
        ("Form question", "EvaluationQuestion", vec![options]),
        ("Answer option", "EvaluationOption", Vec::new()),
    ] {
        let name = row("name", &format!("{message}.name"), "name").required();
        page.nested(title, message, &[vec![name], scalar_rows(message), items].concat());
    }
}

pub(super) fn forwarding(page: &mut ConfigReferencePage, kind: DocumentKind) {
    page.kind(
        kind,
        &[
            row("agent", "Forwarding.agent", "name").required(),
            row(
                "rules",
                "Forwarding.rules",
                &list("[rules](#forwarding-rule)", limits::FORWARD_RULES_MAX),
            )
            .required(),
        ],
    );
    let targets = one_or_more(
        "[destinations](#destinations), each optionally with `for`",
        limits::FORWARD_TARGETS_MAX,
    );
    page.nested(
        "Forwarding rule",
        "ForwardRule",
        &[
            choice("when", "ForwardRule.when").required(),
            duration("after", "ForwardRule.after_seconds", &limits::RING_SECONDS),
            row("group", "ForwardRule.group", "boolean").with_default("false"),
            row("to", "ForwardRule.targets", &targets).required(),
            duration("to[].for", "ForwardTarget.seconds", &limits::RING_SECONDS),
        ],
    );
}

pub(super) fn centre(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let prefixes = one_or_more("prefixes", limits::CALLBACK_PREFIXES_MAX);
    let first = vec![
        row("zone", "Centre.zone", "time zone, such as `Europe/Berlin`"),
        row("country", "Centre.country", "country code, such as `DE`"),
    ];
    let rest = vec![
        row("transfer_failed", "Centre.transfer_failed", "[destination](#destinations)"),
        row("recording", "Centre.recording", "[recording defaults](#recording-defaults)"),
        row("codes", "Centre.codes", &mapping("star code to action", limits::STAR_CODES_MAX))
            .with_values("CodeAct"),
        row("callback_allow", "Centre.callback_allow", &prefixes),
        row("callback_allow_premium", "Centre.callback_allow_premium", &prefixes),
        row("sso", "Centre.log_in", "[SSO settings](#single-sign-on)"),
    ];
    page.kind(kind, &[first, scalar_rows("Centre"), rest].concat());
    page.nested("Recording defaults", "RecordingDefaults", &scalar_rows("RecordingDefaults"));
    let provider = vec![
        row("issuer", "Provider.issuer", "URL").required(),
        row("client", "Provider.client", &text(limits::LOGIN_CHARS_MAX)).required(),
        row("discovery_url", "Provider.discovery_url", "URL"),
        row("title", "Provider.title", &text(limits::TITLE_CHARS_MAX)),
    ];
    page.nested("Single sign-on", "Provider", &[provider, scalar_rows("Provider")].concat());
}

pub(super) fn prompt(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let by_language =
        |value: &str| format!("{value}; or one per language, as in `{{ en: ..., de: ... }}`");
    let file = "The path of a recording in a [supported format](ivr.md#prompts), relative to the YAML file. `cordctl \
                apply` uploads the recording, and replaces the `file` field with a `sound` field that \
                holds the recording's hash.";
    page.kind(
        kind,
        &[
            row("text", "Wording.text", &by_language(&text(limits::PROMPT_CHARS_MAX))),
            described("file", &by_language("file name"), file),
            row("sound", "Wording.sound", &by_language("64 hex digits")),
        ],
    );
    page.section(
        "### Built-in prompts",
        &format!("These audio prompts are built in: {}.", quoted(BUILT_IN_PROMPTS)),
        &[],
    );
}
