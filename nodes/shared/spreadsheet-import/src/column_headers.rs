//! The column headers that imports recognise, in English, German, French, Russian and Spanish.

use std::collections::HashMap;

use any_ascii::any_ascii;

use super::{ImportKind, UserImportOptions};
use ImportColumnKind::*;

/// The meaning of a spreadsheet column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum ImportColumnKind {
    Login,
    /// A column headed "name". For agents, its values determine whether it holds login names or
    /// full names.
    Name,
    /// A person's full name, or the title of a phone number.
    Title,
    GivenName,
    MiddleName,
    FamilyName,
    /// A caller's company.
    Company,
    Password,
    Extension,
    /// A user's role, such as `supervisor`.
    Role,
    /// The e-mail address that receives a user's invitation.
    Email,
    Queues,
    Queue,
    Skills,
    /// A single phone number. In `cordctl import numbers`, it is also the name of the imported
    /// resource.
    Number,
    /// A caller's phone numbers.
    Numbers,
    /// A caller's mobile numbers, which are added to the other phone numbers.
    MobileNumbers,
    /// A region's phone number prefixes.
    Prefixes,
    /// A region's country calling codes, with or without a plus sign.
    CountryCodes,
    Contact,
    Agent,
    Priority,
    Team,
    /// A column that names an agent's team only if such a team exists.
    OptionalTeam,
    /// An agent's external phone number.
    Mobile,
    /// The e-mail addresses that receive an agent's voicemails.
    Emails,
    WrapUpSeconds,
    /// A calendar's holiday dates.
    Dates,
    /// The target of a FreePBX inbound route, such as `ext-queues,400,1`.
    Destination,
    /// The caller ID to which a FreePBX inbound route is restricted.
    CallerFilter,
    /// Whether an Amazon Connect user has a softphone or a desk phone.
    PhoneType,
    /// A column of a known export whose header has another meaning in other files.
    Ignored,
}

impl ImportColumnKind {
    /// Returns the identifier by which the web application knows this meaning, such as `GivenName`.
    pub(super) fn id(self) -> String {
        format!("{self:?}")
    }

    /// Returns true if the column sets a list, which may be spread over several columns.
    pub(super) fn is_list(self) -> bool {
        self.holds_caller_ids()
            || matches!(self, Self::Queues | Self::Skills | Self::Emails | Self::Dates)
    }

    /// Returns true if the column holds caller IDs or their prefixes.
    pub(super) fn holds_caller_ids(self) -> bool {
        matches!(self, Self::Numbers | Self::MobileNumbers | Self::Prefixes | Self::CountryCodes)
    }

    /// Returns true if the column can supply the name of the resource that a row describes.
    pub(super) fn holds_names(self) -> bool {
        matches!(
            self,
            Self::Login
                | Self::Name
                | Self::Title
                | Self::Number
                | Self::FamilyName
                | Self::GivenName
                | Self::Company
        )
    }
}

/// A spreadsheet column that imports recognise: its meaning, the configuration field that it sets
/// and its accepted headers.
pub(super) struct ImportColumnDefinition {
    pub(super) column: ImportColumnKind,
    pub(super) field: &'static str,
    /// True if the headers also have another common meaning, as "title" and "number" do. Such a
    /// column is used only if the table has no better one.
    pub(super) is_ambiguous: bool,
    headers: &'static str,
}

pub(super) const fn define(
    column: ImportColumnKind,
    field: &'static str,
    headers: &'static str,
) -> ImportColumnDefinition {
    ImportColumnDefinition { column, field, is_ambiguous: false, headers }
}

const fn ambiguous(
    column: ImportColumnKind,
    field: &'static str,
    headers: &'static str,
) -> ImportColumnDefinition {
    ImportColumnDefinition { column, field, is_ambiguous: true, headers }
}

/// Maximum length of a header that is recognised, in bytes.
const HEADER_BYTES_MAX: usize = 256;

const PHONE: &str = "phone, phone number, numbers, telephone, telephone number, tel, tel no, rufnummer, rufnummern, \
    telefon, telefonnummer, telefonnummern, tel nr, téléphone, numéro de téléphone, телефон, телефоны, \
    номер телефона, teléfono, teléfonos, número de teléfono, e164";

/// These headers can also mean a customer, employee or row number.
const NUMBER: &str = "number, nummer, nummern, numéro, numéros, номер, номера, número, números";

const QUEUE: &str = "queue, queues, queue name, warteschlange, warteschlangen, file d'attente, files d'attente, очередь, \
    очереди, cola, colas, cola de espera";

const AGENT: &str = "agent, agent name, preferred agent, berater, betreuer, conseiller, агент, оператор, agente, asesor";

const PRIORITY: &str = "priority, prio, priorität, priorité, приоритет, prioridad";

const MOBILE: &str = "mobile, mobile phone, cell, cell phone, handy, mobil, mobiltelefon, mobilnummer, portable, мобильный, \
    мобильный телефон, телефон переносной, móvil, teléfono móvil, celular";

const FULL_NAME: &str = "full name, display name, vollständiger name, voller name, anzeigename, nom complet, nom et prénom, \
    фио, полное имя, nombre completo, nombre y apellidos";

