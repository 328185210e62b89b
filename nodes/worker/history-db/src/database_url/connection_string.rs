//! The two forms of a libpq connection string: a URI, and `keyword=value` pairs.

use percent_encoding::percent_decode_str;

use super::{
    ENCODING_HINT, invalid,
    parameters::{Parameters, is_keyword},
};
use crate::Error;

/// Parses a connection string. Returns `None` if the text has neither form.
pub(super) fn parse(text: &str) -> Option<Result<Parameters, Error>> {
    match ["postgres://", "postgresql://"].iter().find_map(|scheme| text.strip_prefix(scheme)) {
        Some(rest) => Some(parse_uri(rest)),
        None => starts_with_keyword(text).then(|| parse_pairs(text)),
    }
}

/// Parses `[USER[:PASSWORD]@][HOST[:PORT][,...]][/DATABASE][?NAME=VALUE[&...]]`.
fn parse_uri(text: &str) -> Result<Parameters, Error> {
    let authority = text.split('/').next().unwrap_or_default();
    let (credentials, rest) = match authority.rfind('@') {
        Some(at) => (&text[..at], &text[at + 1..]),
        None => ("", text),
    };
    let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (servers, database) = rest.split_once('/').unwrap_or((rest, ""));
    // Both cases would otherwise put a password into a part of the URL that is logged.
    if database.contains('@') || user.contains('?') {
        return Err(invalid(&format!("it has a misplaced @; {ENCODING_HINT}")));
    }

    let mut parameters = Parameters::default();
    for (index, pair) in query.split('&').filter(|pair| !pair.is_empty()).enumerate() {
        let (name, value) = pair.split_once('=').ok_or_else(|| {
            invalid(&format!("a parameter is not of the form NAME=VALUE; {ENCODING_HINT}"))
        })?;
        if !parameters.set(&decode(name)?, &decode(value)?) {
            return Err(unknown_parameter(index));
        }
    }

    let servers = servers.split(',').map(split_server).collect::<Result<Vec<_>, _>>()?;
    let (hosts, mut ports): (Vec<&str>, Vec<&str>) = servers.into_iter().unzip();
    // If `host` replaces the servers with more or fewer, libpq fails. Released URLs rely on all of
    // them getting the first port.
    if parameters.get("host").is_some() && parameters.list("host").len() != ports.len() {
        ports.truncate(1);
    }

    let (hosts, ports) = (hosts.join(","), ports.join(","));
    let mut defaults = Parameters::default();
    for (keyword, value) in [
        ("user", user),
        ("password", password),
        ("host", hosts.as_str()),
        ("port", ports.as_str()),
        ("dbname", database),
    ] {
        defaults.set(keyword, &decode(value)?);
    }
    parameters.add_defaults(defaults);
    Ok(parameters)
}

/// Splits `HOST[:PORT]`, in which an IPv6 address has brackets.
fn split_server(text: &str) -> Result<(&str, &str), Error> {
    let Some(rest) = text.strip_prefix('[') else {
        return Ok(text.split_once(':').unwrap_or((text, "")));
    };
    let without_port = rest.strip_suffix(']').map(|host| (host, ""));
    rest.split_once("]:").or(without_port).ok_or_else(|| invalid("a ] is missing"))
}

fn decode(text: &str) -> Result<String, Error> {
    let decoded = percent_decode_str(text).decode_utf8().ok().filter(|text| !text.contains('\0'));
    let decoded = decoded.ok_or_else(|| invalid("a % escape is invalid; write % itself as %25"))?;
    Ok(decoded.into_owned())
}

fn starts_with_keyword(text: &str) -> bool {
    text.split_once('=').is_some_and(|(name, _)| is_keyword(name.trim()))
}

/// Parses `NAME=VALUE` pairs with spaces between them.
fn parse_pairs(mut text: &str) -> Result<Parameters, Error> {
    let mut parameters = Parameters::default();
    let mut index = 0;
    while !text.is_empty() {
        let (name, rest) = text.split_once('=').ok_or_else(|| {
            invalid("a parameter is not of the form NAME=VALUE; put a value with spaces in quotes")
        })?;
        // libpq takes `user= password=secret` for one user name, which would be logged.
        if rest.starts_with(char::is_whitespace) && starts_with_keyword(rest) {
            return Err(invalid("a parameter has no value; write an empty value as ''"));
        }

        let (value, rest) = split_value(rest.trim_start())?;
        if !parameters.set(name.trim(), &value) {
            return Err(unknown_parameter(index));
        }
        text = rest.trim_start();
        index += 1;
    }
    Ok(parameters)
}

/// Returns the value at the start of `text` without its quotes and backslashes, and the rest.
fn split_value(text: &str) -> Result<(String, &str), Error> {
    let after_quote = text.strip_prefix('\'');
    let is_quoted = after_quote.is_some();
    let mut characters = after_quote.unwrap_or(text).chars();

    let mut value = String::new();
    loop {
        match characters.next() {
            None if is_quoted => return Err(invalid("a value has no closing quote")),
            None => break,
            Some('\'') if is_quoted => break,
            Some(character) if !is_quoted && character.is_ascii_whitespace() => break,
            Some('\\') => value.extend(characters.next()),
            Some(character) => value.push(character),
        }
    }
    Ok((value, characters.as_str()))
}

/// The error gives the position, because the name can be the second half of a password.
fn unknown_parameter(index: usize) -> Error {
    invalid(&format!(
        "it has an unknown parameter at position {}; use libpq's keywords, such as sslmode",
        index + 1
    ))
}
