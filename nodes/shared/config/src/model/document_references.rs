//! Collects the references from one configuration document to others, such as a phone number's
//! queue, each with the field that contains it.

use std::collections::BTreeSet;

use api_types::v1::{
    Action, Campaign, Centre, Condition, Document, FlowSet, FlowStep, ForwardRule, ForwardWhen,
    Inbox, Mailbox, Membership, Number, Queue, RequiredSkill, SkillLevel, Speech, StarCode,
    StarCodeAction, Target, TemporaryAssignment, action, document, flow_step, target,
};

use expressions::{Expression, Purpose};

use super::document_kinds::report_subject_kind;
use crate::yaml::parse_diagnostics::path_segment;

/// The name of the built-in music on hold, which every gateway has.
const MUSIC: &str = "music";

/// A reference from a field to another document.
#[derive(Debug)]
pub(crate) struct DocumentReference<'a> {
    /// The path of the field that contains the reference.
    pub(crate) field: String,
    /// The kind of the referenced document.
    pub(crate) kind: &'static str,
    /// The name of the referenced document.
    pub(crate) name: &'a str,
    /// Whether it is an error if the referenced document does not exist. This is false for a phone
    /// number, for example, because the number may be external.
    pub(crate) is_required: bool,
    /// Whether calls are routed along this reference without any choice by the caller. Only such
    /// references count when checking for routing loops.
    pub(crate) is_automatic_route: bool,
}

impl DocumentReference<'_> {
    pub(crate) fn is_sub_flow(&self) -> bool {
        self.kind == "Flow" && self.field.rsplit('.').next() == Some("call")
    }
}

/// An expression in a document.
pub(crate) struct ExpressionUse {
    /// The path of its field.
    pub(crate) field: String,
    pub(crate) expression: Expression,
    pub(crate) purpose: Purpose,
}

/// Returns the kind and the name of the document that a temporary assignment concerns.
pub(crate) fn assignment_subject(assignment: &TemporaryAssignment) -> (&'static str, &str) {
    match assignment.queue.as_str() {
        "" => ("Skill", &assignment.skill),
        queue => ("Queue", queue),
    }
}

/// Accumulates the references of one document, the SIP URIs that it calls, its conditions and its expressions.
#[derive(Default)]
struct ReferenceCollector<'a> {
    references: Vec<DocumentReference<'a>>,
    sip_targets: Vec<(String, &'a str)>,
    conditions: Vec<(String, &'a Condition)>,
    expressions: Vec<ExpressionUse>,
}

/// Returns a document's references in field order. Empty names are omitted.
pub(crate) fn references(document: &Document) -> Vec<DocumentReference<'_>> {
    collect(document).references
}

/// Returns the SIP URIs that a document calls, each with the path of its field.
pub(crate) fn sip_targets(document: &Document) -> Vec<(String, &str)> {
    collect(document).sip_targets
}

/// Returns a document's conditions, each with the path of its field.
pub(crate) fn conditions_of(document: &Document) -> Vec<(String, &Condition)> {
    if has_routing_rules(document) { collect(document).conditions } else { Vec::new() }
}

/// Returns a document's valid expressions.
pub(crate) fn expressions_of(document: &Document) -> Vec<ExpressionUse> {
    if has_routing_rules(document) { collect(document).expressions } else { Vec::new() }
}

fn has_routing_rules(document: &Document) -> bool {
    match &document.kind {
        Some(document::Kind::Number(number)) => !number.first.is_empty(),
        kind => matches!(kind, Some(document::Kind::Flow(_) | document::Kind::Queue(_))),
    }
}

