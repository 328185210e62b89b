//! Groups the content lines of an iCalendar file (RFC 5545 section 3.1) into components. The
//! `ical-rs` crate parses each line. Its own tree is not used, because errors need line numbers.

use std::{borrow::Cow, fmt};

use ical::tree::{line::IcalLine, value::node::IcalValueNode};

use crate::list_examples;

/// Maximum number of properties in a file, including `BEGIN` and `END`.
const PROPERTIES_MAX: usize = 1_000_000;
/// Maximum number of semicolons and commas in a line, each of which can cost an allocation.
const SEPARATORS_MAX: usize = 100_000;
/// Maximum nesting depth of components. An alarm in an event in a calendar has depth 3.
const DEPTH_MAX: usize = 8;
/// Maximum number of characters of a title or a value that a message quotes.
const QUOTED_CHARS_MAX: usize = 60;
/// The properties that name an event or a calendar, and whose text the user therefore sees.
const TITLES: [&str; 3] = ["SUMMARY", "NAME", "X-WR-CALNAME"];

/// A content line, such as `DTSTART;TZID=Europe/Berlin:20261224T120000`.
pub(super) struct Property<'a> {
    line: usize,
    name: Cow<'a, str>,
    /// The `TZID` parameter, without quotes.
    pub(super) zone: Option<Box<str>>,
    /// The `RANGE` parameter, without quotes.
    pub(super) range: Option<Box<str>>,
    /// True if the value has the encoding of vCalendar 1.0, which RFC 5545 does not allow.
    is_quoted_printable: bool,
    pub(super) value: &'a str,
}

/// The lines between `BEGIN` and `END`, such as a `VEVENT`.
pub(super) struct Component<'a> {
    pub(super) line: usize,
    name: &'a str,
    properties: Vec<Property<'a>>,
    pub(super) children: Vec<Self>,
}

impl<'a> Property<'a> {
    fn parse(line: usize, text: &'a str) -> Option<Self> {
        // The crate would drop a final `=` as a soft line break of quoted-printable text.
        let trimmed = text.trim_end_matches('=');
        let (parsed, _) = IcalLine::take(trimmed.as_bytes()).ok()?;
        let parameter = |name: &str| -> Option<Box<str>> {
            let found = parsed.params.iter().find(|it| it.name.get().eq_ignore_ascii_case(name))?;
            // The crate splits at commas, which some programs leave unquoted in a zone's name.
            let items: Vec<&str> = found.values.iter().map(|item| item.get()).collect();
            Some(items.join(",").trim_matches('"').into())
        };
        let zone = parameter("TZID");
        let range = parameter("RANGE");
        let is_quoted_printable =
            parameter("ENCODING").is_some_and(|it| it.eq_ignore_ascii_case("QUOTED-PRINTABLE"));

        // The value is the end of the line, so it can be borrowed from the file.
        let value_start = trimmed.len().checked_sub(parsed.raw_value().len())?;
        let (head, value) = text.split_at_checked(value_start)?;
        // After an unclosed quote, the crate guesses which colon starts the value.
        if head.matches('"').count() % 2 == 1 {
            return None;
        }

        let name = parsed.name.0;
        Some(Self { line, name, zone, range, is_quoted_printable, value: value.trim() })
    }

    fn is_named(&self, name: &str) -> bool {
        self.name.trim().eq_ignore_ascii_case(name)
    }

    /// Returns true if the property has this value, ignoring case.
    pub(super) fn is(&self, value: &str) -> bool {
        self.value.eq_ignore_ascii_case(value)
    }

    /// Returns the items of a comma-separated value.
    pub(super) fn items(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        self.value.split(',').map(str::trim).filter(|item| !item.is_empty())
    }

    /// Returns a TEXT value without its backslash escapes (section 3.3.11).
    pub(super) fn text(&self) -> String {
        IcalValueNode::parse(self.value.as_bytes()).decode().into_owned()
    }

    /// Returns an error message that names this property and its line.
    pub(super) fn error(&self, problem: &str) -> String {
        format!("line {}: {} \"{}\": {problem}", self.line, self.name, shorten(self.value))
    }
}

impl<'a> Component<'a> {
    /// Returns true if the component has this name, such as `VEVENT`.
    pub(super) fn is(&self, name: &str) -> bool {
        self.name.eq_ignore_ascii_case(name)
    }

