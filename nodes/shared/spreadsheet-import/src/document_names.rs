//! Derives unique lowercase ASCII logins and configuration resource names from the names of people
//! and companies. Different names stay apart even if they are transliterated alike, and each keeps
//! its resource when a file is imported again.

use std::collections::{HashMap, HashSet};

pub(super) use config::comparable;
use config::{limits::is_name, slug};

/// Returns the text unchanged if it is a valid name for a configuration resource, and its slug
/// otherwise.
pub(super) fn document_name(text: &str) -> String {
    if is_name(text) { text.to_owned() } else { slug(text) }
}

/// Assigns names to the resources of one import.
#[derive(Debug, Default)]
pub(super) struct NameGenerator {
    /// True if the titles are people's names, in which `Meyer, Anna` means Anna Meyer.
    is_for_people: bool,
    /// The names that this import uses.
    taken: HashSet<String>,
    /// The names of the existing resources that have a title.
    titled: HashSet<String>,
    /// The existing resources whose names were derived from their titles, by comparable title. The
    /// name with the lowest suffix is last.
    derived: HashMap<String, Vec<String>>,
    /// The highest suffix that has been tried for each slug.
    suffixes: HashMap<String, u32>,
}

/// A name that a [`NameGenerator`] assigned.
pub(super) struct GeneratedName {
    /// The name, which is empty if the title has no letters or digits.
    pub(super) name: String,
    /// The usual name for the title, if it belongs to another resource.
    pub(super) instead_of: Option<String>,
}

impl NameGenerator {
    /// Creates a generator that knows the names and titles of the existing resources.
    pub(super) fn new<'a>(
        is_for_people: bool,
        existing: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> Self {
        let mut names = Self { is_for_people, ..Self::default() };
        for (name, title) in existing.filter(|(_, title)| !title.is_empty()) {
            names.titled.insert(name.to_owned());
            let key = names.key(title);
            let is_suffix = |suffix: &str| {
                suffix.is_empty()
                    || suffix.strip_prefix('-').is_some_and(|number| number.parse::<u32>().is_ok())
            };
            if name.strip_prefix(&slug(&key)).is_some_and(is_suffix) {
                names.derived.entry(key).or_default().push(name.to_owned());
            }
        }
        for namesakes in names.derived.values_mut() {
            namesakes.sort_unstable_by(|one, other| (other.len(), other).cmp(&(one.len(), one)));
        }
        names
    }

    /// Keeps a name that the file states from being generated.
    pub(super) fn reserve(&mut self, name: &str) {
        self.taken.insert(name.to_owned());
    }

    /// Returns a name that this import has not used yet. An existing resource with another title
    /// keeps its name, unless `is_same` recognises it as the same resource.
    pub(super) fn generate(
        &mut self,
        title: &str,
        is_same: impl Fn(&str) -> bool,
    ) -> GeneratedName {
        let key = self.key(title);
        while let Some(name) = self.derived.get_mut(&key).and_then(Vec::pop) {
            if self.taken.insert(name.clone()) {
                return GeneratedName { name, instead_of: None };
            }
        }
        let first = slug(&key);
        let is_free = !self.titled.contains(&first) || is_same(&first);
        if first.is_empty() || (is_free && self.taken.insert(first.clone())) {
            return GeneratedName { name: first, instead_of: None };
        }
        let suffix = self.suffixes.entry(first.clone()).or_insert(1);
        loop {
            *suffix += 1;
            let name = format!("{first}-{suffix}");
            if !self.titled.contains(&name) && self.taken.insert(name.clone()) {
                return GeneratedName { name, instead_of: Some(first) };
            }
        }
    }

    fn key(&self, title: &str) -> String {
        match title.split_once(',').filter(|_| self.is_for_people) {
            Some((family, given)) => comparable(&format!("{given} {family}")),
            None => comparable(title),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_any_script_become_logins() {
        let mut logins = NameGenerator::new(true, std::iter::empty());
        for (full, login) in [
            ("Анна Ковальская", "anna-kovalskaya"),
            ("Jürgen Groß", "juergen-gross"),
            ("Ju\u{308}rgen Weiß", "juergen-weiss"),
            ("O'Neil", "oneil"),
            ("O’Neil Sean", "oneil-sean"),
            ("Meyer, Anna", "anna-meyer"),
            ("Anna Meyer", "anna-meyer-2"),
            ("  Łukasz   Żółć ", "lukasz-zolc"),
            ("Müller & Söhne GmbH", "mueller-soehne-gmbh"),
            ("???", ""),
        ] {
            assert_eq!(logins.generate(full, |_| false).name, login);
        }
        let long = "Wolfeschlegelsteinhausenbergerdorff ".repeat(3);
        assert!(is_name(&logins.generate(&long, |_| false).name));
    }
}
