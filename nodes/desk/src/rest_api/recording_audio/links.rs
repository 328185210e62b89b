//! Handles the URLs of recording links, which carry their credential in the query.

use api_types::token_scopes::RECORDING_LINK_PREFIX;
use axum::http::{HeaderMap, HeaderValue, header, request::Parts};
use prost_reflect::{DynamicMessage, ReflectMessage as _, Value};
use url::form_urlencoded;

use crate::{
    rest_api::routes::{Route, Shape},
    session_cookies::OriginPolicy,
};

/// Makes a link's credential the request's bearer token, in place of any other token or cookie.
pub(in crate::rest_api) fn use_as_token(route: &Route, request: &mut Parts) {
    if !matches!(route.shape, Shape::RecordingAudio) {
        return;
    }
    let mut query = form_urlencoded::parse(request.uri.query().unwrap_or_default().as_bytes());
    let Some((_, link)) = query.find(|(name, _)| name == "link") else { return };

    // Anything else, such as an API token, must not work in a URL. The nodes refuse the bare prefix.
    let is_link = link.starts_with(RECORDING_LINK_PREFIX) && link.is_ascii() && !link.contains(':');
    let credential = if is_link { &*link } else { RECORDING_LINK_PREFIX };
    if let Ok(bearer) = HeaderValue::try_from(format!("Bearer {credential}")) {
        request.headers.insert(header::AUTHORIZATION, bearer);
    }
    remove_unknown_parameters(route, request);
}

/// Removes what CRMs and mail programs append to a link, such as `utm_source`.
fn remove_unknown_parameters(route: &Route, request: &mut Parts) {
    let known = route.query_names();
    let mut pairs: Vec<&str> = request.uri.query().unwrap_or_default().split('&').collect();
    pairs.retain(|pair| pair.split_once('=').is_some_and(|(name, _)| known.contains(&name)));

    let target = format!("{}?{}", request.uri.path(), pairs.join("&"));
    if let Ok(uri) = target.parse() {
        request.uri = uri;
    }
}

/// Completes the URL of a new link with the desk's own address, if the tenant has no `public_url`.
pub(in crate::rest_api) fn complete_url(
    reply: &mut DynamicMessage,
    origins: &OriginPolicy,
    headers: &HeaderMap,
) {
    if reply.descriptor().name() == "RecordingLink"
        && let Some(Value::String(url)) = reply.get_field_by_name_mut("url")
        && url.starts_with('/')
    {
        url.insert_str(0, &origins.own_origin(headers).unwrap_or_default());
    }
}