fn collect(document: &Document) -> ReferenceCollector<'_> {
    let mut collector = ReferenceCollector::default();
    match &document.kind {
        Some(document::Kind::Number(number)) => collector.number(number),
        Some(document::Kind::Queue(queue)) => collector.queue(queue),
        Some(document::Kind::Agent(agent)) => {
            collector.queues_and_skills(&agent.queues, &agent.skills);
            collector.required("team".to_owned(), "Team", &agent.team);
            collector.required("site".to_owned(), "Site", &agent.site);
            collector.list("leads", "Team", &agent.leads);
            collector.role(&agent.role_units, &agent.custom_role);
            let profile = &agent.routing_profile;
            collector.required("routing_profile".to_owned(), "RoutingProfile", profile);
            collector.list("excluded_queues", "Queue", &agent.excluded_queues);
            collector.list("excluded_skills", "Skill", &agent.excluded_skills);
            for assignment in &agent.temporary_assignments {
                let (kind, name) = assignment_subject(assignment);
                collector.required("temporary_assignments".to_owned(), kind, name);
            }
        }
        Some(document::Kind::Team(team)) => collector.queues_and_skills(&team.queues, &team.skills),
        Some(document::Kind::Group(group)) => {
            collector.required("team".to_owned(), "Team", &group.team);
            collector.list("leads", "Team", &group.leads);
            collector.role(&group.role_units, &group.custom_role);
        }
        Some(document::Kind::RoutingProfile(profile)) => {
            collector.queues_and_skills(&profile.queues, &profile.skills);
        }
        // A unit can be deleted although it has had documents.
        Some(document::Kind::RetiredName(_)) => return collector,
        Some(document::Kind::Caller(caller)) => {
            collector.required("agent".to_owned(), "Agent", &caller.agent);
            collector.required("queue".to_owned(), "Queue", &caller.queue);
            collector.required("language".to_owned(), "Skill", &caller.language);
        }
        Some(document::Kind::Forwarding(forwarding)) => {
            collector.required("agent".to_owned(), "Agent", &forwarding.agent);
            for (index, rule) in forwarding.rules.iter().enumerate() {
                collector.forward_rule(index, rule);
            }
        }
        Some(document::Kind::Flow(flow)) => {
            for (index, step) in flow.steps.iter().enumerate() {
                collector.step(&format!("steps[{index}]"), step);
            }
            collector.action("agent-request", flow.agent_request.as_ref(), false);

            // Unlike a queue, a flow may play only prompts that are declared or built in.
            collector
                .references
                .iter_mut()
                .for_each(|reference| reference.is_required |= reference.kind == "Prompt");
        }
        Some(document::Kind::Schedule(schedule)) => {
            collector.list("calendars", "Calendar", &schedule.calendars);
        }
        Some(document::Kind::Report(report)) => {
            collector.list("only", report_subject_kind(report).name, &report.only);
            let filters = [
                ("for_queue", "Queue", &report.for_queue),
                ("for_agent", "Agent", &report.for_agent),
                ("for_team", "Team", &report.for_team),
            ];
            for (field, kind, name) in filters.into_iter().filter(|(.., name)| !name.is_empty()) {
                collector.required(field.to_owned(), kind, name);
            }
        }
        Some(document::Kind::SamplingRule(rule)) => {
            collector.required("form".to_owned(), "EvaluationForm", &rule.form);
            collector.list("evaluators", "Agent", &rule.evaluators);
            collector.list("queues", "Queue", &rule.queues);
            collector.list("teams", "Team", &rule.teams);
            collector.list("agents", "Agent", &rule.agents);
            collector.list("categories", "Category", &rule.categories);
        }
        Some(document::Kind::Category(category)) => {
            collector.list("queues", "Queue", &category.queues);
        }
        Some(document::Kind::Webhook(webhook)) => {
            collector.list("queues", "Queue", &webhook.queues)
        }
        Some(document::Kind::Campaign(campaign)) => collector.campaign(campaign),
        Some(document::Kind::Centre(centre)) => collector.centre(centre),
        Some(document::Kind::Inbox(inbox)) => collector.inbox(inbox),
        Some(document::Kind::SavedReply(reply)) => collector.list("queues", "Queue", &reply.queues),
        Some(document::Kind::Site(site)) => {
            collector.required("callback_number".to_owned(), "Number", &site.callback_number);
        }
        Some(document::Kind::Destination(it)) => {
            collector.sip_targets.push(("sip".to_owned(), &it.sip))
        }
        Some(
            document::Kind::Trunk(_)
            | document::Kind::Skill(_)
            | document::Kind::Calendar(_)
            | document::Kind::Zone(_)
            | document::Kind::Region(_)
            | document::Kind::Country(_)
            | document::Kind::Prompt(_)
            | document::Kind::SmsProvider(_)
            | document::Kind::SmsTemplate(_)
            | document::Kind::EvaluationForm(_)
            | document::Kind::UnitItself(_)
            | document::Kind::Role(_)
            | document::Kind::Table(_)
            | document::Kind::Switch(_)
            | document::Kind::TenantItself(_),
        )
        | None => {}
    }

    if !document.unit.is_empty() {
        collector.required("unit".to_owned(), "Unit", &document.unit);
    }
    // An unset field has an empty name, so the code above need not test each one.
    collector.references.retain(|reference| !reference.name.is_empty());
    collector
}

