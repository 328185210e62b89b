use std::{collections::BTreeMap, ops::Range};

use fastrand::Rng;
use speech_text::{KeptNumbers, REDACTED, Utterance, redact};

const ALL_KEPT: KeptNumbers = KeptNumbers { phone: true, order: true };

/// One line of a dialogue, with the label and the bytes of each marked number.
struct Line {
    is_agent: bool,
    text: String,
    labels: Vec<(String, Range<usize>)>,
}

fn parse_line(line: &str) -> Line {
    let (speaker, marked) = line.split_once(": ").unwrap_or_else(|| panic!("no speaker: {line}"));
    let mut parts = marked.split('{');
    let mut text = parts.next().unwrap_or_default().to_owned();
    let mut labels = Vec::new();
    for part in parts {
        let (label, rest) = part.split_once(':').expect("a mark has a label");
        let (number, rest) = rest.split_once('}').expect("a mark is closed");
        labels.push((label.to_owned(), text.len()..text.len() + number.len()));
        text.extend([number, rest]);
    }
    Line { is_agent: speaker == "A", text, labels }
}

/// Returns the parts of `original` that are still in `redacted`. A part that could stand in several
/// places is looked for from the right, because it follows a whole number.
fn surviving(original: &str, redacted: &str) -> Vec<Range<usize>> {
    let mut parts: Vec<&str> = redacted.split(REDACTED).collect();
    let mut ranges = Vec::new();
    ranges.push(0..parts.remove(0).len());
    let mut end = original.len();
    for part in parts.into_iter().rev() {
        let start = original[..end].rfind(part).expect("redaction only removes text");
        ranges.push(start..start + part.len());
        end = start;
    }
    ranges
}

/// Returns the number of marks and the wrong results for each label.
fn score(corpus: &str, kept: KeptNumbers) -> BTreeMap<String, (usize, Vec<String>)> {
    let mut scores: BTreeMap<String, (usize, Vec<String>)> = BTreeMap::new();
    for dialogue in corpus.split("\n== ").skip(1) {
        let mut lines = dialogue.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        let language = lines.next().unwrap_or_default();
        let lines: Vec<Line> = lines.map(parse_line).collect();
        let utterances: Vec<_> = (lines.iter())
            .map(|line| Utterance {
                is_agent: line.is_agent,
                text: &line.text,
                lacks_context: false,
            })
            .collect();

        for (line, redacted) in lines.iter().zip(redact(&utterances, language, kept)) {
            let surviving = surviving(&line.text, &redacted);
            for (label, bytes) in &line.labels {
                let must_stay = match label.as_str() {
                    "price" | "other" => true,
                    "phone" => kept.phone,
                    "order" => kept.order,
                    "card" | "code" | "expiry" | "pin" | "private" => false,
                    _ => panic!("unknown label {label}"),
                };
                let is_right = if must_stay {
                    surviving.iter().any(|part| part.start <= bytes.start && bytes.end <= part.end)
                } else {
                    // The words between the parts of a date may stay.
                    let left = surviving.iter().filter_map(|part| {
                        line.text.get(part.start.max(bytes.start)..part.end.min(bytes.end))
                    });
                    let mut words =
                        left.flat_map(|text| text.split(|c: char| !c.is_alphanumeric()));
                    words.all(|word| ["", "of", "de", "del"].contains(&word))
                };
                let (marks, errors) = scores.entry(label.clone()).or_default();
                *marks += 1;
                if !is_right {
                    errors.push(format!("{} => {redacted}", line.text));
                }
            }
        }
    }
    scores
}

#[test]
fn tuning_dialogues_are_redacted_by_type() {
    let only_phone = KeptNumbers { phone: true, order: false };
    for kept in [KeptNumbers::default(), only_phone, ALL_KEPT] {
        let scores = score(include_str!("../dialogues/tuning.txt"), kept);
        let errors: Vec<_> = scores.iter().filter(|(_, (_, errors))| !errors.is_empty()).collect();
        assert!(errors.is_empty(), "{kept:?}: {errors:#?}");
        assert_eq!(scores.len(), 9, "every label is tested");
    }
}

#[test]
fn error_rates_on_held_out_dialogues_are_those_of_the_manual() {
    let scores = score(include_str!("../dialogues/held-out.txt"), KeptNumbers::default());
    let manual = include_str!("../../../../../docs/guides/compliance/transcript-redaction.md");
    for (label, name) in [
        ("card", "Part of a card number"),
        ("code", "Security code"),
        ("expiry", "Expiry date"),
        ("pin", "PIN or one-time password"),
        ("price", "Price"),
        ("other", "Other harmless number"),
    ] {
        let (marks, errors) = &scores[label];
        let verdict = if ["price", "other"].contains(&label) { "redacted" } else { "missed" };
        let row = format!("| {name} | {} of {marks} {verdict} |", errors.len());
        assert!(
            manual.contains(&row),
            "docs/guides/compliance/transcript-redaction.md lacks {row}\n{errors:#?}"
        );
    }
}

