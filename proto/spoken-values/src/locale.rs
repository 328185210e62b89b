//! The regional conventions that settle what a text such as `1,234` or `01/02/2027` means.

/// Countries whose decimal separator differs from the usual one of a language spoken there.
const MIXED_SEPARATOR_COUNTRIES: [&str; 3] = ["CH", "LI", "ZA"];
/// Spanish has both decimal separators. In other countries, a value with only one of them is ambiguous.
const DECIMAL_COMMA_COUNTRIES: [&str; 5] = ["AR", "CL", "CO", "ES", "UY"];
const DECIMAL_POINT_COUNTRIES: [&str; 3] = ["MX", "PR", "US"];
/// Countries that write English dates as day/month/year.
const DAY_FIRST_COUNTRIES: [&str; 5] = ["AU", "GB", "IE", "IN", "NZ"];

/// The locale in which a value is interpreted.
#[derive(Clone, Copy)]
pub struct Locale<'a> {
    /// The BCP 47 tags of the contact centre's language and of the call's language. The value
    /// may be written in either, so a convention applies only if both share it. An empty code is
    /// ignored.
    pub languages: [&'a str; 2],
    /// The contact centre's ISO 3166 country code, or an empty string.
    pub country: &'a str,
    /// Returns the contact centre's UTC offset in seconds at an instant in Unix seconds.
    pub utc_offset: &'a dyn Fn(i64) -> i64,
}

/// The order of the first two fields of a date that ends with the year.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DateOrder {
    DayFirst,
    MonthFirst,
}

impl<'a> Locale<'a> {
    /// Returns a locale without a country, whose time zone is UTC.
    pub fn of_languages(languages: [&'a str; 2]) -> Self {
        Self { languages, country: "", utc_offset: &|_| 0 }
    }

    /// Returns the decimal separator, or `None` if the locale does not determine it.
    pub(crate) fn decimal_separator(&self) -> Option<char> {
        self.shared_convention(|language| match language {
            _ if MIXED_SEPARATOR_COUNTRIES.contains(&self.country) => None,
            "en" => Some('.'),
            "es" if DECIMAL_COMMA_COUNTRIES.contains(&self.country) => Some(','),
            "es" if DECIMAL_POINT_COUNTRIES.contains(&self.country) => Some('.'),
            "de" | "fr" | "ru" => Some(','),
            _ => None,
        })
    }

    /// Returns the order of day and month in dates that use `separator`. It is `None` if the locale
    /// does not write dates that way, because the date may then come from a foreign system.
    pub(crate) fn date_order(&self, separator: char) -> Option<DateOrder> {
        self.shared_convention(|language| match (language, separator, self.country) {
            ("en", '/', "US") => Some(DateOrder::MonthFirst),
            (_, _, "US" | "CA") | ("es", _, "" | "PA" | "PR") => None,
            ("de" | "fr" | "ru", '.', _) | ("es" | "fr", '/', _) => Some(DateOrder::DayFirst),
            ("en", '/', country) if DAY_FIRST_COUNTRIES.contains(&country) => {
                Some(DateOrder::DayFirst)
            }
            _ => None,
        })
    }

    fn shared_convention<T: PartialEq>(&self, convention: impl Fn(&str) -> Option<T>) -> Option<T> {
        let mut conventions = self
            .languages
            .into_iter()
            .filter(|language| !language.is_empty())
            .map(|tag| convention(tag.split('-').next().unwrap_or(tag)));
        let first = conventions.next()??;
        conventions.all(|other| other.as_ref() == Some(&first)).then_some(first)
    }
}
