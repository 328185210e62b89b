//! Decides which numbers callbacks, campaigns and agents may dial. Callers, imported lists and
//! stolen passwords supply these numbers, so premium-rate numbers are blocked to prevent toll fraud.

use std::sync::{LazyLock, OnceLock};

use regex_lite::Regex;

use crate::v1::Centre;

/// The country codes, national prefixes and premium-rate patterns of all countries. Every Raft
/// replica must use the same table, so changing it requires a new cluster version.
const NUMBERING_PLANS: &str = include_str!("dial_policy/numbering_plans.txt");
/// Country codes of satellite and other global services (ITU-T E.164).
const GLOBAL_SERVICES: [&str; 9] = ["808", "870", "878", "881", "882", "883", "888", "979", "991"];
/// The common international dialling prefixes, which are recognised even if the tenant has no
/// country configured.
const DEFAULT_INTERNATIONAL_PREFIXES: [&str; 3] = ["0011", "011", "00"];
const DEFAULT_PREMIUM_PREFIXES: [&str; 3] = ["0900", "1900", "900"];
/// E.164 numbers have at most this many digits. A longer one has a carrier selection prefix or
/// similar before it.
const E164_DIGITS_MAX: usize = 15;
/// The length of a North American number, with its country code.
const NANP_DIGITS: usize = 11;
/// The minimum length of a national number that a callback may dial. Shorter numbers are emergency
/// or service numbers, such as directory enquiries.
const NATIONAL_DIGITS_MIN: usize = 6;
/// Many carriers send E.164 numbers without the plus sign, so a number with at least this many
/// digits is also checked as an international number.
const INTERNATIONAL_DIGITS_MIN: usize = 11;

/// Directory enquiries (118) and carrier selection (10) in the countries where no area code begins with
/// them. The network ignores any digits after a short code, so the length does not give it away.
const SERVICE_PREFIXES: [&str; 4] = ["49118", "4910", "34118", "3410"];

/// The entry of `calls_out_deny` for premium-rate and satellite numbers.
pub const DENY_PREMIUM: &str = "premium";
/// The entry of `calls_out_deny` for [`CARIBBEAN_AREA_CODES`].
pub const DENY_CARIBBEAN: &str = "caribbean";
/// The area codes of +1 that belong to neither the United States with its territories nor Canada.
const CARIBBEAN_AREA_CODES: [&str; 21] = [
    "242", "246", "264", "268", "284", "345", "441", "473", "649", "658", "664", "721", "758",
    "767", "784", "809", "829", "849", "868", "869", "876",
];

/// One country's row in the numbering plan table.
struct NumberingPlan {
    country: &'static str,
    code: &'static str,
    national_prefix: &'static str,
    premium: &'static str,
    /// `premium`, compiled on first use.
    premium_regex: OnceLock<Option<Regex>>,
}

static PLANS: LazyLock<Vec<NumberingPlan>> = LazyLock::new(|| {
    let plans = NUMBERING_PLANS.lines().filter(|line| !line.starts_with('#')).filter_map(|line| {
        let mut fields = line.split(' ').map(|field| if field == "-" { "" } else { field });
        Some(NumberingPlan {
            country: fields.next()?,
            code: fields.next()?,
            national_prefix: fields.next()?,
            premium: fields.next()?,
            premium_regex: OnceLock::new(),
        })
    });
    plans.collect()
});

impl NumberingPlan {
    /// Returns true if `national` starts with one of this country's premium-rate patterns. A prefix
    /// match is needed because the phone network ignores extra digits at the end.
    fn is_premium(&self, national: &str) -> bool {
        let compile = || Regex::new(&format!("^(?:{})", self.premium)).ok();
        !self.premium.is_empty()
            && self
                .premium_regex
                .get_or_init(compile)
                .as_ref()
                .is_some_and(|it| it.is_match(national))
    }
}

/// Returns true if an E.164 number is a premium-rate or satellite number.
#[must_use]
pub fn is_premium_rate(e164: &str) -> bool {
    is_premium(e164.trim_start_matches('+'))
}

