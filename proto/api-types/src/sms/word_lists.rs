//! The keywords and phrases of SMS replies, from the file of each language in `opt-outs`.

/// The language tag and the contents of each file.
static FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/opt_outs.rs"));

/// Returns the lines of a section such as `[requests]`, in all languages.
pub(super) fn lines(section: &str) -> impl Iterator<Item = &'static str> {
    FILES.iter().flat_map(move |(_, file)| {
        let lines = file.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        let rest = lines.skip_while(move |line| heading(line) != Some(section)).skip(1);
        rest.take_while(|line| heading(line).is_none())
    })
}

/// Returns both sides of each line `FROM = TO` of a section.
pub(super) fn replacements(section: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    lines(section).filter_map(|line| line.split_once(" = "))
}

/// Returns the name in a heading. A pattern such as `[a-z]*lists?|[0-9]` is not a heading.
fn heading(line: &str) -> Option<&str> {
    line.strip_prefix('[')?.strip_suffix(']').filter(|name| !name.contains(']'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_section_is_documented_and_occurs_once() {
        let readme = include_str!("../../opt-outs/README.md");
        for (language, file) in FILES {
            let sections: Vec<&str> = file.lines().filter_map(heading).collect();
            for (index, section) in sections.iter().enumerate() {
                assert!(readme.contains(&format!("`{section}`")), "{language}: {section}");
                assert!(!sections[..index].contains(section), "{language}: {section}");
            }
        }
    }
}
