//! Creates evaluations, for a user's request or for a sampling rule.

use api_types::{
    TenantName,
    v1::{Channel, Evaluation, EvaluationForm, EvaluationStart, quality_refusal::Cause},
};

use super::{
    Context, DRAFT, Failure, PENDING, Reader, access, conflict, due_at, evaluation_rows,
    form_versions,
    handled_calls::{self, HandledCall},
    invalid,
};
use crate::{
    Error, Transaction, Value,
    columns::{duration, name, signed},
};

/// What the evaluations that are created together have in common.
pub(super) struct NewEvaluations<'a> {
    pub(super) tenant: TenantName<&'a str>,
    pub(super) form: &'a EvaluationForm,
    pub(super) state: &'static str,
    /// The sampling rule, or empty for a user's request.
    pub(super) rule: &'a str,
    pub(super) now_ms: u64,
    pub(super) due_days: u32,
}

impl NewEvaluations<'_> {
    /// Creates an evaluation for each pair of a call and an evaluator, and returns their IDs.
    pub(super) async fn insert(
        &self,
        tx: &mut Transaction,
        assignments: &[(&HandledCall, &str)],
    ) -> Result<Vec<u64>, Error> {
        if assignments.is_empty() {
            return Ok(Vec::new());
        }
        let form_version = form_versions::store(tx, self.tenant, self.form).await?;
        let mut rows = Vec::new();
        for (call, evaluator) in assignments {
            let mut row = vec![
                ("tenant", self.tenant.into()),
                ("contact_id", call.contact_id.into()),
                ("call_id", call.call_id.as_str().into()),
                ("call_started_at", Value::Time(call.started_at_ms)),
                ("call_duration_ms", duration(call.ended_at_ms.saturating_sub(call.started_at_ms))),
                ("agent", name(&call.agent)),
                ("team", name(&call.team)),
                ("queue", name(&call.queue)),
                ("evaluator", name(evaluator)),
                ("state", self.state.into()),
                ("rule", name(self.rule)),
                ("form", name(&self.form.name)),
                ("form_version", form_version.as_str().into()),
                ("created_at", Value::Time(self.now_ms)),
                ("due_at", due_at(self.now_ms, self.due_days)),
            ];
            if tx.has_journal_tables() {
                let is_text = call.channel != Channel::Voice.word();
                row.push(("channel", is_text.then_some(call.channel.as_str()).into()));
            }
            rows.push(row);
        }
        tx.insert_returning("stored_evaluations", rows, "RETURNING evaluation_id").await
    }
}

/// Starts an evaluation for a user.
pub(super) async fn start(
    tx: &mut Transaction,
    context: Context<'_>,
    start: &EvaluationStart,
) -> Result<Evaluation, Failure> {
    let (Some(form), Some(evaluator)) = (&start.form, &start.evaluator) else {
        return Err(invalid("an evaluation needs a form and an evaluator"));
    };
    let call = find_call(tx, context, start).await?;
    access::require_agent(context.user, &call.agent, &call.team)?;
    access::require_assignable(evaluator, &call.agent, &call.team)?;
    require_no_duplicate(tx, call.contact_id, &call.agent, &form.name, &evaluator.name).await?;
    let new = NewEvaluations {
        tenant: context.tenant,
        form,
        state: if evaluator.name == context.user.name { DRAFT } else { PENDING },
        rule: "",
        now_ms: context.now_ms,
        due_days: start.due_days,
    };
    let id = new.insert(tx, &[(&call, evaluator.name.as_str())]).await?.pop().unwrap_or_default();
    evaluation_rows::read(&mut Reader::Transaction(tx), context, id).await
}

/// Requires that an evaluator has no evaluation of this call, agent and form yet.
pub(super) async fn require_no_duplicate(
    tx: &mut Transaction,
    contact_id: i64,
    agent: &str,
    form: &str,
    evaluator: &str,
) -> Result<(), Failure> {
    let sql = "SELECT evaluation_id FROM stored_evaluations
        WHERE contact_id = $1 AND agent = $2 AND form = $3 AND COALESCE(evaluator, '') = $4";
    let key = [contact_id.into(), agent.into(), form.into(), evaluator.into()];
    let Some(id) = tx.fetch_optional::<u64>(sql, &key).await? else { return Ok(()) };
    let message = format!(
        "this evaluator already has evaluation {id} for this call, agent and form; continue with it"
    );
    Err(Failure::Refused(Cause::AlreadyExists, message))
}

async fn find_call(
    tx: &mut Transaction,
    context: Context<'_>,
    start: &EvaluationStart,
) -> Result<HandledCall, Failure> {
    let sql = "SELECT contact_id FROM stored_contacts WHERE tenant = $1 AND call_id = $2
        AND $3 IN (0, contact_id) ORDER BY started_at DESC LIMIT 1";
    let key =
        [context.tenant.into(), start.call_id.as_str().into(), signed(start.contact_id).into()];
    let ids: Vec<i64> = tx.fetch_all(sql, &key).await?;
    let calls = handled_calls::read(tx, &ids).await?;
    let is_visible = context.user.visibility.is_none()
        || calls.iter().any(|call| access::sees_agent(context.user, &call.agent, &call.team));
    if ids.is_empty() || !is_visible {
        let message = format!(
            "the history of the tenant {} has no call {} that you may evaluate; a call appears a \
             few seconds after it ends",
            context.tenant.display_name(),
            start.call_id
        );
        return Err(Failure::Refused(Cause::NotFound, message));
    }
    if calls.is_empty() {
        return Err(conflict("no agent talked in this call; choose a call that was answered"));
    }
    let is_wanted = |call: &&HandledCall| match start.agent.as_str() {
        "" => call.is_last_agent,
        agent => call.agent == agent,
    };
    calls.iter().find(is_wanted).cloned().ok_or_else(|| {
        let agents: Vec<&str> = calls.iter().map(|call| call.agent.as_str()).collect();
        invalid(format!(
            "agent: {:?} did not take part in this call (allowed: {})",
            start.agent,
            agents.join(", ")
        ))
    })
}