/// Returns true if an E.164 number starts with an assigned country code.
#[must_use]
pub fn has_country_code(e164: &str) -> bool {
    let digits = e164.trim_start_matches('+');
    PLANS.iter().any(|plan| digits.starts_with(plan.code))
}

/// Returns a national or international number in E.164 form, or `None` if it is not a phone number
/// or its country is unknown.
#[must_use]
pub fn e164_form(centre: &Centre, number: &str) -> Option<String> {
    let dialled = crate::strip_formatting(number);
    let digits = dialled.strip_prefix('+').unwrap_or(&dialled);
    if digits.len() < NATIONAL_DIGITS_MIN || !digits.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    let home_plan = PLANS.iter().find(|plan| plan.country == centre.country);
    to_e164(&dialled, home_plan).filter(|e164| e164.len() <= 1 + E164_DIGITS_MAX)
}

/// Returns true if the tenant's `calls_out_deny` covers a phone number, or the number in a SIP URI.
#[must_use]
pub fn is_denied(centre: &Centre, address: &str) -> bool {
    if centre.calls_out_deny.is_empty() {
        return false;
    }
    let user = address.split_once(':').map_or(address, |(_, rest)| rest);
    let user = percent_decoded(user.split(['@', ';']).next().unwrap_or_default());
    let dialled: String = user.chars().filter(|c| c.is_ascii_digit() || *c == '+').collect();

    // A carrier may read digits without a plus sign as a national or an international number.
    let home_plan = PLANS.iter().find(|plan| plan.country == centre.country);
    let is_directory_enquiry = dialled.len() == 5 && dialled.starts_with("118");
    let national = to_e164(&dialled, home_plan)
        .filter(|_| dialled.len() >= NATIONAL_DIGITS_MIN || is_directory_enquiry);
    let international = (dialled.len() >= INTERNATIONAL_DIGITS_MIN && !dialled.starts_with('0'))
        .then(|| format!("+{}", dialled.trim_start_matches('+')));
    let mut forms = [national, international, Some(dialled)].into_iter().flatten();
    forms.any(|form| centre.calls_out_deny.iter().any(|entry| denies(entry, &form)))
}

fn denies(entry: &str, number: &str) -> bool {
    let international = number.strip_prefix('+');
    match entry {
        // An overlong number has a carrier selection prefix, behind which any number may hide. In North
        // America, it can also be a foreign number without its plus sign.
        DENY_PREMIUM => international.map_or_else(
            || {
                number.len() > 7
                    && DEFAULT_PREMIUM_PREFIXES[..2].iter().any(|it| number.starts_with(it))
            },
            |digits| {
                let digits_max =
                    if digits.starts_with('1') { NANP_DIGITS } else { E164_DIGITS_MAX };
                is_premium(digits) || digits.len() > digits_max || is_service_number(digits)
            },
        ),
        DENY_CARIBBEAN => number.strip_prefix("+1").is_some_and(|national| {
            CARIBBEAN_AREA_CODES.iter().any(|code| national.starts_with(code))
        }),
        prefix => number.starts_with(prefix),
    }
}

/// Returns true for a short code behind a country code, such as that of directory enquiries.
fn is_service_number(international: &str) -> bool {
    let national = PLANS.iter().find_map(|plan| international.strip_prefix(plan.code));
    national.is_some_and(|national| national.len() < NATIONAL_DIGITS_MIN)
        || SERVICE_PREFIXES.iter().any(|prefix| international.starts_with(prefix))
}

/// Decodes the escapes in the user part of a SIP URI, as its receiver does.
fn percent_decoded(user: &str) -> String {
    let mut parts = user.split('%');
    let mut decoded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let byte = part.get(..2).and_then(|hex| u8::from_str_radix(hex, 16).ok());
        decoded.extend(byte.map(char::from));
        decoded.push_str(part.get(2..).filter(|_| byte.is_some()).unwrap_or(part));
    }
    decoded
}

