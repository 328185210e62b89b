//! Masks payment card data in written text and in sanitised HTML (ADR 0176).
//!
//! A card number has the prefix and the length of a card scheme, is written in one piece or in
//! groups, and passes the Luhn check. A security code has no such form, so it needs a cue beside it.
//! Every masked digit becomes an asterisk, which keeps markup intact. A number keeps its last four.

use std::ops::Range;

/// The digits at the end of a card number that stay readable (PCI DSS 4.0, requirement 3.4.1).
const KEPT_DIGITS: usize = 4;
/// The most characters between two groups of a number, such as a line break with quotation marks.
const GAP_CHARS_MAX: usize = 6;
/// How far a cue may be from its digits, in characters.
const CUE_CHARS_MAX: usize = 40;
/// The most groups in which people write a card's number.
const GROUPS_MAX: usize = 6;
/// What stands between a cue and its code, as in `CVV (3 digits): 123`.
const LENGTH_HINTS: [&str; 8] =
    ["3 or 4", "3 digit", "4 digit", "3-digit", "4-digit", "3-stellig", "3 ziffern", "3 цифры"];
/// What joins a code with a cue after it, as in `123 is the CVV`.
const LINKS: [&str; 5] = [" is the ", " is my ", " ist die ", " ist der ", " ("];
const CODE_CUES: [&str; 19] = [
    " cid ",
    " cid:",
    "cvv",
    "cvc",
    "cvn",
    "csc",
    "cv2",
    "security code",
    "security number",
    "verification value",
    "card verification",
    "card code",
    "on the back",
    "prüfnummer",
    "prüfziffer",
    "sicherheitscode",
    "rückseite",
    "код безопасности",
    "на обороте",
];
/// Words that make the number after them something other than a card's, unless a card is named later.
const REFERENCE_CUES: [&str; 15] = [
    "order",
    "invoice",
    "tracking",
    "parcel",
    "shipment",
    "ticket",
    "booking",
    "imei",
    "serial",
    "iban",
    "bestell",
    "rechnung",
    "sendung",
    "заказ",
    "трек",
];
const CARD_CUES: [&str; 9] =
    ["card", "visa", "amex", "pay", "charge", "karte", "zahl", "карт", "оплат"];

/// A character that a reader sees, with its place in the source.
#[derive(Clone, Copy)]
struct Shown {
    character: char,
    at: usize,
}

/// Masks the card data in a text. Returns true if it had any.
pub fn mask_text(text: &mut String) -> bool {
    if !has_digits(text) {
        return false;
    }
    let shown = text.char_indices().map(|(at, character)| Shown { character, at });
    let masked = find(&Vec::from_iter(shown));
    replace(text, &masked)
}

/// Masks the card data in sanitised HTML, also across its elements and inside its attributes.
pub fn mask_html(html: &mut String) -> bool {
    let masked = if has_digits(html) { find(&without_markup(html)) } else { Vec::new() };
    let in_text = replace(html, &masked);
    mask_text(html) || in_text
}

fn has_digits(text: &str) -> bool {
    text.chars().filter(|it| digit(*it).is_some()).nth(2).is_some()
}

/// A sanitiser has escaped every `<` and `&` that belongs to the text.
fn without_markup(html: &str) -> Vec<Shown> {
    let mut shown = Vec::<Shown>::new();
    let mut closing = None;
    let mut is_quoted = false;
    for (at, character) in html.char_indices() {
        match (closing, character) {
            (Some('>'), '"') => is_quoted = !is_quoted,
            (Some(end), _) if character == end && !is_quoted => closing = None,
            (Some(_), _) => {}
            (None, '<' | '&') => {
                closing = Some(if character == '<' { '>' } else { ';' });
                let name = html[at + 1..].trim_start_matches('/');
                let is_inline = ["b>", "i>", "u>", "em>", "strong>", "code>", "a>", "a "]
                    .iter()
                    .any(|tag| name.starts_with(tag));
                if !is_inline && shown.last().is_none_or(|it| it.character != ' ') {
                    shown.push(Shown { character: ' ', at });
                }
            }
            (None, _) => shown.push(Shown { character, at }),
        }
    }
    shown
}

/// Returns the byte offsets of the digits to mask, in order.
fn find(text: &[Shown]) -> Vec<usize> {
    let groups = digit_groups(text);
    let mut masked = Vec::new();
    let mut next = 0;
    while let Some(group) = groups.get(next) {
        if let Some(count) = card_groups(text, &groups[next..]) {
            let digits = groups[next..next + count].iter().flat_map(|it| &text[it.clone()]);
            masked.extend(digits.map(|it| it.at));
            masked.truncate(masked.len() - KEPT_DIGITS);
            next += count;
            continue;
        }
        if is_security_code(text, group) {
            masked.extend(text[group.clone()].iter().map(|it| it.at));
        }
        next += 1;
    }
    masked
}

