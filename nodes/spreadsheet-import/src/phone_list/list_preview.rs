//! Converts an uploaded list to the JSON from which the web application imports it.

use std::io::Cursor;

use proto::v1::Country;
use serde_json::{Value, json};

use super::{ListFile, ListKind};

/// Maximum number of rows that the web application imports from one file.
const ROWS_MAX: u64 = 100_000;
/// Maximum size of the text in those rows. A workbook can use one long text in many cells.
const TEXT_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Returns a file's `rows`, `errors`, `warnings` and `columns`, or a `refusal` if the whole file is
/// unusable. If the tenant's `country` is known, valid numbers are converted to E.164.
pub fn list_preview(kind: ListKind, name: &str, bytes: &[u8], country: Option<&Country>) -> Value {
    read(kind, name, bytes, country).unwrap_or_else(|problem| json!({ "refusal": problem }))
}

fn read(
    kind: ListKind,
    name: &str,
    bytes: &[u8],
    country: Option<&Country>,
) -> Result<Value, String> {
    let too_large = |limit: String| {
        format!("{name}: the list has more than {limit}; split it, or import it with cordctl")
    };
    let mut file = ListFile::open(kind, name, Cursor::new(bytes), None)?;
    if file.row_count > ROWS_MAX {
        return Err(too_large(format!("{ROWS_MAX} rows")));
    }
    let number = |written: &String| {
        country.and_then(|country| country.to_e164(written)).unwrap_or_else(|| written.clone())
    };
    let (mut rows, mut errors, mut text_bytes) = (Vec::new(), Vec::new(), 0);
    while let Some(batch) = file.next_batch()? {
        text_bytes += batch.text_bytes;
        if text_bytes > TEXT_BYTES_MAX {
            return Err(too_large(format!("{} MiB of text", TEXT_BYTES_MAX >> 20)));
        }
        rows.extend(batch.contacts.iter().map(|contact| {
            json!({
                "row": contact.row,
                "numbers": contact.numbers.iter().map(number).collect::<Vec<_>>(),
                "name": contact.name,
                "time_zone": contact.time_zone,
                "data": contact.data,
            })
        }));
        rows.extend(batch.entries.iter().map(
            |entry| json!({ "row": entry.row, "number": number(&entry.number), "reason": entry.reason }),
        ));
        errors.extend(batch.errors.iter().map(
            |error| json!({ "row": error.row, "code": error.code, "message": error.message }),
        ));
    }
    let encoding = file.code_page.map(|name| {
        format!("the file was read as {name}; if letters look wrong, save it as UTF-8")
    });
    let warnings: Vec<_> = encoding.iter().chain(&file.warnings).collect();
    let columns: Vec<_> = file.columns().collect();
    let mut reply = json!({ "warnings": warnings, "columns": columns });
    (reply["rows"], reply["errors"]) = (rows.into(), errors.into());
    Ok(reply)
}
