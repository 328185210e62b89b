//! Defines the sections of `docs/reference/configuration-reference.md` for each kind of YAML document except
//! IVR flows, including their hand-written table rows.

use api_types::TextFormat;

use super::{
    ConfigReferencePage, definition, quoted,
    reference_table_rows::{
        ReferenceTableRow, choice, credentials, described, duration, integer, row, scalar_rows,
        skills,
    },
    value_types::{
        ValueType::{self, Boolean, Empty, Integer, Reference, Seconds},
        action, condition, destination, dtmf_key, either, formatted, hang_up, limited_text, list,
        mapping, name, one_or_more, section, text, url, words,
    },
};
use crate::{
    BUILT_IN_PROMPTS, DocumentKind,
    documents::routing_rules::{DTMF_ACTIONS, EXIT_ACTIONS, JOIN_ACTIONS, OVERFLOW_ACTIONS},
    documents::trunk_headers::HEADERS_MAX,
    documents::trunks::CODECS,
    limits,
    yaml::yaml_key_aliases::standard_action,
};

fn time_zone() -> ValueType {
    formatted("time-zone", "time zone, such as `Europe/Berlin`")
}

fn country() -> ValueType {
    formatted("country", "country code, such as `DE`")
}

fn prefixes(max: usize) -> ValueType {
    one_or_more(formatted("prefix", "prefixes"), max)
}

fn weekly_hours() -> ValueType {
    let range = formatted("weekly-hours", "ranges such as `mon-fri 09:00-17:00`");
    one_or_more(range, limits::HOURS_MAX)
}

/// Returns the reference table rows for a kind of YAML document that has no nested mappings, such
/// as `Skill`.
pub(super) fn flat_kind(kind_name: &str) -> Vec<ReferenceTableRow> {
    let dates = |source: &str| {
        let hours =
            one_or_more(formatted("daily-hours", "hours"), None).worded("hours or `closed`");
        row("dates", source, mapping(formatted("date", "date"), hours, limits::DATES_MAX))
    };
    match kind_name {
        "Skill" | "Category" | "Group" | "Switch" => Vec::new(),
        "Schedule" => vec![
            row("zone", "Schedule.zone", time_zone()),
            row("hours", "Schedule.hours", weekly_hours()).required(),
            dates("Schedule.dates"),
            row(
                "seasons",
                "Schedule.seasons",
                mapping(
                    formatted("season", "`MM-DD..MM-DD`"),
                    weekly_hours().worded("weekly hours"),
                    limits::SEASONS_MAX,
                ),
            ),
        ],
        "Calendar" => vec![dates("Calendar.dates")],
        "Caller" => vec![
            row(
                "numbers",
                "Caller.numbers",
                one_or_more(TextFormat::PhoneNumber.into(), limits::CALLER_NUMBERS_MAX),
            )
            .required(),
            row("refuse", "Caller.refuse", hang_up(Boolean)),
        ],
        "Region" => {
            vec![
                row(
                    "numbers",
                    "Region.numbers",
                    one_or_more(TextFormat::PhoneNumber.into(), limits::REGION_NUMBERS_MAX),
                )
                .required(),
            ]
        }
        "Tenant" => {
            vec![
                row("placement", "Tenant.placement", words(["shared", "own"]))
                    .with_default("shared"),
            ]
        }
        "Site" => vec![row("country", "Site.country", country()).required()],
        "Destination" => vec![row("sip", "Destination.sip", formatted("sip-uri", "SIP URI"))],
        "Table" => {
            let types = words(api_types::v1::ColumnType::WORDS.iter().map(|it| it.word));
            let column = || formatted("name", "column name");
            let cell = || limited_text("cell", limits::TABLE_CELL_CHARS_MAX);
            let cells = mapping(column(), cell(), limits::TABLE_COLUMNS_MAX).worded("cells");
            vec![
                row(
                    "columns",
                    "Table.columns",
                    mapping(column(), types, limits::TABLE_COLUMNS_MAX),
                )
                .with_values("ColumnType"),
                row(
                    "rows",
                    "Table.rows",
                    mapping(cell().worded("key"), cells, limits::TABLE_ROWS_MAX),
                ),
            ]
        }
        "Team" => membership("Team"),
        "RoutingProfile" => queues_and_skills("RoutingProfile"),
        "Unit" => {
            let number = TextFormat::PhoneNumber.into();
            vec![row("numbers", "Unit.numbers", one_or_more(number, limits::UNIT_NUMBERS_MAX))]
        }
        "Role" => {
            let scopes = one_or_more(words(api_types::token_scopes::names()), None);
            vec![row("scopes", "Role.scopes", scopes).required()]
        }
        "Report" => vec![
            row("only", "Report.only", one_or_more(name(), limits::REPORT_NAMES_MAX)),
            row(
                "columns",
                "Report.columns",
                one_or_more(
                    words(api_types::report_columns::COLUMNS.iter().map(|column| column.name)),
                    None,
                ),
            ),
            row("at", "Report.at", formatted("time-of-day", "time of day")),
        ],
        "SamplingRule" => {
            vec![row("form", "SamplingRule.form", Reference("EvaluationForm")).required()]
        }
        "Webhook" => {
            let events = api_types::WebhookEventType::ALL.map(api_types::WebhookEventType::name);

            vec![
                row("url", "Webhook.url", url()).required(),
                row("secret", "Webhook.secret", name()),
                row("events", "Webhook.events", one_or_more(words(events), None)).required(),
            ]
        }
        _ => panic!("the document kind {kind_name} needs a section in the reference"),
    }
}