impl<'a> ReferenceCollector<'a> {
    fn number(&mut self, number: &'a Number) {
        self.route("route.queue".to_owned(), "Queue", &number.queue);
        self.route("route.flow".to_owned(), "Flow", &number.flow);
        self.route("route.agent".to_owned(), "Agent", &number.agent);
        for (index, case) in number.first.iter().enumerate() {
            self.conditions(&format!("route.first[{index}]"), case.when.as_ref());
            self.action(&format!("route.first[{index}]"), case.action.as_ref(), true);
        }
        for (index, route) in number.routes.iter().enumerate() {
            self.required(format!("route.timed[{index}].schedule"), "Schedule", &route.schedule);
            self.route(format!("route.timed[{index}].queue"), "Queue", &route.queue);
        }
        self.skill_requirements(&number.skills);
    }

    fn queue(&mut self, queue: &'a Queue) {
        self.skill_requirements(&queue.skills);
        self.list("staffing_teams", "Team", &queue.staffing_teams);
        for (index, step) in queue.overflow.iter().enumerate() {
            self.rule(&format!("overflow[{index}]"), step.when.as_ref(), step.action.as_ref());
        }
        for (index, rule) in queue.join.iter().enumerate() {
            self.rule(&format!("join[{index}]"), rule.when.as_ref(), rule.action.as_ref());
        }
        self.rule("leave", queue.leave.as_ref(), queue.leave_action.as_ref());

        for (index, announcement) in queue.announcements.iter().enumerate() {
            self.prompt(format!("announcements[{index}].prompt"), &announcement.prompt);
        }
        self.prompt(
            "music".to_owned(),
            Some(queue.music.as_str()).filter(|music| *music != MUSIC).unwrap_or_default(),
        );
        self.prompt("greeting".to_owned(), &queue.greeting);
        self.prompt("whisper".to_owned(), &queue.whisper);

        self.required("while_waiting".to_owned(), "Flow", &queue.while_waiting);
        self.required("after_talk".to_owned(), "Flow", &queue.after_talk);
        self.required("schedule".to_owned(), "Schedule", &queue.schedule);
        self.required("voicemail_inbox".to_owned(), "Inbox", &queue.voicemail_inbox);
        self.action("closed", queue.closed.as_ref(), true);

        // The caller chooses to press a key, so its action cannot form a routing loop.
        for key in &queue.keys {
            self.action(&format!("keys.{}", path_segment(&key.key)), key.action.as_ref(), false);
        }
    }

    fn campaign(&mut self, campaign: &'a Campaign) {
        self.required("queue".to_owned(), "Queue", &campaign.queue);
        self.required("flow".to_owned(), "Flow", &campaign.flow);
        self.prompt("abandon_prompt".to_owned(), &campaign.abandon_prompt);
        self.prompt("machine_prompt".to_owned(), &campaign.machine_prompt);
        self.list("return_abandoned", "Queue", &campaign.return_abandoned);
        self.list("holidays", "Calendar", &campaign.holidays);
        self.required("sms_template".to_owned(), "SmsTemplate", &campaign.sms_template);
        self.required("sms_provider".to_owned(), "SmsProvider", &campaign.sms_provider);
    }

    fn inbox(&mut self, inbox: &'a Inbox) {
        if let Some(route) = &inbox.route {
            self.required("route.queue".to_owned(), "Queue", &route.queue);
            self.required("route.flow".to_owned(), "Flow", &route.flow);
        }
        self.required("provider".to_owned(), "SmsProvider", &inbox.provider);
        self.list("outbound_queues", "Queue", &inbox.outbound_queues);
        self.skill_requirements(&inbox.skills);
        if let Some(chat) = &inbox.chat {
            self.required("chat.after_hours_inbox".to_owned(), "Inbox", &chat.after_hours_inbox);
        }
    }

