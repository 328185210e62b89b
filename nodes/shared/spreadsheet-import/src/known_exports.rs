//! Recognises the CSV exports of other products by their column headers, and translates the values
//! that are specific to them.

use super::{
    ImportKind,
    column_headers::{ImportColumnDefinition, ImportColumnKind::*, define, normalize_header},
    column_mapping::RowTexts,
};

/// The layout of one product's export.
pub(super) struct KnownExport {
    /// The export's name in messages.
    pub(super) name: &'static str,
    import_kind: ImportKind,
    /// The headers that identify the export. It must have one header from each list.
    signature: &'static [&'static [&'static str]],
    /// The columns whose meaning differs from that in other files.
    pub(super) columns: &'static [ImportColumnDefinition],
    /// True for a personal address book, in which contacts may lack a name or a phone number, or
    /// share a phone number.
    pub(super) is_address_book: bool,
    /// Translates a row's values, or returns the reason for skipping the row.
    pub(super) translate: fn(&mut RowTexts<'_>) -> Result<(), &'static str>,
}

const OUTLOOK_SIGNATURE: &[&[&str]] = &[
    &["business phone", "telefon geschäftlich", "рабочий телефон", "teléfono del trabajo"],
    &["business fax", "fax geschäftlich", "рабочий факс", "fax del trabajo"],
];

static EXPORTS: [KnownExport; 6] = [
    KnownExport {
        name: "FreePBX extensions",
        import_kind: ImportKind::Agents,
        signature: &[
            &["extension"],
            &["secret", "devinfo_secret"],
            &["tech", "ringtimer", "outboundcid", "password"],
        ],
        columns: &[
            // `password` is the PIN for logging in to a device. The SIP password is `secret`.
            define(Ignored, "", "password"),
            define(Password, "password", "devinfo_secret"),
            define(Number, "number", "outboundcid"),
            define(Emails, "mail_to", "voicemail_email"),
        ],
        is_address_book: false,
        translate: translate_freepbx_extension,
    },
    KnownExport {
        name: "FreePBX DIDs",
        import_kind: ImportKind::Numbers,
        signature: &[&["extension"], &["cidnum"], &["destination"]],
        columns: &[
            define(Number, "name", "extension"),
            define(Title, "title", "description"),
            define(Destination, "route", "destination"),
            define(CallerFilter, "", "cidnum"),
        ],
        is_address_book: false,
        translate: translate_freepbx_route,
    },
    KnownExport {
        name: "Amazon Connect users",
        import_kind: ImportKind::Agents,
        signature: &[&["user login", "login"], &["routing profile name", "routing profile"]],
        columns: &[
            define(OptionalTeam, "team", "routing profile name, routing profile"),
            define(PhoneType, "", "phone type"),
            define(Mobile, "phone", "phone number, desk phone number"),
            define(WrapUpSeconds, "wrap_up_seconds", "acw timeout"),
        ],
        is_address_book: false,
        translate: translate_amazon_connect_user,
    },
    KnownExport {
        name: "Google Contacts",
        import_kind: ImportKind::Callers,
        signature: &[&["phone 1 - value"]],
        columns: &[
            define(Numbers, "numbers", "phone 1 - value"),
            define(Company, "name", "organization name"),
            define(Title, "name", "name"),
            define(Ignored, "", "priority"),
        ],
        is_address_book: true,
        translate: |_| Ok(()),
    },
    KnownExport {
        name: "Outlook contacts",
        import_kind: ImportKind::Callers,
        signature: OUTLOOK_SIGNATURE,
        columns: &[
            define(
                Numbers,
                "numbers",
                "company main phone, car phone, callback, radio phone, isdn, telefon firma, autotelefon, rückmeldung, \
                 основной телефон организации, телефон в машине, обратный вызов, радиотелефон, \
                 teléfono del coche, devolución de llamada, radioteléfono",
            ),
            define(Ignored, "", "priority, priorität, важность, prioridad"),
        ],
        is_address_book: true,
        translate: |_| Ok(()),
    },
    KnownExport {
        name: "Outlook contacts",
        import_kind: ImportKind::Agents,
        signature: OUTLOOK_SIGNATURE,
        columns: &[
            define(
                Number,
                "number",
                "business phone, telefon geschäftlich, рабочий телефон, teléfono del trabajo",
            ),
            define(OptionalTeam, "team", "department, abteilung, отдел, departamento"),
            // "User 1" is a custom field, and "Telefon (privat)" must not become the caller ID.
            define(Ignored, "", "title, user, benutzer, пользователь, usuario, telefon"),
        ],
        is_address_book: false,
        translate: |_| Ok(()),
    },
];

/// Returns the export that has these normalised headers, if there is one.
pub(super) fn recognize(
    import_kind: ImportKind,
    headers: &[String],
) -> Option<&'static KnownExport> {
    let has_one = |alternatives: &&[&str]| {
        alternatives.iter().any(|header| headers.contains(&normalize_header(header)))
    };
    let mut exports = EXPORTS.iter().filter(|export| export.import_kind == import_kind);
    exports.find(|export| export.signature.iter().all(has_one))
}

/// Takes the number out of an outbound caller ID such as `"Sales" <5550100>`.
fn translate_freepbx_extension(row: &mut RowTexts<'_>) -> Result<(), &'static str> {
    if let Some(caller_id) = row.get_mut(Number)
        && let Some((_, number)) = caller_id.text.rsplit_once('<')
    {
        caller_id.text = number.trim_end_matches('>').to_owned();
    }
    if row.text(Number).is_some_and(|number| number.is_empty() || number == "hidden") {
        row.take(Number);
    }
    Ok(())
}

/// Converts a route's destination into a queue, or into an agent if the row also names a queue.
fn translate_freepbx_route(row: &mut RowTexts<'_>) -> Result<(), &'static str> {
    if row.take(CallerFilter).is_some() {
        return Err("the route applies only to certain caller IDs; use a Caller document instead");
    }
    if row.text(Number).is_none_or(|number| number.starts_with('_')) {
        return Err("the route is for any DID or for a pattern; list each number instead");
    }
    let has_queue = row.text(Queue).is_some();
    let destination = row.text(Destination).unwrap_or_default().to_owned();
    let mut parts = destination.split(',');
    let (column, field, name) = match (parts.next(), parts.next()) {
        (Some("ext-queues"), Some(queue)) if !has_queue => (Queue, "route.queue", queue),
        (Some("from-did-direct"), Some(agent)) if has_queue => (Agent, "route.agent", agent),
        _ if has_queue => {
            row.take(Destination);
            return Ok(());
        }
        _ => {
            return Err(
                "the destination is not a queue; name a queue in an added \"queue\" column",
            );
        }
    };
    if let Some(cell) = row.get_mut(Destination) {
        (cell.column, cell.field, cell.text) = (column, field, name.to_owned());
    }
    Ok(())
}

/// Keeps the phone number only for a desk phone, and removes the domain from a SAML login.
fn translate_amazon_connect_user(row: &mut RowTexts<'_>) -> Result<(), &'static str> {
    if row.take(PhoneType).is_some_and(|kind| kind.to_lowercase().starts_with("soft")) {
        row.take(Mobile);
    }
    if let Some(login) = row.get_mut(Login)
        && let Some(at) = login.text.find('@')
    {
        login.text.truncate(at);
    }
    Ok(())
}
