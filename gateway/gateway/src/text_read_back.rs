//! Prepares the read-back of a choice or of free text, which a caller must hear before they confirm
//! it. If text-to-speech (TTS) is missing or late, the built-in voice spells the text.

use proto::SPOKEN_NAME_CHARS_MAX;
use speech::{
    Language, builtin_voice,
    spoken_values::{SpokenValue, to_clip_names},
};

/// The silence after a spelled word, in samples at 8 kHz.
const WORD_GAP_SAMPLES: usize = 3_200;

/// The letters for which the built-in voice has no recording, each followed by its Latin spelling.
const TRANSLITERATIONS: &str = "äae öoe üue ßss àa âa áa çc ée èe êe ëe îi ïi íi ñn ôo óo œoe ùu ûu úu \
    аa бb вv гg дd еe ёe жzh зz иi йi кk лl мm нn оo пp рr сs тt уu фf хh цts чch шsh щshch ыy эe \
    юyu яya";

/// Splits a text between words into pieces that are short enough for one TTS request.
pub(crate) fn pieces(mut text: &str) -> Vec<&str> {
    let mut pieces = Vec::new();
    while let Some((limit, _)) = text.char_indices().nth(SPOKEN_NAME_CHARS_MAX) {
        let end = text[..limit].rfind(' ').filter(|end| *end > 0).unwrap_or(limit);
        pieces.push(&text[..end]);
        text = text[end..].trim_start();
    }
    pieces.extend(Some(text).filter(|rest| !rest.is_empty()));
    pieces
}

/// Returns audio that spells the letters and digits of a text.
pub(crate) fn spell(text: &str, language: Language) -> Vec<i16> {
    let mut samples = Vec::new();
    for word in text.split_whitespace() {
        for name in to_clip_names(&SpokenValue::Digits(in_latin_letters(word)), language) {
            if let Some(clip) = builtin_voice::find(language, &name) {
                samples.extend_from_slice(clip.samples());
            }
        }
        samples.resize(samples.len() + WORD_GAP_SAMPLES, 0);
    }
    samples
}

fn in_latin_letters(word: &str) -> String {
    let mut latin = String::new();
    for letter in word.chars().flat_map(char::to_lowercase) {
        match TRANSLITERATIONS.split_whitespace().find_map(|entry| entry.strip_prefix(letter)) {
            Some(spelling) => latin.push_str(spelling),
            None => latin.push(letter),
        }
    }
    latin
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_text_is_split_between_words() {
        let address =
            "Flat 12, Northumberland House, 221 Kensington High Street, Royal Borough, London";
        assert_eq!(pieces(address).len(), 2);
        assert_eq!(pieces(address).join(" "), address);
        assert!(pieces(&"я".repeat(200)).into_iter().all(proto::is_speakable_name));
    }

    #[test]
    fn every_letter_and_digit_is_spelled() {
        assert_eq!(in_latin_letters("Müßig-Жук7"), "muessig-zhuk7");
        let russian = Language::from_tag("ru").expect("Russian is built in");
        let length = |text| spell(text, russian).len();
        assert!(WORD_GAP_SAMPLES < length("Ю") && length("Ю") < length("Ю7"));
    }
}
