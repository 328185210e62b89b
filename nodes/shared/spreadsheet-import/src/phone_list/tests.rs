//! Tests contact lists and do-not-call lists as spreadsheet programs save them.

mod real_lists;

use std::{fmt::Write as _, io::Cursor};

use encoding_rs::WINDOWS_1251;
use serde_json::{Value, json};

use super::*;
use crate::{ImportOptions, workbook_reader::tests::xlsx};

fn read(kind: ListKind, bytes: impl AsRef<[u8]>) -> Value {
    let options = ImportOptions { file_name: "list".into(), ..ImportOptions::default() };
    list_preview(kind, bytes.as_ref(), &options, config::find_country("DE").as_ref())
}

fn contacts(bytes: impl AsRef<[u8]>) -> Value {
    read(ListKind::Contacts, bytes)
}

/// Returns a file that is larger than the buffers of the streaming reader.
fn large_list(name: &str) -> String {
    (0..12_000).fold("phone,name,note\r\n".to_owned(), |mut text, index| {
        let _ = write!(text, "+4930{index:07},{name},\"a note of\r\ntwo lines, {index:>50}\"\r\n");
        text
    })
}

#[test]
fn excel_export_with_title_rows_keeps_its_row_numbers() {
    let list = contacts(
        "\u{feff}sep=;\r\nRenewals\r\n\r\nVorname;Name;Telefon;Handy;Zeitzone;Fällig am;Nummer\r\n\
         Jürgen;Groß;030 / 555 0001;=\"01715550002\";Europe/Berlin;\"4. Mai;\r\nfrüh\";1234567\r\n;;;\r\n\
         Eva;Lang;4,93055E+11\r\n;Kurz;'+49305550003, 0305550004;-;;;;stray",
    );
    let first = json!({
        "row": 5,
        "numbers": ["+49305550001", "+491715550002"],
        "name": "Jürgen Groß",
        "time_zone": "Europe/Berlin",
        "data": { "vorname": "Jürgen", "fallig_am": "4. Mai;\nfrüh", "nummer": "1234567" },
    });
    assert_eq!(list["rows"][0], first);
    assert_eq!(list["rows"][1]["row"], 8);
    assert_eq!(list["rows"][1]["numbers"], json!(["+49305550003", "+49305550004"]));
    assert_eq!(list["errors"][0]["row"], 7);
    assert!(list["errors"][0]["message"].to_string().contains("last digits are lost"), "{list}");
    assert_eq!(list["warnings"], json!(["list: skipped columns without a header: H"]));
}

#[test]
fn data_columns_get_distinct_variable_names() {
    let list = contacts("Number,Type,type,???\n+49305550001,mobile,b,c\n");
    assert_eq!(
        list["rows"][0]["data"],
        json!({ "type": "mobile", "type_2": "b", "column_d": "c" })
    );
    assert_eq!(
        list["sheets"][0]["columns"][0],
        json!({ "index": 0, "header": "Number", "meaning": "phone", "variable": "" })
    );
}

#[test]
fn do_not_call_list_needs_no_header_and_keeps_every_readable_number() {
    let entry = |row: u32, number: &str, reason: &str| json!({ "row": row, "number": number, "reason": reason });
    let bare = read(ListKind::DoNotCall, "030 5550001\n\n+49305550002");
    assert_eq!(bare["rows"], json!([entry(1, "+49305550001", ""), entry(3, "+49305550002", "")]));
    let list =
        read(ListKind::DoNotCall, "phone,mobile,reason\n4.9E+11,0305550001,asked\n,,moved\n");
    assert_eq!(list["rows"], json!([entry(2, "+49305550001", "asked")]));
    assert_eq!([&list["errors"][0]["row"], &list["errors"][1]["row"]], [2, 3]);
}

#[test]
fn workbook_numbers_keep_their_displayed_zeros() {
    let rows = "<row r=\"1\"><c r=\"A1\" t=\"s\"><v>0</v></c></row>\
                <row r=\"4\"><c r=\"A4\" s=\"1\"><v>305550001</v></c></row>";
    let list = contacts(xlsx(rows, "0000000000", "Phone"));
    assert_eq!(list["rows"][0]["row"], 4, "{list}");
    assert_eq!(list["rows"][0]["numbers"], json!(["+49305550001"]));
}

#[test]
fn large_file_is_read_in_batches_in_any_encoding() {
    let name = "Анна Ковальская из поддержки";
    let text = large_list(name);
    let utf16: Vec<u8> =
        format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.as_bytes(), &utf16, &WINDOWS_1251.encode(&text).0] {
        let mut file =
            ListFile::open(ListKind::Contacts, "list", Cursor::new(bytes), &ListOptions::default())
                .expect("the list is valid");
        let mut index = 0;
        while let Some(batch) = file.next_batch().expect("the batch is valid") {
            assert!(batch.contacts.len() <= BATCH_ROWS_MAX);
            for contact in batch.contacts {
                assert_eq!((contact.row, contact.name.as_str()), (index + 2, name));
                assert_eq!(contact.data["note"], format!("a note of\ntwo lines, {index:>50}"));
                index += 1;
            }
        }
        assert_eq!((index, file.row_count()), (12_000, 12_000));
    }
}

#[test]
fn unusable_file_is_refused_before_any_row_is_returned() {
    let large = large_list("Jürgen");
    let wide = format!("phone\n{}\n", format!("{},", "x".repeat(1_000)).repeat(2_000));
    for (bytes, expected) in [
        (Vec::new(), "no column of phone numbers"),
        (b"name,plan\nAda,gold\n".to_vec(), "no column of phone numbers"),
        (b"12345678,+49305550001\n".to_vec(), "no column of phone numbers"),
        (b"phone,name\n".to_vec(), "no rows below its header"),
        (b"%PDF-1.7".to_vec(), "a PDF"),
        (b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR".to_vec(), "an image"),
        (b"\xff\xd8\xff\xe0\0\x10JFIF\0".to_vec(), "an image"),
        (b"PK\x03\x04 damaged".to_vec(), "list: "),
        (format!("{large}+49305550001,\"Ada\n").into_bytes(), "row 12002: a quote"),
        ([large.as_bytes(), b"+49305550001,J\xfcrgen\n"].concat(), "invalid UTF-8 in line 24002"),
        (wide.into_bytes(), "row 2 is longer than 512 KiB"),
    ] {
        let error =
            ListFile::open(ListKind::Contacts, "list", Cursor::new(bytes), &ListOptions::default())
                .expect_err(expected);
        assert!(error.contains(expected), "{error}");
    }
}
