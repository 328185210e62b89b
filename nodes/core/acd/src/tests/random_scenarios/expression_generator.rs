//! Adds a table, expressions, sub-flows and splits to a random configuration. Some of the expressions
//! fail, and the sub-flows may recurse, as they can for a call in an earlier version of a flow.

use core_types::v1::flow_step::Kind as StepKind;
use core_types::v1::{
    CallVariable, ColumnType, ComputedTarget, ComputedTargetKind, FlowSet, FlowStep,
    ScheduledCallback, Split, SplitBranch, Table, TableColumn, TableRow,
};

use super::RandomScenario;
use crate::*;

const CONDITIONS: [&str; 6] = [
    "",
    "int(vars.k0) > 1",
    "queues.q0.waiting > queues.q0.ready",
    "queues[queue].staffed == 0 || waited_seconds > 5",
    "schedules.h0.open && now.minute % 2 == 0",
    "number in tables.t0",
];
const NAMES: [&str; 6] = [
    "tables.t0[number].queue",
    "'a' + vars.k0",
    "'f' + vars.k0",
    "'10' + vars.k0",
    "caller",
    "'q1'",
];

impl RandomScenario {
    pub(super) fn add_expressions(&mut self, documents: &mut Vec<Document>) {
        for document in documents.iter_mut() {
            match document {
                Document::Flow(flow) => {
                    for _ in 0..self.rng.usize(0..4) {
                        flow.steps
                            .insert(self.rng.usize(0..=flow.steps.len()), self.computed_step());
                    }
                    self.extend_conditions(flow.steps.iter_mut().map(|step| &mut step.when));
                }
                Document::Queue(queue) => {
                    self.extend_conditions(queue.overflow.iter_mut().map(|step| &mut step.when));
                    self.extend_conditions(queue.join.iter_mut().map(|rule| &mut rule.when));
                    self.extend_conditions([&mut queue.leave].into_iter());
                }
                _ => {}
            }
        }

        let row = |key: &str, queue: String| TableRow { key: key.to_owned(), cells: vec![queue] };
        documents.push(Document::Table(Table {
            name: "t0".to_owned(),
            columns: vec![TableColumn {
                name: "queue".to_owned(),
                r#type: ColumnType::Text.into(),
            }],
            rows: ["100", "101", "102"]
                .map(|key| row(key, self.text(&["", "q0", "q2", "gone"])))
                .into(),
        }));
    }

    fn extend_conditions<'a>(
        &mut self,
        conditions: impl Iterator<Item = &'a mut Option<Condition>>,
    ) {
        for condition in conditions.flatten() {
            if self.rng.u8(..) < 80 {
                condition.expr = self.text(&CONDITIONS);
            }
        }
    }

    fn computed_step(&mut self) -> FlowStep {
        let kind = match self.rng.u8(0..5) {
            0 => {
                let mut branch =
                    || SplitBranch { percent: 40, action: Some(self.computed_action()) };
                StepKind::Split(Split { branches: vec![branch(), branch()] })
            }
            1 => StepKind::Set(FlowSet {
                computed_data: vec![CallVariable {
                    name: "k0".into(),
                    value: self.text(&["now.minute % 3", "vars.k0 + '1'"]),
                }],
                priority_expr: self.text(&["", "queues.q0.waiting"]),
                ..FlowSet::default()
            }),
            _ => StepKind::Act(self.computed_action()),
        };
        FlowStep {
            kind: Some(kind),
            when: self.rng.bool().then(Condition::default),
            otherwise: self.rng.bool().then(|| self.computed_action()),
            ..FlowStep::default()
        }
    }

    fn computed_action(&mut self) -> core_types::v1::Action {
        let action = match self.rng.i32(0..10) {
            0 => Action::ReturnToFlow(true),
            8 | 9 => {
                let allow = vec!["+49*".to_owned()];
                let number = ComputedTarget {
                    kind: ComputedTargetKind::Number.into(),
                    expr: "'+4930555123'".into(),
                    allow,
                };
                Action::ScheduledCallback(ScheduledCallback {
                    queue: self.text(&["q0", "q1", "gone"]),
                    number: self.rng.bool().then_some(number),
                    at_expr: self.text(&[
                        "",
                        "now.time",
                        "string(now.hour * 100 + now.minute + 1)",
                        "vars.k0",
                    ]),
                    at: String::new(),
                })
            }
            kind @ 1..=4 => Action::Computed(ComputedTarget {
                kind: ComputedTargetKind::try_from(kind).expect("the kind exists").into(),
                expr: self.text(&NAMES),
                allow: vec!["+49*".to_owned()],
            }),
            _ => Action::Call(self.text(&["f0", "f1"])),
        };
        action.into()
    }
}