const GIVEN_NAME: &str = "first name, given name, forename, vorname, prénom, nombre de pila";

const FAMILY_NAME: &str = "last name, surname, family name, nachname, familienname, zuname, nom de famille, фамилия, \
    apellido, apellidos";

static AGENTS: &[ImportColumnDefinition] = &[
    define(
        Login,
        "name",
        "login, login name, user login, username, sip user, benutzername, anmeldename, nom d'utilisateur, логин, \
         имя пользователя, nombre de usuario",
    ),
    ambiguous(
        Login,
        "name",
        "user, user id, benutzer, kennung, identifiant, utilisateur, пользователь, usuario",
    ),
    define(Name, "name", "name, agent name, employee name, mitarbeitername, nom, имя, nombre"),
    ambiguous(
        Name,
        "name",
        "agent, employee, mitarbeiter, employé, collaborateur, агент, оператор, сотрудник, agente, empleado",
    ),
    define(Title, "title", FULL_NAME),
    ambiguous(Title, "title", "title"),
    define(GivenName, "title", GIVEN_NAME),
    define(FamilyName, "title", FAMILY_NAME),
    define(
        Password,
        "password",
        "password, secret, passwort, kennwort, mot de passe, пароль, contraseña",
    ),
    ambiguous(Password, "password", "clave"),
    define(
        Extension,
        "extension",
        "extension, ext, short number, durchwahl, nebenstelle, numéro interne, добавочный, добавочный номер, \
         внутренний номер, extensión, anexo, número interno",
    ),
    ambiguous(Extension, "extension", "poste"),
    define(Role, "role", "role, user role, rolle, benutzerrolle, роль, rol"),
    define(
        Email,
        "email",
        "email, email address, mail, e-mail-adresse, courriel, adresse e-mail, эл. почта, электронная почта, \
         адрес эл. почты, correo, correo electrónico",
    ),
    define(Queues, "queues", QUEUE),
    define(
        Skills,
        "skills",
        "skill, skills, skill level, fähigkeit, fähigkeiten, kenntnisse, kompetenz, kompetenzen, compétence, compétences, \
         навык, навыки, habilidad, habilidades, competencia, competencias",
    ),
    define(Number, "number", PHONE),
    ambiguous(Number, "number", NUMBER),
    define(Mobile, "phone", MOBILE),
    define(Team, "team", "team, équipe, команда, equipo"),
    ambiguous(
        Team,
        "team",
        "group, department, gruppe, abteilung, service, отдел, departamento, groupe, группа, grupo",
    ),
    define(
        Contact,
        "contact",
        "sip uri, sip address, sip adresse, adresse sip, sip адрес, dirección sip",
    ),
    ambiguous(Contact, "contact", "contact, sip, kontakt, контакт, contacto"),
];

static CALLERS: &[ImportColumnDefinition] = &[
    define(
        Name,
        "name",
        "name, caller name, customer name, kundenname, nom, имя, название, наименование, nombre",
    ),
    ambiguous(
        Name,
        "name",
        "caller, customer, client, kunde, kunden, anrufer, appelant, клиент, cliente",
    ),
    define(
        Company,
        "name",
        "company, company name, firm, firma, firmenname, unternehmen, société, entreprise, raison sociale, компания, \
         фирма, организация, empresa, compañía, razón social, organización",
    ),
    define(Title, "name", FULL_NAME),
    define(GivenName, "name", GIVEN_NAME),
    define(
        MiddleName,
        "name",
        "middle name, additional name, weitere vornamen, отчество, segundo nombre",
    ),
    define(FamilyName, "name", FAMILY_NAME),
    define(Numbers, "numbers", PHONE),
    define(
        Numbers,
        "numbers",
        "business phone, work phone, office phone, home phone, other phone, primary phone, telefon geschäftlich, \
         telefon privat, weiteres telefon, haupttelefon, рабочий телефон, домашний телефон, другой телефон, \
         основной телефон, teléfono del trabajo, teléfono particular, otro teléfono, teléfono principal",
    ),
    ambiguous(Numbers, "numbers", NUMBER),
    define(MobileNumbers, "numbers", MOBILE),
    define(Priority, "priority", PRIORITY),
    define(Agent, "agent", AGENT),
];

static NUMBERS: &[ImportColumnDefinition] = &[
    ambiguous(Number, "name", NUMBER),
    ambiguous(Number, "name", "durchwahl"),
    define(Number, "name", PHONE),
    define(Number, "name", "dialled number, ddi, did, dnis"),
    define(Name, "name", "name"),
    define(Queue, "route.queue", QUEUE),
    define(Agent, "route.agent", AGENT),
    define(Priority, "priority", PRIORITY),
];

static REGIONS: &[ImportColumnDefinition] = &[
    define(Name, "name", "region, name, gebiet, région, регион, región"),
    ambiguous(Name, "name", "area, country, state, land, bundesland, pays, страна, область, país"),
    define(
        Prefixes,
        "numbers",
        "prefix, prefixes, area code, dialling code, vorwahl, vorwahlen, ortsvorwahl, indicatif, préfixe, префикс, \
         prefijo, indicativo, código de área",
    ),
    ambiguous(Prefixes, "numbers", "code, код, código"),
    define(CountryCodes, "numbers", "country code, ländervorwahl, código de país"),
];

