//! Reads BCP 47 language tags, and finds the closest translation for one (RFC 5646, RFC 4647).

/// Returns a tag in its usual spelling, or `None` unless it is a language with an optional script and region.
#[must_use]
pub fn normalise(tag: &str) -> Option<String> {
    let has_letters = |part: &&str, lengths: &[usize]| {
        lengths.contains(&part.len()) && part.bytes().all(|it| it.is_ascii_alphabetic())
    };
    let is_area_code = |part: &&str| part.len() == 3 && part.bytes().all(|it| it.is_ascii_digit());

    let mut parts = tag.split(['-', '_']).peekable();
    let mut normal = parts.next_if(|it| has_letters(it, &[2, 3]))?.to_ascii_lowercase();
    if let Some(script) = parts.next_if(|it| has_letters(it, &[4])) {
        normal +=
            &format!("-{}{}", script[..1].to_ascii_uppercase(), script[1..].to_ascii_lowercase());
    }
    if let Some(region) = parts.next_if(|it| has_letters(it, &[2]) || is_area_code(it)) {
        normal += &format!("-{}", region.to_ascii_uppercase());
    }
    parts.next().is_none().then_some(normal)
}

/// Returns the language without its script and region.
#[must_use]
pub fn primary(tag: &str) -> &str {
    tag.split('-').next().unwrap_or(tag)
}

/// Returns the item in the `wanted` language: `fr-CA` takes `fr-CA`, then `fr`, and then any other French.
pub fn closest<'a, T>(items: &'a [T], tag_of: fn(&T) -> &str, wanted: &str) -> Option<&'a T> {
    let mut shortened = std::iter::successors(Some(wanted), |tag| Some(tag.rsplit_once('-')?.0));
    let general = shortened.find_map(|tag| items.iter().find(|it| tag_of(it) == tag));
    general.or_else(|| items.iter().find(|it| primary(tag_of(it)) == primary(wanted)))
}

/// Returns the translation for a customer. `languages` has the customer's language, which may be empty, and the
/// tenant's. A translation without a language is in the tenant's.
pub fn choose<'a, T>(
    items: &'a [T],
    tag_of: fn(&T) -> &str,
    languages: [&str; 2],
) -> Option<&'a T> {
    let [own, tenant] = languages;
    let has_own = !own.is_empty();
    has_own
        .then(|| closest(items, tag_of, own))
        .flatten()
        .or_else(|| closest(items, tag_of, ""))
        .or_else(|| closest(items, tag_of, tenant))
        .or(items.first())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_get_their_usual_spelling() {
        for (written, normal) in [
            ("FR-ca", "fr-CA"),
            ("pt_BR", "pt-BR"),
            ("yue", "yue"),
            ("zh-hant-hk", "zh-Hant-HK"),
            ("es-419", "es-419"),
        ] {
            assert_eq!(normalise(written).as_deref(), Some(normal));
        }
        for written in ["", "f", "french", "fr-", "fr-CA-CA", "fr-é", "12", "fr CA"] {
            assert_eq!(normalise(written), None, "{written}");
        }
    }

    #[test]
    fn region_falls_back_to_its_language_before_another_language() {
        let tags = ["de", "fr", "fr-CA", "pt-BR"];
        for (own, chosen) in [
            ("fr-CA", "fr-CA"),
            ("fr-BE", "fr"),
            ("pt", "pt-BR"),
            ("pt-PT", "pt-BR"),
            ("es", "fr"),
            ("", "fr"),
        ] {
            assert_eq!(choose(&tags, |it| it, [own, "fr-FR"]), Some(&chosen), "{own}");
        }
    }
}
