//! Prints configuration documents as YAML that can be applied again unchanged. Passwords appear
//! only as digests, and the generated time zone and country documents are omitted.

use api_types::v1::{
    Agent, Caller, Centre, Document, ForwardRule, ForwardWhen, Forwarding, Membership, Number,
    Region, SkillLevel, StarCode, StarCodeAction, Team, Trunk, TrunkHost, document,
};

use super::{
    audio_prompt_yaml, business_hours, campaigns, channel_settings, evaluation_forms, inboxes,
    ivr_flow_parser, recording_settings, routing_yaml, sampling_rules, scheduled_report_yaml, sms,
    sso, webhooks,
};
use crate::values::address_syntax::to_hex;
use crate::yaml::yaml_key_aliases;
use crate::yaml::{
    scalar_fields::enum_name,
    yaml_builder::{YamlMappingBuilder, YamlOutput, print_texts},
};

/// Writes documents as one YAML stream.
pub fn to_yaml(documents: &[Document]) -> String {
    let printed: Vec<YamlOutput> = documents
        .iter()
        .filter_map(|document| print_document(document, document.standard_keys))
        .collect();
    serde_saphyr::to_string_multiple(&printed).expect("text and numbers are always serializable")
}

/// Writes a document as a JSON object with the standard YAML keys, in the order of its YAML.
/// Returns `None` for a generated document.
#[must_use]
pub fn to_json(document: &Document) -> Option<String> {
    serde_json::to_string(&print_document(document, true)?).ok()
}

fn print_number(number: &Number) -> YamlMappingBuilder {
    let routes = number.routes.iter().map(|route| {
        YamlMappingBuilder::default()
            .text("schedule", &route.schedule)
            .text("queue", &route.queue)
            .build()
    });
    let route = YamlMappingBuilder::default()
        .text("flow", &number.flow)
        .with_if("queue", number.flow.is_empty() || !number.queue.is_empty(), || {
            YamlOutput::text(&number.queue)
        })
        .text("agent", &number.agent)
        .number("direct_seconds", number.direct_seconds)
        .list("first", number.first.iter().map(routing_yaml::print_conditional_route))
        .list("timed", routes);
    YamlMappingBuilder::document("Number", &number.name)
        .with("route", route.build())
        .scalar_fields(number)
        .map("skills", routing_yaml::print_skill_requirements(&number.skills))
}

fn print_agent(agent: &Agent) -> YamlMappingBuilder {
    YamlMappingBuilder::document("Agent", &agent.name)
        .text("contact", &agent.contact)
        .list("queues", agent.queues.iter().map(print_membership))
        .scalar_fields(agent)
        .settings("channels", agent.channels.as_ref())
        .map("skills", print_skill_levels(&agent.skills))
        .calls_out(&agent.calls_out)
        .field_group(1, agent)
        .field_group(2, agent)
        .text("login_name", &agent.login_name)
        .text("sso_name", &agent.sso_name)
        .text("ha1_md5", &to_hex(&agent.ha1_md5))
        .text("ha1_sha256", &to_hex(&agent.ha1_sha256))
}

fn print_membership(membership: &Membership) -> YamlOutput {
    YamlMappingBuilder::default().text("name", &membership.queue).scalar_fields(membership).build()
}

fn print_skill_levels(skills: &[SkillLevel]) -> impl Iterator<Item = (String, YamlOutput)> {
    skills.iter().map(|skill| (skill.skill.clone(), YamlOutput::Number(skill.level)))
}

impl YamlMappingBuilder {
    fn calls_out(self, prefixes: &[String]) -> Self {
        self.with_if("calls_out", !prefixes.is_empty(), || match prefixes {
            [keyword] if ["no", "all", "national"].contains(&keyword.as_str()) => {
                YamlOutput::text(keyword)
            }
            prefixes => YamlOutput::List(print_texts(prefixes).collect()),
        })
    }
}

fn print_team(team: &Team) -> YamlMappingBuilder {
    YamlMappingBuilder::document("Team", &team.name)
        .list("queues", team.queues.iter().map(print_membership))
        .scalar_fields(team)
        .settings("channels", team.channels.as_ref())
        .map("skills", print_skill_levels(&team.skills))
        .calls_out(&team.calls_out)
}

