//! The settings `earliest` and `latest` of a date slot.

/// The furthest distance from today, in days or years.
const DISTANCE_MAX: i64 = 999;

/// A limit of a date slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateLimit<'a> {
    /// A text that is not relative to today, and should be an ISO 8601 date.
    Fixed(&'a str),
    /// This many days after today.
    Days(i64),
    /// This many years after today.
    Years(i64),
}

impl<'a> DateLimit<'a> {
    /// Parses `2027-03-01`, `today`, `today+2d` or `today-18y`.
    #[must_use]
    pub fn parse(text: &'a str) -> Option<Self> {
        let Some(distance) = text.strip_prefix("today") else { return Some(Self::Fixed(text)) };
        if distance.is_empty() {
            return Some(Self::Days(0));
        }

        let count = |digits: &str| {
            let count: i64 = digits.parse().ok().filter(|_| digits.starts_with(['+', '-']))?;
            (-DISTANCE_MAX..=DISTANCE_MAX).contains(&count).then_some(count)
        };
        match distance.strip_suffix('y') {
            Some(digits) => count(digits).map(Self::Years),
            None => count(distance.strip_suffix('d')?).map(Self::Days),
        }
    }
}
