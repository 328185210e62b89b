//! Checks the IVR invariants against the Raft log. The gateway that owns a call plays each prompt
//! to its end before the flow continues, callers follow the flow's steps, and a call is never in a
//! flow and a queue at once.

use std::collections::BTreeMap;

use proto::v1::{
    Action, CallRecord, Document, Flow, Order, Question, ResolveDigits, StepRecord,
    action::Kind as ActionKind, command::Kind, document, flow_step::Kind as StepKind,
    order::LegInstruction, record, resolve_digits, target::Kind as TargetKind,
};

use super::AppliedCommand;
use crate::invariants::{InvariantCheckResult, ensure_invariant};

/// The shortest pause in any simulated IVR flow. Without caller input, a flow must wait at least
/// this long after a prompt ends before it continues.
const PAUSE_MS: u64 = 1_000;
/// Maximum number of IVR steps that a CDR records.
const STEPS_MAX: usize = 100;
const CALLER: u32 = 1;

/// The latest announcement that an IVR flow played to a caller. It is tracked only while the caller
/// hears neither music nor another party.
#[derive(Debug)]
struct LastIvrAnnouncement {
    number: u32,
    owner_epoch: u32,
    parts: Vec<String>,
    /// Time at which the current gateway finished playing the announcement.
    played_ms: Option<u64>,
}

/// The place that a call goes to after an IVR flow step.
#[derive(Debug, PartialEq)]
enum IvrStepTarget {
    /// The step at this index in the same IVR flow.
    Step(usize),
    Queue(String),
    /// A destination that the checker does not follow, such as a hang-up or the end of the IVR
    /// flow.
    Elsewhere,
}

#[derive(Debug, Default)]
pub(super) struct IvrFlowChecker {
    flows: BTreeMap<String, Flow>,
    /// For each queue name: the IVR flow for waiting callers, the post-call IVR flow and whether
    /// the queue's length is limited.
    queues: BTreeMap<String, (String, String, bool)>,
    /// Time of the last configuration change to an IVR flow or queue. The steps of calls that began
    /// earlier are not checked.
    changed_ms: u64,
    announcements: BTreeMap<u64, LastIvrAnnouncement>,
    /// The DTMF digits that each caller has entered.
    digits: BTreeMap<u64, String>,
    /// Number of calls that ran an IVR flow, and the total number of steps that they ran.
    pub(super) flow_counts: (u64, u64),
}

impl IvrFlowChecker {
    pub(super) fn step(&mut self, step: &AppliedCommand<'_>) -> InvariantCheckResult {
        let now_ms = step.tenant.now();
        match step.kind.filter(|_| step.is_new_and_accepted) {
            Some(Kind::Configure(configure)) => self.configure(&configure.documents, now_ms),
            Some(Kind::PressDigits(press)) => {
                self.digits.entry(press.call).or_default().push_str(&press.digits)
            }
            Some(Kind::ResolveDigits(ResolveDigits {
                call,
                result: Some(resolve_digits::Result::Digit(revealed)),
            })) => {
                let digits = self.digits.entry(*call).or_default();
                *digits = digits.replace(&revealed.reference, &revealed.digit);
            }
            // The flow stops reading back secret digits that were lost, and asks for them again. A
            // gateway whose lease has expired gets that instruction only when it attaches again.
            Some(Kind::ResolveDigits(ResolveDigits {
                call,
                result: Some(resolve_digits::Result::Lost(_)),
            })) => {
                let has_masked_digits = |it: &LastIvrAnnouncement| {
                    it.parts.iter().any(|part| acd::has_placeholders(part))
                };
                if self.announcements.get(call).is_some_and(has_masked_digits) {
                    self.announcements.remove(call);
                }
            }
            Some(Kind::EndSpeech(end)) => {
                let tracked = self.announcements.get_mut(&end.call).filter(|tracked| {
                    (tracked.number, tracked.owner_epoch) == (end.number, end.tenure)
                });
                tracked.into_iter().for_each(|tracked| tracked.played_ms = Some(now_ms));
            }
            _ => {}
        }
        self.check_announcements(step, now_ms)?;
        for record in &step.output.records {
            if let Some(record::Kind::Call(call)) = &record.kind {
                self.announcements.remove(&call.call);
                let digits = self.digits.remove(&call.call).unwrap_or_default();
                self.check_steps(call, &digits)?;
            }
        }
        Ok(())
    }