fn digit_groups(text: &[Shown]) -> Vec<Range<usize>> {
    let mut groups: Vec<Range<usize>> = Vec::new();
    for index in (0..text.len()).filter(|index| digit(text[*index].character).is_some()) {
        match groups.last_mut() {
            Some(last) if last.end == index => last.end += 1,
            _ => groups.push(index..index + 1),
        }
    }
    groups
}

/// Returns how many of the first groups are a card number.
fn card_groups(text: &[Shown], groups: &[Range<usize>]) -> Option<usize> {
    let first = groups.first()?;
    let before = first.start.checked_sub(1).map(|index| text[index].character);
    if before == Some('+') {
        return None;
    }

    let words = || words_before(text, first.start);
    let names_card = || {
        let around = words() + &words_after(text, first.end);
        // A message that has nothing but the number answers a question.
        CARD_CUES.iter().any(|cue| around.contains(cue))
            || first.len() == 4 && !around.contains(char::is_alphabetic)
    };
    let is_gap = |pair: &[Range<usize>]| {
        let gap = &text[pair[0].end..pair[1].start];
        let separates =
            |it: &Shown| is_separator(it.character) || it.character == ',' && names_card();
        gap.len() <= GAP_CHARS_MAX && gap.iter().all(separates)
    };
    let is_card = |count: &usize| {
        let own = &groups[..*count];
        let shown = own.iter().flat_map(|group| &text[group.clone()]);
        let digits: Vec<u32> = shown.take(20).filter_map(|it| digit(it.character)).collect();
        // A German phone number without its plus sign has the form of an old Visa card.
        has_card_form(&digits)
            && passes_luhn_check(&digits)
            && is_card_grouping(own, digits.len())
            && own.windows(2).all(is_gap)
            && (digits.len() > 13 || names_card())
    };
    let count = (1..=groups.len().min(GROUPS_MAX)).rev().find(is_card)?;

    // One in ten numbers passes the check. Order numbers are rarely written in a card's groups.
    let words = words();
    let is_reference = words.contains("iban") || count == 1 && ends_with_reference_cue(&words);
    (!is_reference || CARD_CUES.iter().any(|cue| words.contains(cue))).then_some(count)
}

/// Accepts the groups that cards print, and any slip within the usual 15 or 16 digits.
fn is_card_grouping(groups: &[Range<usize>], digits: usize) -> bool {
    let lengths = Vec::from_iter(groups.iter().map(Range::len));
    match lengths[..] {
        [_] | [8, 8] | [4, 6, 4] | [4, 4, 4, 1 | 2] | [4, 4, 4, 4, 3] => true,
        [4, second, ..] => second >= 4 && matches!(digits, 15 | 16),
        _ => false,
    }
}

/// Returns whether a cue such as "order" is about the next number: in its sentence, and without another.
fn ends_with_reference_cue(words: &str) -> bool {
    let is_direct = |between: &str| {
        let between = between.replace("no.", "").replace("nr.", "").replace('\r', "");
        !between.contains(|it| digit(it).is_some() || matches!(it, '.' | '!' | '?'))
            && !between.contains("\n\n")
    };
    REFERENCE_CUES.iter().filter_map(|cue| Some(words.rsplit_once(cue)?.1)).any(is_direct)
}

fn is_security_code(text: &[Shown], group: &Range<usize>) -> bool {
    if !(3..=4).contains(&group.len()) {
        return false;
    }
    let words = format!(" {}", words_before(text, group.start));
    let after_cue = CODE_CUES.iter().filter_map(|cue| Some(words.rsplit_once(cue)?.1));
    // Only the first number after a cue is the code. The 2 of `CVV2` is part of the cue.
    let is_first = |between: &str| {
        let between = between.strip_prefix('2').unwrap_or(between);
        let between = LENGTH_HINTS.iter().fold(between.to_owned(), |rest, it| rest.replace(it, ""));
        !between.contains(|it| it == '*' || digit(it).is_some()) && !between.contains(". ")
    };

    let following = words_after(text, group.end);
    let named = LINKS.iter().find_map(|link| following.strip_prefix(link));
    after_cue.into_iter().any(is_first)
        || named.is_some_and(|rest| CODE_CUES.iter().any(|cue| rest.starts_with(cue.trim())))
}

fn words_after(text: &[Shown], index: usize) -> String {
    text[index..].iter().take(CUE_CHARS_MAX).flat_map(|it| it.character.to_lowercase()).collect()
}

fn words_before(text: &[Shown], index: usize) -> String {
    let before = &text[index.saturating_sub(CUE_CHARS_MAX)..index];
    before.iter().flat_map(|it| it.character.to_lowercase()).collect()
}

