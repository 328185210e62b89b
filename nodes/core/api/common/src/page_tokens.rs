//! Converts between page tokens and the sort key of a page's last row.
//!
//! A token grants no access, so it is not signed. Its checksum detects a token that was cut short or
//! that belongs to another list, which would otherwise skip or repeat rows unnoticed.

use prost::Message as _;
use proto::v1::HistoryPagePosition;

/// Returns the token of a list's next page, which is empty after the last page.
pub fn next(list: &str, last_row: Option<HistoryPagePosition>) -> String {
    last_row.map(|position| encode(list, &position)).unwrap_or_default()
}

/// Returns the token of a position in a list.
pub fn encode(list: &str, position: &HistoryPagePosition) -> String {
    let mut bytes = position.encode_to_vec();
    let checksum = crc32fast::hash(&[list.as_bytes(), bytes.as_slice()].concat());
    bytes.extend(checksum.to_be_bytes());
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns `None` for the empty token, which selects the first page.
pub fn decode(list: &str, token: &str) -> Result<Option<HistoryPagePosition>, String> {
    if token.is_empty() {
        return Ok(None);
    }
    let byte = |at: usize| u8::from_str_radix(token.get(at..at + 2)?, 16).ok();
    let bytes: Option<Vec<u8>> = (0..token.len()).step_by(2).map(byte).collect();
    let position = bytes.and_then(|bytes| {
        let (message, _checksum) = bytes.split_last_chunk::<4>()?;
        HistoryPagePosition::decode(message).ok()
    });
    position.filter(|position| encode(list, position) == token).map(Some).ok_or_else(|| {
        "page_token: the token is invalid; pass the next_page_token of the previous page \
         unchanged, or omit it to get the first page"
            .to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_intact_token_of_the_same_list_is_accepted() {
        let position = HistoryPagePosition {
            started_ms: 1_800_000_000_000,
            name: "zoë".into(),
            ..HistoryPagePosition::default()
        };
        let token = encode("activity", &position);
        assert_eq!(decode("activity", &token), Ok(Some(position)));
        assert_eq!(decode("activity", ""), Ok(None));
        assert!(decode("contacts", &token).is_err());
        for length in 1..token.len() {
            assert!(decode("activity", &token[..length]).is_err(), "{length}");
        }
        assert!(decode("activity", "aé1").is_err());
    }
}
