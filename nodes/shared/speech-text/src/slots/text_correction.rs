//! Applies a caller's correction to free text, such as "no, 14" to "12 Mill Road".

/// Words that are at least this similar are two spellings of one word.
const MIN_SIMILARITY: f64 = 0.55;

/// Returns the corrected text. It returns `None` if `correction` is a remark such as "you got it
/// wrong", or if it is not clear which part it replaces. The caller is then asked again.
pub(super) fn apply(original: &str, correction: &str) -> Option<String> {
    let old: Vec<&str> = original.split(' ').collect();
    let new: Vec<&str> = correction.split(' ').collect();
    if new.len() >= old.len() {
        let is_name = new.iter().all(|word| !word.starts_with(char::is_lowercase));
        let kept = old.iter().filter(|old| new.iter().any(|new| corresponds(old, new))).count();
        return (is_name || kept * 2 >= old.len()).then(|| correction.to_owned());
    }

    // At least half of the words must correspond to those of exactly one part.
    let mut parts = old.windows(new.len()).enumerate().filter(|(_, part)| {
        part.iter().zip(&new).filter(|(old, new)| corresponds(old, new)).count() * 2 >= new.len()
    });
    let (start, part) = parts.next().filter(|_| parts.next().is_none())?;
    let comma = if part.last()?.ends_with(',') { "," } else { "" };
    let replacement = format!("{correction}{comma}");
    let corrected = [&old[..start], &[replacement.as_str()], &old[start + new.len()..]].concat();
    Some(corrected.join(" ")).filter(|corrected| corrected != original)
}

/// Returns true for similar words, and for numbers of about the same length.
fn corresponds(old: &str, new: &str) -> bool {
    let [old, new] = [old, new].map(|word| word.trim_end_matches([',', '.']).to_lowercase());
    let is_number = |word: &str| word.starts_with(|c: char| c.is_ascii_digit());
    if is_number(&old) && is_number(&new) {
        old.len().abs_diff(new.len()) <= 1
    } else {
        strsim::normalized_levenshtein(&old, &new) >= MIN_SIMILARITY
    }
}