pub(super) fn number(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let route =
        described("route", section("route", "route"), "Where calls to this number go.").required();
    page.kind(kind, &[vec![route], scalar_rows("Number"), vec![skills("Number.skills")]].concat());
    let cases = "mappings, each with [conditions](#conditions) and a [destination](#destinations) or `hang-up`";
    page.section(
        "### Route",
        "The `route` field of a Number document defines where calls to that number go.",
        &[
            row("queue", "Number.queue", Reference("Queue")),
            row("flow", "Number.flow", Reference("Flow")),
            row("agent", "Number.agent", Reference("Agent")),
            integer("direct_seconds", "Number.direct_seconds", &limits::DURATION_SECONDS),
            row(
                "timed",
                "Number.routes",
                list(section("timed-route", "timed route"), limits::ROUTES_MAX),
            ),
            row(
                "first",
                "Number.first",
                list(
                    destination(&["hang-up"], Some("conditions")).worded(cases),
                    limits::CONDITIONAL_ROUTES_MAX,
                ),
            ),
        ],
    );
    page.nested(
        "Timed route",
        "TimedRoute",
        &[
            row("schedule", "TimedRoute.schedule", Reference("Schedule")).required(),
            row("queue", "TimedRoute.queue", Reference("Queue")).required(),
        ],
    );
}