fn print_caller(caller: &Caller) -> YamlMappingBuilder {
    let mapping = YamlMappingBuilder::document("Caller", &caller.name)
        .list("numbers", print_texts(&caller.numbers))
        .scalar_fields(caller);
    match &caller.refuse {
        Some(refuse) => mapping.with("refuse", routing_yaml::print_refusal(refuse)),
        None => mapping,
    }
}

fn print_region(region: &Region) -> YamlMappingBuilder {
    YamlMappingBuilder::document("Region", &region.name)
        .list("numbers", print_texts(&region.numbers))
}

fn print_forwarding(forwarding: &Forwarding) -> YamlMappingBuilder {
    YamlMappingBuilder::document("Forwarding", &forwarding.name)
        .text("agent", &forwarding.agent)
        .list("rules", forwarding.rules.iter().map(print_forward_rule))
}

fn print_forward_rule(rule: &ForwardRule) -> YamlOutput {
    let targets = rule.targets.iter().map(|to| {
        let mapping = to.target.as_ref().map(routing_yaml::print_target).unwrap_or_default();
        mapping.duration("for", to.seconds).build()
    });
    YamlMappingBuilder::default()
        .with("when", YamlOutput::text(enum_name(ForwardWhen::WORDS, rule.when().into())))
        .duration("after", rule.after_seconds)
        .boolean("group", rule.group)
        .list("to", targets)
        .build()
}

fn print_centre(centre: &Centre) -> YamlMappingBuilder {
    let mut mapping = YamlMappingBuilder::document("Centre", &centre.name)
        .text("zone", &centre.zone)
        .text("country", &centre.country)
        .scalar_fields(centre);
    if let Some(target) = &centre.transfer_failed {
        mapping = mapping.with("transfer_failed", routing_yaml::print_target(target).build());
    }
    if let Some(defaults) = &centre.recording {
        mapping = mapping.with("recording", recording_settings::print_defaults(defaults));
    }
    let mapping = mapping
        .field_group(1, centre)
        .list("callback_allow", print_texts(&centre.callback_allow))
        .list("callback_allow_premium", print_texts(&centre.callback_allow_premium))
        .list("calls_out_deny", print_texts(&centre.calls_out_deny))
        .field_group(2, centre)
        .alerts(centre.alerts.as_ref())
        .settings("interrupted_by", centre.interrupted_by.as_ref())
        .settings("login_policy", centre.login_policy.as_ref())
        .map("codes", centre.codes.iter().map(|code| (code.code.clone(), print_star_code(code))));
    match &centre.log_in {
        Some(provider) => mapping.with("sso", sso::print_sso(provider)),
        None => mapping,
    }
}

fn print_star_code(code: &StarCode) -> YamlOutput {
    let act = yaml_key_aliases::standard_action(enum_name(StarCodeAction::WORDS, code.act));
    if code.reason.is_empty() {
        return YamlOutput::text(act);
    }
    YamlMappingBuilder::default().text(act, &code.reason).build()
}

fn print_trunk(trunk: &Trunk) -> YamlMappingBuilder {
    let mut mapping = YamlMappingBuilder::document("Trunk", &trunk.name)
        .list("addresses", print_texts(&trunk.addresses))
        .list("hosts", trunk.hosts.iter().map(print_trunk_host))
        .list("prefixes", print_texts(&trunk.prefixes))
        .scalar_fields(trunk);
    if let Some(login) = &trunk.login {
        let login = YamlMappingBuilder::default()
            .text("user", &login.user)
            .text("realm", &login.realm)
            .text("ha1_md5", &to_hex(&login.ha1_md5))
            .text("ha1_sha256", &to_hex(&login.ha1_sha256));
        mapping = mapping.with("login", login.build());
    }
    if let Some(registration) = &trunk.registration {
        let registration = YamlMappingBuilder::default()
            .text("aor", &registration.aor)
            .scalar_fields(registration);
        mapping = mapping.with("registration", registration.build());
    }
    mapping
        .field_group(1, trunk)
        .list("codecs", print_texts(&trunk.codecs))
        .text("country", &trunk.country)
        .map("accept_headers", trunk.accept_headers.iter().map(print_header))
        .map("send_headers", trunk.send_headers.iter().map(print_header))
}

fn print_header(header: &api_types::v1::CallVariable) -> (String, YamlOutput) {
    (header.name.clone(), YamlOutput::text(&header.value))
}