static CALENDARS: &[ImportColumnDefinition] = &[
    define(Dates, "dates", "date, dates, datum, дата, fecha"),
    ambiguous(Dates, "dates", "day, tag, jour, день, día"),
    define(Name, "name", "calendar, kalender, calendrier, календарь, calendario"),
];

fn definitions(import_kind: ImportKind) -> &'static [ImportColumnDefinition] {
    match import_kind {
        ImportKind::Agents => AGENTS,
        ImportKind::Callers => CALLERS,
        ImportKind::Numbers => NUMBERS,
        ImportKind::Regions => REGIONS,
        ImportKind::Calendars => CALENDARS,
    }
}

/// Maps normalised header texts to column definitions.
pub(super) struct ColumnHeaderIndex(HashMap<String, &'static ImportColumnDefinition>);

impl ColumnHeaderIndex {
    /// Indexes the headers that are recognised in every file of this kind.
    pub(super) fn new(import_kind: ImportKind) -> Self {
        Self::of(definitions(import_kind))
    }

    pub(super) fn of(definitions: &'static [ImportColumnDefinition]) -> Self {
        let headers = definitions.iter().flat_map(|definition| {
            definition.headers.split(", ").map(move |header| (normalize_header(header), definition))
        });
        Self(headers.collect())
    }

    /// Stops recognising the columns that grant access, unless the options ask for them.
    pub(super) fn limited_to(mut self, options: UserImportOptions) -> Self {
        self.0.retain(|_, definition| match definition.column {
            Role => options.reads_roles,
            Email => options.reads_emails,
            _ => true,
        });
        self
    }

    /// Returns the definition of the column with this normalised header.
    pub(super) fn column(&self, header: &str) -> Option<&'static ImportColumnDefinition> {
        self.0.get(header).copied()
    }
}

/// Returns one definition for each meaning that a user can give to a column.
pub(super) fn selectable_columns(import_kind: ImportKind) -> Vec<&'static ImportColumnDefinition> {
    let mut definitions: Vec<_> = definitions(import_kind).iter().collect();
    definitions.dedup_by_key(|definition| definition.column);
    definitions
}

/// Lists the main English header of each column that an import recognises, for error messages.
pub(super) fn primary_headers(import_kind: ImportKind, index: &ColumnHeaderIndex) -> String {
    let definitions = selectable_columns(import_kind);
    let headers = definitions.iter().filter_map(|definition| definition.headers.split(", ").next());
    let recognised = headers.filter(|header| index.column(&normalize_header(header)).is_some());
    recognised.collect::<Vec<_>>().join(", ")
}

/// Normalises a column header so that different spellings compare equal. For example, `Phone`,
/// `Phone 2` and `Phone (office)` all become `phone`, and `ü` and `ue` both become `u`.
pub(super) fn normalize_header(header: &str) -> String {
    let header = header.split_once('(').map_or(header, |(header, _)| header);
    if header.len() > HEADER_BYTES_MAX {
        return String::new();
    }
    let mut normalized = any_ascii(header).to_ascii_lowercase();
    normalized.retain(|letter| letter.is_ascii_alphanumeric());
    if normalized != "e164" {
        normalized.retain(|letter| letter.is_ascii_alphabetic());
    }
    normalized.replace("ae", "a").replace("oe", "o").replace("ue", "u")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_header_maps_to_two_columns() {
        for import_kind in [
            ImportKind::Agents,
            ImportKind::Callers,
            ImportKind::Numbers,
            ImportKind::Regions,
            ImportKind::Calendars,
        ] {
            let headers = ColumnHeaderIndex::new(import_kind);
            for definition in definitions(import_kind) {
                for header in definition.headers.split(", ") {
                    assert_eq!(
                        headers
                            .column(&normalize_header(header))
                            .map(|found| (found.column, found.is_ambiguous)),
                        Some((definition.column, definition.is_ambiguous)),
                        "{header}"
                    );
                }
            }
        }
    }

    #[test]
    fn case_spaces_underscores_and_umlauts_do_not_matter() {
        let headers = ColumnHeaderIndex::new(ImportKind::Agents);
        for (header, column) in [
            ("USER_NAME", ImportColumnKind::Login),
            ("Vollstaendiger Name", ImportColumnKind::Title),
            ("FAHIGKEITEN", ImportColumnKind::Skills),
            ("Contrasena", ImportColumnKind::Password),
            ("  Внутренний  номер ", ImportColumnKind::Extension),
            ("Queue 2", ImportColumnKind::Queues),
            ("Extension (short)*", ImportColumnKind::Extension),
        ] {
            assert_eq!(
                headers.column(&normalize_header(header)).map(|definition| definition.column),
                Some(column),
                "{header}"
            );
        }
        assert!(headers.column("birthday").is_none() && headers.column("").is_none());
    }
}
