//! Verifies the header `X-Twilio-Signature`: the Base64 of an HMAC-SHA1, keyed with the auth token, of the
//! URL followed by the name and value of each form field in sorted order.

use std::collections::BTreeSet;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ring::hmac;
use url::{Position, Url};

/// Returns true if Twilio has signed these form fields for the URL.
pub(super) fn is_valid(
    signature: &str,
    auth_token: &str,
    url: &str,
    fields: &BTreeSet<(String, String)>,
) -> bool {
    let Ok(signature) = STANDARD.decode(signature) else { return false };
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, auth_token.as_bytes());
    let fields: String = fields.iter().flat_map(|(name, value)| [name.as_str(), value]).collect();
    signed_forms(url)
        .into_iter()
        .any(|url| hmac::verify(&key, (url + &fields).as_bytes(), &signature).is_ok())
}

/// Returns the URL as written, without its port and with it, because Twilio may sign any of them. The
/// fragment holds Twilio's retry settings, and is never signed.
fn signed_forms(url: &str) -> Vec<String> {
    let written = url.split('#').next().unwrap_or_default();
    let mut forms = vec![written.to_owned()];
    if let Ok(url) = Url::parse(written) {
        let (host, path) = (&url[..Position::AfterHost], &url[Position::BeforePath..]);
        forms.push(format!("{host}{path}"));
        forms.extend(url.port_or_known_default().map(|port| format!("{host}:{port}{path}")));
    }
    forms
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOKEN: &str = "0123456789abcdef0123456789abcdef";
    const URL: &str = "https://desk.example.com/sms/callback/main/twilio?a=1";
    const FORM: &str = "To=%2B12025550100&Body=Gr%C3%BC%C3%9Fe+%26+STOP&ToZip=&From=%2B12025550123";

    fn is_accepted(signature: &str, token: &str, url: &str, form: &str) -> bool {
        let fields = url::form_urlencoded::parse(form.as_bytes()).into_owned().collect();
        is_valid(signature, token, url, &fields)
    }

    /// `RequestValidator` of Twilio's Python SDK 9.14.1 computed these signatures, for the URL
    /// without and with the port 443.
    const SIGNATURES: [&str; 2] = ["6KEEhx3XrP+dGMLj+DUMljB1Ysk=", "5m5qutyF13BBV9om5PD8q8Ne+oE="];

    #[test]
    fn signatures_of_twilios_sdk_are_accepted() {
        for signature in SIGNATURES {
            for url in [URL, &format!("{URL}#rc=3&rp=all"), &URL.replace(".com", ".com:443")] {
                assert!(is_accepted(signature, TOKEN, url, FORM), "{signature} {url}");
            }
        }
    }

    #[test]
    fn any_change_invalidates_the_signature() {
        let signature = SIGNATURES[0];
        assert!(!is_accepted(signature, &TOKEN.replace('0', "1"), URL, FORM));
        assert!(!is_accepted(signature, TOKEN, &URL.replace("main", "acme"), FORM));
        assert!(!is_accepted(signature, TOKEN, URL, &FORM.replace("0123", "0124")));
        assert!(!is_accepted(signature, TOKEN, URL, &format!("{FORM}&From=1")));
        assert!(!is_accepted("", TOKEN, URL, FORM) && !is_accepted("?", TOKEN, URL, FORM));
    }
}