fn print_trunk_host(host: &TrunkHost) -> YamlOutput {
    YamlMappingBuilder::default().text("host", &host.host).scalar_fields(host).build()
}

/// Converts a document to YAML. For keys that have both an old and a new name, the new name is used
/// if `standard_keys` is true. Returns `None` for a generated document.
pub(crate) fn print_document(document: &Document, standard_keys: bool) -> Option<YamlOutput> {
    let kind = document.kind.as_ref()?;
    let mapping = print_kind(kind)?.scalar_fields(kind.inner());
    let mapping = channel_settings::without_voice_fields(mapping, kind);
    let mapping = mapping.with_title(&document.title).text("unit", &document.unit);
    let mut output = mapping.text("tenant", &document.tenant).build();
    if !standard_keys {
        output.use_former_keys();
    }
    Some(output)
}

fn print_kind(document: &document::Kind) -> Option<YamlMappingBuilder> {
    Some(match document {
        document::Kind::Number(number) => print_number(number),
        document::Kind::Queue(queue) => routing_yaml::print_queue(queue),
        document::Kind::Agent(agent) => print_agent(agent),
        document::Kind::Trunk(trunk) => print_trunk(trunk),
        document::Kind::Skill(skill) => YamlMappingBuilder::document("Skill", &skill.name),
        document::Kind::Schedule(schedule) => business_hours::print_schedule(schedule),
        document::Kind::Caller(caller) => print_caller(caller),
        document::Kind::Forwarding(forwarding) => print_forwarding(forwarding),
        document::Kind::Centre(centre) => print_centre(centre),
        document::Kind::TenantItself(tenant) => {
            YamlMappingBuilder::document("Tenant", &tenant.name)
                .text("placement", &tenant.placement)
        }
        document::Kind::Calendar(calendar) => business_hours::print_calendar(calendar),
        document::Kind::Region(region) => print_region(region),
        document::Kind::Team(team) => print_team(team),
        document::Kind::Group(group) => YamlMappingBuilder::document("Group", &group.name),
        document::Kind::Prompt(prompt) => audio_prompt_yaml::print_prompt(prompt),
        document::Kind::Flow(flow) => ivr_flow_parser::print_flow(flow),
        document::Kind::Report(report) => scheduled_report_yaml::print_report(report),
        document::Kind::Webhook(webhook) => webhooks::print_webhook(webhook),
        document::Kind::EvaluationForm(form) => evaluation_forms::print_form(form),
        document::Kind::SamplingRule(rule) => sampling_rules::print_rule(rule),
        document::Kind::Category(category) => {
            YamlMappingBuilder::document("Category", &category.name)
        }
        document::Kind::Campaign(campaign) => campaigns::print_campaign(campaign),
        document::Kind::SmsProvider(provider) => sms::print_provider(provider),
        document::Kind::SmsTemplate(template) => {
            YamlMappingBuilder::document("SmsTemplate", &template.name)
        }
        document::Kind::Inbox(inbox) => inboxes::print_inbox(inbox),
        document::Kind::SavedReply(reply) => {
            YamlMappingBuilder::document("SavedReply", &reply.name)
        }
        document::Kind::Site(site) => {
            let address = YamlMappingBuilder::document("Site", &site.name).scalar_fields(&**site);
            address.text("country", &site.country)
        }
        document::Kind::Destination(it) => {
            YamlMappingBuilder::document("Destination", &it.name).text("sip", &it.sip)
        }

        document::Kind::Table(table) => super::tables::print_table(table),
        document::Kind::Switch(switch) => YamlMappingBuilder::document("Switch", &switch.name),
        document::Kind::UnitItself(unit) => YamlMappingBuilder::document("Unit", &unit.name)
            .list("numbers", print_texts(&unit.numbers)),
        document::Kind::Role(role) => YamlMappingBuilder::document("Role", &role.name)
            .scalar_fields(role)
            .list("scopes", print_texts(&role.scopes)),
        document::Kind::RoutingProfile(it) => {
            YamlMappingBuilder::document("RoutingProfile", &it.name)
                .list("queues", it.queues.iter().map(print_membership))
                .map("skills", print_skill_levels(&it.skills))
        }
        document::Kind::Zone(_) | document::Kind::Country(_) | document::Kind::RetiredName(_) => {
            return None;
        }
    })
}