/// Checks the issuer's prefix and the length (ISO/IEC 7812).
fn has_card_form(digits: &[u32]) -> bool {
    let prefix = digits.iter().take(4).fold(0, |prefix, digit| 10 * prefix + digit);
    match digits.len() {
        13 => (4000..=4999).contains(&prefix),
        14 => matches!(prefix, 3000..=3059 | 3600..=3699 | 3800..=3999),
        15 => matches!(prefix, 3400..=3499 | 3700..=3799),
        16 | 19 => matches!(prefix, 2200..=2720 | 3528..=3589 | 4000..=6999 | 8100..=8199),
        17 | 18 => matches!(prefix, 5000..=5099 | 5600..=6999),
        _ => false,
    }
}

fn passes_luhn_check(digits: &[u32]) -> bool {
    let weighted = digits.iter().rev().enumerate().map(|(index, digit)| match index % 2 {
        0 => *digit,
        _ => 2 * digit / 10 + 2 * digit % 10,
    });
    weighted.sum::<u32>() % 10 == 0
}

/// Reads an ASCII or a full-width digit.
fn digit(character: char) -> Option<u32> {
    match character {
        '０'..='９' => Some(u32::from(character) - u32::from('０')),
        _ => character.to_digit(10),
    }
}

fn is_separator(character: char) -> bool {
    character.is_whitespace()
        || matches!(character, '-' | '.' | '/' | '_' | '>' | '\u{200b}' | '\u{2010}'..='\u{2015}')
}

fn replace(text: &mut String, offsets: &[usize]) -> bool {
    if !offsets.is_empty() {
        let shown = |(at, it)| if offsets.binary_search(&at).is_ok() { '*' } else { it };
        *text = text.char_indices().map(shown).collect();
    }
    !offsets.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(text: &str) -> String {
        let mut text = text.to_owned();
        mask_text(&mut text);
        text
    }

    #[test]
    fn card_numbers_and_codes_with_a_cue_are_masked() {
        for (text, expected) in [
            (
                "My card is 4111 1111 1111 1111, exp 12/29, CVV 123",
                "My card is **** **** **** 1111, exp 12/29, CVV ***",
            ),
            ("5555555555554444 12 29", "************4444 12 29"),
            ("Amex 3782-822463-10005, CVC2: 1234.", "Amex ****-******-*0005, CVC2: ****."),
            ("> 4111 1111\n> 1111 1111", "> **** ****\n> **** 1111"),
            ("2029 4111 1111 1111 1111 123", "2029 **** **** **** 1111 123"),
            ("４１１１１１１１１１１１１１１１", "************１１１１"),
            ("Pay the order with 4111111111111111", "Pay the order with ************1111"),
            (
                "Thanks for the order.\n\n4242424242424242",
                "Thanks for the order.\n\n************4242",
            ),
            ("Order 12345\n4242424242424242", "Order 12345\n************4242"),
            ("4242 42424242 4242", "**** ******** 4242"),
            ("4242 4242 4242 424 2", "**** **** **** 424 2"),
            ("Card: 4242, 4242, 4242, 4242", "Card: ****, ****, ****, 4242"),
            ("4242, 4242, 4242, 4242", "****, ****, ****, 4242"),
            ("CVV/CVC (3 digits): 123", "CVV/CVC (3 digits): ***"),
            ("Amex CID 1234", "Amex CID ****"),
            ("123 is the CVV", "*** is the CVV"),
            ("Die Prüfnummer ist 737", "Die Prüfnummer ist ***"),
        ] {
            assert_eq!(masked(text), expected);
            assert_eq!(masked(expected), expected, "masking twice changes nothing");
        }
    }

    #[test]
    fn other_numbers_stay() {
        for text in [
            "4111 1111 1111 1112",
            "Order 4111111111111111 is late",
            "Order no. 4111111111111111",
            "Rooms 4242, 4242, 4242, 4242",
            "Ring 4222222222222",
            "We decided 1234 times",
            "Call +4915112345672 or 030 1234 5678",
            "IBAN DE89 4111 1111 1111 1111 00",
            "302-1234567-1234567, 123 items",
            "I will not send the CVV. 250 euros are missing",
            "CVV *** and order 4711",
        ] {
            assert_eq!(masked(text), text);
        }
    }

    #[test]
    fn number_is_found_across_elements_and_in_links() {
        let mut html = "<td>4111</td><td>1111</td><td><b>11</b>11</td>&nbsp;1111 <b>CVV</b>: 123 \
            <a href=\"https://example.com/?n=5555555555554444\">x</a>"
            .to_owned();
        assert!(mask_html(&mut html));
        assert_eq!(
            html,
            "<td>****</td><td>****</td><td><b>**</b>**</td>&nbsp;1111 <b>CVV</b>: *** \
             <a href=\"https://example.com/?n=************4444\">x</a>"
        );
    }
}
