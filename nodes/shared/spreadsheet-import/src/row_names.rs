//! Decides which configuration resource each spreadsheet row describes.

use std::collections::{HashMap, HashSet};

use config::limits::is_name;

use super::{
    CellError, ImportKind, cell_parsing,
    column_headers::ImportColumnKind::{
        Company, Email, Extension, FamilyName, GivenName, Login, MiddleName, Name, Number, Title,
    },
    column_mapping::{MappedWorksheet, RowTexts},
    document_names::{GeneratedName, NameGenerator, comparable},
    existing_documents::{ExistingDocuments, Namesake},
};

/// The name and title of the resource that a row describes.
#[derive(Default)]
pub(super) struct RowName {
    /// The name, which is empty if the row has none.
    pub(super) name: String,
    pub(super) title: Option<String>,
    /// The usual name for the title, if it belongs to another resource.
    pub(super) instead_of: Option<String>,
}

/// Names the rows of one import.
pub(super) struct RowNames<'a> {
    import_kind: ImportKind,
    existing: &'a ExistingDocuments,
    generator: NameGenerator,
    /// The names given so far to callers, regions or calendars, by comparable title.
    assigned: HashMap<String, String>,
    /// True if the current worksheet's `name` column contains logins instead of full names.
    has_logins: bool,
    /// True if the current worksheet lists people, whose company is only a detail.
    is_address_book: bool,
}

impl<'a> RowNames<'a> {
    pub(super) fn new(import_kind: ImportKind, existing: &'a ExistingDocuments) -> Self {
        let mut generator =
            NameGenerator::new(import_kind == ImportKind::Agents, existing.titles());
        existing.deleted_agents.iter().for_each(|name| generator.reserve(name));
        let assigned = HashMap::new();
        Self {
            import_kind,
            existing,
            generator,
            assigned,
            has_logins: false,
            is_address_book: false,
        }
    }

    /// Reserves the names that a worksheet states, so that no generated name collides with them.
    /// Returns a lower bound of the number of resources in the worksheet, and stops counting above
    /// `count_max`.
    pub(super) fn reserve(&mut self, sheet: &MappedWorksheet<'_>, count_max: usize) -> usize {
        if !self.import_kind.merges_rows() {
            let count = sheet.rows().filter(|row| sheet.cells(*row).next().is_some()).count();
            if count <= count_max {
                sheet.texts(Login).for_each(|login| self.generator.reserve(&login));
            }
            return count;
        }
        let (mut distinct, mut previous) = (HashSet::new(), String::new());
        let column = if sheet.has(Name) { Name } else { Company };
        for name in sheet.texts(column).filter(|_| self.existing.explicit_name.is_none()) {
            if name != previous {
                if is_name(&name) {
                    self.generator.reserve(&name);
                }
                distinct.insert(comparable(&name));
                previous = name;
            }
            if distinct.len() > count_max {
                break;
            }
        }
        distinct.len()
    }

    /// Prepares for the rows of the next worksheet.
    pub(super) fn begin_sheet(&mut self, sheet: &MappedWorksheet<'_>) {
        self.has_logins = self.import_kind == ImportKind::Agents
            && ![Login, GivenName, FamilyName].iter().any(|column| sheet.has(*column))
            && sheet.texts(Name).all(|name| is_name(&name));
        self.is_address_book = sheet.export.is_some_and(|export| export.is_address_book);
    }

    /// Returns the name of the resource that a row describes, and removes the cells that hold names
    /// from the row.
    pub(super) fn take(&mut self, row: &mut RowTexts<'_>) -> Result<RowName, CellError> {
        let login_name = self.mark_login_name(row);
        let login = if login_name.is_none() { row.take(Login) } else { None };
        let [name, title, company] = [Name, Title, Company].map(|it| row.take(it));
        let parts = [GivenName, MiddleName, FamilyName].map(|column| row.take(column));
        let stated = |name, title| RowName { name, title, instead_of: None };
        let title = match self.import_kind {
            ImportKind::Numbers => {
                let number =
                    row.take(Number).map(|text| cell_parsing::parse_phone_number(&text, Number));
                return Ok(stated(number.transpose()?.unwrap_or_default(), title.or(name)));
            }
            ImportKind::Agents if self.has_logins && name.is_some() => {
                return Ok(stated(name.unwrap_or_default(), title));
            }
            ImportKind::Agents => {
                match (login, login_name, title.or_else(|| full_name(name, parts))) {
                    (Some(login), _, title) => return Ok(stated(login, title)),
                    (None, None, None) => None,
                    (None, login_name, title) => return self.agent_for(login_name, title, row),
                }
            }
            ImportKind::Calendars => match (&self.existing.explicit_name, name) {
                (None, Some(name)) => Some(name),
                (explicit, _) => Some(explicit.as_ref().unwrap_or(&self.existing.file).clone()),
            },
            ImportKind::Callers if name.is_some() && parts[0].is_some() && parts[2].is_some() => {
                name
            }
            ImportKind::Callers if name.is_some() => full_name(name, parts),
            ImportKind::Callers if self.is_address_book => {
                let number = || numbers(row).next();
                title.or_else(|| full_name(None, parts)).or(company).or_else(number)
            }
            ImportKind::Callers => company.or(title).or_else(|| full_name(None, parts)),
            ImportKind::Regions => name,
        };
        Ok(title.map(|title| self.derive(title, row)).unwrap_or_default())
    }

