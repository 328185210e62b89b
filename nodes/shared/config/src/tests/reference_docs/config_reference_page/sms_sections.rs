//! Defines the sections of `docs/reference/configuration-reference.md` for SMS providers.

use super::{
    ConfigReferencePage,
    reference_table_rows::{row, scalar_rows},
    value_types::{either, formatted, mapping, section, text, url},
};
use crate::{DocumentKind, limits};

pub(super) fn provider(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let rows = vec![
        row("sender", "SmsProvider.sender", text(16)).required(),
        row("smpp", "SmsProvider.smpp", section("smpp-settings", "SMPP settings")),
        row("http", "SmsProvider.http", section("http-provider-settings", "HTTP settings")),
    ];
    page.kind(kind, &[rows, scalar_rows("SmsProvider")].concat());
    page.nested("SMPP settings", "SmppSettings", &scalar_rows("SmppSettings"));
    let values = |format, noun: &str| {
        let value = either([formatted("free", "text"), section("secret-header", "")]);
        mapping(formatted(format, noun), value.worded("value"), limits::HEADERS_MAX)
    };
    let rows = vec![
        row("url", "SmsHttpSettings.url", url()).required(),
        row("headers", "SmsHttpSettings.headers", values("header", "header name")),
        row("form", "SmsHttpSettings.form", values("free", "field name")),
        row("body", "SmsHttpSettings.body", text(limits::BODY_CHARS_MAX)),
        row("callback", "SmsHttpSettings.callback", section("provider-callbacks", "settings")),
    ];
    let rows = [rows, scalar_rows("SmsHttpSettings")].concat();
    page.nested("HTTP provider settings", "SmsHttpSettings", &rows);
    page.nested("Provider callbacks", "SmsCallbackSettings", &scalar_rows("SmsCallbackSettings"));
}
