//! The meanings of words, which are the same in every language.

/// The meaning of a word, a phrase or a punctuation mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Token {
    /// A run of digits, or number words up to the next [`Token::Scale`].
    Number(Numeral),
    /// "Third" or "3rd".
    Ordinal(i64),
    /// "Hundred". The lexer merges it into a number.
    Hundred,
    /// "Thousand", "million" or "dozen", which multiplies the number before it.
    Scale(i64),
    /// The plural of a scale. The lexer replaces it, because it is vague without a number.
    Scales(i64),
    /// "A", which is 1 in "a week". The lexer replaces it.
    Article,
    /// "Oh", which is 0 in "nine oh five". The lexer replaces it.
    Oh,
    /// A number of quarters. "Half" is two.
    Quarters(i64),
    /// The spoken decimal separator.
    Point,
    /// The character between two runs of digits.
    Separator(char),
    Minus,
    And,
    /// The Spanish "con", which precedes the cents in "doce con cincuenta".
    With,
    /// A phrase such as the Spanish "y pico", which makes the value before it vague.
    OrMore,

    /// A number of days from today. "Tomorrow" is 1.
    Day(i64),
    /// A day of the week. Monday is 0.
    Weekday(i64),
    /// A month. January is 1.
    Month(i64),
    /// "Last" is -1, "this" is 0, "next" is 1, and "after next" is 2.
    Relative(i64),
    /// "The one after", which is a week after the day that the caller has just named.
    OneAfter,
    Unit(Unit),
    /// The Russian "дня", which means "days" or "in the afternoon". The lexer replaces it.
    DaysOrAfternoon,
    /// The start of a duration, as in "in two weeks".
    In,
    Ago,
    /// The end of a month.
    End,
    /// The Spanish "del", which is a separator in "el tres del cuatro". The lexer replaces it.
    Of,
    /// The Spanish "el", which precedes a day but never an hour. The lexer drops it.
    The,

    /// "Noon" is 12, and "midnight" is 0.
    NamedHour(i64),
    OClock,
    Minutes,
    /// "Hours later" is 60, and "minutes earlier" is -1.
    Later(i64),
    Period(Period),
    At,
    /// "From", which starts a range in "from ten to five". The lexer replaces it.
    From,
    To,
    /// The Spanish "para", which means "before" in "diez para las tres". The lexer replaces it.
    For,
    Before,
    After,

    Currency,
    Cents,
    Percent,

    /// A word that rejects a value in the same clause.
    Not,
    /// A word that withdraws what was said before it.
    No,
    /// A word such as "sorry" or "so", after which a value replaces the earlier ones.
    Correction,
    Or,
    /// A word such as "between" or "a few", after which a value is not exact.
    Vague,
    /// The end of a clause.
    Pause,
    /// A word such as "the" or "of", which the lexer drops.
    Filler,
    /// A word such as "please". It can follow a number, but the number does not count it.
    Neutral,
    /// Any other word.
    Other,
}

/// A whole number, and how it was expressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Numeral {
    pub(super) value: i64,
    /// The number of digits, including leading zeros. "Oh five" has two.
    pub(super) width: u32,
    /// True if the transcript has digits instead of words.
    pub(super) is_written: bool,
}

/// A unit of the calendar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unit {
    Days,
    Weeks,
    Fortnights,
    Months,
    Years,
}

/// A part of the day.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Period {
    /// "A.m." or "in the morning".
    Morning,
    /// The Spanish "de la mañana", with which twelve o'clock is more often noon than midnight.
    Forenoon,
    Pm,
    Afternoon,
    Evening,
    Night,
}

/// A value that was read from the start of some tokens, and the tokens after it.
pub(super) type Parsed<'a, T> = Option<(T, &'a [Token])>;

impl Numeral {
    pub(super) const fn spoken(value: i64) -> Self {
        let width = if value < 10 { 1 } else { value.ilog10() + 1 };
        Self { value, width, is_written: false }
    }

    pub(super) fn has_leading_zero(self) -> bool {
        self.width > Self::spoken(self.value).width
    }
}

/// Returns the token of a number word.
pub(super) const fn number(value: i64) -> Token {
    Token::Number(Numeral::spoken(value))
}

/// Returns `tokens` without its first token if that is `optional`.
pub(super) fn skip(tokens: &[Token], optional: Token) -> &[Token] {
    tokens.strip_prefix(&[optional]).unwrap_or(tokens)
}
