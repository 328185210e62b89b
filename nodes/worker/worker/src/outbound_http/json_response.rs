//! Extracts the requested values from the JSON response of an HTTP lookup.

use std::sync::LazyLock;

use fair_share::{FairSemaphore, Limits, current_tenant};
use proto::v1::{CallVariable, LookupError, NamedPath};
use serde_json::Value;
use tokio::task::spawn_blocking;

use super::{HttpError, HttpResponse};

/// Maximum length of one extracted value in characters.
const VALUE_CHARS_MAX: usize = 256;
/// Maximum size in bytes of a JSON response that is parsed on the async thread. Larger responses
/// are parsed on a blocking thread, and only one at a time to limit memory use.
const SMALL_BYTES_MAX: usize = 64 << 10;
/// The magnitude from which a floating-point number may lose a digit of an amount of money, which
/// has up to three decimals.
const EXACT_FLOAT_MAX: f64 = 1e12;

static LARGE_PARSE_PERMIT: LazyLock<FairSemaphore> =
    LazyLock::new(|| FairSemaphore::new("json_parsers", Limits::new(1, 0)));

/// Returns the values that exist at the requested JSON paths.
pub(super) async fn extract_values(
    response: HttpResponse,
    keep: Vec<NamedPath>,
) -> Result<Vec<CallVariable>, HttpError> {
    if response.body.len() <= SMALL_BYTES_MAX {
        return parse_values(&response, &keep);
    }
    let _permit = LARGE_PARSE_PERMIT.acquire(&current_tenant()).await;
    let parsed = spawn_blocking(move || parse_values(&response, &keep)).await;
    parsed.map_err(|_| HttpError::unreadable("parsing the response failed unexpectedly"))?
}

fn parse_values(
    response: &HttpResponse,
    keep: &[NamedPath],
) -> Result<Vec<CallVariable>, HttpError> {
    let body = response.json()?;
    let value = |named: &NamedPath| {
        let value = scalar_at(&body, &named.path)?;
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let is_usable = !text.is_empty()
            && text.chars().count() <= VALUE_CHARS_MAX
            && !may_be_rounded(value, &response.body);
        is_usable.then(|| CallVariable { name: named.name.clone(), value: text })
    };
    let found: Vec<CallVariable> = keep.iter().filter_map(value).collect();
    if found.is_empty() {
        return Err(HttpError::new(
            LookupError::NotFound,
            "the response has none of the paths in keep",
        ));
    }
    Ok(found)
}

/// Returns the string, number or boolean at a dotted path such as `orders.0.agent`.
///
/// A key may itself contain dots, so every dot is tried as the end of the first key, from left to
/// right. The search visits each JSON value at most once.
pub(crate) fn scalar_at<'a>(value: &'a Value, path: &str) -> Option<&'a Value> {
    let child = |key: &str| match value {
        Value::Array(items) => items.get(key.parse::<usize>().ok()?),
        other => other.get(key),
    };
    let mut dots = path.match_indices('.');
    dots.find_map(|(dot, _)| scalar_at(child(&path[..dot])?, &path[dot + 1..]))
        .or_else(|| child(path).filter(|it| it.is_string() || it.is_number() || it.is_boolean()))
}

/// Returns true for a large floating-point number whose digits are not in the response, which means
/// that the parser may have rounded it.
fn may_be_rounded(value: &Value, body: &[u8]) -> bool {
    if !value.is_f64() || value.as_f64().is_some_and(|number| number.abs() < EXACT_FLOAT_MAX) {
        return false;
    }
    let printed = value.to_string();
    let mut numbers = body.split(|byte| !byte.is_ascii_digit() && !b"-+.eE".contains(byte));
    let is_same = |sent: &[u8]| {
        sent.strip_prefix(printed.as_bytes()).is_some_and(|rest| rest.iter().all(|it| *it == b'0'))
    };
    !numbers.any(is_same)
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
        let body = "[99999999999999.99, 1234567890123456.78, 1700000000000.50, 999999999999.999]";
        let exact = ["1700000000000.5", "999999999999.999"].map(str::to_owned).to_vec();
        assert_eq!(extracted(body, &["0", "1", "2", "3"]), Ok(exact));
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
