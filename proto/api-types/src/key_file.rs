//! Reads a file with a 256-bit key, as editors and shells save it.

use base64::{Engine as _, engine::general_purpose::STANDARD};

/// Returns the 32 bytes that a file has in base64 or hexadecimal, in UTF-8 or UTF-16. It ignores a byte
/// order mark, all white space and the lines that start with `#`.
#[must_use]
pub fn parse(file: &[u8]) -> Option<[u8; 32]> {
    let utf16 = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes.as_chunks().0.iter().copied().map(unit).collect();
        String::from_utf16_lossy(&units)
    };
    let text = match file {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => String::from_utf8_lossy(rest).into_owned(),
    };
    let encoded: String = text
        .split(['\r', '\n'])
        .filter(|line| !line.trim_start().starts_with('#'))
        .flat_map(str::split_whitespace)
        .collect();
    from_hex(&encoded).or_else(|| STANDARD.decode(&encoded).ok())?.try_into().ok()
}

fn from_hex(text: &str) -> Option<Vec<u8>> {
    let digit = |letter: &u8| u8::try_from(char::from(*letter).to_digit(16)?).ok();
    let byte = |pair: &[u8]| Some((digit(pair.first()?)? << 4) | digit(pair.get(1)?)?);
    text.as_bytes().chunks(2).map(byte).collect()
}
