//! Serves lists as pages of JSON, or as CSV.

use api_types::history_csv::CsvPage;
use axum::{body::Body, response::Response};
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use prost_reflect::{DynamicMessage, Value};
use serde_json::Value as Json;

use super::{
    RestApi, body_response, convert,
    errors::ApiError,
    http_input::{HttpInput, JSON},
    paging::{self, NEXT_PAGE_TOKEN, PAGE_SIZE, PAGE_TOKEN, PageRequest},
    response_json,
    routes::{List, Paging, Route},
    rpc_caller::RpcCaller,
};

const CSV_UTF8: &str = "text/csv; charset=utf-8";
/// The size of the pages in which an export reads a list that the RPC pages.
const EXPORT_PAGE_SIZE: u32 = 1_000;

pub(super) async fn serve(
    api: &'static RestApi,
    mut caller: RpcCaller,
    list: &'static List,
    input: &HttpInput,
    mut request: DynamicMessage,
) -> Result<Response, ApiError> {
    let (route, is_csv) = (caller.route, input.wants_other_format);
    let page = route.is_paged_by_desk().then(|| PageRequest::new(route, input)).transpose()?;
    let is_export =
        is_csv && matches!(list.paging, Paging::Rpc) && !request.has_field_by_name(PAGE_SIZE);
    if is_export {
        set_field(&mut request, PAGE_SIZE, Value::U32(EXPORT_PAGE_SIZE))?;
    }
    caller.is_export = is_csv;
    let reply = caller.call(&request).await?;
    let (body, token) = convert(move || {
        if is_csv {
            let csv = csv_page(api, route, list, page.as_ref(), reply)?;
            Ok((csv.header_line() + &csv.lines(), csv.next_page_token))
        } else {
            let (json, token) = json_page(api, route, list, page.as_ref(), reply)?;
            Ok((json.to_string(), token))
        }
    })
    .await?;
    if is_export && !token.is_empty() {
        let export = Export { api, caller, list, request, token };
        let pages = stream::iter([Ok(body)]).chain(stream::try_unfold(export, Export::next_page));
        return Ok(body_response(CSV_UTF8, Body::from_stream(pages)));
    }
    let response = body_response(if is_csv { CSV_UTF8 } else { JSON }, body);
    Ok(paging::with_next_link(response, &input.uri, &token))
}

/// Returns one page as JSON, and the token of the next page.
pub(super) fn json_page(
    api: &RestApi,
    route: &Route,
    list: &List,
    page: Option<&PageRequest>,
    reply: Bytes,
) -> Result<(Json, String), ApiError> {
    let mut reply = DynamicMessage::decode(route.rpc.output(), reply)?;
    let mut desk_token = None;
    if let (Paging::Desk(order), Some(page)) = (&list.paging, page)
        && let Some(items) = reply.get_field_mut(&list.field.descriptor).as_list_mut()
    {
        let key = |item: &Value| {
            item.as_message().map(|item| paging::sort_key(item, order)).unwrap_or_default()
        };
        let (selected, token) = page.select(std::mem::take(items), key);
        *items = selected;
        desk_token = Some(token);
    }
    let mut json = response_json::message(&api.fields, &reply);
    if let Some(token) = desk_token {
        json[NEXT_PAGE_TOKEN] = token.into();
    }
    let token = json[NEXT_PAGE_TOKEN].as_str().unwrap_or_default().to_owned();
    Ok((json, token))
}

/// Returns one page as CSV. The contact history has the same columns as in `cordctl`. Other lists
/// have a column for each JSON property, and nested values are written as JSON.
pub(super) fn csv_page(
    api: &RestApi,
    route: &Route,
    list: &List,
    page: Option<&PageRequest>,
    reply: Bytes,
) -> Result<CsvPage, ApiError> {
    if let Some(csv) = CsvPage::decode(route.rpc.name(), &reply) {
        return Ok(csv);
    }
    let (json, next_page_token) = json_page(api, route, list, page, reply)?;
    let properties = api.fields.properties(&list.item);
    let header: Vec<String> = properties.iter().map(|it| it.name().to_owned()).collect();
    let cell = |value: &Json| match value {
        Json::Null => String::new(),
        Json::String(text) => text.clone(),
        other => other.to_string(),
    };
    let items = json[&list.field.name].as_array().into_iter().flatten();
    let rows = items.map(|item| header.iter().map(|name| cell(&item[name])).collect()).collect();
    Ok(CsvPage { header, rows, next_page_token })
}

/// The pages of a CSV export that follow the first. The next one is requested only when the client
/// has read the previous one, so an export of any size needs little memory.
struct Export {
    api: &'static RestApi,
    caller: RpcCaller,
    list: &'static List,
    request: DynamicMessage,
    token: String,
}

impl Export {
    /// Returns the lines of the next page. After an error, the connection is closed before the
    /// body is complete, so the client cannot mistake a part of the export for all of it.
    async fn next_page(mut self) -> anyhow::Result<Option<(String, Self)>> {
        if self.token.is_empty() {
            return Ok(None);
        }
        match self.read_page().await {
            Ok(page) => {
                let lines = page.lines();
                self.token = page.next_page_token;
                Ok(Some((lines, self)))
            }
            Err(error) => {
                let (operation, status) = (self.caller.route.id.as_str(), error.status.as_u16());
                tracing::warn!(operation, status, "a CSV export failed before its last page");
                Err(anyhow::Error::msg(error.message))
            }
        }
    }

    async fn read_page(&mut self) -> Result<CsvPage, ApiError> {
        set_field(&mut self.request, PAGE_TOKEN, Value::String(self.token.clone()))?;
        let reply = self.caller.call_with_retries(&self.request).await?;
        let (api, route, list) = (self.api, self.caller.route, self.list);
        convert(move || csv_page(api, route, list, None, reply)).await
    }
}

fn set_field(request: &mut DynamicMessage, name: &str, value: Value) -> Result<(), ApiError> {
    request
        .try_set_field_by_name(name, value)
        .map_err(|error| ApiError::internal(format!("cannot set {name}: {error}")))
}
