//! Serves configuration documents under `/api/v1/config`.
//!
//! A document's JSON has the same keys and values as its YAML. The node parses JSON as the subset
//! of YAML that it is, so both formats have the same validation and the same errors.

use axum::{
    http::{HeaderValue, Method, StatusCode},
    response::{IntoResponse as _, Response},
};
use bytes::Bytes;
use config::DocumentKind;
use prost::Message as _;
use prost_reflect::{DynamicMessage, MessageDescriptor};
use proto::v1::{
    ApplyReply, ApplyRequest, ChangeDocumentRequest, DeleteRequest, DocumentList,
    GetDocumentsRequest, SourceFile, change_document_request::Change,
};
use serde_json::Value as Json;

use super::{
    RestApi, body_response, convert,
    document_search::DocumentSearch,
    errors::ApiError,
    http_input::{HttpInput, JSON, YAML, unsupported_media_type},
    paging::{self, PageRequest},
    preconditions::{Preconditions, set_etag},
    response_json,
    rpc_caller::RpcCaller,
};

/// The response header with the configuration version, which a client can pass as `base_version`.
pub(super) const VERSION_HEADER: &str = "config-version";
/// The media types that clients use for YAML. RFC 9512 registers the first.
const YAML_TYPES: [&str; 4] = [YAML, "application/x-yaml", "text/yaml", "text/x-yaml"];
const GET_DOCUMENTS: &str = "/cordboard.v1.Admin/GetDocuments";
const CHANGE_DOCUMENT: &str = "/cordboard.v1.DocumentChanges/ChangeDocument";

/// Answers a request for documents. `request` holds the query parameters.
pub(super) async fn serve(
    api: &'static RestApi,
    caller: RpcCaller,
    input: &HttpInput,
    request: DynamicMessage,
) -> Result<Response, ApiError> {
    let selection = GetDocumentsRequest {
        kind: input.path_value("kind").map_or(Ok(""), kind_name)?.to_owned(),
        name: input.path_value("name").unwrap_or_default().to_owned(),
    };
    if caller.route.method == Method::GET {
        get(caller, input, selection).await
    } else if caller.route.method == Method::DELETE {
        delete(api, caller, input, request, &selection).await
    } else if caller.route.method == Method::PATCH {
        patch(api, caller, input, request, &selection).await
    } else {
        apply(api, caller, input, request, &selection).await
    }
}

/// Returns the kinds as paths spell them, such as `queues`.
pub(super) fn kinds_in_paths() -> Vec<&'static str> {
    DocumentKind::user_kinds().map(|kind| kind.cli_names[1]).collect()
}

fn kind_name(segment: &str) -> Result<&'static str, ApiError> {
    let kind = DocumentKind::user_kinds().find(|kind| kind.cli_names[1] == segment);
    kind.map(|kind| kind.name).ok_or_else(|| {
        let allowed = kinds_in_paths().join(", ");
        let message = format!("unknown kind of document {segment:?} (allowed: {allowed})");
        ApiError::new(StatusCode::NOT_FOUND, message)
    })
}

async fn get(
    mut caller: RpcCaller,
    input: &HttpInput,
    selection: GetDocumentsRequest,
) -> Result<Response, ApiError> {
    let (page, is_yaml) = (PageRequest::new(caller.route, input)?, input.wants_other_format);
    let search = DocumentSearch::new(input)?;
    caller.is_export = is_yaml && selection.name.is_empty();
    let reply = caller.read(GET_DOCUMENTS, selection.encode_to_vec()).await?;
    let (body, token, version, etag) = convert(move || {
        let DocumentList { version, documents, .. } = decode_completely(reply)?;
        let (documents, token, total) = search.select(documents, &page);
        let etag = documents.first().filter(|_| !selection.name.is_empty()).map(config::etag);
        let mut objects = documents.iter().filter_map(config::to_json);
        let body = if is_yaml {
            config::to_yaml(&documents)
        } else if selection.name.is_empty() {
            // The objects stay text, because `serde_json::Value` would sort their keys.
            let objects = objects.collect::<Vec<_>>().join(",");
            format!(
                r#"{{"documents":[{objects}],"next_page_token":"{token}","total_size":{total},"version":{version}}}"#
            )
        } else {
            objects.next().ok_or_else(ApiError::no_such_resource)?
        };
        Ok((body, token, version, etag))
    })
    .await?;
    let mut response = body_response(if is_yaml { YAML } else { JSON }, body);
    if let Some(etag) = etag {
        if Preconditions::read(&input.headers)?.is_not_modified(&etag)? {
            response = StatusCode::NOT_MODIFIED.into_response();
        }
        set_etag(&mut response, &etag, is_yaml);
    }
    response.headers_mut().insert(VERSION_HEADER, HeaderValue::from(version));
    Ok(paging::with_next_link(response, &input.uri, &token))
}