pub(super) fn queue(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let minutes = limits::WINDOW_MINUTES;
    let window =
        either([words(["shift", "day"]), Seconds(minutes.start() * 60..=minutes.end() * 60)])
            .worded("`shift`, `day`, or whole minutes from `1m` to `24h`");
    let tier = Integer(limits::DELAYED_TIER);
    let tier = tier.clone().worded(&format!("tier ({})", tier.phrase()));
    let rest = vec![
        row("window", "Queue.window", window)
            .with_default("shift"),
        row(
            "steps",
            "Queue.steps",
            list(section("progressive-stage", "stage"), limits::PROGRESSIVE_STEPS_MAX),
        ),
        row("chooser", "Queue.chooser", section("external-routing", "external routing settings")),
        row("tiers", "Queue.tiers", mapping(tier, Seconds(limits::DURATION_SECONDS), None)),
        skills("Queue.skills"),
        row("sticky", "Queue.sticky", either([Boolean, section("sticky-routing", "sticky routing settings")]))
            .with_default("false"),
        row("callback", "Queue.callback", either([Boolean, section("callbacks", "callback settings")]))
            .with_default("false"),
        row("join", "Queue.join", list(section("entry-rule", "entry rule"), limits::JOIN_RULES_MAX)),
        row(
            "overflow",
            "Queue.overflow",
            list(section("overflow-rule", "overflow rule"), limits::OVERFLOW_STEPS_MAX),
        ),
        row(
            "leave",
            "Queue.leave",
            section("leave-rule", "").worded("mapping with a [condition](#conditions) in `when` and an [action](#actions) in `do`"),
        ),
        row("closed", "Queue.closed", action(&EXIT_ACTIONS)),
        row(
            "keys",
            "Queue.keys",
            mapping(dtmf_key(), action(&DTMF_ACTIONS), None),
        ),
        row(
            "announcements",
            "Queue.announcements",
            list(section("announcement", "announcement"), limits::ANNOUNCEMENTS_MAX),
        ),
        row(
            "script_fields",
            "Queue.script_fields",
            list(section("script-field", "field"), limits::SCRIPT_FIELDS_MAX),
        ),
        row(
            "disposition_examples",
            "Queue.disposition_examples",
            list(section("disposition-examples", "disposition"), limits::DISPOSITIONS_WITH_EXAMPLES_MAX),
        ),
        row("alerts", "Queue.alerts", section("alert-settings", "alert settings")),
    ];
    page.kind(kind, &[scalar_rows("Queue"), rest].concat());
    page.nested("Disposition examples", "DispositionExamples", &scalar_rows("DispositionExamples"));
    let field_name = row("name", "ScriptField.name", name()).required();
    page.nested(
        "Script field",
        "ScriptField",
        &[vec![field_name], scalar_rows("ScriptField")].concat(),
    );
    page.form_section(
        "leave-rule",
        &[
            described("when", condition(), "").required(),
            described("do", action(&EXIT_ACTIONS), "").required(),
        ],
    );
    page.nested(
        "Progressive stage",
        "ProgressiveStep",
        &[
            integer("agents", "ProgressiveStep.agents", &limits::STEP_AGENTS).required(),
            duration("for", "ProgressiveStep.seconds", &limits::RING_SECONDS).required(),
        ],
    );
    let endpoint = row("endpoint", "Chooser.endpoint", url()).required();
    page.nested("External routing", "Chooser", &[vec![endpoint], scalar_rows("Chooser")].concat());
    page.nested("Sticky routing", "Sticky", &scalar_rows("Sticky"));
    page.nested("Callbacks", "Callback", &scalar_rows("Callback"));
    let thresholds = api_types::v1::AlertMetric::all().map(|metric| {
        let key = metric.setting_name();
        row(key, &format!("AlertSettings.{key}"), section("alert-threshold", "threshold"))
    });
    let alerts: Vec<_> = thresholds.chain(scalar_rows("AlertSettings")).collect();
    page.nested("Alert settings", "AlertSettings", &alerts);
    page.nested("Alert threshold", "AlertThreshold", &scalar_rows("AlertThreshold"));
    page.nested(
        "Entry rule",
        "JoinRule",
        &[
            row("when", "JoinRule.when", condition()),
            row("do", "JoinRule.action", action(&JOIN_ACTIONS)).required(),
        ],
    );
    page.nested(
        "Overflow rule",
        "OverflowStep",
        &[
            duration("after", "OverflowStep.after_seconds", &limits::DURATION_SECONDS).required(),
            row("when", "OverflowStep.when", condition()),
            row("do", "OverflowStep.action", action(&OVERFLOW_ACTIONS)).required(),
        ],
    );
    page.nested(
        "Announcement",
        "Announcement",
        &[
            choice("say", "Announcement.kind").with_default("prompt"),
            row("prompt", "Announcement.prompt", Reference("Prompt")),
            duration("after", "Announcement.after_seconds", &limits::DURATION_SECONDS)
                .with_default("0s"),
            duration("every", "Announcement.every_seconds", &limits::POSITIVE_DURATION_SECONDS),
        ],
    );
}

/// Returns the reference table rows for the YAML keys that agents and teams share.
fn queues_and_skills(message: &str) -> Vec<ReferenceTableRow> {
    let queues = list(
        either([Reference("Queue"), section("queue-membership", "queue membership")]),
        limits::AGENT_QUEUES_MAX,
    );
    vec![row("queues", &format!("{message}.queues"), queues), skills(&format!("{message}.skills"))]
}

fn membership(message: &str) -> Vec<ReferenceTableRow> {
    let calls_out = either([words(["no", "national", "all"]), prefixes(limits::CALLS_OUT_MAX)]);
    let rest = vec![
        row("channels", &format!("{message}.channels"), section("channel-capacity", "capacities")),
        row("calls_out", &format!("{message}.calls_out"), calls_out),
    ];
    [queues_and_skills(message), rest].concat()
}

pub(super) fn agent(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let login = credentials(
        "Agent",
        "The password for SIP registration. It also logs in to the web application (the desk), unless the user has a \
         separate login password.",
    );
    let rest = vec![
        row("contact", "Agent.contact", formatted("sip-uri", "SIP URI")),
        row("login_name", "Agent.login_name", formatted("free", "text")),
        row("sso_name", "Agent.sso_name", formatted("free", "text")),
    ];
    page.kind(kind, &[login, membership("Agent"), scalar_rows("Agent"), rest].concat());
    let name = row("name", "Membership.queue", Reference("Queue")).required();
    page.nested(
        "Queue membership",
        "Membership",
        &[vec![name], scalar_rows("Membership")].concat(),
    );
    page.nested("Channel capacity", "ChannelCapacity", &scalar_rows("ChannelCapacity"));
}