/// Prints the error rates for the dialogues in the file `DIALOGUES`.
#[test]
#[ignore = "measures a corpus that is not in this repository"]
fn error_rates_of_another_corpus() {
    let path = std::env::var_os("DIALOGUES").expect("DIALOGUES names the corpus");
    print_rates(&std::fs::read_to_string(path).expect("the corpus can be read"));
}

#[expect(clippy::print_stdout, reason = "the rates are the result")]
fn print_rates(corpus: &str) {
    for kept in [KeptNumbers::default(), ALL_KEPT] {
        for (label, (marks, errors)) in score(corpus, kept) {
            println!("{kept:?} {label}: {} of {marks} are wrong", errors.len());
            errors.iter().take(25).for_each(|error| println!("    {error}"));
        }
    }
}

/// Reads a random card number in random groups, with random talk of both sides in between.
#[test]
fn no_group_of_a_card_number_survives_any_way_of_reading_it() {
    let names = ["zero", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];
    let openings = ["What is the card number?", "Which card is it?", "Go ahead.", "Your order?"];
    let fillers =
        ["", "Yes, ", "Um, then it is ", "Sorry, my eyes are bad, ", "And the next bit is "];
    let replies = ["", "Okay.", "Got that, go on.", "Mm-hm."];
    for seed in 0..500 {
        let mut rng = Rng::with_seed(seed);
        let opening = openings[rng.usize(..openings.len())];
        let sizes: &[usize] = match rng.usize(..3) {
            _ if opening == "Your order?" => &[4, 4, 4, 4],
            0 => &[4, 6, 5],
            1 => &[8, 8],
            _ => &[4, 4, 4, 4],
        };
        let mut lines = vec![(true, opening.to_owned())];
        for size in sizes {
            let digits = (0..*size).map(|_| rng.usize(..10)).collect::<Vec<_>>();
            let group = if rng.bool() {
                digits.iter().map(|digit| names[*digit]).collect::<Vec<_>>().join(" ")
            } else {
                digits.iter().map(usize::to_string).collect()
            };
            lines.push((false, format!("{}{group}.", fillers[rng.usize(..fillers.len())])));
            let reply = if rng.u8(..4) == 0 {
                group
            } else {
                replies[rng.usize(..replies.len())].to_owned()
            };
            lines.push((true, reply));
        }

        let dialogue: Vec<_> = (lines.iter())
            .map(|(is_agent, text)| Utterance { is_agent: *is_agent, text, lacks_context: false })
            .collect();
        let redacted = redact(&dialogue, "en", ALL_KEPT).join(" | ");
        let is_digit = |word: &str| names.contains(&word) || word.contains(char::is_numeric);
        assert!(!redacted.split([' ', '.']).any(is_digit), "seed {seed}: {redacted}");
    }
}

/// Redacts lines such as `A: Hello.`, and returns their texts joined with ` | `.
fn redact_lines(lines: &[&str], lacks_context: bool) -> String {
    let lines: Vec<Line> = lines.iter().map(|line| parse_line(line)).collect();
    let dialogue: Vec<_> = (lines.iter())
        .map(|line| Utterance { is_agent: line.is_agent, text: &line.text, lacks_context })
        .collect();
    redact(&dialogue, "en", ALL_KEPT).join(" | ")
}

#[test]
fn answer_to_a_request_for_a_secret_is_redacted_in_any_context_and_any_form() {
    let secrets = ["the security code", "your PIN", "the one-time code", "the expiry date"];
    let notice = format!(". {}Go ahead.", "We never store it anywhere. ".repeat(12));
    let endings = [
        "?",
        " to complete your order.",
        " for phone banking.",
        " that we sent to your address?",
        " for invoice 90566, which comes to 650.00.",
        " and your date of birth?",
        notice.as_str(),
    ];
    let asides: [&[&str]; 4] = [
        &[],
        &["C: For my booking?", "A: Yes, is it the one for your address?"],
        &["C: Give me 5 seconds, it is on my mobile."],
        &["C: To pay $60.00? Let me look for my glasses, they were here on the table just now, \
           next to the door. Here they are."],
    ];
    let values = [
        "732",
        "4821",
        "482173",
        "482173, 482173",
        "seven three two",
        "4:17",
        "4:17 pm",
        "11.27",
        "7,32",
        "$7.32",
        "732 pounds",
        "73.2%",
        "48 21st",
        "11/27",
        "4,821",
    ];

    let mut rng = Rng::with_seed(1);
    for ending in endings {
        for (aside, value) in asides.iter().flat_map(|it| values.map(|value| (it, value))) {
            let secret = secrets[rng.usize(..secrets.len())];
            let question = format!("A: Please tell me {secret}{ending}");
            let (answer, read_back) = (format!("C: It is {value}."), format!("A: {value}, good."));
            let lines = [&[question.as_str()], *aside, &[&answer, &read_back]].concat();

            let redacted = redact_lines(&lines, false);
            let has_secret =
                redacted.contains(['1', '2', '3', '4', '7', '8']) || redacted.contains("seven");
            assert!(!has_secret, "{redacted}");
        }
    }
    for value in values {
        let undecided = redact_lines(&[&format!("C: It is {value}.")], true);
        assert!(!undecided.contains(char::is_numeric), "{undecided}");
    }
}

