//! Decides who may see and change an evaluation. The node has already checked the user's role.

use api_types::v1::{Evaluation, QualityUser, quality_refusal::Cause};

use super::{Failure, SUBMITTED, invalid};
use crate::queries::statement::Statement;

/// Returns whether an agent is the user or is within the user's teams.
pub(super) fn sees_agent(user: &QualityUser, agent: &str) -> bool {
    user.visibility.as_ref().is_none_or(|visible| visible.agents.iter().any(|name| name == agent))
}

pub(super) fn may_evaluate(user: &QualityUser, agent: &str) -> bool {
    user.name != agent && sees_agent(user, agent)
}

pub(super) fn sees(user: &QualityUser, evaluation: &Evaluation) -> bool {
    sees_agent(user, &evaluation.agent)
        && (user.name != evaluation.agent || evaluation.state == SUBMITTED)
}

/// Returns the rule of [`sees`] as a condition on the evaluation `e`.
pub(super) fn is_visible(statement: &mut Statement<'_>, user: &QualityUser) -> String {
    let name = statement.bind(user.name.as_str());
    let condition = format!("(e.agent <> {name} OR e.state = '{SUBMITTED}')");
    match &user.visibility {
        Some(visible) => {
            format!("{condition} AND e.agent IN {}", statement.bind_list(&visible.agents))
        }
        None => condition,
    }
}

/// Requires that the user may start or change evaluations of an agent.
pub(super) fn require_agent(user: &QualityUser, agent: &str) -> Result<(), Failure> {
    let message = if user.name == agent {
        "you cannot start or change an evaluation of your own call; ask another supervisor"
    } else if !sees_agent(user, agent) {
        "the agent is not in your teams; name an agent whom you supervise"
    } else {
        return Ok(());
    };
    Err(Failure::Refused(Cause::PermissionDenied, message.to_owned()))
}

/// Requires that the user is the evaluator or an admin.
pub(super) fn require_evaluator(
    user: &QualityUser,
    evaluation: &Evaluation,
) -> Result<(), Failure> {
    let Evaluation { id, evaluator, .. } = evaluation;
    let message = if user.is_admin || !evaluator.is_empty() && user.name == *evaluator {
        return Ok(());
    } else if evaluation.state == SUBMITTED {
        format!("evaluation {id} is submitted, so only its evaluator or an admin can change it")
    } else {
        format!("you are not the evaluator of evaluation {id}; reassign it to yourself first")
    };
    Err(Failure::Refused(Cause::PermissionDenied, message))
}

/// Requires that an evaluation of an agent can be given to an evaluator.
pub(super) fn require_assignable(evaluator: &QualityUser, agent: &str) -> Result<(), Failure> {
    if may_evaluate(evaluator, agent) {
        return Ok(());
    }
    Err(invalid(format!(
        "evaluator: {} cannot evaluate {agent}; choose another user who supervises the agent's team",
        evaluator.name
    )))
}
