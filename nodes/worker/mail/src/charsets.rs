//! Decodes text in its declared character set, and guesses the character set if that fails.

use mail_parser::decoders::charsets::charset_decoder;

/// Returns the text, and whether its character set is certain.
pub(crate) fn decode(bytes: &[u8], charset: Option<&str>) -> (String, bool) {
    let charset = charset.unwrap_or_default().trim().to_ascii_lowercase();
    let is_utf8 = matches!(charset.as_str(), "utf-8" | "utf8");
    let is_declared = !is_utf8 && !matches!(charset.as_str(), "" | "us-ascii" | "ascii");
    // Clients that declare Latin-1 use Windows-1252, which has the euro sign and quotation marks.
    let name = match charset.as_str() {
        "iso-8859-1" => "windows-1252",
        // Windows names the East Asian character sets after their code pages.
        "cp932" | "windows-31j" | "ms932" => "shift_jis",
        "cp936" | "ms936" => "gbk",
        "cp949" | "ms949" => "euc-kr",
        "cp950" | "ms950" => "big5",
        name => name,
    };
    let decoder = charset_decoder(name.as_bytes()).filter(|_| is_declared);

    match (str::from_utf8(bytes), decoder) {
        // Text in another character set is valid UTF-8 only if it is ASCII, so the label is wrong.
        (Ok(text), _) if !text.is_ascii() => (text.to_owned(), true),
        (_, Some(decoder)) => (decoder(bytes), true),
        (Ok(text), None) => (text.to_owned(), true),
        (Err(_), None) => (guess(bytes), false),
    }
}

/// Chooses between damaged UTF-8 and the usual Russian and Western European character sets.
fn guess(bytes: &[u8]) -> String {
    let count = |matches: fn(u8) -> bool| bytes.iter().filter(|byte| matches(**byte)).count();
    let non_ascii = count(|byte| !byte.is_ascii());
    let invalid: usize = bytes.utf8_chunks().map(|chunk| chunk.invalid().len()).sum();
    // Cyrillic words consist of such bytes, whereas accented letters mostly stand alone.
    let adjacent = bytes.windows(2).filter(|pair| pair.iter().all(|byte| *byte >= 0xc0)).count();

    let charset = if invalid * 2 < non_ascii {
        None
    } else if adjacent * 2 <= non_ascii {
        Some("windows-1252")
    } else if count(|byte| byte >= 0xe0) * 2 > non_ascii {
        // The two character sets swap the ranges of small and capital letters.
        Some("windows-1251")
    } else {
        Some("koi8-r")
    };
    match charset.and_then(|name| charset_decoder(name.as_bytes())) {
        Some(decoder) => decoder(bytes),
        None => String::from_utf8_lossy(bytes).into_owned(),
    }
}