/// Returns the reason why a callback may not dial `number`, or `None` if it may. `e164` is its
/// E.164 form, if known.
#[must_use]
pub fn rejection_reason(centre: &Centre, number: &str, e164: Option<&str>) -> Option<&'static str> {
    if number.contains(['*', '#']) {
        return Some("a callback number cannot contain * or #");
    }
    let home_plan = PLANS.iter().find(|plan| plan.country == centre.country);
    let dialled: String = crate::strip_formatting(number)
        .chars()
        .filter(|c| c.is_ascii_digit() || *c == '+')
        .collect();
    let international = e164.map(str::to_owned).or_else(|| to_e164(&dialled, home_plan));
    let forms = || [Some(&dialled), international.as_ref()].into_iter().flatten();
    let is_listed =
        |list: &[String]| list.iter().any(|prefix| forms().any(|form| form.starts_with(prefix)));
    let national = home_plan.zip(international.as_ref()).and_then(|(home_plan, international)| {
        international.strip_prefix('+')?.strip_prefix(home_plan.code)
    });
    // The carrier may treat the digits as a national or an international number, so block them if
    // either interpretation is a premium-rate or service number.
    let is_special = dialled.len() >= INTERNATIONAL_DIGITS_MIN && is_premium(&dialled)
        || national.is_some_and(|national| national.len() < NATIONAL_DIGITS_MIN)
        || match international.as_deref().map(|international| international.trim_start_matches('+'))
        {
            Some(international) => {
                is_premium(international)
                    || international.starts_with('0')
                    || international.len() > E164_DIGITS_MAX
            }
            None => {
                dialled.len() > 7
                    && DEFAULT_PREMIUM_PREFIXES.iter().any(|prefix| dialled.starts_with(prefix))
            }
        };
    if is_special {
        let refusal = "callbacks to premium-rate, satellite and service numbers are blocked unless they are in \
                       callback_allow_premium";
        return (!is_listed(&centre.callback_allow_premium)).then_some(refusal);
    }
    let is_national = national.is_some();
    let allowed = &centre.callback_allow;
    let is_allowed = allowed.is_empty()
        || is_listed(allowed)
        || is_national && allowed.iter().any(|it| it == "national");
    (!is_allowed).then_some("the callback number is not in callback_allow")
}

/// Returns the number in E.164 form, if its country code can be determined.
fn to_e164(dialled: &str, home_plan: Option<&NumberingPlan>) -> Option<String> {
    let is_national = |prefix: &str| {
        prefix != "00"
            && home_plan
                .is_some_and(|home_plan| home_plan.national_prefix == "0" && home_plan.code != "61")
    };
    let mut prefixes = std::iter::once("+")
        .chain(DEFAULT_INTERNATIONAL_PREFIXES.into_iter().filter(|prefix| !is_national(prefix)));
    if let Some(international) = prefixes.find_map(|prefix| dialled.strip_prefix(prefix)) {
        return Some(format!("+{international}"));
    }
    home_plan.map(|home_plan| {
        format!(
            "+{}{}",
            home_plan.code,
            dialled.strip_prefix(home_plan.national_prefix).unwrap_or(dialled)
        )
    })
}

