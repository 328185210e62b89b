//! Decodes text files in UTF-8, UTF-16 or a legacy code page. An ambiguous encoding is reported as
//! an error instead of being guessed.

mod code_page_detection;
mod stream_detection;
mod typographic_punctuation;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

pub(crate) use stream_detection::detect_stream_encoding;
pub use typographic_punctuation::normalize_punctuation;

/// Number of bytes from which a legacy code page is detected. Detection is far slower than decoding.
const SAMPLE_BYTES_MAX: usize = 64 * 1024;

/// Decoded text with LF line endings.
#[derive(Debug)]
pub struct DecodedText {
    /// The text, without a byte order mark.
    pub text: String,
    /// The legacy code page, if it was detected from the file's contents.
    pub code_page: Option<&'static str>,
}

/// Decodes a file. A byte-order mark takes precedence over the `requested` encoding. Errors explain
/// how to fix the file.
pub fn decode(bytes: &[u8], requested: Option<&'static Encoding>) -> Result<DecodedText, String> {
    if let Some(what) = binary_format_error(bytes) {
        return Err(what.to_owned());
    }
    let (encoding, bytes, code_page) = match (Encoding::for_bom(bytes), requested) {
        (Some((marked, length)), _) => (marked, &bytes[length..], None),
        (None, Some(requested)) => (requested, bytes, None),
        (None, None) => {
            let detected = detect_encoding(bytes)?;
            (detected, bytes, code_page_name(detected))
        }
    };
    let text = encoding
        .decode_without_bom_handling_and_without_replacement(bytes)
        .ok_or_else(|| invalid_text_message(encoding))?;
    check_no_nul(&text)?;
    Ok(DecodedText { text: with_lf_line_endings(&text), code_page })
}

pub(crate) fn invalid_text_message(encoding: &'static Encoding) -> String {
    format!("the file is not valid {}; save it as UTF-8", encoding.name())
}

pub(crate) fn check_no_nul(text: &str) -> Result<(), String> {
    if text.contains('\0') {
        return Err(
            "the file is not text: it contains NUL characters; save the file as UTF-8 text"
                .to_owned(),
        );
    }
    Ok(())
}

/// Returns the name of an encoding, unless it is a Unicode encoding.
fn code_page_name(encoding: &'static Encoding) -> Option<&'static str> {
    (![UTF_8, UTF_16LE, UTF_16BE].contains(&encoding)).then(|| encoding.name())
}

/// Replaces CRLF and CR with LF.
pub(crate) fn with_lf_line_endings(text: &str) -> String {
    let mut parts = text.split('\r');
    let mut converted = String::with_capacity(text.len());
    converted.extend(parts.next());
    for part in parts {
        converted.push('\n');
        converted.push_str(part.strip_prefix('\n').unwrap_or(part));
    }
    converted
}

/// Returns an error message if the bytes are a known binary format, such as a workbook or PDF.
fn binary_format_error(bytes: &[u8]) -> Option<&'static str> {
    const ZIP_MAGIC: &[u8] = b"PK\x03\x04";
    const OLE_MAGIC: &[u8] = b"\xd0\xcf\x11\xe0";
    const PNG_MAGIC: &[u8] = b"\x89PNG";
    const JPEG_MAGIC: &[u8] = b"\xff\xd8\xff";
    let is_workbook = bytes.starts_with(ZIP_MAGIC) || bytes.starts_with(OLE_MAGIC);
    if is_workbook {
        return Some(
            "the file is a spreadsheet or an archive, not text; use `cordctl import` for spreadsheets",
        );
    }
    if bytes.starts_with(PNG_MAGIC) || bytes.starts_with(JPEG_MAGIC) {
        return Some("the file is an image, not text");
    }
    bytes.starts_with(b"%PDF-").then_some("the file is a PDF, not text")
}

/// Detects the encoding of a file that has no byte-order mark.
fn detect_encoding(bytes: &[u8]) -> Result<&'static Encoding, String> {
    if bytes.contains(&0) {
        return detect_utf16(bytes)
            .ok_or_else(|| "the file is not text: it contains NUL bytes".to_owned());
    }
    let Err(broken) = str::from_utf8(bytes) else { return Ok(UTF_8) };
    let line = bytes[..broken.valid_up_to()].iter().filter(|byte| **byte == b'\n').count() + 1;
    detect_code_page(&non_ascii_sample(bytes), line)
}

/// Detects the code page of a file whose first invalid UTF-8 is in `line`. A file that is mostly
/// valid UTF-8 is reported as damaged instead.
fn detect_code_page(sample: &[u8], line: usize) -> Result<&'static Encoding, String> {
    let (valid_count, invalid_count) =
        sample.utf8_chunks().fold((0, 0), |(valid_count, invalid_count), chunk| {
            let letters = chunk.valid().chars().filter(|letter| !letter.is_ascii()).count();
            (valid_count + letters, invalid_count + usize::from(!chunk.invalid().is_empty()))
        });
    if valid_count > invalid_count {
        return Err(format!(
            "invalid UTF-8 in line {line}; correct that line or save the file as UTF-8 again"
        ));
    }
    code_page_detection::detect(sample)
}

/// Returns a small file whole, and of a large file the first lines that are not plain ASCII.
fn non_ascii_sample(bytes: &[u8]) -> Vec<u8> {
    if bytes.len() <= SAMPLE_BYTES_MAX {
        return bytes.to_vec();
    }
    let lines = bytes.split_inclusive(|byte| matches!(byte, b'\n' | b'\r'));
    let mut sample = Vec::new();
    for line in lines.filter(|line| !line.is_ascii()) {
        sample.extend_from_slice(&line[..line.len().min(SAMPLE_BYTES_MAX)]);
        if sample.len() >= SAMPLE_BYTES_MAX {
            break;
        }
    }
    sample
}

