//! Encodes text in the GSM 7-bit alphabet or in UCS-2 (3GPP TS 23.038), and divides it into segments.
//!
//! GSM characters are unpacked, one to a byte, as SMPP carries them. A character outside the Basic
//! Multilingual Plane becomes a UTF-16 surrogate pair, which phones accept.

/// The maximum number of segments in an outbound message.
pub const SEGMENTS_MAX: usize = 10;

/// The GSM 7-bit default alphabet in code order.
const GSM_BASIC: &str = "@£$¥èéùìòÇ\nØø\rÅåΔ_ΦΓΛΩΠΨΣΘΞ\u{1b}ÆæßÉ !\"#¤%&'()*+,-./0123456789:;<=>?\
                         ¡ABCDEFGHIJKLMNOPQRSTUVWXYZÄÖÑÜ§¿abcdefghijklmnopqrstuvwxyzäöñüà";
/// The code that selects the extension table for the next character.
const ESCAPE: u8 = 0x1b;
const GSM_EXTENSION: [(u8, char); 10] = [
    (0x0a, '\u{c}'),
    (0x14, '^'),
    (0x28, '{'),
    (0x29, '}'),
    (0x2f, '\\'),
    (0x3c, '['),
    (0x3d, '~'),
    (0x3e, ']'),
    (0x40, '|'),
    (0x65, '€'),
];

/// The character set of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Alphabet {
    /// The GSM 7-bit default alphabet: 160 characters, or 153 in each of several segments.
    Gsm,
    /// UCS-2: 70 characters, or 67 in each of several segments.
    Ucs2,
}

/// Encodes a text and returns its segments. No character is divided between two segments.
#[must_use]
pub fn split(text: &str) -> (Alphabet, Vec<Vec<u8>>) {
    split_characters(text, text.chars().map(encode_gsm).collect())
}

/// Like [`split`], for an SMSC that takes GSM characters in Latin-1 and converts them itself. A text with
/// a GSM character that Latin-1 lacks, such as the euro sign, is sent in UCS-2.
#[must_use]
pub fn split_latin1(text: &str) -> (Alphabet, Vec<Vec<u8>>) {
    let is_latin1 = text.chars().all(|it| u8::try_from(it).is_ok());
    let gsm = text.chars().map(encode_gsm).collect::<Option<_>>().filter(|_| is_latin1);
    let (alphabet, mut segments) = split_characters(text, gsm);
    for segment in segments.iter_mut().filter(|_| alphabet == Alphabet::Gsm) {
        *segment = decode_gsm(segment).chars().filter_map(|it| u8::try_from(it).ok()).collect();
    }
    (alphabet, segments)
}

fn split_characters(text: &str, gsm: Option<Vec<Vec<u8>>>) -> (Alphabet, Vec<Vec<u8>>) {
    let (alphabet, characters, single_bytes, segment_bytes) = match gsm {
        Some(characters) => (Alphabet::Gsm, characters, 160, 153),
        None => (Alphabet::Ucs2, text.chars().map(encode_ucs2).collect(), 140, 134),
    };
    let total_bytes: usize = characters.iter().map(Vec::len).sum();
    let bytes_max = if total_bytes <= single_bytes { single_bytes } else { segment_bytes };
    let mut segments: Vec<Vec<u8>> = Vec::new();
    for character in characters {
        match segments.last_mut() {
            Some(last) if last.len() + character.len() <= bytes_max => last.extend(character),
            _ => segments.push(character),
        }
    }
    (alphabet, segments)
}

/// Returns the number of segments of an outbound message.
///
/// # Errors
///
/// Fails if the text is empty or too long.
pub fn count_segments(text: &str) -> Result<u32, String> {
    let too_long = || {
        format!(
            "the text is longer than {SEGMENTS_MAX} segments, which hold 1,530 GSM or 670 Unicode \
             characters"
        )
    };
    if text.trim().is_empty() {
        return Err("the text is empty".to_owned());
    }
    // No character has more than four bytes, so a huge text is refused without encoding it.
    if text.len() > SEGMENTS_MAX * 160 * 4 {
        return Err(too_long());
    }
    let count = split(text).1.len();
    if count > SEGMENTS_MAX { Err(too_long()) } else { Ok(count as u32) }
}

/// Decodes unpacked GSM characters. A byte above 127 is read as Latin-1, which some SMSCs send.
#[must_use]
pub fn decode_gsm(bytes: &[u8]) -> String {
    let basic = |code: u8| GSM_BASIC.chars().nth(usize::from(code)).unwrap_or(char::from(code));
    let (mut text, mut is_escaped) = (String::new(), false);
    for &code in bytes {
        if std::mem::take(&mut is_escaped) {
            let extension = GSM_EXTENSION.iter().find(|(known, _)| *known == code);
            text.push(extension.map_or_else(|| basic(code), |(_, character)| *character));
        } else if code == ESCAPE {
            is_escaped = true;
        } else {
            text.push(basic(code));
        }
    }
    text
}

fn encode_gsm(character: char) -> Option<Vec<u8>> {
    let basic = GSM_BASIC.chars().zip(0_u8..).find(|(known, _)| *known == character);
    match basic {
        Some((_, ESCAPE)) => None,
        Some((_, code)) => Some(vec![code]),
        None => {
            let (code, _) = GSM_EXTENSION.iter().find(|(_, known)| *known == character)?;
            Some(vec![ESCAPE, *code])
        }
    }
}

fn encode_ucs2(character: char) -> Vec<u8> {
    let mut units = [0; 2];
    character.encode_utf16(&mut units).iter().flat_map(|unit| unit.to_be_bytes()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lengths(text: &str) -> Vec<usize> {
        split(text).1.iter().map(Vec::len).collect()
    }

    #[test]
    fn characters_have_their_standard_codes() {
        assert_eq!(GSM_BASIC.chars().count(), 128);
        let gsm = vec![0x00, 0x41, 0x7e, 0x1b, 0x65, 0x11, 0x7f];
        assert_eq!(split("@Aü€_à"), (Alphabet::Gsm, vec![gsm.clone()]));
        assert_eq!(decode_gsm(&gsm), "@Aü€_à");
        let ucs2 = vec![0x04, 0x2f, 0xd8, 0x3d, 0xde, 0x00];
        assert_eq!(split("Я😀"), (Alphabet::Ucs2, vec![ucs2]));
    }

    #[test]
    fn long_text_is_divided_between_characters() {
        assert_eq!(lengths(&"a".repeat(160)), [160]);
        assert_eq!(lengths(&"a".repeat(161)), [153, 8]);
        assert_eq!(lengths(&"€".repeat(81)), [152, 10]);
        assert_eq!(lengths(&"я".repeat(70)), [140]);
        assert_eq!(lengths(&"я".repeat(71)), [134, 8]);
        assert_eq!(lengths(&"😀".repeat(36)), [132, 12]);
    }

    #[test]
    fn empty_and_overlong_texts_are_refused() {
        assert_eq!(count_segments(&"a".repeat(1_530)), Ok(10));
        for text in [" ".to_owned(), "a".repeat(1_531), "я".repeat(671), "a".repeat(100_000)] {
            assert!(count_segments(&text).is_err());
        }
    }
}
