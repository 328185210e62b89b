//! Authenticates the callbacks of HTTP providers, and interprets them as inbound messages and delivery receipts.

use std::collections::{BTreeSet, HashMap};

use api_types::sms::{classify, normalise_number};
use proto::v1::{
    Country, SmsCallbackRequest, SmsCallbackSettings, SmsInbound, SmsIntent, SmsProvider,
    SmsReceipt, sms_operation::Kind as Operation,
};
use sha2::{Digest as _, Sha256};
use tonic::Status;
use url::form_urlencoded;

use super::twilio_signature;

/// A shorter key could be guessed, so it matches nothing.
const KEY_CHARS_MIN: usize = 16;
/// Twilio's limit for the files of one message.
const MEDIA_MAX: usize = 10;
const URL_CHARS_MAX: usize = 2_000;
const UNDELIVERED: [&str; 4] = ["undelivered", "failed", "rejected", "expired"];

/// Returns the fields of a callback that has the provider's key or signature.
pub(super) fn authenticate(
    request: SmsCallbackRequest,
    settings: &SmsCallbackSettings,
    secret: &str,
) -> Option<HashMap<String, String>> {
    let url = &settings.twilio_signature_url;
    if url.is_empty() {
        return is_key(&request.key, secret).then_some(request.fields);
    }
    // The request's own query is not signed, so only the body counts.
    let signed: BTreeSet<_> = form_urlencoded::parse(&request.signed_body).into_owned().collect();
    let is_valid = secret.len() >= KEY_CHARS_MIN
        && twilio_signature::is_valid(&request.signature, secret, url, &signed);
    is_valid.then(|| signed.into_iter().collect())
}

/// Compares hashes, so that the time taken reveals nothing about the key.
fn is_key(given: &str, key: &str) -> bool {
    key.len() >= KEY_CHARS_MIN && Sha256::digest(given) == Sha256::digest(key)
}

/// Returns what to store. A status that is not final, such as `sent`, has nothing.
pub(super) fn interpret(
    provider: SmsProvider,
    settings: &SmsCallbackSettings,
    country: Option<&Country>,
    fields: &HashMap<String, String>,
) -> Result<Option<Operation>, Status> {
    let field =
        |name: &String| fields.get(name).filter(|_| !name.is_empty()).map_or("", String::as_str);
    let missing = |name: &String| {
        Status::invalid_argument(format!(
            "the callback has no field {name:?}; check the provider's `callback` settings"
        ))
    };
    let (id, status) = (field(&settings.id_field), field(&settings.status_field).to_lowercase());
    if status.is_empty() || status == "received" {
        let from = normalise_number(field(&settings.from_field), country);
        if from.is_empty() {
            return Err(missing(&settings.from_field));
        }
        let text = fields.get(&settings.text_field).ok_or_else(|| missing(&settings.text_field))?;
        let media = (0..MEDIA_MAX).map(|index| format!("{}{index}", settings.media_field));
        let media = media.filter_map(|name| fields.get(&name).filter(|_| name.len() > 1));
        let media_urls = media.map(|url| url.chars().take(URL_CHARS_MAX).collect()).collect();
        let keyword = field(&settings.keyword_field).to_uppercase();
        let intent = match (keyword.as_str(), classify(text, &provider)) {
            ("STOP", _) => SmsIntent::OptOut,
            ("START", SmsIntent::Unspecified) => SmsIntent::OptIn,
            ("HELP", SmsIntent::Unspecified) => SmsIntent::Help,
            (_, intent) => intent,
        };
        return Ok(Some(Operation::Inbound(SmsInbound {
            provider: Some(provider),
            provider_message_id: id.to_owned(),
            from,
            to: normalise_number(field(&settings.to_field), country),
            text: text.clone(),
            intent: intent.into(),
            is_answered: !keyword.is_empty(),
            media_urls,
            ..SmsInbound::default()
        })));
    }

    let is_listed = |list: &[String]| list.iter().any(|known| known.to_lowercase() == status);
    let is_delivered = status == "delivered" || is_listed(&settings.delivered);
    let is_undelivered = UNDELIVERED.contains(&status.as_str()) || is_listed(&settings.undelivered);
    if !is_delivered && !is_undelivered {
        return Ok(None);
    }
    if id.is_empty() {
        return Err(missing(&settings.id_field));
    }
    let http = provider.http.unwrap_or_default();
    Ok(Some(Operation::Receipt(SmsReceipt {
        provider: provider.name,
        provider_message_id: id.to_owned(),
        is_delivered,
        detail: http.with_error_code(&status, field(&settings.error_field)),
        number: String::new(),
    })))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn interpreted(fields: &[(&str, &str)]) -> Result<Option<Operation>, Status> {
        let mut settings =
            SmsCallbackSettings { undelivered: vec!["Bounced".into()], ..Default::default() };
        settings.keyword_field = "OptOutType".into();
        api_types::fill_defaults(&mut settings);
        let fields = fields.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        interpret(SmsProvider::default(), &settings, None, &fields.collect())
    }

    #[test]
    fn status_tells_a_receipt_from_a_reply() {
        let reply = interpreted(&[("from", "4915112340001"), ("text", "Yes")]);
        assert!(matches!(reply, Ok(Some(Operation::Inbound(it))) if it.from == "+4915112340001"));
        let receipt = interpreted(&[("id", "7"), ("status", "BOUNCED"), ("text", "STOP")]);
        assert!(matches!(receipt, Ok(Some(Operation::Receipt(it))) if !it.is_delivered));
        assert!(matches!(interpreted(&[("id", "7"), ("status", "sent")]), Ok(None)));
        for incomplete in [("status", "delivered"), ("from", "4915112340001"), ("text", "Yes")] {
            assert!(interpreted(&[incomplete]).is_err(), "{incomplete:?}");
        }
    }

    #[test]
    fn provider_keyword_applies_unless_the_text_opts_out() {
        for (text, keyword, expected) in [
            ("YES", "START", SmsIntent::OptIn),
            ("YES", "", SmsIntent::Unspecified),
            ("Salir", "STOP", SmsIntent::OptOut),
            ("Ayuda", "HELP", SmsIntent::Help),
            ("STOP", "START", SmsIntent::OptOut),
            ("STOP", "HELP", SmsIntent::OptOut),
        ] {
            let fields = [("from", "4915112340001"), ("text", text), ("OptOutType", keyword)];
            let reply = interpreted(&fields);
            let is_expected =
                matches!(reply, Ok(Some(Operation::Inbound(it))) if it.intent() == expected);
            assert!(is_expected, "{text} with {keyword}");
        }
    }

    #[test]
    fn short_key_matches_nothing() {
        assert!(is_key("0123456789abcdef", "0123456789abcdef"));
        assert!(!is_key("0123456789abcdeF", "0123456789abcdef") && !is_key("short", "short"));
    }
}