    fn centre(&mut self, centre: &'a Centre) {
        self.prompt("transfer_prompt".to_owned(), &centre.transfer_prompt);
        self.prompt("recording_announcement".to_owned(), &centre.recording_announcement);
        self.target("transfer_failed", centre.transfer_failed.as_ref(), false);
        self.required("site".to_owned(), "Site", &centre.site);
        if let Some(policy) = &centre.login_policy {
            self.list("login_policy.emergency_accounts", "Agent", &policy.emergency_accounts);
        }

        // The argument of these star codes is a schedule.
        let of_schedule =
            |code: &&StarCode| matches!(code.act(), StarCodeAction::Close | StarCodeAction::Open);
        for code in centre.codes.iter().filter(of_schedule) {
            self.required(format!("codes.{}", path_segment(&code.code)), "Schedule", &code.reason);
        }
    }

    fn role(&mut self, units: &'a [String], custom_role: &'a str) {
        self.list("role_units", "Unit", units);
        self.required("custom_role".to_owned(), "Role", custom_role);
    }

    /// Records a required reference for each name in a list.
    fn list(&mut self, field: &str, kind: &'static str, names: &'a [String]) {
        for (index, name) in names.iter().enumerate() {
            self.required(format!("{field}[{index}]"), kind, name);
        }
    }

    fn required(&mut self, field: String, kind: &'static str, name: &'a str) {
        self.references.push(DocumentReference {
            field,
            kind,
            name,
            is_required: true,
            is_automatic_route: false,
        });
    }

    /// Records an optional reference to a prompt. The prompt does not need a `Prompt` document,
    /// because the gateways may have its audio file in their `--prompts` folder.
    fn prompt(&mut self, field: String, name: &'a str) {
        self.references.push(DocumentReference {
            field,
            kind: "Prompt",
            name,
            is_required: false,
            is_automatic_route: false,
        });
    }

    fn route(&mut self, field: String, kind: &'static str, name: &'a str) {
        self.references.push(DocumentReference {
            field,
            kind,
            name,
            is_required: true,
            is_automatic_route: true,
        });
    }

    fn skill_requirements(&mut self, requirements: &'a [RequiredSkill]) {
        for RequiredSkill { skill, .. } in requirements {
            self.required(format!("skills.{}", path_segment(skill)), "Skill", skill);
        }
    }

    /// Adds the references of queue memberships and skills.
    fn queues_and_skills(&mut self, queues: &'a [Membership], skills: &'a [SkillLevel]) {
        for (index, membership) in queues.iter().enumerate() {
            self.required(format!("queues[{index}].name"), "Queue", &membership.queue);
        }
        for SkillLevel { skill, .. } in skills {
            self.required(format!("skills.{}", path_segment(skill)), "Skill", skill);
        }
    }

    fn step(&mut self, path: &str, step: &'a FlowStep) {
        self.conditions(&format!("{path}.when"), step.when.as_ref());
        match &step.kind {
            Some(flow_step::Kind::Say(speech)) => self.speech(&format!("{path}.say"), Some(speech)),
            Some(flow_step::Kind::Ask(question)) => {
                self.speech(&format!("{path}.ask"), question.prompt.as_ref());
                for key in &question.keys {
                    self.action(
                        &format!("{path}.keys.{}", path_segment(&key.key)),
                        key.action.as_ref(),
                        false,
                    );
                }
                for intent in &question.intents {
                    let path = format!("{path}.intents.{}", path_segment(&intent.name));
                    self.action(&path, intent.action.as_ref(), false);
                    let field = format!("{path}.confirm-prompt");
                    self.required(field, "Prompt", &intent.confirm_prompt);
                }
                for (index, choice) in question.choices.iter().enumerate() {
                    let field = format!("{path}.choices[{index}].confirm-prompt");
                    self.required(field, "Prompt", &choice.confirm_prompt);
                }
                self.required(format!("{path}.keypad-prompt"), "Prompt", &question.keypad_prompt);
                // An IVR menu's `otherwise` action does not count towards routing loops, because
                // the caller can avoid it by entering digits.
                self.action(&format!("{path}.otherwise"), question.otherwise.as_ref(), false);
            }
            Some(flow_step::Kind::LookUp(lookup)) => {
                self.action(&format!("{path}.otherwise"), lookup.otherwise.as_ref(), false);
            }
            Some(flow_step::Kind::Act(act)) => self.action(path, Some(act), step.when.is_none()),
            Some(flow_step::Kind::Set(set)) => self.set_step(&format!("{path}.set"), set),
            Some(flow_step::Kind::Split(split)) => {
                for (index, branch) in split.branches.iter().enumerate() {
                    self.action(&format!("{path}.split[{index}]"), branch.action.as_ref(), false);
                }
            }
            Some(flow_step::Kind::Sms(sms)) => {
                self.required(format!("{path}.sms"), "SmsTemplate", &sms.template);
                self.required(format!("{path}.sms.provider"), "SmsProvider", &sms.provider);
            }
            Some(flow_step::Kind::Robot(bot)) => {
                for intent in &bot.intents {
                    self.action(
                        &format!("{path}.intents.{}", path_segment(&intent.name)),
                        intent.action.as_ref(),
                        false,
                    );
                }
                // A voice bot's `otherwise` action does not count towards routing loops, because
                // the bot may succeed on the next pass.
                self.action(&format!("{path}.otherwise"), bot.otherwise.as_ref(), false);
            }
            Some(flow_step::Kind::WaitSeconds(_)) | None => {}
        }

        if step.otherwise.is_some() {
            self.action(&format!("{path}.otherwise"), step.otherwise.as_ref(), false);
        }
    }

