//! Fills in the placeholders of an SMS template.

/// The maximum length of a placeholder's name in characters.
const NAME_CHARS_MAX: usize = 64;

/// Replaces each `{NAME}` with its value. `{{` and `}}` are literal braces. A value is never read as
/// a template.
///
/// # Errors
///
/// Fails if the template is malformed, or if a value is missing or empty.
pub fn render(
    template: &str,
    mut value: impl FnMut(&str) -> Option<String>,
) -> Result<String, String> {
    let (mut text, mut rest) = (String::new(), template);
    while let Some(at) = rest.find(['{', '}']) {
        let (before, after) = rest.split_at(at);
        text.push_str(before);
        if after.starts_with("{{") || after.starts_with("}}") {
            text.push_str(&after[..1]);
            rest = &after[2..];
            continue;
        }
        let placeholder = after.strip_prefix('{').and_then(|after| after.split_once('}'));
        let is_name = |name: &str| {
            (1..=NAME_CHARS_MAX).contains(&name.chars().count()) && !name.contains('{')
        };
        let Some((name, after)) = placeholder.filter(|(name, _)| is_name(name)) else {
            return Err("a brace is not part of a placeholder; write it twice".to_owned());
        };
        match value(name).filter(|value| !value.is_empty()) {
            Some(value) => text.push_str(&value),
            None => return Err(format!("the placeholder {{{name}}} has no value")),
        }
        rest = after;
    }
    text.push_str(rest);
    Ok(text)
}

/// Returns the names of a template's placeholders, in the order of their first use.
///
/// # Errors
///
/// Fails if the template is malformed.
pub fn placeholders(template: &str) -> Result<Vec<String>, String> {
    let mut names: Vec<String> = Vec::new();
    render(template, |name| {
        if !names.iter().any(|known| known == name) {
            names.push(name.to_owned());
        }
        Some(name.to_owned())
    })?;
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_inserted_as_text() {
        let value = |name: &str| (name == "name").then(|| "{day}".to_owned());
        assert_eq!(render("Hi {name} {{1}}", value), Ok("Hi {day} {1}".to_owned()));
        assert_eq!(render("{day}", value), Err("the placeholder {day} has no value".to_owned()));
    }

    #[test]
    fn placeholders_are_listed_once_and_stray_braces_are_refused() {
        assert_eq!(placeholders("{b} {a} {b}"), Ok(vec!["b".to_owned(), "a".to_owned()]));
        for template in ["{", "a}", "{}", "{a{b}"] {
            assert!(placeholders(template).is_err(), "{template}");
        }
    }
}
