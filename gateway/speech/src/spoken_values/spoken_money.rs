//! Converts amounts of money into sequences of voice clips.

use ::spoken_values::{Decimal, minor_unit_digits};

use super::spoken_numbers::{CountableNoun, PhraseBuilder};

const CENT: CountableNoun = CountableNoun("cent", "cents");

/// The currencies that have recorded names, with their major and minor units.
const NAMED_CURRENCIES: [(&str, CountableNoun, CountableNoun); 5] = [
    ("EUR", CountableNoun("euro", "euros"), CENT),
    ("USD", CountableNoun("dollar", "dollars"), CENT),
    ("GBP", CountableNoun("pound", "pounds"), CountableNoun("penny", "pence")),
    ("CHF", CountableNoun("franc", "francs"), CountableNoun("rappen", "rappens")),
    ("RUB", CountableNoun("rouble", "roubles"), CountableNoun("kopeck", "kopecks")),
];

impl PhraseBuilder {
    pub(super) fn money(&mut self, minor: i64, currency: &str) {
        let decimals = minor_unit_digits(currency);
        let units = 10_u64.pow(decimals.into());
        let (major_amount, minor_amount) =
            (minor.unsigned_abs() / units, minor.unsigned_abs() % units);
        match NAMED_CURRENCIES.into_iter().find(|(code, ..)| code.eq_ignore_ascii_case(currency)) {
            Some((_, major_unit, minor_unit)) => {
                if minor < 0 {
                    self.add("minus");
                }
                self.major_and_minor((major_amount, major_unit), (minor_amount, minor_unit));
            }
            None => {
                if minor_amount == 0 {
                    self.signed(minor / units as i64);
                } else {
                    self.decimal(Decimal { scaled: minor, decimals });
                }
                self.spell(currency);
            }
        }
    }
}