#[test]
fn card_data_is_redacted_beside_other_topics() {
    let dialogues: [&[&str]; 19] = [
        &["A: Please tell me your PIN.", "C: 4", "A: 4, yes."],
        &["A: What is the confirmation code from your bank?", "C: 482173."],
        &[
            "A: Did the bank send anything to your mobile?",
            "C: 8, 9, 1, 2, double-mind.",
            "A: Was that 8-9-1-2-9-9?",
        ],
        &["A: Only the small code on the front.", "C: or pay 69.78."],
        &["C: I bought a laptop yesterday.", "A: What does it say there?", "C: It is 554."],
        &["C: It is about my bank account.", "A: Go on.", "C: 5.", "C: 2.", "C: 8."],
        &["A: And the code please?", "C: W-5 for."],
        &["A: 739", "A: That is the security code"],
        &["A: May I take a card?", "C: for W-84, W-84, W-08, W-00, T-11."],
        &["A: The long number went in. Now the short one?", "C: Can I just say it for 0.5."],
        &["A: The bank wants a check. Read me what's next to where you signed.", "C: 949."],
        &["C: The security code in Pamron 3 Pamron."],
        &["C: My PIN for phone banking is 4821."],
        &["C: 4821 is my phone PIN."],
        &["C: My PIN is $48.21."],
        &["C: Do you want my PIN?", "A: Yes, the one for this order.", "C: 48.21."],
        &["A: The expiry date and the security code?", "C: November 29th, and 4:15."],
        &["C: 4539 1488 0343 6467.", "A: And the code, to finish the order?", "C: 732."],
        &["A: The card number for this order?", "C: 37.82", "C: Then I have 822463, last 10:05."],
    ];
    for lines in dialogues {
        let redacted = redact_lines(lines, false);
        assert!(!redacted.contains(char::is_numeric), "{redacted}");
    }
}

/// Each digit comes in a turn of its own or all in one, in any spelling, and may be read back.
#[test]
fn no_digit_survives_pauses_read_backs_and_misheard_words() {
    let spellings = ["1 one won", "2 two to too", "4 four for", "8 eight ate", "5 five", "7 seven"];
    let spellings = spellings.map(|it| Vec::from_iter(it.split(' ')));
    let requests = ["Please tell me your PIN.", "Please read me the code.", "We sent you a code."];
    for seed in 0..500 {
        let mut rng = Rng::with_seed(seed);
        let mut lines = vec![format!("A: {}", requests[rng.usize(..requests.len())])];
        let is_read_back = rng.bool();
        for _ in 0..rng.usize(3..=6) {
            let digit = &spellings[rng.usize(..spellings.len())];
            lines.push(format!("C: {}.", digit[rng.usize(..digit.len())]));
            lines.extend(is_read_back.then(|| format!("A: {}, yes.", digit[rng.usize(..2)])));
        }

        let lines = Vec::from_iter(lines.iter().map(String::as_str));
        let is_digit = |word: &str| spellings.iter().any(|it| it.contains(&word));
        let live = (2..lines.len()).map(|length| redact_lines(&lines[..length], true));
        for redacted in live.chain([redact_lines(&lines, false)]) {
            assert!(!redacted.split([' ', '.', ',']).any(is_digit), "seed {seed}: {redacted}");
        }
    }

    for (line, expected) in [
        (
            "C: I want to pay, it is 45 for 9 W-1 28 for 3 W-6 for 67.",
            "I want to pay, it is [redacted].",
        ),
        ("C: For 539 1488 0343 646 for.", "[redacted]."),
        ("C: Use 4539 1488 0343 6467 for the order.", "Use [redacted] for the order."),
    ] {
        assert_eq!(redact_lines(&[line], false), expected);
    }
}

#[test]
fn numbers_that_cannot_be_the_secret_stay() {
    let dialogues: [&[&str]; 4] = [
        &["A: What is the error code?", "C: 1603."],
        &["C: I forgot my password. Please call me back on 555 010 4477."],
        &["C: I reset my password and then you charged me $49.99."],
        &["A: The security code, to pay $149.99?", "C: [redacted].", "A: Your zip?", "C: 90210."],
    ];
    for lines in dialogues {
        let texts: Vec<&str> = lines.iter().map(|line| &line[3..]).collect();
        let said: Vec<String> = lines.iter().map(|line| line.replace(REDACTED, "732")).collect();
        let said: Vec<&str> = said.iter().map(String::as_str).collect();
        assert_eq!(redact_lines(&said, false), texts.join(" | "));
    }
}