pub(super) fn trunk(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let first = vec![
        row(
            "addresses",
            "Trunk.addresses",
            list(TextFormat::Network.into(), limits::TRUNK_ADDRESSES_MAX),
        ),
        row("hosts", "Trunk.hosts", list(section("trunk-host", "host"), limits::TRUNK_HOSTS_MAX)),
        row("prefixes", "Trunk.prefixes", prefixes(limits::TRUNK_PREFIXES_MAX)),
        row("login", "Trunk.login", section("trunk-login", "login")),
        row("registration", "Trunk.registration", section("trunk-registration", "registration")),
        row("codecs", "Trunk.codecs", one_or_more(words(CODECS), None)),
        row("country", "Trunk.country", country()),
    ];
    let headers = ["accept_headers", "send_headers"].map(|field| {
        let header = formatted("sip-header", "header");
        row(
            field,
            &format!("Trunk.{field}"),
            mapping(header, name().worded("variable"), HEADERS_MAX),
        )
    });
    page.kind(kind, &[first, scalar_rows("Trunk"), headers.into()].concat());

    let host = row("host", "TrunkHost.host", TextFormat::Host.into()).required();
    page.nested("Trunk host", "TrunkHost", &[vec![host], scalar_rows("TrunkHost")].concat());
    let names = vec![
        row("user", "TrunkLogin.user", text(limits::LOGIN_CHARS_MAX)).required(),
        row("realm", "TrunkLogin.realm", text(limits::LOGIN_CHARS_MAX)).required(),
    ];
    page.nested(
        "Trunk login",
        "TrunkLogin",
        &[names, credentials("TrunkLogin", "The trunk's SIP password.")].concat(),
    );
    let aor = row("aor", "TrunkRegistration.aor", formatted("sip-uri", "SIP URI")).required();
    page.nested(
        "Trunk registration",
        "TrunkRegistration",
        &[vec![aor], scalar_rows("TrunkRegistration")].concat(),
    );
}

pub(super) fn evaluation_form(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let sections = list(section("form-section", "section"), limits::FORM_SECTIONS_MAX);
    let sections = row("sections", "EvaluationForm.sections", sections).required();
    page.kind(kind, &[vec![sections], scalar_rows("EvaluationForm")].concat());
    let questions = list(section("form-question", "question"), limits::FORM_QUESTIONS_MAX);
    let questions = row("questions", "EvaluationSection.questions", questions).required();
    let options = list(section("answer-option", "option"), limits::FORM_OPTIONS_MAX);
    let options = row("options", "EvaluationQuestion.options", options);
    for (title, message, items) in [
        ("Form section", "EvaluationSection", vec![questions]),
        ("Form question", "EvaluationQuestion", vec![options]),
        ("Answer option", "EvaluationOption", Vec::new()),
    ] {
        let name = row("name", &format!("{message}.name"), name()).required();
        page.nested(title, message, &[vec![name], scalar_rows(message), items].concat());
    }
}

pub(super) fn campaign(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let mut rows = scalar_rows("Campaign");
    let after = |rows: &[ReferenceTableRow], key: &str| {
        rows.iter().position(|row| row.key == key).expect("the campaign has the field") + 1
    };
    let at = after(&rows, "caller_id");
    rows.insert(at, row("hours", "Campaign.hours", weekly_hours()).required());
    rows.insert(at + 1, row("zone", "Campaign.zone", time_zone()));
    let rules = list(section("retry-rule", "rule"), limits::RETRY_RULES_MAX);
    rows.insert(after(&rows, "attempts_max"), row("retries", "Campaign.retries", rules));
    page.kind(kind, &rows);
    page.nested("Retry rule", "RetryRule", &scalar_rows("RetryRule"));
}

