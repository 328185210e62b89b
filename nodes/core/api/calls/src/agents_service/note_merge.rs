//! Merges two edits of one note, so that neither loses the text that it added.

/// One edit of a text: the bytes from `start` to `end` were replaced with `text`.
struct Edit<'a> {
    start: usize,
    end: usize,
    text: &'a str,
}

impl<'a> Edit<'a> {
    /// Returns the smallest edit that turns `base` into `edited`.
    fn between(base: &str, edited: &'a str) -> Self {
        let start = common_bytes(base.chars(), edited.chars());
        let suffix = common_bytes(base[start..].chars().rev(), edited[start..].chars().rev());
        Self { start, end: base.len() - suffix, text: &edited[start..edited.len() - suffix] }
    }
}

/// Returns `base` with the changes of both `stored` and `edited`. Where both changed the same
/// place, the stored text comes first.
pub(super) fn merge_notes(base: &str, stored: &str, edited: &str) -> String {
    if stored == base || stored == edited {
        return edited.to_owned();
    }
    if edited == base {
        return stored.to_owned();
    }
    let (theirs, ours) = (Edit::between(base, stored), Edit::between(base, edited));
    let (start, end) = (theirs.start.min(ours.start), theirs.end.max(ours.end));

    let overlaps = theirs.start == ours.start || theirs.start < ours.end && ours.start < theirs.end;
    let middle = if !overlaps {
        let (first, second) =
            if theirs.start < ours.start { (theirs, ours) } else { (ours, theirs) };
        [first.text, &base[first.end..second.start], second.text].concat()
    } else if ours.text.contains(theirs.text) {
        // A client whose reply was lost sends its edit again, perhaps with more text.
        ours.text.to_owned()
    } else if theirs.text.contains(ours.text) {
        theirs.text.to_owned()
    } else {
        let has_space = theirs.text.ends_with(char::is_whitespace)
            || ours.text.starts_with(char::is_whitespace);
        [theirs.text, if has_space { "" } else { " " }, ours.text].concat()
    };
    [&base[..start], &middle, &base[end..]].concat()
}

fn common_bytes(one: impl Iterator<Item = char>, other: impl Iterator<Item = char>) -> usize {
    one.zip(other).take_while(|(a, b)| a == b).map(|(a, _)| a.len_utf8()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_edits_are_kept() {
        for (base, stored, edited, merged) in [
            ("late", "late", "late parcel", "late parcel"),
            ("late", "late parcel", "late", "late parcel"),
            ("late", "very late", "late parcel", "very late parcel"),
            ("late", "late, angry", "late, refund", "late, angry , refund"),
            ("", "first", "second", "first second"),
            ("für Jörg", "Jörg", "für Jörg bestellt", "Jörg bestellt"),
            ("old text", "", "new text", "new"),
            // The reply to the first save was lost.
            ("", "wants", "wants a refund", "wants a refund"),
            ("a", "a b c", "a c", "a b c"),
        ] {
            assert_eq!(merge_notes(base, stored, edited), merged, "{base:?} {stored:?} {edited:?}");
        }
    }

    #[test]
    fn random_edits_lose_no_inserted_text() {
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..2_000 {
            let base: Vec<char> =
                (0..rng.usize(..8)).map(|_| ['a', 'ö', ' '][rng.usize(..3)]).collect();
            let mut edit = |inserted: &str| {
                let start = rng.usize(..=base.len());
                let end = rng.usize(start..=base.len());
                let (before, after) =
                    (String::from_iter(&base[..start]), String::from_iter(&base[end..]));
                format!("{before}{inserted}{after}")
            };
            let (stored, edited) = (edit("XÜ"), edit("YЖ"));
            let merged = merge_notes(&String::from_iter(&base), &stored, &edited);
            assert!(
                merged.contains("XÜ") && merged.contains("YЖ"),
                "{stored:?} {edited:?} {merged:?}"
            );
        }
    }
}
