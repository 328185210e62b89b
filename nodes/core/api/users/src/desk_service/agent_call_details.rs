//! Builds the details that the desk web application shows an agent for a call: the call script, the
//! screen-pop URL, the customer's earlier calls and the disposition.

use auth::AuthenticatedUser;
use node_api::{
    access_control::TenantAccessLevel,
    call_summaries::{latest_answers, latest_disposition, opens_customer_history, values_of},
    tenant_scope::TenantScope,
};
use proto::v1::{
    CallCard, CallDetail, CallInfo, CallVariable, Channel, Disposition, GetCallCardRequest,
    GetCallRequest, GetDispositionRequest, QueueDispositions, TextQueue,
};
use tonic::{Request, Response, Status};

use super::{DeskService, ivr_path::ivr_path, logged_in};

/// The character that starts a call variable's value when it is masked because it is sensitive,
/// such as a PIN.
const MASK: char = '•';

impl DeskService {
    pub(super) async fn get_call_card(
        self,
        request: Request<GetCallCardRequest>,
    ) -> Result<Response<CallCard>, Status> {
        let (scope, access, user) =
            (TenantScope::of(&request)?, TenantAccessLevel::of(&request), logged_in(&request)?);
        let query = GetCallRequest { call: request.into_inner().call };
        let (tenant, call) = self.querier.call(&scope, query).await?;
        access.require_call(&call)?;
        let info = call.info.clone().unwrap_or_default();
        let queue = user.queue(&info.queue);
        let template = match queue {
            Some(queue) if !queue.screen_pop.is_empty() => queue.screen_pop.as_str(),
            _ => user.tenant_settings().map_or("", |centre| centre.screen_pop.as_str()),
        };

        let has_history = matches!(access, TenantAccessLevel::All) || opens_customer_history(&call);
        let contacts = match has_history {
            true => self.earlier_calls(tenant, &info, &user).await?,
            false => Vec::new(),
        };
        Ok(Response::new(CallCard {
            script: queue.map(|queue| queue.script.clone()).unwrap_or_default(),
            screen_pop: screen_pop(template, &call, &info, &user.name),
            contacts,
            ivr_path: ivr_path(&call.steps, &user),
        }))
    }

    pub(super) async fn get_disposition(
        self,
        request: Request<GetDispositionRequest>,
    ) -> Result<Response<Disposition>, Status> {
        let (scope, user) = (TenantScope::of(&request)?, logged_in(&request)?);
        let query = request.into_inner().call;
        let (tenant, agent) = self.querier.agent(&scope, user.name.clone()).await?;
        let calls = &agent.disposition_calls;
        let Some(at) = calls.iter().rposition(|call| query.is_empty() || *call == query) else {
            return Ok(Response::new(Disposition::default()));
        };
        let call = calls[at].clone();
        let records = self.querier.call_records(tenant, &call).await?;
        let (result, note) = latest_disposition(&records, Some(&user.name));
        let queue = agent.disposition_queues.get(at).and_then(|name| user.queue(name));
        let centre = user.tenant_settings();
        let own = queue.map(|queue| &queue.dispositions).filter(|own| !own.is_empty());
        let choices = own.or(centre.map(|centre| &centre.results)).cloned().unwrap_or_default();
        let required = !choices.is_empty()
            && (queue.is_some_and(|queue| queue.require_disposition)
                || centre.is_some_and(|centre| centre.require_disposition));
        let fields = queue.map(|queue| queue.script_fields.clone()).unwrap_or_default();
        let answers = values_of(&latest_answers(&records));
        Ok(Response::new(Disposition { call, result, note, choices, required, fields, answers }))
    }
}

/// Lists the tenant's voice queues and its text queues.
pub(super) fn queues_by_channel(user: &AuthenticatedUser) -> (Vec<TextQueue>, Vec<TextQueue>) {
    let queues = user.titles_of("Queue").map(|(name, title)| {
        let queue = user.queue(&name);
        let own = queue.filter(|_| user.queues().contains(&name));
        let script = own.map(|queue| queue.script.clone()).unwrap_or_default();
        TextQueue { channel: queue.map_or(0, |queue| queue.channel), name, title, script }
    });
    queues.partition(|queue| queue.channel() == Channel::Voice)
}

/// Lists the queues that have their own dispositions.
pub(super) fn queue_dispositions(user: &AuthenticatedUser) -> Vec<QueueDispositions> {
    let lists = user.titles_of("Queue").filter_map(|(queue, _)| {
        let dispositions = user.queue(&queue)?.dispositions.clone();
        (!dispositions.is_empty()).then_some(QueueDispositions { queue, dispositions })
    });
    lists.collect()
}

/// Fills in the screen-pop URL template. Returns an empty string if a value is missing or masked.
fn screen_pop(template: &str, call: &CallDetail, info: &CallInfo, agent: &str) -> String {
    let variable = |name: &str| {
        let CallVariable { value, .. } = call.kept.iter().find(|variable| variable.name == name)?;
        (!value.starts_with(MASK)).then(|| value.clone())
    };
    let value = |name: &str| match name {
        "caller" if info.direction == "outbound" => Some(info.number.clone()),
        "caller" => Some(info.caller.clone()),
        "number" => Some(info.number.clone()),
        "agent" => Some(agent.to_owned()),
        name => variable(name),
    };
    if template.is_empty() {
        String::new()
    } else {
        config::expand_url(template, value).map(String::from).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn screen_pop_requires_every_placeholder_value() {
        let variable = [("account", "12/7"), ("pin", "••••")]
            .map(|(name, value)| CallVariable { name: name.into(), value: value.into() });
        let call = CallDetail { kept: variable.to_vec(), ..CallDetail::default() };
        let info =
            CallInfo { caller: "+49 30".into(), number: "5000".into(), ..CallInfo::default() };
        let page = |template: &str| screen_pop(template, &call, &info, "anna");
        assert_eq!(
            page("https://crm/{account}?from={caller}&to={number}&by={agent}"),
            "https://crm/12%2F7?from=%2B49%2030&to=5000&by=anna"
        );
        for template_without_url in ["", "https://crm/{pin}", "https://crm/{name}"] {
            assert_eq!(page(template_without_url), "", "{template_without_url}");
        }
    }
}