    /// Returns all properties with this name.
    pub(super) fn all(&self, name: &'static str) -> impl Iterator<Item = &Property<'a>> {
        self.properties.iter().filter(move |property| property.is_named(name))
    }

    /// Returns the first property with this name that has a value.
    pub(super) fn property(&self, name: &'static str) -> Option<&Property<'a>> {
        self.all(name).find(|property| !property.value.is_empty())
    }

    /// Returns the number of properties.
    pub(super) fn property_count(&self) -> usize {
        self.properties.len()
    }

    /// Returns the start of the component's `SUMMARY`.
    pub(super) fn title(&self) -> String {
        let summary = self.property("SUMMARY");
        summary.map_or_else(|| "(untitled)".to_owned(), |summary| shorten(&summary.text()))
    }
}

impl fmt::Display for Component<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "\"{}\" (line {})", self.title(), self.line)
    }
}

/// Joins folded lines. An empty line follows for each line that was joined, so that line numbers
/// stay the same.
pub(super) fn unfold(bytes: &[u8]) -> Vec<u8> {
    let (mut unfolded, mut breaks) = (Vec::with_capacity(bytes.len()), 0);
    let line_end = if bytes.contains(&b'\n') { b'\n' } else { b'\r' };
    for line in bytes.split(|byte| *byte == line_end) {
        let length = line.iter().rposition(|byte| *byte != b'\r').map_or(0, |last| last + 1);
        match &line[..length] {
            [] => {}
            [b' ' | b'\t', continuation @ ..] => unfolded.extend_from_slice(continuation),
            line => {
                unfolded.resize(unfolded.len() + std::mem::take(&mut breaks), b'\n');
                unfolded.extend_from_slice(line);
            }
        }
        breaks += 1;
    }
    unfolded
}

/// Parses unfolded text. Returns the `VCALENDAR` components and warnings about lines that are
/// ignored or not decoded.
pub(super) fn parse(text: &str) -> Result<(Vec<Component<'_>>, Vec<String>), String> {
    let lines = || (1..).zip(text.lines()).filter(|(_, text)| !text.is_empty());
    if lines().nth(PROPERTIES_MAX).is_some() {
        return Err(format!(
            "the calendar has more than {PROPERTIES_MAX} lines; export only the holidays"
        ));
    }

    let mut calendars = Vec::new();
    let mut ignored = Vec::new();
    let mut undecoded = Vec::new();
    let mut open: Vec<Component<'_>> = Vec::new();
    for (line, text) in lines() {
        if text.matches([';', ',']).nth(SEPARATORS_MAX).is_some() {
            return Err(format!(
                "line {line} has more than {SEPARATORS_MAX} parameters or items; export only the holidays"
            ));
        }
        let Some(property) = Property::parse(line, text) else {
            ignored.push(line);
            continue;
        };

        if property.is_named("BEGIN") {
            let is_misplaced = open.is_empty() != property.is("VCALENDAR")
                || (property.is("VEVENT") && open.len() != 1);
            if is_misplaced || open.len() == DEPTH_MAX {
                return Err(property.error("not allowed here; export the calendar again"));
            }
            let name = property.value;
            open.push(Component { line, name, properties: Vec::new(), children: Vec::new() });
        } else if property.is_named("END") {
            let Some(ended) = open.pop().filter(|component| component.is(property.value)) else {
                return Err(property.error("no matching BEGIN; export the calendar again"));
            };
            open.last_mut().map_or(&mut calendars, |parent| &mut parent.children).push(ended);
        } else if let Some(component) = open.last_mut() {
            if property.is_quoted_printable && TITLES.iter().any(|name| property.is_named(name)) {
                undecoded.push(line);
            }
            component.properties.push(property);
        } else {
            ignored.push(line);
        }
    }

    if let Some(Component { line, name, .. }) = open.last() {
        return Err(format!(
            "line {line}: BEGIN:{} has no END, so the file is incomplete; export the calendar again",
            shorten(name)
        ));
    }

    let mut warnings = Vec::new();
    for (problem, lines) in [
        ("ignored lines that are not valid iCalendar", ignored),
        ("quoted-printable titles are not decoded, and may look wrong; see these lines", undecoded),
    ] {
        if !lines.is_empty() {
            warnings.push(format!("{problem}: {}", list_examples(&lines)));
        }
    }
    Ok((calendars, warnings))
}

fn shorten(text: &str) -> String {
    match text.char_indices().nth(QUOTED_CHARS_MAX) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