    fn set_step(&mut self, path: &str, set: &'a FlowSet) {
        self.skill_requirements(&set.skills);
        self.expression(&format!("{path}.priority"), &set.priority_expr, Purpose::Integer);
        self.expression(&format!("{path}.language"), &set.language_expr, Purpose::Name);
        for variable in &set.computed_data {
            let path = format!("{path}.data.{}", path_segment(&variable.name));
            self.expression(&path, &variable.value, Purpose::Value);
        }
    }

    /// Adds an expression, unless it is empty, and the documents that it names.
    fn expression(&mut self, path: &str, source: &'a str, purpose: Purpose) {
        let parsed = Some(source).filter(|it| !it.is_empty()).map(Expression::parse);
        let Some(Ok(expression)) = parsed else { return };
        let field = format!("{path}.expr");
        let reads = expression.reads();
        let named = [
            ("Table", &reads.tables),
            ("Schedule", &reads.schedules),
            ("Queue", &reads.queues),
            ("Switch", &reads.switches),
        ];
        for (kind, names) in named {
            for name in BTreeSet::from_iter(names) {
                let name = source.matches(name.as_str()).next().unwrap_or_default();
                self.required(field.clone(), kind, name);
            }
        }
        self.expressions.push(ExpressionUse { field, expression, purpose });
    }

    fn speech(&mut self, path: &str, speech: Option<&'a Speech>) {
        for part in speech.iter().flat_map(|speech| &speech.parts) {
            self.required(path.to_owned(), "Prompt", &part.prompt);
        }
    }

    fn rule(&mut self, path: &str, when: Option<&'a Condition>, action: Option<&'a Action>) {
        self.conditions(&format!("{path}.when"), when);
        self.action(&format!("{path}.do"), action, true);
    }

    fn conditions(&mut self, path: &str, when: Option<&'a Condition>) {
        if let Some(when) = when {
            self.required(format!("{path}.closed"), "Schedule", &when.closed);
            self.required(format!("{path}.open"), "Schedule", &when.open);
            self.required(format!("{path}.holiday"), "Schedule", &when.holiday);
            self.required(format!("{path}.switch"), "Switch", &when.switch);
            self.required(format!("{path}.region"), "Region", &when.region);
            self.required(format!("{path}.caller"), "Caller", &when.caller);
            self.required(format!("{path}.of"), "Queue", &when.queue);
            self.expression(path, &when.expr, Purpose::Condition);
            self.conditions.push((path.to_owned(), when));
        }
    }

