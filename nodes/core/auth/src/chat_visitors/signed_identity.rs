//! Verifies the JSON Web Token (RFC 7519) with which a website vouches for a visitor.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use hmac::{Hmac, KeyInit as _, Mac as _};
use proto::v1::ChatTokenClaims;
use serde_json::Value;
use sha2::Sha256;

/// RFC 7518 section 3.2 requires a key that is as long as the hash.
const SECRET_BYTES_MIN: usize = 32;
/// Maximum size of a claim. The visitor token carries the claims in an HTTP header.
const CLAIM_BYTES_MAX: usize = 250;
/// The tolerated difference between the website's clock and the node's.
const CLOCK_SKEW_SECONDS: f64 = 60.0;
/// A later expiry is usually one in milliseconds, with which a leaked identity would never expire.
const LIFETIME_SECONDS_MAX: f64 = 31.0 * 86_400.0;

/// Returns the identity in a JWT, or tells the website's developer what is wrong with it.
pub(super) fn verify(jwt: &str, secret: &str, now_seconds: u64) -> Result<ChatTokenClaims, String> {
    if secret.len() < SECRET_BYTES_MIN {
        return Err(format!("the Inbox's secret must have at least {SECRET_BYTES_MIN} characters"));
    }
    let malformed = || "it is not a JWT".to_owned();
    let decode = |part: &str| URL_SAFE_NO_PAD.decode(part).map_err(|_| malformed());
    let json =
        |part: &str| serde_json::from_slice::<Value>(&decode(part)?).map_err(|_| malformed());
    let (signed, signature) = jwt.rsplit_once('.').ok_or_else(malformed)?;
    let (header, payload) = signed.split_once('.').ok_or_else(malformed)?;

    if json(header)?["alg"] != "HS256" {
        return Err("sign it with the algorithm HS256".to_owned());
    }
    let mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).map_err(|_| malformed())?;
    if mac.chain_update(signed).verify_slice(&decode(signature)?).is_err() {
        return Err("its signature does not match the Inbox's `identity_secret`".to_owned());
    }

    let claims = json(payload)?;
    check_times(&claims, now_seconds as f64)?;
    let external_id = text(&claims, "sub")?;
    if external_id.is_empty() {
        return Err("it needs the claim `sub`, which is the user's ID".to_owned());
    }
    let email = text(&claims, "email")?;
    if !email.is_empty() && !config::is_mail_address(&email) {
        return Err("`email` is not an e-mail address".to_owned());
    }
    let phone_claim = if claims["phone_number"].is_null() { "phone" } else { "phone_number" };
    let (name, phone) = (text(&claims, "name")?, text(&claims, phone_claim)?);
    Ok(ChatTokenClaims { external_id, name, email, phone, ..ChatTokenClaims::default() })
}

fn check_times(claims: &Value, now: f64) -> Result<(), &'static str> {
    let expiry = claims["exp"].as_f64().ok_or("it needs the claim `exp`")?;
    if expiry + CLOCK_SKEW_SECONDS <= now {
        return Err("it has expired; sign a new one");
    }
    if expiry > now + LIFETIME_SECONDS_MAX {
        return Err("`exp` must be in seconds, and at most 31 days away");
    }
    if claims["nbf"].as_f64().is_some_and(|start| start > now + CLOCK_SKEW_SECONDS) {
        return Err("`nbf` is in the future");
    }
    Ok(())
}

/// Returns a claim, or an empty string if it is missing. Many websites have numeric user IDs.
fn text(claims: &Value, name: &str) -> Result<String, String> {
    match &claims[name] {
        Value::Null => Ok(String::new()),
        Value::Number(number) if !number.is_f64() => Ok(number.to_string()),
        Value::String(text)
            if text.len() <= CLAIM_BYTES_MAX && !text.contains(char::is_control) =>
        {
            Ok(text.clone())
        }
        _ => Err(format!("`{name}` must be one line of at most {CLAIM_BYTES_MAX} bytes")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const SECRET: &str = "0123456789abcdef0123456789abcdef";
    const NOW: u64 = 1_800_000_000;

    fn jwt(algorithm: &str, claims: &Value, secret: &str) -> String {
        let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
        let signed = format!("{}.{}", part(&json!({ "alg": algorithm })), part(claims));
        let mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).expect("any key is valid");
        let signature = mac.chain_update(&signed).finalize().into_bytes();
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
    }

    #[test]
    fn valid_identity_gives_its_claims() {
        let claims = json!({ "sub": 7, "exp": NOW, "name": "Jörg", "phone_number": "+49301" });
        let found = verify(&jwt("HS256", &claims, SECRET), SECRET, NOW).expect("the JWT is valid");
        assert_eq!([found.external_id, found.name, found.phone], ["7", "Jörg", "+49301"]);
    }

    #[test]
    fn invalid_identity_is_refused_with_its_reason() {
        let valid = json!({ "sub": "7", "exp": NOW });
        let signed = |claims: Value| jwt("HS256", &claims, SECRET);
        for (jwt, reason) in [
            ("a.b".to_owned(), "not a JWT"),
            (jwt("none", &valid, SECRET), "HS256"),
            (jwt("HS256", &valid, "another"), "signature"),
            (signed(json!([])), "`exp`"),
            (signed(json!({ "sub": "7", "exp": NOW - 60 })), "expired"),
            (signed(json!({ "sub": "7", "exp": NOW * 1_000 })), "in seconds"),
            (signed(json!({ "sub": "7", "exp": NOW, "nbf": NOW + 61 })), "`nbf`"),
            (signed(json!({ "sub": "", "exp": NOW })), "`sub`"),
            (signed(json!({ "sub": "7", "exp": NOW, "name": "a\r\nBcc: b" })), "one line"),
            (signed(json!({ "sub": "7", "exp": NOW, "email": "nobody" })), "`email`"),
        ] {
            let error = verify(&jwt, SECRET, NOW).expect_err(reason);
            assert!(error.contains(reason), "{error}");
        }
        assert!(verify(&jwt("HS256", &valid, "short"), "short", NOW).is_err());
    }
}
