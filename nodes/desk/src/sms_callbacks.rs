//! Passes the callbacks of HTTP SMS providers to a node, which checks their key or signature.

use std::{collections::HashMap, net::IpAddr, time::Duration};

use axum::{
    body::{Body, to_bytes},
    http::{Request, StatusCode, header::CONTENT_TYPE, uri::PathAndQuery},
    response::{IntoResponse as _, Response},
};
use mtls::API_TOKEN_PREFIX;
use prost::Message as _;
use proto::v1::SmsCallbackRequest;
use serde_json::Value;
use tokio::time::timeout;
use tonic::{Code, Status};
use url::form_urlencoded;

use crate::{WebServerState, client_limits::BODY_TIMEOUT, node_client::GrpcRequest};

/// The tenant's name and the provider's name follow this prefix.
pub(crate) const PATH_PREFIX: &str = "/sms/callback/";
const SIGNATURE_HEADER: &str = "x-twilio-signature";
const BODY_BYTES_MAX: usize = 64 << 10;
const FIELDS_MAX: usize = 500;
/// A longer path cannot be named in a document.
const PATH_BYTES_MAX: usize = 800;
/// A node may wait for the database before it uses the spool. Twilio waits 15 seconds.
const NODE_TIMEOUT: Duration = Duration::from_secs(14);

pub(crate) async fn handle(
    desk: &WebServerState,
    request: Request<Body>,
    address: IpAddr,
) -> Response {
    let is_from_twilio = request.headers().contains_key(SIGNATURE_HEADER);
    let Err(status) = forward(desk, request, address).await else {
        // Twilio expects TwiML, in which an empty response means that it sends no reply.
        return match is_from_twilio {
            true => ([(CONTENT_TYPE, "text/xml")], "<Response/>").into_response(),
            false => StatusCode::OK.into_response(),
        };
    };
    let code = match status.code() {
        Code::Unauthenticated => StatusCode::FORBIDDEN,
        Code::InvalidArgument => StatusCode::BAD_REQUEST,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        // The client may have no key, so it learns nothing about the cluster.
        _ => return StatusCode::SERVICE_UNAVAILABLE.into_response(),
    };
    (code, status.message().to_owned()).into_response()
}

async fn forward(
    desk: &WebServerState,
    request: Request<Body>,
    address: IpAddr,
) -> Result<(), Status> {
    let (head, body) = request.into_parts();
    let names = head.uri.path().strip_prefix(PATH_PREFIX).and_then(|rest| rest.split_once('/'));
    let (tenant, provider) = names.ok_or_else(|| {
        Status::invalid_argument(format!("the path must be {PATH_PREFIX}TENANT/PROVIDER"))
    })?;
    let query = head.uri.query().unwrap_or_default().as_bytes();
    let mut fields: HashMap<String, String> = form_urlencoded::parse(query).into_owned().collect();
    let key = fields.remove("key").unwrap_or_default();

    // Like an API token, a key is rate-limited by address until a node has accepted it.
    let token = format!("{API_TOKEN_PREFIX}/{tenant}/{provider}/{key}");
    let too_many = |limit| {
        desk.metrics.record_limit_reached(limit);
        Status::resource_exhausted("too many requests; try again later")
    };
    let unknown = desk.limits.check_rate(Some(&token), address).map_err(too_many)?;
    let _permit = desk.limits.acquire_request().map_err(too_many)?;
    let Ok(Ok(body)) = timeout(BODY_TIMEOUT, to_bytes(body, BODY_BYTES_MAX)).await else {
        return Err(Status::invalid_argument("the body is incomplete or larger than 64 KiB"));
    };
    add_body_fields(&body, &mut fields)?;

    let signature = head.headers.get(SIGNATURE_HEADER).and_then(|value| value.to_str().ok());
    let callback = SmsCallbackRequest {
        tenant: tenant.to_owned(),
        provider: provider.to_owned(),
        key,
        fields,
        signature: signature.unwrap_or_default().to_owned(),
        signed_body: signature.map(|_| body.to_vec()).unwrap_or_default(),
    };
    let grpc_request = GrpcRequest {
        path: PathAndQuery::from_static("/cordboard.v1.Sms/ReceiveSmsCallback"),
        message: callback.encode_to_vec().into(),
        is_mutating: true,
        session: None,
        browser: Some(address),
        metadata: Vec::new(),
    };
    let result = match desk.nodes.send_within(&grpc_request, Some(NODE_TIMEOUT)).await {
        Ok(response) => response.into_single_message().await.map(drop),
        Err(status) => Err(status),
    };
    desk.limits.note_token_result(Some(&token), unknown, result.as_ref().err());
    result
}

/// Adds the fields of a form, or the values of a JSON object under their dotted paths.
fn add_body_fields(body: &[u8], fields: &mut HashMap<String, String>) -> Result<(), Status> {
    if !matches!(body.trim_ascii_start().first(), Some(b'{' | b'[')) {
        fields.extend(form_urlencoded::parse(body).into_owned().take(FIELDS_MAX));
        return Ok(());
    }
    let json = serde_json::from_slice(body);
    let json = json.map_err(|_| Status::invalid_argument("the body is not valid JSON"))?;
    flatten(String::new(), json, fields);
    Ok(())
}

fn flatten(path: String, value: Value, fields: &mut HashMap<String, String>) {
    if path.len() > PATH_BYTES_MAX || fields.len() >= FIELDS_MAX {
        return;
    }
    let child = |key: String| if path.is_empty() { key } else { format!("{path}.{key}") };
    match value {
        Value::Object(entries) => {
            entries.into_iter().for_each(|(key, value)| flatten(child(key), value, fields));
        }
        Value::Array(items) => {
            for (index, value) in items.into_iter().enumerate() {
                flatten(child(index.to_string()), value, fields);
            }
        }
        Value::String(text) => _ = fields.insert(path, text),
        Value::Number(_) | Value::Bool(_) => _ = fields.insert(path, value.to_string()),
        Value::Null => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forms_and_nested_json_become_fields() {
        let mut fields = HashMap::new();
        for body in
            ["From=%2B49151&Body=Gr%C3%BC%C3%9Fe+%26", r#" {"data": [{"id": 7, "x": null}]}"#]
        {
            add_body_fields(body.as_bytes(), &mut fields).expect("the body is valid");
        }
        let expected = [("From", "+49151"), ("Body", "Grüße &"), ("data.0.id", "7")];
        assert_eq!(fields, expected.map(|(name, value)| (name.into(), value.into())).into());
        assert!(add_body_fields(b"{", &mut fields).is_err());
    }
}