/// Decodes documents, unless they have settings that this release does not know. A client that
/// read such a document and wrote it back would remove those settings.
pub(super) fn decode_completely(reply: Bytes) -> Result<DocumentList, ApiError> {
    let length = reply.len();
    let list = DocumentList::decode(reply)?;
    if list.encoded_len() < length {
        let message = "the configuration uses settings of a later release; upgrade the desk";
        return Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message));
    }
    Ok(list)
}

/// Answers `POST` for any number of documents, and `PUT` for one.
async fn apply(
    api: &RestApi,
    mut caller: RpcCaller,
    input: &HttpInput,
    mut request: DynamicMessage,
    selection: &GetDocumentsRequest,
) -> Result<Response, ApiError> {
    let is_single = !selection.name.is_empty();
    let text = if is_single { single_document(input, selection)? } else { documents(input)? };
    let ApplyRequest { dry_run, note, base, .. } = request.transcode_to()?;
    let reply = match preconditions(input, selection)? {
        Some(conditional) => {
            let change = Some(Change::Replace(text));
            let request = ChangeDocumentRequest { change, dry_run, note, base, ..conditional };
            caller.change(CHANGE_DOCUMENT, request.encode_to_vec()).await?
        }
        None => {
            let files = vec![SourceFile { name: "body".to_owned(), text }];
            request.transcode_from(&ApplyRequest { files, ..ApplyRequest::default() })?;
            caller.call(&request).await?
        }
    };

    let outcome = Outcome::new(api, &reply, caller.route.rpc.output())?;
    let is_new = outcome.reply.changes.first().is_some_and(|change| change.action == "created");
    let mut response = outcome.into_response(base, is_single)?;
    if is_single && is_new && !dry_run {
        *response.status_mut() = StatusCode::CREATED;
    }
    Ok(response)
}

async fn patch(
    api: &RestApi,
    mut caller: RpcCaller,
    input: &HttpInput,
    request: DynamicMessage,
    selection: &GetDocumentsRequest,
) -> Result<Response, ApiError> {
    let ChangeDocumentRequest { dry_run, note, base, .. } = request.transcode_to()?;
    let request = ChangeDocumentRequest {
        kind: selection.kind.clone(),
        name: selection.name.clone(),
        change: Some(Change::Patch(input.merge_patch()?)),
        dry_run,
        note,
        base,
        ..preconditions(input, selection)?.unwrap_or_default()
    };
    let reply = caller.change(CHANGE_DOCUMENT, request.encode_to_vec()).await?;
    Outcome::new(api, &reply, caller.route.rpc.output())?.into_response(base, true)
}

async fn delete(
    api: &RestApi,
    mut caller: RpcCaller,
    input: &HttpInput,
    mut request: DynamicMessage,
    selection: &GetDocumentsRequest,
) -> Result<Response, ApiError> {
    let reply = match preconditions(input, selection)? {
        Some(conditional) => {
            let DeleteRequest { dry_run, note, move_to, .. } = request.transcode_to()?;
            let change = Some(Change::Delete(true));
            let request = ChangeDocumentRequest { change, dry_run, note, move_to, ..conditional };
            caller.change(CHANGE_DOCUMENT, request.encode_to_vec()).await?
        }
        None => {
            let (kind, names) = (selection.kind.clone(), vec![selection.name.clone()]);
            request.transcode_from(&DeleteRequest { kind, names, ..DeleteRequest::default() })?;
            caller.call(&request).await?
        }
    };

    let outcome = Outcome::new(api, &reply, caller.route.rpc.output())?;
    if outcome.reply.errors.is_empty() {
        return Ok(body_response(JSON, outcome.json.to_string()));
    }
    // The RPC reports a missing document in the same way as one that is in use.
    caller.read(GET_DOCUMENTS, selection.encode_to_vec()).await?;
    Err(outcome.into_error(StatusCode::CONFLICT))
}