/// Detects whether UTF-16 text without a byte-order mark is little-endian or big-endian. It
/// compares the number of zero bytes at even and odd offsets, because spaces and newlines have a
/// zero high byte.
fn detect_utf16(bytes: &[u8]) -> Option<&'static Encoding> {
    let zeros = |from: usize| bytes.iter().skip(from).step_by(2).filter(|byte| **byte == 0).count();
    match zeros(0).cmp(&zeros(1)) {
        std::cmp::Ordering::Less => Some(UTF_16LE),
        std::cmp::Ordering::Greater => Some(UTF_16BE),
        std::cmp::Ordering::Equal => None,
    }
}

/// Parses an encoding label, such as `windows-1252`.
pub fn parse_encoding(name: &str) -> Result<&'static Encoding, String> {
    Encoding::for_label(name.trim().as_bytes()).ok_or_else(|| {
        "unknown encoding; supported encodings include windows-1252 (Western Europe), windows-1250 (Central Europe), \
         windows-1251 (Cyrillic), macintosh, ibm866, koi8-r and utf-16le"
            .to_owned()
    })
}

#[cfg(test)]
mod tests {
    use encoding_rs::{IBM866, KOI8_R, MACINTOSH, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252};

    use super::*;

    const GERMAN: &str = "kind: Queue\nname: sales # für Jürgen Groß – \u{201e}heute\u{201c}\n";

    #[track_caller]
    fn text(bytes: &[u8]) -> String {
        decode(bytes, None).expect("the encoding is unambiguous").text
    }

    fn utf16_bytes(text: &str, big_endian: bool) -> Vec<u8> {
        text.encode_utf16()
            .flat_map(|unit| if big_endian { unit.to_be_bytes() } else { unit.to_le_bytes() })
            .collect()
    }

    #[test]
    fn bom_utf16_and_all_line_endings_are_decoded() {
        assert_eq!(text(format!("\u{feff}{GERMAN}").as_bytes()), GERMAN);
        for big_endian in [true, false] {
            assert_eq!(text(&utf16_bytes(GERMAN, big_endian)), GERMAN);
            assert_eq!(text(&utf16_bytes(&format!("\u{feff}{GERMAN}"), big_endian)), GERMAN);
        }
        for end in ["\r\n", "\r"] {
            assert_eq!(text(GERMAN.replace('\n', end).as_bytes()), GERMAN);
        }
    }

    #[test]
    fn unambiguous_code_page_is_detected() {
        let russian = "name;queues\nАнна Ковальская;продажи\nБорис Петров;поддержка\n";
        let polish = "name\nŁukasz Wiśniewski\nMałgorzata Źdźbło\nGrażyna Dąbrowska\n";
        let western =
            "name\nHélène Lefèvre\nFrançois Dupré\nJosé Muñoz\nPeñalosa Ibáñez\nJürgen Groß\n";
        for (text, code_page) in [
            (GERMAN, WINDOWS_1252),
            ("name\nJürgen Groß\nKöln\n", MACINTOSH),
            (western, WINDOWS_1252),
            (polish, WINDOWS_1250),
            (russian, WINDOWS_1251),
            (russian, KOI8_R),
            (russian, IBM866),
        ] {
            let (bytes, _, lost) = code_page.encode(text);
            assert!(!lost);
            let read = decode(&bytes, None)
                .unwrap_or_else(|error| panic!("{}: {error}", code_page.name()));
            assert_eq!(
                read.text,
                text,
                "{} was detected as {:?}",
                code_page.name(),
                read.code_page
            );
            assert!(read.code_page.is_some());
        }
    }

    #[test]
    fn ambiguous_encoding_is_rejected_with_advice() {
        let bytes = b"name\nMu\xf1oz\n";
        let message = decode(bytes, None).expect_err("an ambiguous encoding is rejected");
        assert_eq!(
            message,
            "the file's encoding is ambiguous: it reads \"Muñoz\" in windows-1252 and \"Muńoz\" in windows-1250; \
             specify the encoding, such as --encoding windows-1252, or save the file as UTF-8"
        );
        assert_eq!(
            decode(bytes, Some(WINDOWS_1250)).expect("an explicit encoding is used").text,
            "name\nMuńoz\n"
        );
        let anna = WINDOWS_1251.encode("имя\nАнна\n").0;
        assert!(
            decode(&anna, None)
                .expect_err("the text is too short to detect its code page")
                .contains("--encoding windows-1251")
        );
    }

    #[test]
    fn non_text_file_is_rejected_with_a_reason() {
        for (bytes, expected) in [
            (&b"PK\x03\x04 and more"[..], "cordctl import"),
            (b"a\0b\0\0\0", "NUL"),
            (
                "für Jürgen Groß aus Köln\nund f\u{fc}"
                    .as_bytes()
                    .split_last()
                    .expect("the input is not empty")
                    .1,
                "invalid UTF-8 in line 2",
            ),
        ] {
            let message =
                decode(bytes, None).expect_err("a file that is not valid text is rejected");
            assert!(message.contains(expected), "{message}");
        }
        assert!(parse_encoding("cp1251").is_ok() && parse_encoding("windows-9").is_err());
    }
}
