//! Spoken digits and their redaction.

use speech_text::{hints, interpret, redact_digits};

use crate::{check, digits_grammar};

#[test]
fn digits_are_read_from_numerals_and_words() {
    check(
        &digits_grammar("en", 3, 6),
        "1234: 1234. | 1, 2, 3, 4 | 12-34 | 1,234 | one two three four | twelve thirty-four
         1234: My account number is 12, um, 34, thanks.
         5507: double five oh seven | double 5 0 7
         0777: oh triple seven
         203: twenty, three | two hundred and three
         123: one hundred twenty-three
         800: eight hundred",
    );
    check(
        &digits_grammar("de", 3, 6),
        "2302: dreiundzwanzig null zwo | Die Nummer ist 23 02
         203: zwanzig drei | zweihundertdrei
         3355: dreiunddreißig doppel fünf",
    );
    check(
        &digits_grammar("ru", 3, 6),
        "2305: двадцать три ноль пять | номер 23 05
         12340: сто двадцать три сорок",
    );
    check(
        &digits_grammar("fr", 3, 6),
        "123: 1 2 3 | un deux trois | cent vingt-trois | C'est le douze, trois
         219717: vingt et un, quatre-vingt-dix-sept, dix-sept
         718005: soixante et onze quatre-vingts zéro cinq
         305: trois cent cinq",
    );
    check(
        &digits_grammar("es", 3, 6),
        "123: 1 2 3 | uno dos tres | ciento veintitrés | Es el doce, tres | No, uno dos tres
         3271: treinta y dos setenta y uno
         302: treinta dos | trescientos dos
         545: quinientos cuarenta y cinco
         123?: uno dos cuatro, perdón, uno dos tres | no es uno dos tres
         -: dos mil | un momento",
    );
    check(&digits_grammar("es", 1, 2), "5: le doy un cinco | cinco de cinco\n1: Uno.\n9?: nuevo");
    check(&digits_grammar("it", 3, 6), "123: 1 2 3 | è il 123\n-: uno due tre");
    assert_eq!(hints(&digits_grammar("en", 3, 6)), "");
}

#[test]
fn doubtful_digits_are_confirmed_or_rejected() {
    check(
        &digits_grammar("en", 3, 6),
        "-: 12 | 1234567 | 123 or 124
         -: not 123 | 12.50 | $123 | -123 | 10:30 | 123rd | A123 | two thousand five | 123 double
         -: eight hundred five | double twenty one | ١٢٣
         1234?: one to three four | 12 and then 34
         4567?: for five six seven
         0123?: Oh, one two three
         3456?: 12 and then 3456 | I don't think it's 3456",
    );
}

#[test]
fn answer_with_one_number_of_the_right_length_is_that_number() {
    check(
        &digits_grammar("en", 6, 6),
        "482193: Let me see, 482193 | It should be 482193 | Oh, 482193 | It's for account 482193
         482193: One moment, 482193 | 482193, one second | I have 2 accounts, the first is 482 193
         482193: let me double check, it is four eight two one nine three I think | No, 482193
         482193: I paid $20 from 482193 | 482193, yes, 482193
         482193?: for eight to one nine three | 482193 482193 | 482194 no sorry 482193 | not 482194 but 482193
         -: 482193 or 482194 | It is not 482193 | Let me see, 48219 | 4821937 | I do not have it",
    );
    check(&digits_grammar("de", 6, 6), "482193: Moment, das müsste 48 21 93 sein");
    check(&digits_grammar("ru", 6, 6), "482193: Один момент, кажется 482193");
}

#[test]
fn single_digit_may_be_written_as_another_word() {
    check(
        &digits_grammar("en", 1, 1),
        "1: Won. | one
         2: to | Too.
         4: For. | Probably a four | Let me think, 4 | I would go for four | Oh four | four for sure
         8: Ate
         4?: Or...
         5?: Bye. | Bye! | I waited five minutes | 5, 5, 5
         2?: Thank you too
         -: One moment | that one | I want to complain | bye for now",
    );
    check(&digits_grammar("de", 1, 1), "4?: Wir.");
    check(&digits_grammar("fr", 1, 2), "5: je donne un cinq | cinq sur cinq\n1: Un.\n7: cette");
    check(&digits_grammar("en", 6, 6), "-: to\nsilence: Bye.");
}

#[test]
fn scores_have_one_or_two_digits() {
    check(
        &digits_grammar("en", 1, 2),
        "10: Ten. | 10 | I'd give you a ten | ten out of ten
         0: zero
         9: nine out of 10
         -: 4.5 | 9/10 | seven or eight | great
         silence: Oh.",
    );
    check(&digits_grammar("de", 1, 2), "10: zehn Punkte\n8: eine Acht | acht von zehn\n-: 4,5");
    check(&digits_grammar("ru", 1, 2), "10: десять баллов\n5: пятёрка | пять из пяти");
}

#[test]
fn long_digit_runs_are_redacted() {
    let cases = [
        ("en", "Card 4111 1111 1111 1111, thanks.", "Card [redacted], thanks."),
        ("en", "It is 555-12.34 or 123456", "It is [redacted] or 123456"),
        ("en", "four one, um, double one and twenty-three 9 is it", "[redacted] is it"),
        ("en", "one to three for five six seven", "[redacted]"),
        ("en", "eight hundred five five five one", "[redacted]"),
        ("de", "IBAN DE89370400440532013000.", "IBAN [redacted]."),
        ("de", "null eins sieben zwo dreiundzwanzig elf bitte", "[redacted] bitte"),
        ("ru", "номер девятьсот пять сто двадцать три сорок", "номер [redacted]"),
        ("fr", "le 06 12 34 56 78", "le [redacted]"),
        ("ar", "١٢٣٤٥٦٧", "[redacted]"),
    ];
    for (language, text, expected) in cases {
        assert_eq!(redact_digits(text, language), expected);
    }
    for text in ["from 100 to 2000", "twenty-one twenty-two twenty-three", "1234 euros in 2024"] {
        assert_eq!(redact_digits(text, "en"), text);
    }
}

#[test]
fn result_has_the_digits_but_its_text_does_not() {
    let result = interpret(&digits_grammar("en", 8, 8), " It's\n1234 5678.");
    assert_eq!((result.digits.as_str(), result.text.as_str()), ("12345678", "It's [redacted]."));
}
