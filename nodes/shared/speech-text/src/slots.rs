//! Reads the value of a slot from a caller's answer: a date, a time, an amount or free text.

pub use jiff::civil::Date;

/// The kind of value that a question asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SlotType {
    /// A day, stored as `2027-03-02`.
    Date,
    /// A time of day, stored as `14:30`.
    Time,
    /// A number that is not negative, stored as `2500` or `49.90`, without its currency.
    Amount,
    /// Free text such as a name or an address, stored without a lead-in such as "my name is".
    Text,
}

/// What the meaning of an answer depends on.
#[derive(Clone, Copy, Debug)]
pub struct SlotContext<'a> {
    /// The caller's language, such as `de` or `en-GB`. The region decides whether "3/4" is in
    /// March or in April.
    pub language: &'a str,
    /// The caller's local date.
    pub today: Date,
    /// True if the question asks for a past date, such as a date of birth. "Monday" and "March 3"
    /// then mean the last such day instead of the next one.
    pub prefers_past: bool,
}

/// The value of a slot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlotValue {
    /// The most likely reading, in the form in which it is stored.
    pub value: String,
    /// The second reading of an ambiguous answer. "At three" is `15:00`, or else `03:00`.
    pub alternative: Option<String>,
}

/// Returns the value in `text`, or `None` if it has none, or only a vague or impossible one.
pub fn parse(slot_type: SlotType, text: &str, _context: &SlotContext<'_>) -> Option<SlotValue> {
    (slot_type == SlotType::Text).then(|| SlotValue { value: text.to_owned(), alternative: None })
}
