//! Sends one message through a provider's HTTP API.

use std::time::{Duration, SystemTime};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use history_db::sms::{ClaimedSms, SubmitOutcome};
use hyper::{Response, StatusCode, body::Incoming};
use proto::{sms::RecipientError, v1::SmsHttpSettings};
use tokio::time::timeout;
use url::form_urlencoded;

use super::{pacer::Pacer, session::SessionConfig};
use crate::{
    http_transport::retry_after,
    outbound_http::{
        HttpError, HttpResponse, OutboundHttpClient, OutboundHttpRequest, OutboundRequestContext,
        scalar_at,
    },
};

/// How long a provider is left alone after a failure, unless it names a time.
const PAUSE: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(300);

pub(super) async fn send(
    config: &SessionConfig,
    client: &OutboundHttpClient,
    pacer: &Pacer,
    message: &ClaimedSms,
) -> SubmitOutcome {
    let Some(http) = &config.provider.http else {
        return SubmitOutcome::Failed("the provider has neither smpp nor http settings".to_owned());
    };
    let request = match build_request(config, http, message) {
        Ok(request) => request,
        Err(error) => return SubmitOutcome::Failed(error.detail),
    };
    pacer.wait(message.segments).await;
    let sent =
        timeout(config.timeout(), Box::pin(client.send_once(&request, &config.context))).await;
    config.set_unreachable(matches!(&sent, Ok(Err(error)) if error.is_unsent));

    let (outcome, pause) = match sent {
        Ok(Ok(response)) if response.status().is_success() => {
            let id = timeout(config.timeout(), json_field(response, &http.id_path)).await;
            return SubmitOutcome::Sent(id.ok().flatten().into_iter().collect());
        }
        Ok(Ok(response)) => {
            let status = response.status();
            let error = format!("the provider returned HTTP status {status}");
            let pause = retry_after(response.headers(), SystemTime::now()).unwrap_or(PAUSE);
            let code = timeout(config.timeout(), json_field(response, &http.error_path)).await;
            let error = http.with_error_code(&error, &code.ok().flatten().unwrap_or_default());
            match status {
                _ if RecipientError::of(&error).is_some() => return SubmitOutcome::Failed(error),
                // These concern the account and not the message.
                StatusCode::TOO_MANY_REQUESTS
                | StatusCode::UNAUTHORIZED
                | StatusCode::PAYMENT_REQUIRED => (SubmitOutcome::Retry(error), pause),
                // A proxy can report a failure after the provider has accepted the message.
                _ if status.is_server_error() => (SubmitOutcome::Unknown(error), pause),
                // This status usually means that the request has been processed.
                StatusCode::SEE_OTHER => return SubmitOutcome::Unknown(error),
                _ => return SubmitOutcome::Failed(error),
            }
        }
        Ok(Err(error)) if error.is_unsent => (SubmitOutcome::Retry(error.detail), PAUSE),
        Ok(Err(error)) => (SubmitOutcome::Unknown(error.detail), PAUSE),
        Err(_) => {
            (SubmitOutcome::Unknown("the provider did not respond in time".to_owned()), PAUSE)
        }
    };
    pacer.pause(pause.min(PAUSE_MAX));
    outcome
}

fn build_request(
    config: &SessionConfig,
    http: &SmsHttpSettings,
    message: &ClaimedSms,
) -> Result<OutboundHttpRequest, HttpError> {
    let value = |name: &str| match name {
        "to" => Some(message.number.clone()),
        "to_digits" => Some(message.number.trim_start_matches('+').to_owned()),
        "from" => Some(config.sender_of(message).to_owned()),
        "text" => Some(message.text.clone()),
        "id" => Some(message.id.clone()),
        _ => None,
    };
    let url = config::expand_url(&http.url, value)
        .map_err(|problem| HttpError::incomplete(format!("the URL {problem}")))?;
    let request = if !http.body.is_empty() {
        let json = config::expand_json(&http.body, value);
        let json =
            json.ok_or_else(|| HttpError::incomplete("the body has an unknown placeholder"))?;
        OutboundHttpRequest::post_json(url, json)
    } else if !http.form.is_empty() {
        let mut form = form_urlencoded::Serializer::new(String::new());
        for field in &http.form {
            let text = match field.secret.as_str() {
                "" => proto::sms::render(&field.value, value).map_err(HttpError::incomplete)?,
                secret => config.secret(secret).to_owned(),
            };
            form.append_pair(&field.name, &text);
        }
        OutboundHttpRequest::post_form(url, form.finish())
    } else {
        OutboundHttpRequest::get(url)
    };
    with_credentials(request, http, &config.context)
}

/// Adds the provider's login and headers to a request.
pub(super) fn with_credentials(
    mut request: OutboundHttpRequest,
    http: &SmsHttpSettings,
    context: &OutboundRequestContext,
) -> Result<OutboundHttpRequest, HttpError> {
    let secret = |name: &str| context.secrets.get(name).map_or("", String::as_str);
    if !http.user.is_empty() {
        let credentials = STANDARD.encode(format!("{}:{}", http.user, secret(&http.secret)));
        request = request.with_header("authorization", &format!("Basic {credentials}"))?;
    }
    for header in &http.headers {
        let text = match header.secret.as_str() {
            "" => header.value.as_str(),
            name => secret(name),
        };
        request = request.with_configured_header(&header.name, text)?;
    }
    Ok(request)
}

/// Returns the value at a path in a JSON response. An empty path has none.
async fn json_field(response: Response<Incoming>, path: &str) -> Option<String> {
    if path.is_empty() {
        return None;
    }
    let body = HttpResponse::read(response).await.ok()?.json().ok()?;
    let value = scalar_at(&body, path)?;
    Some(value.as_str().map_or_else(|| value.to_string(), str::to_owned))
}