pub(super) fn forwarding(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let rules = list(section("forwarding-rule", "rule"), limits::FORWARD_RULES_MAX);
    let rows = vec![
        row("agent", "Forwarding.agent", Reference("Agent")).required(),
        row("rules", "Forwarding.rules", rules),
    ];
    page.kind(kind, &[rows, scalar_rows("Forwarding")].concat());
    let targets = one_or_more(
        destination(&[], Some("forwarding-destination"))
            .worded("[destinations](#destinations), each optionally with `for`"),
        limits::FORWARD_TARGETS_MAX,
    );
    page.form_section(
        "forwarding-destination",
        &[duration("for", "ForwardTarget.seconds", &limits::RING_SECONDS)],
    );
    page.nested(
        "Forwarding rule",
        "ForwardRule",
        &[
            choice("when", "ForwardRule.when").required(),
            duration("after", "ForwardRule.after_seconds", &limits::RING_SECONDS),
            row("group", "ForwardRule.group", Boolean).with_default("false"),
            row("to", "ForwardRule.targets", targets).required(),
            duration("to[].for", "ForwardTarget.seconds", &limits::RING_SECONDS),
        ],
    );
}

pub(super) fn centre(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let actions = star_code_actions();
    page.form_section("star-code-actions", &actions);
    let keys = actions.into_iter().map(|row| row.key).collect();
    let code_action = ValueType::Choice { sections: vec!["star-code-actions"], keys, extra: None };
    let first =
        vec![row("zone", "Centre.zone", time_zone()), row("country", "Centre.country", country())];
    let rest = vec![
        row("transfer_failed", "Centre.transfer_failed", destination(&[], None)),
        row("recording", "Centre.recording", section("recording-defaults", "recording defaults")),
        row(
            "codes",
            "Centre.codes",
            mapping(
                TextFormat::StarCode.into(),
                code_action.worded("action"),
                limits::STAR_CODES_MAX,
            ),
        )
        .with_values("CodeAct"),
        row("callback_allow", "Centre.callback_allow", prefixes(limits::CALLBACK_PREFIXES_MAX)),
        row(
            "callback_allow_premium",
            "Centre.callback_allow_premium",
            prefixes(limits::CALLBACK_PREFIXES_MAX),
        ),
        row("calls_out_deny", "Centre.calls_out_deny", prefixes(limits::CALLBACK_PREFIXES_MAX)),
        row("alerts", "Centre.alerts", section("alert-settings", "alert settings")),
        row("interrupted_by", "Centre.interrupted_by", section("interruption-rules", "rules")),
        row("sso", "Centre.log_in", section("single-sign-on", "SSO settings")),
        row("login_policy", "Centre.login_policy", section("login-policy", "login policy")),
    ];
    page.kind(kind, &[first, scalar_rows("Centre"), rest].concat());
    page.nested("Recording defaults", "RecordingDefaults", &scalar_rows("RecordingDefaults"));
    super::inbox_sections::interruption_rules(page);
    let provider = vec![
        row("issuer", "Provider.issuer", url()).required(),
        row("client", "Provider.client", text(limits::LOGIN_CHARS_MAX)).required(),
        row("discovery_url", "Provider.discovery_url", url()),
        row("title", "Provider.title", text(limits::TITLE_CHARS_MAX)),
    ];
    page.nested("Single sign-on", "Provider", &[provider, scalar_rows("Provider")].concat());
    page.nested("Login policy", "LoginPolicy", &scalar_rows("LoginPolicy"));
}

fn star_code_actions() -> Vec<ReferenceTableRow> {
    let described_actions =
        definition("CodeAct").members.iter().filter(|it| !it.comment.is_empty());
    described_actions
        .map(|member| {
            let key = standard_action(member.name);
            let argument = match key {
                "not-ready" => either([Empty, TextFormat::Label.into()]),
                "disposition" => TextFormat::Label.into(),
                "close" | "open" => Reference("Schedule"),
                _ => Empty,
            };
            described(key, argument, member.comment)
        })
        .collect()
}

pub(super) fn prompt(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let by_language = |value: ValueType| {
        let phrase =
            format!("{}; or one per language, as in `{{ en: ..., de: ... }}`", value.phrase());
        either([value.clone(), mapping(formatted("language", ""), value, None)]).worded(&phrase)
    };
    let file = "The path of a recording in a [supported format](ivr.md#prompts), relative to the YAML file. `cordctl \
                apply` uploads the recording, and replaces the `file` field with a `sound` field that \
                holds the recording's hash.";
    page.kind(
        kind,
        &[
            row("text", "Wording.text", by_language(text(limits::PROMPT_CHARS_MAX))),
            described("file", by_language(formatted("file-name", "file name")), file),
            row("sound", "Wording.sound", by_language(formatted("hex", "64 hex digits"))),
        ],
    );
    page.section(
        "### Built-in prompts",
        &format!("These audio prompts are built in: {}.", quoted(BUILT_IN_PROMPTS)),
        &[],
    );
}
