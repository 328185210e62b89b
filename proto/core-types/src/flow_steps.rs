//! What the configuration checks and the state machine both need to know about the steps of IVR flows.

use crate::v1::{Action, FlowSet, FlowStep, flow_step::Kind};

/// The maximum number of sub-flows inside one another.
pub const SUB_FLOW_DEPTH_MAX: usize = 8;

impl FlowStep {
    /// Returns every action that the step can take.
    #[must_use]
    pub fn actions(&self) -> Vec<&Action> {
        let mut actions = match &self.kind {
            Some(Kind::Act(action)) => vec![action],
            Some(Kind::Ask(ask)) => {
                let keys = ask.keys.iter().flat_map(|key| &key.action);
                keys.chain(ask.intents.iter().flat_map(|intent| &intent.action)).collect()
            }
            Some(Kind::Robot(bot)) => bot.intents.iter().flat_map(|it| &it.action).collect(),
            Some(Kind::Split(split)) => split.branches.iter().flat_map(|it| &it.action).collect(),
            Some(
                Kind::Say(_) | Kind::Sms(_) | Kind::LookUp(_) | Kind::WaitSeconds(_) | Kind::Set(_),
            )
            | None => Vec::new(),
        };
        actions.extend(self.fallback());
        actions
    }

    /// Returns the step's `otherwise` action. Some kinds of step store it in their own message.
    #[must_use]
    pub fn fallback(&self) -> Option<&Action> {
        match &self.kind {
            Some(Kind::Ask(question)) => question.otherwise.as_ref(),
            Some(Kind::LookUp(lookup)) => lookup.otherwise.as_ref(),
            Some(Kind::Robot(bot)) => bot.otherwise.as_ref(),
            _ => self.otherwise.as_ref(),
        }
    }
}

impl FlowSet {
    /// Returns true if the step computes any of its values.
    #[must_use]
    pub fn has_expressions(&self) -> bool {
        !(self.computed_data.is_empty()
            && self.priority_expr.is_empty()
            && self.language_expr.is_empty())
    }
}