/// Returns a request with the document and the conditions, if there are conditions. They need an
/// RPC of their own, because a node of an earlier release would ignore new fields of `Apply`.
fn preconditions(
    input: &HttpInput,
    selection: &GetDocumentsRequest,
) -> Result<Option<ChangeDocumentRequest>, ApiError> {
    if selection.name.is_empty() {
        return Ok(None);
    }
    let conditions = Preconditions::read(&input.headers)?;
    Ok((!conditions.is_empty()).then(|| ChangeDocumentRequest {
        kind: selection.kind.clone(),
        name: selection.name.clone(),
        if_match: conditions.if_match,
        if_none_match: conditions.if_none_match,
        ..ChangeDocumentRequest::default()
    }))
}

/// Returns the text of a body with any number of documents.
fn documents(input: &HttpInput) -> Result<String, ApiError> {
    if input.content_type == JSON {
        input.json()?;
    } else if !YAML_TYPES.contains(&input.content_type.as_str()) {
        return Err(unsupported_media_type(&format!("{YAML} or {JSON}")));
    }
    let text = str::from_utf8(&input.body).ok().filter(|text| !text.trim().is_empty());
    text.map(str::to_owned).ok_or_else(|| ApiError::invalid("the body is empty or is not UTF-8"))
}

/// Returns the text of the one document in a JSON body, with the kind and the name from the path.
pub(super) fn single_document(
    input: &HttpInput,
    selection: &GetDocumentsRequest,
) -> Result<String, ApiError> {
    let Json::Object(object) = input.json()? else {
        return Err(ApiError::invalid("the body must be a JSON object"));
    };
    let mut added = Vec::new();
    for (key, expected) in [("kind", &selection.kind), ("name", &selection.name)] {
        let expected = Json::from(expected.as_str());
        match object.get(key) {
            None => added.push(format!("\"{key}\": {expected}")),
            Some(value) if *value == expected => {}
            Some(_) => {
                let message = format!("{key} must be {expected}, as in the path, or be omitted");
                return Err(ApiError::invalid(message));
            }
        }
    }
    // Extend the client's text, which keeps the order of its keys and the line numbers in errors.
    let separator = if added.is_empty() || object.is_empty() { "" } else { ", " };
    let start = format!("{{{}{separator}", added.join(", "));
    Ok(String::from_utf8_lossy(&input.body).replacen('{', &start, 1))
}

/// The result of a configuration change.
struct Outcome {
    reply: ApplyReply,
    json: Json,
}

impl Outcome {
    fn new(api: &RestApi, reply: &[u8], descriptor: MessageDescriptor) -> Result<Self, ApiError> {
        let json = response_json::message(&api.fields, &DynamicMessage::decode(descriptor, reply)?);
        Ok(Self { reply: ApplyReply::decode(reply)?, json })
    }

    /// Returns the response to a change that was based on the version `base`, or on none if it is 0.
    fn into_response(self, base: u64, has_etag: bool) -> Result<Response, ApiError> {
        if !self.reply.errors.is_empty() {
            let is_stale = base != 0 && base != self.reply.version;
            let status =
                if is_stale { StatusCode::CONFLICT } else { StatusCode::UNPROCESSABLE_ENTITY };
            return Err(self.into_error(status));
        }
        let mut response = body_response(JSON, self.json.to_string());
        if has_etag && !self.reply.etag.is_empty() {
            set_etag(&mut response, &self.reply.etag, false);
        }
        Ok(response)
    }

    fn into_error(self, status: StatusCode) -> ApiError {
        let errors = &self.reply.errors;
        let mut message = errors.first().map(config::format_error).unwrap_or_default();
        if errors.len() > 1 {
            message += &format!("; details lists all {} errors", errors.len());
        }
        let details = self.json["errors"].as_array().cloned().unwrap_or_default();
        ApiError::new(status, message).with_details(details)
    }
}