    fn configure(&mut self, documents: &[Document], now_ms: u64) {
        let (mut flows, mut queues) = (BTreeMap::new(), BTreeMap::new());
        for document in documents {
            match &document.kind {
                Some(document::Kind::Flow(flow)) => {
                    _ = flows.insert(flow.name.clone(), flow.clone())
                }
                Some(document::Kind::Queue(queue)) => {
                    let (waiting, after) = (queue.while_waiting.clone(), queue.after_talk.clone());
                    _ = queues.insert(queue.name.clone(), (waiting, after, queue.waiting_max > 0));
                }
                _ => {}
            }
        }
        if (&flows, &queues) != (&self.flows, &self.queues) {
            (self.flows, self.queues, self.changed_ms) = (flows, queues, now_ms);
        }
    }

    /// Tracks announcements and checks that an IVR flow advances without caller input only after
    /// the previous announcement has been played.
    fn check_announcements(
        &mut self,
        step: &AppliedCommand<'_>,
        now_ms: u64,
    ) -> InvariantCheckResult {
        let by = step.kind.and_then(Kind::call);
        // Track only the instructions that can change the caller's audio. The `Yield` instruction
        // cannot: it just tells a gateway that another gateway has taken over the call.
        let tracked = |order: &Order| {
            order.leg == CALLER && !matches!(order.want, Some(LegInstruction::Yield(_)))
        };
        for (_, order) in step.output.orders.iter().filter(|(_, order)| tracked(order)) {
            let call = order.call;
            self.check_single_location(step, call)?;
            let hears = order.want.as_ref().and_then(LegInstruction::audio_sources);
            let alone = hears.filter(|hear| hear.legs.is_empty() && hear.prompt.is_empty());
            let announcement = alone.and_then(|hear| hear.announcement);
            let before = self.announcements.remove(&call);
            if let Some(before) = &before
                && by != Some(call)
                && order.tenure == before.owner_epoch
                && announcement
                    .as_ref()
                    .is_none_or(|announcement| announcement.number != before.number)
                && !matches!(step.kind, Some(Kind::Configure(_)))
            {
                let heard = before.parts.is_empty()
                    || before.played_ms.is_some_and(|at_ms| at_ms + PAUSE_MS <= now_ms);
                let parts = &before.parts;
                ensure_invariant!(
                    heard,
                    PromptPlayback,
                    "the IVR flow of call {call:x} continued before the prompts {parts:?} had finished: \
                     the command {:?} caused the instruction {:?}",
                    step.kind,
                    order.want
                );
            }
            let Some(announcement) = announcement else { continue };
            let same = before.filter(|tracked| {
                (tracked.number, tracked.owner_epoch) == (announcement.number, order.tenure)
            });
            let played_ms = same.and_then(|tracked| tracked.played_ms);
            self.announcements.insert(
                call,
                LastIvrAnnouncement {
                    number: announcement.number,
                    owner_epoch: order.tenure,
                    parts: announcement.parts,
                    played_ms,
                },
            );
        }
        Ok(())
    }

    /// Checks that a call is in a flow or in one queue, but never in both.
    fn check_single_location(&self, step: &AppliedCommand<'_>, call: u64) -> InvariantCheckResult {
        let view = step.tenant.view_at(0);
        let Some(info) = view.call(call).and_then(|call| call.info) else { return Ok(()) };
        let queues = self.queues.keys().filter(|queue| {
            view.queue(queue, 0)
                .is_some_and(|queue| queue.waiting.iter().any(|waiting| waiting.call == info.call))
        });
        let queues: Vec<_> = queues.collect();
        let is_queued = ["waiting", "asking", "offered"].contains(&info.state.as_str());
        let fits = if is_queued { queues.len() <= 1 } else { queues.is_empty() };
        ensure_invariant!(
            fits,
            IvrSteps,
            "call {call:x} is in state {} but is waiting in queues {queues:?}",
            info.state
        );
        Ok(())
    }

