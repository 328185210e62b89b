//! Extracts the requested values from the JSON response of an HTTP lookup.

use std::sync::LazyLock;

use proto::v1::{Kept, LookupError, NamedPath};
use serde_json::Value;
use tokio::{sync::Semaphore, task::spawn_blocking};

use super::{HttpError, HttpResponse};

/// Maximum length of one extracted value in characters.
const VALUE_CHARS_MAX: usize = 256;
/// Maximum size in bytes of a JSON response that is parsed on the async thread. Larger responses
/// are parsed on a blocking thread, and only one at a time to limit memory use.
const SMALL_BYTES_MAX: usize = 64 << 10;
/// The magnitude from which a floating-point number no longer holds every digit (2^53).
const EXACT_FLOAT_MAX: f64 = 9_007_199_254_740_992.0;

static LARGE_PARSE_PERMIT: LazyLock<Semaphore> = LazyLock::new(|| Semaphore::new(1));

/// Returns the values that exist at the requested JSON paths.
pub(super) async fn extract_values(
    response: HttpResponse,
    keep: Vec<NamedPath>,
) -> Result<Vec<Kept>, HttpError> {
    if response.body.len() <= SMALL_BYTES_MAX {
        return parse_values(&response, &keep);
    }
    let _permit = LARGE_PARSE_PERMIT.acquire().await;
    let parsed = spawn_blocking(move || parse_values(&response, &keep)).await;
    parsed.map_err(|_| HttpError::unreadable("parsing the response failed unexpectedly"))?
}

fn parse_values(response: &HttpResponse, keep: &[NamedPath]) -> Result<Vec<Kept>, HttpError> {
    let body = response.json()?;
    let value = |named: &NamedPath| {
        Some(Kept { name: named.name.clone(), value: text_at(&body, &named.path)? })
    };
    let found: Vec<Kept> = keep.iter().filter_map(value).collect();
    if found.is_empty() {
        return Err(HttpError::new(
            LookupError::NotFound,
            "the response has none of the paths in keep",
        ));
    }
    Ok(found)
}

/// Returns the text at a dotted path such as `orders.0.agent`.
///
/// A key may itself contain dots, so every dot is tried as the end of the first key, from left to
/// right. The search visits each JSON value at most once.
fn text_at(value: &Value, path: &str) -> Option<String> {
    let child = |key: &str| match value {
        Value::Array(items) => items.get(key.parse::<usize>().ok()?),
        other => other.get(key),
    };
    let mut dots = path.match_indices('.');
    dots.find_map(|(dot, _)| text_at(child(&path[..dot])?, &path[dot + 1..]))
        .or_else(|| scalar_text(child(path)?))
}

fn scalar_text(value: &Value) -> Option<String> {
    let text = match value {
        Value::String(text) => text.clone(),
        // The parser has rounded this number, so it may differ from what the server sent.
        Value::Number(number) if number.is_f64() && number.as_f64()?.abs() >= EXACT_FLOAT_MAX => {
            return None;
        }
        Value::Number(_) | Value::Bool(_) => value.to_string(),
        Value::Null | Value::Array(_) | Value::Object(_) => return None,
    };
    (!text.is_empty() && text.chars().count() <= VALUE_CHARS_MAX).then_some(text)
}

#[cfg(test)]
mod tests {
    use hyper::StatusCode;

    use super::*;

    fn extracted(body: &str, paths: &[&str]) -> Result<Vec<String>, LookupError> {
        let keep: Vec<_> =
            paths.iter().map(|path| NamedPath { name: "n".into(), path: (*path).into() }).collect();
        let body = body.to_owned().into();
        let response = HttpResponse { status: StatusCode::OK, content_type: String::new(), body };
        let found = parse_values(&response, &keep).map_err(|error| error.kind)?;
        Ok(found.into_iter().map(|kept| kept.value).collect())
    }

    #[test]
    fn keys_may_contain_dots() {
        let body = r#"{"@odata.count": 1, "a.b": "dotted", "a": {"b": "nested"}, "v1.0": {"x.y": [true]},
            "value": [{"tier": 2, "tier@OData.Community.Display.V1.FormattedValue": "Gold"}]}"#;
        for (path, expected) in [
            ("@odata.count", "1"),
            ("value.0.tier@OData.Community.Display.V1.FormattedValue", "Gold"),
            ("v1.0.x.y.0", "true"),
            ("a.b", "nested"),
        ] {
            assert_eq!(extracted(body, &[path]), Ok(vec![expected.to_owned()]), "{path}");
        }
    }

    #[test]
    fn number_is_exact_or_not_extracted() {
        let body = "[18446744073709551615, 123456789012345678901234]";
        assert_eq!(extracted(body, &["0", "1"]), Ok(vec![u64::MAX.to_string()]));
    }

    #[test]
    fn only_strings_numbers_and_booleans_are_extracted() {
        let body = r#"{"a":{"b":[{"c":"Ada"},7]},"d":12.5,"e":true,"f":null,"g":{},"0":"zero"}"#;
        let paths = ["a.b.0.c", "a.b.1", "d", "e", "0", "f", "g", "a.b.2", "a.x.y", "d.e"];
        assert_eq!(
            extracted(body, &paths),
            Ok(["Ada", "7", "12.5", "true", "zero"].map(str::to_owned).to_vec())
        );
        assert_eq!(extracted(body, &["f", "g"]), Err(LookupError::NotFound));
        assert_eq!(
            extracted(&format!("[\"{}\"]", "x".repeat(257)), &["0"]),
            Err(LookupError::NotFound)
        );
        assert_eq!(extracted("<html>", &["a"]), Err(LookupError::Unreadable));
        assert_eq!(extracted(&"[".repeat(100_000), &["0"]), Err(LookupError::Unreadable));
    }
}