    fn action(&mut self, path: &str, action: Option<&'a Action>, is_automatic_route: bool) {
        let queue = |yaml_key: &str, name| DocumentReference {
            field: format!("{path}.{yaml_key}"),
            kind: "Queue",
            name,
            is_required: true,
            is_automatic_route,
        };
        match action.and_then(|action| action.kind.as_ref()) {
            // Exclude `add-queue` from the check for routing loops. It only lets another queue's
            // agents answer the call and does not move the call, so two queues may safely add each
            // other.
            Some(action::Kind::AddQueue(name)) => self
                .references
                .push(DocumentReference { is_automatic_route: false, ..queue("add-queue", name) }),
            Some(action::Kind::MoveTo(name)) => self.references.push(queue("move-to", name)),
            Some(action::Kind::CallBack(name)) => self.references.push(queue("callback", name)),
            Some(action::Kind::ScheduledCallback(callback)) => {
                self.references.push(queue("callback", &callback.queue));
                let number = callback.number.as_ref().map_or("", |it| &it.expr);
                self.expression(&format!("{path}.callback.number"), number, Purpose::Name);
                self.expression(&format!("{path}.callback.at"), &callback.at_expr, Purpose::Name);
            }
            Some(action::Kind::Relax(requirement)) => {
                self.required(
                    format!("{path}.relax.{}", path_segment(&requirement.skill)),
                    "Skill",
                    &requirement.skill,
                );
            }
            Some(action::Kind::HangUp(refusal)) => {
                self.prompt(format!("{path}.hang-up.prompt"), &refusal.prompt)
            }
            Some(action::Kind::Announce(prompt)) => self.prompt(format!("{path}.announce"), prompt),
            Some(action::Kind::Forward(target)) => {
                self.target(&format!("{path}.forward"), Some(target), is_automatic_route)
            }
            Some(action::Kind::Go(target)) => self.target(path, Some(target), is_automatic_route),
            Some(action::Kind::Call(flow)) => self.required(format!("{path}.call"), "Flow", flow),
            Some(action::Kind::Computed(target)) => {
                let path = format!("{path}.{}", target.kind().word());
                self.expression(&path, &target.expr, Purpose::Name);
            }

            Some(
                action::Kind::OpenTier(_)
                | action::Kind::Priority(_)
                | action::Kind::BoostSeconds(_)
                | action::Kind::OfferCallback(_)
                | action::Kind::TakeCallback(_)
                | action::Kind::Jump(_)
                | action::Kind::ReturnToFlow(_)
                | action::Kind::Recording(_)
                | action::Kind::DoNotCall(_),
            )
            | None => {}
        }
    }

    fn target(&mut self, path: &str, target: Option<&'a Target>, is_automatic_route: bool) {
        let (yaml_key, kind, name, is_required) =
            match target.and_then(|target| target.kind.as_ref()) {
                Some(target::Kind::Agent(name)) => ("agent", "Agent", name, true),
                Some(target::Kind::Queue(name)) => ("queue", "Queue", name, true),
                Some(target::Kind::Flow(name)) => ("flow", "Flow", name, true),
                Some(target::Kind::Number(name)) => ("number", "Number", name, false),
                Some(target::Kind::Message(voicemail_box)) => {
                    return self.mailbox(&format!("{path}.voicemail"), voicemail_box);
                }
                Some(target::Kind::Sip(uri)) => {
                    return self.sip_targets.push((format!("{path}.sip"), uri));
                }
                None => return,
            };
        self.references.push(DocumentReference {
            field: format!("{path}.{yaml_key}"),
            kind,
            name,
            is_required,
            is_automatic_route,
        });
    }

    /// Adds the queue, agent and greeting that a voicemail box refers to. Voicemail ends call
    /// routing, so these cannot form a routing loop.
    fn mailbox(&mut self, path: &str, voicemail_box: &'a Mailbox) {
        self.required(format!("{path}.queue"), "Queue", &voicemail_box.queue);
        self.required(format!("{path}.agent"), "Agent", &voicemail_box.agent);
        self.prompt(format!("{path}.greeting"), &voicemail_box.greeting);
    }

    /// Records a reference for each destination of a call forwarding rule. Errors identify a
    /// destination by a path such as `rules[0].to[0]`, even if the YAML gives `to` as a single
    /// value instead of a list.
    fn forward_rule(&mut self, index: usize, rule: &'a ForwardRule) {
        for (position, to) in rule.targets.iter().enumerate() {
            // Only unconditional call forwarding is certain to loop. Loops through other rules are
            // stopped at run time by the `hops_max` setting.
            let is_automatic_route = rule.when() == ForwardWhen::Always;
            self.target(
                &format!("rules[{index}].to[{position}]"),
                to.target.as_ref(),
                is_automatic_route,
            );
        }
    }
}