    /// Checks that each IVR step in a CDR follows from the previous step and the DTMF digits that
    /// the caller entered.
    fn check_steps(&mut self, call: &CallRecord, digits: &str) -> InvariantCheckResult {
        if call.steps.is_empty()
            || call.steps.len() >= STEPS_MAX
            || call.offered_ms <= self.changed_ms
        {
            return Ok(());
        }
        self.flow_counts = (self.flow_counts.0 + 1, self.flow_counts.1 + call.steps.len() as u64);
        let id = call.call;
        let mut remaining_digits = digits.chars();
        let recorded_digits: usize =
            call.steps.iter().map(|step| step.pressed.chars().count()).sum();
        // Detect type-ahead: the caller sent more DTMF digits than the CDR's IVR steps consumed.
        // Type-ahead lets a caller skip the announcements before a menu.
        let typed_ahead = recorded_digits < digits.chars().count();
        let counted = call
            .steps
            .iter()
            .flat_map(|step| step.pressed.chars())
            .all(|key| remaining_digits.any(|other| other == key || key == '•'));
        ensure_invariant!(
            counted,
            IvrSteps,
            "call {id:x} entered the DTMF digits {digits:?}, but its CDR has the IVR steps {:?}",
            call.steps
        );
        for pair in call.steps.windows(2) {
            let [current, next] = pair else { continue };
            let is_valid = self.is_valid_transition(current, next, call, typed_ahead);
            ensure_invariant!(
                is_valid,
                IvrSteps,
                "call {id:x} made an invalid IVR transition from {current:?} to {next:?}"
            );
            ensure_invariant!(
                self.waited_full_timeout(current, next),
                PromptPlayback,
                "call {id:x} moved from {current:?} to {next:?} before the input timeout"
            );
        }
        if let Some(IvrStepTarget::Queue(queue)) =
            call.steps.last().and_then(|last| self.target_after(last, call))
        {
            ensure_invariant!(
                queue == call.queue,
                IvrSteps,
                "the IVR flow routed call {id:x} to queue {queue}, but its CDR names queue {:?}",
                call.queue
            );
        }
        Ok(())
    }

    fn is_valid_transition(
        &self,
        current: &StepRecord,
        next: &StepRecord,
        call: &CallRecord,
        typed_ahead: bool,
    ) -> bool {
        let next_index = next.step as usize - 1;
        let begins = |flow: &str| {
            next.flow == flow && Some(next_index) == self.first_enabled_step(flow, 0, call)
        };
        let survey = self.queues.get(&call.queue).is_some_and(|(_, after, _)| begins(after));
        if survey && !call.parts.is_empty() {
            return true;
        }
        let silent = |index: usize| {
            matches!(
                self.kind(&current.flow, index),
                Some(StepKind::Say(_) | StepKind::WaitSeconds(_))
            )
        };
        let reaches_next = |index: usize| {
            let mut index = Some(index);
            while let Some(current_index) = index.filter(|index| {
                *index != next_index && silent(*index) && (typed_ahead || !next.pressed.is_empty())
            }) {
                index = self.first_enabled_step(&current.flow, current_index + 1, call);
            }
            current.flow == next.flow && index == Some(next_index)
        };
        match self.target_after(current, call) {
            Some(IvrStepTarget::Step(index)) => reaches_next(index),
            Some(IvrStepTarget::Queue(queue)) => {
                let Some((waiting, _, limited)) = self.queues.get(&queue) else { return false };
                begins(waiting)
                    || *limited && self.fallback_steps(current, call).into_iter().any(reaches_next)
            }
            Some(IvrStepTarget::Elsewhere) | None => false,
        }
    }

    /// Returns the IVR steps at which a caller may continue after choosing a queue that is full.
    /// These are the menu's default (`otherwise`) target and the step after the menu.
    fn fallback_steps(&self, current: &StepRecord, call: &CallRecord) -> Vec<usize> {
        let index = current.step as usize - 1;
        let otherwise = match self.kind(&current.flow, index) {
            Some(StepKind::Ask(ask)) => ask
                .otherwise
                .as_ref()
                .map(|act| self.action_target(&current.flow, index, act, call)),
            _ => None,
        };
        let otherwise =
            if let Some(IvrStepTarget::Step(index)) = otherwise { Some(index) } else { None };
        otherwise
            .into_iter()
            .chain(self.first_enabled_step(&current.flow, index + 1, call))
            .collect()
    }