fn is_premium(international: &str) -> bool {
    GLOBAL_SERVICES.iter().any(|code| international.starts_with(code))
        || PLANS.iter().any(|plan| {
            let Some(national) = international.strip_prefix(plan.code) else { return false };
            // Some networks accept the national prefix after the country code.
            let without_prefix = national.strip_prefix('0').filter(|_| plan.national_prefix == "0");
            plan.is_premium(national)
                || without_prefix.is_some_and(|national| plan.is_premium(national))
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn centre(country: &str, allow: &[&str], premium: &[&str]) -> Centre {
        let list = |items: &[&str]| items.iter().map(ToString::to_string).collect();
        Centre {
            country: country.into(),
            callback_allow: list(allow),
            callback_allow_premium: list(premium),
            ..Centre::default()
        }
    }

    #[test]
    fn premium_and_satellite_numbers_are_refused_in_every_spelling() {
        let spellings = [
            "+499001234567",
            "00499001234567",
            "499001234567",
            "0900 1234567",
            "+49 (0)900 1234567",
            "+4909001234567",
            "+49900123456789",
            "+8821234567890",
            "008816123456789",
            "+19005551234",
            "+449098790000",
            "*21*123456#",
            "881612345678",
            "19005551234",
            "449098790000",
            "+00881612345678",
        ];
        for centre in
            [centre("", &[], &[]), centre("DE", &[], &[]), centre("DE", &["+49", "+1", "+88"], &[])]
        {
            for number in spellings {
                // Simulate the gateway, which adds the plus sign to this caller ID if the tenant
                // has a country configured.
                let e164 = (number == "499001234567" && !centre.country.is_empty())
                    .then_some("+499001234567");
                assert!(
                    rejection_reason(&centre, number, e164).is_some(),
                    "{number} is blocked in country {:?}",
                    centre.country
                );
            }
            assert_eq!(rejection_reason(&centre, "+493055500", None), None);
        }
        for number in ["0103309001234567", "0101300881612345678", "11880", "112"] {
            assert!(rejection_reason(&centre("DE", &[], &[]), number, None).is_some(), "{number}");
        }
        let listed = centre("DE", &["national"], &["+8816"]);
        assert_eq!(rejection_reason(&listed, "008816123456789", None), None);
        assert!(rejection_reason(&listed, "+8821234567890", None).is_some());
    }

    #[test]
    fn deny_list_covers_every_spelling() {
        let calls_out_deny = [DENY_PREMIUM, DENY_CARIBBEAN, "+53"].map(String::from).into();
        let centre = Centre { country: "US".into(), calls_out_deny, ..Centre::default() };
        for denied in [
            "+19005550101",
            "19005550101",
            "9005550101",
            "(876) 555-0101",
            "+18765550101",
            "0118816123456789",
            "011 53 7 5550101",
            "+5375550101",
            "101028819005550101",
            "+119005550111",
            "442075550111",
            "+4911833",
            "+49118330",
            "sip:+19005550101@192.0.2.1",
            "sip:%2B1%39005550101;phone-context=x@192.0.2.1",
        ] {
            assert!(is_denied(&centre, denied), "{denied}");
        }
        for allowed in ["+13125550142", "3125550142", "7875550101", "900", "sip:desk@192.0.2.1"] {
            assert!(!is_denied(&centre, allowed), "{allowed}");
        }
    }

    #[test]
    fn deny_list_covers_directory_enquiries_and_carrier_selection() {
        for (country, ordinary) in [("DE", "030118330"), ("ES", "911183300")] {
            let calls_out_deny = vec![DENY_PREMIUM.to_owned()];
            let centre = Centre { country: country.into(), calls_out_deny, ..Centre::default() };
            for denied in ["11833", "118-33", "sip:11833%23@192.0.2.1", "118330", "1013911833"] {
                assert!(is_denied(&centre, denied), "{country} {denied}");
            }
            for allowed in ["112", "115", "116117", "7001", ordinary] {
                assert!(!is_denied(&centre, allowed), "{country} {allowed}");
            }
        }
    }

    #[test]
    fn allow_list_accepts_prefixes_and_national_numbers() {
        let centre = centre("DE", &["national", "+43"], &[]);
        for (number, is_allowed) in [
            ("030 55500", true),
            ("+493055500", true),
            ("0043155500", true),
            ("+33155500123", false),
            ("0033155500123", false),
        ] {
            assert_eq!(rejection_reason(&centre, number, None).is_none(), is_allowed, "{number}");
        }
    }

    #[test]
    fn numbering_plans_match_libphonenumber_examples() {
        let mut premium_examples = 0;
        for country in
            phonenumber::metadata::DATABASE.iter().filter(|country| country.id() != "001")
        {
            let kinds = country.descriptors();
            let example = |kind: Option<&phonenumber::metadata::Descriptor>| {
                Some(format!("{}{}", country.country_code(), kind?.example()?))
            };
            if let Some(number) = example(kinds.premium_rate()) {
                assert!(
                    is_premium(&number),
                    "{number} is a premium-rate number in {}",
                    country.id()
                );
                premium_examples += 1;
            }
            for number in
                [example(kinds.fixed_line()), example(kinds.mobile())].into_iter().flatten()
            {
                assert!(
                    !is_premium(&number),
                    "{number} is not a premium-rate number in {}",
                    country.id()
                );
            }
        }
        assert!(premium_examples > 100);
    }
}