    /// Makes a login that is an e-mail address, or an existing `login_name`, fill that field instead of
    /// naming the agent. Returns that login.
    fn mark_login_name(&self, row: &mut RowTexts<'_>) -> Option<String> {
        let cell = row.get_mut(Login).filter(|cell| {
            cell.text.contains('@') || self.existing.agent_by_login_name(&cell.text).is_some()
        })?;
        cell.field = "login_name";
        Some(cell.text.clone())
    }

    /// Finds the agent who has the row's address, or else derives a name from the person's name. A
    /// name alone never identifies a user, whose account would pass to a namesake.
    fn agent_for(
        &mut self,
        login_name: Option<String>,
        title: Option<String>,
        row: &mut RowTexts<'_>,
    ) -> Result<RowName, CellError> {
        let existing = self.existing;
        let address = login_name.or_else(|| row.get_mut(Email).map(|cell| cell.text.clone()));
        if let Some(name) = address.as_deref().and_then(|it| existing.agent_by_address(it)) {
            self.generator.reserve(name);
            return Ok(RowName { name: name.to_owned(), title, instead_of: None });
        }

        let local_part = address.as_deref().and_then(|address| address.split('@').next());
        let person = title.as_deref().or(local_part).unwrap_or_default();
        let extensions: Vec<String> = numbers(row).collect();
        let compare = |name: &str| existing.compare_namesake(name, address.as_deref(), &extensions);
        let namesakes = title.iter().flat_map(|title| existing.agents_titled(title));
        match namesakes
            .filter(|name| compare(name) != Namesake::AnotherPerson)
            .take(2)
            .collect::<Vec<_>>()[..]
        {
            [] => {}
            [name] if compare(name) == Namesake::SamePerson => {
                self.generator.reserve(name);
                return Ok(RowName { name: name.clone(), title, instead_of: None });
            }
            // Among several namesakes, the extension decides below.
            [_, _] if !extensions.is_empty() => {}
            [name, ..] => return Err(unclear_namesake(name)),
        }

        // A user whose name has been respelled is recognised by their extension.
        let is_same =
            |name: &str| existing.numbers_of(name).iter().any(|it| extensions.contains(it));
        loop {
            let GeneratedName { name, instead_of } = self.generator.generate(person, is_same);
            match compare(&name) {
                Namesake::Nobody | Namesake::SamePerson => {
                    return Ok(RowName { name, title, instead_of });
                }
                Namesake::AnotherPerson => {}
                Namesake::Unclear => return Err(unclear_namesake(&name)),
            }
        }
    }

    /// Derives a resource's name from its title.
    fn derive(&mut self, title: String, row: &RowTexts<'_>) -> RowName {
        let merges_rows = self.import_kind.merges_rows();
        if merges_rows && is_name(&title) {
            self.generator.reserve(&title);
            return RowName { name: title, title: None, instead_of: None };
        }
        let key = merges_rows.then(|| comparable(&title));
        if let Some(name) = key.as_ref().and_then(|key| self.assigned.get(key)) {
            return RowName { name: name.clone(), title: Some(title), instead_of: None };
        }
        // A resource whose title has been respelled is recognised by a phone number.
        let is_same = |name: &str| {
            let known: HashSet<&str> =
                self.existing.numbers_of(name).iter().map(|it| it.trim_end_matches('*')).collect();
            self.import_kind == ImportKind::Calendars
                || numbers(row).any(|number| known.contains(number.as_str()))
        };
        let GeneratedName { name, instead_of } = self.generator.generate(&title, is_same);
        self.assigned.extend(key.map(|key| (key, name.clone())));
        RowName { name, title: Some(title), instead_of }
    }
}

/// Joins the given, middle and family names. If the given or the family name is missing, the `name`
/// column supplies it, unless that column holds the full name.
fn full_name(name: Option<String>, parts: [Option<String>; 3]) -> Option<String> {
    let [given, middle, family] = parts;
    let is_in_name = |part: &str| {
        let words = |text: &str| format!(" {} ", comparable(&text.replace(',', " ")));
        name.as_deref().is_some_and(|name| name != part && words(name).contains(&words(part)))
    };
    let parts = match (given, family) {
        (None, None) if name.is_some() => return name,
        (Some(part), None) | (None, Some(part)) if is_in_name(&part) => return name,
        (given, Some(family)) => [given.or(name), middle, Some(family)],
        (given, None) => [given, middle, name],
    };
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    (!parts.is_empty()).then(|| parts.join(" "))
}

/// Returns a row's phone numbers, prefixes and extension.
fn numbers<'r>(row: &'r RowTexts<'_>) -> impl Iterator<Item = String> + 'r {
    let cells =
        row.0.iter().filter(|cell| cell.column.holds_caller_ids() || cell.column == Extension);
    let items =
        cells.flat_map(|cell| cell_parsing::items(cell.column, &cell.text).unwrap_or_default());
    items.filter_map(|item| cell_parsing::normalize_number(item.trim_end_matches('*')).ok())
}

fn unclear_namesake(name: &str) -> CellError {
    let message = format!(
        "the user {name} has the same name, and no login or e-mail address \
                         shows whether this is the same person"
    );
    let allowed = "a Login column, an address in both the user and the row (--emails), or matching by name (--match-names)";
    CellError::new(message, allowed)
}