    /// Checks that an IVR menu did not time out early. If `current` is a menu that got no DTMF
    /// input, `next` must not start until every attempt has timed out. Returns true for any other
    /// step.
    fn waited_full_timeout(&self, current: &StepRecord, next: &StepRecord) -> bool {
        match self.kind(&current.flow, current.step as usize - 1) {
            Some(StepKind::Ask(ask)) if current.pressed.is_empty() && current.flow == next.flow => {
                next.from_ms >= current.from_ms + u64::from(ask.tries * ask.wait_seconds) * 1_000
            }
            _ => true,
        }
    }

    /// Returns where a call should go after an IVR step, given the DTMF digits entered there, or
    /// `None` if the flow is unknown.
    fn target_after(&self, current: &StepRecord, call: &CallRecord) -> Option<IvrStepTarget> {
        let index = current.step as usize - 1;
        Some(match self.kind(&current.flow, index)? {
            StepKind::Act(act) => self.action_target(&current.flow, index, act, call),
            StepKind::Ask(ask) => match chosen_action(ask, &current.pressed) {
                Some(act) => self.action_target(&current.flow, index, act, call),
                None => self.step_from(&current.flow, index + 1, call),
            },
            _ => self.step_from(&current.flow, index + 1, call),
        })
    }

    fn action_target(
        &self,
        flow: &str,
        index: usize,
        act: &Action,
        call: &CallRecord,
    ) -> IvrStepTarget {
        match &act.kind {
            Some(ActionKind::Jump(label)) => {
                let steps =
                    self.flows.get(flow).map(|flow| flow.steps.as_slice()).unwrap_or_default();
                steps
                    .iter()
                    .position(|step| step.label == *label)
                    .map_or(IvrStepTarget::Elsewhere, |index| self.step_from(flow, index, call))
            }
            Some(ActionKind::Go(target)) => match &target.kind {
                Some(TargetKind::Queue(queue)) => IvrStepTarget::Queue(queue.clone()),
                // After a step that rings an agent or records a voicemail, the IVR flow can
                // continue with its next step.
                Some(TargetKind::Agent(_) | TargetKind::Message(_)) => {
                    self.step_from(flow, index + 1, call)
                }
                _ => IvrStepTarget::Elsewhere,
            },
            _ => IvrStepTarget::Elsewhere,
        }
    }

    fn step_from(&self, flow: &str, index: usize, call: &CallRecord) -> IvrStepTarget {
        self.first_enabled_step(flow, index, call)
            .map_or(IvrStepTarget::Elsewhere, IvrStepTarget::Step)
    }

    /// Returns the first step of the IVR flow, at or after this index, whose `when` condition holds
    /// for the call.
    fn first_enabled_step(&self, flow: &str, index: usize, call: &CallRecord) -> Option<usize> {
        let steps = &self.flows.get(flow)?.steps;
        let value = |name: &str| {
            call.kept.iter().find(|kept| kept.name == name).map_or("", |kept| kept.value.as_str())
        };
        let is_enabled = |index: &usize| {
            let kept = steps[*index].when.iter().flat_map(|when| &when.kept);
            kept.into_iter().all(|is| {
                is.values.iter().any(|like| value(&is.name).starts_with(like.trim_end_matches('*')))
            })
        };
        (index..steps.len()).find(is_enabled)
    }

    fn kind(&self, flow: &str, index: usize) -> Option<&StepKind> {
        self.flows.get(flow)?.steps.get(index)?.kind.as_ref()
    }
}

/// Returns the action for the first DTMF digit that matches a menu option, or else the menu's
/// `otherwise` action. `None` means that the IVR flow continues with its next step.
fn chosen_action<'a>(ask: &'a Question, pressed: &str) -> Option<&'a Action> {
    if !ask.keep.is_empty()
        || pressed.contains(|key: char| {
            key.to_digit(10).is_some_and(|score| (1..=ask.marks).contains(&score))
        })
    {
        return None;
    }
    let key = pressed
        .chars()
        .find_map(|key| ask.keys.iter().find(|known| !known.again && known.key.starts_with(key)));
    key.map_or(ask.otherwise.as_ref(), |key| key.action.as_ref())
}
