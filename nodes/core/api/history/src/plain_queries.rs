//! Serves every RPC that has the option `query`: it checks the request against its declaration, and
//! forwards it to a worker (ADR 0151).

mod released_tasks;

use std::{mem, sync::Arc};

use api_types::{
    queries::{Arguments, Check, Parameter, QUERIES, Query},
    worker_tasks::{WorkerTask as _, history},
};
use bytes::Bytes;
use node::directory::Directory;
use node_api::{
    access_control::TenantAccessLevel,
    feature_gates::{require_channels, require_version},
    grpc_errors::{not_found_status, not_loaded_status},
    page_tokens,
    tenant_scope::TenantScope,
};
use proto::{
    unary,
    v1::{HistoryQueryTask, PlainQuery, WorkerCapability},
};
use tonic::{
    Request, Response, Status,
    body::Body,
    codegen::http,
    service::{Routes, RoutesBuilder},
};

use crate::history_service::{
    HistoryService,
    query_planning::{QueryPlanner, check_choice, check_texts, list_page_size},
};

/// Answers the requests of one query.
struct QueryHandler {
    query: &'static Query,
    history: HistoryService,
}

/// Adds a route for each query. It takes precedence over the route of the query's service.
pub(crate) fn add_routes(routes: &mut RoutesBuilder, history: &HistoryService) {
    let mut router = mem::take(routes).routes().into_axum_router();
    for query in QUERIES {
        let handler = Arc::new(QueryHandler { query, history: history.clone() });
        let serve = move |request: http::Request<_>| {
            let server = unary::Server::new(Default::default());
            unary::serve(
                server,
                Arc::clone(&handler),
                request.map(Body::new),
                |handler, request| Box::pin(handler.answer(request)),
            )
        };
        router = router.route_service(&query.path(), tower::service_fn(serve));
    }
    *routes = Routes::from(router).into();
}

impl QueryHandler {
    async fn answer(&self, request: Request<Bytes>) -> Result<Response<Bytes>, Status> {
        let Self { query, history } = self;
        let scope = TenantScope::of(&request)?;
        let access = TenantAccessLevel::of(&request);
        let arguments = (query.decode_request)(request.get_ref());
        let arguments = arguments.map_err(|error| Status::internal(error.to_string()))?;
        authorize(query, &arguments, &access)?;

        let planner = history.planner(scope, access).await?;
        self.check_configuration(&planner, &arguments).await?;
        let task = plan(query, &arguments, &planner).map_err(Status::invalid_argument)?;

        let plain =
            PlainQuery { method: query.method.into(), request: request.into_inner().into() };
        let (mut response, next) =
            if history.dispatcher.all_database_workers_have(WorkerCapability::PlainQueries) {
                history.run(Ok(history::Plain(plain).with_context(task))).await?
            } else {
                Box::pin(released_tasks::run(history, &plain, task, &planner.time_zone)).await?
            };

        let token = page_tokens::next(released_tasks::list_name(query), next);
        response.extend((query.encode_page_token)(token));
        Ok(Response::new(response.into()))
    }

    /// Requires a cluster version that has the query, and the queues that the request names.
    async fn check_configuration(
        &self,
        planner: &QueryPlanner,
        arguments: &Arguments,
    ) -> Result<(), Status> {
        let Self { query, history } = self;
        let read = |it: &Directory| (it.cluster_version(), Arc::clone(it.document_store()));
        let directory = history.queries.read_local_directory(read).await;
        let (version, documents) = directory.ok_or_else(not_loaded_status)?;
        require_version(version, query.title, query.since)?;
        require_channels(&history.queries, arguments.channel()).await?;

        for parameter in query.parameters.iter().filter(|it| it.check == Check::Queue) {
            let name = arguments.text(parameter.name);
            if documents.find("Queue", planner.tenant.wire_name(), name).is_none() {
                return Err(not_found_status("queue", name, "get queue"));
            }
        }
        Ok(())
    }
}

/// Checks what a user who sees only a part of the tenant asks for.
fn authorize(
    query: &Query,
    arguments: &Arguments,
    access: &TenantAccessLevel,
) -> Result<(), Status> {
    if !query.has_team_access {
        access.require_whole_tenant("this list")?;
    }
    for parameter in query.parameters {
        match (parameter.check, arguments.text(parameter.name)) {
            (Check::Unspecified, _) | (Check::Agent, "") => {}
            (Check::Agent, agent) => access.require_agent(agent)?,
            (Check::Queue, queue) => access.require_queue(queue)?,
        }
    }
    Ok(())
}

/// Validates a request, and returns its tenant, visibility, period and page. An error begins with the
/// name of the invalid field.
fn plan(
    query: &Query,
    arguments: &Arguments,
    planner: &QueryPlanner,
) -> Result<HistoryQueryTask, String> {
    // A page token has its own check, and can be longer than a filter.
    let filters = query.parameters.iter().filter(|parameter| parameter.name != "page_token");
    for Parameter { name, choices, .. } in filters {
        let value = arguments.text(name);
        if choices.is_empty() {
            check_texts(&[(name, value)])?;
        } else {
            check_choice(name, value, choices)?;
        }
    }

    let [from, until, date] = ["from", "until", "date"].map(|name| arguments.text(name));
    let starts_today = query.starts_today && from.is_empty() && date.is_empty();
    let period = planner.period(if starts_today { "today" } else { from }, until, date)?;

    let size = arguments.number("page_size").max(arguments.number("limit"));
    let size = list_page_size(size.try_into().unwrap_or(u32::MAX));
    let after =
        page_tokens::decode(released_tasks::list_name(query), arguments.text("page_token"))?;
    Ok(planner.context(arguments.channel(), period, size, after))
}

#[cfg(test)]
mod tests;
