//! Decides which numbers of a dialogue are redacted. Distances are counted in words of both sides,
//! because a customer may take any time to find a card.

use std::collections::HashSet;

use super::{
    KeptNumbers, Token,
    numbers::{CARD_DIGITS_MIN, Kind, Number, is_filler, is_year, stands_alone},
    secret_window::{SECRET_DIGITS_MIN, SecretWindow},
    topics::{Cue, TOPIC_WORDS, Topic},
    unexplained,
};

/// A number with this many digits can identify a person.
const LONG_DIGITS_MIN: usize = 7;
/// The most words between two groups of a card number, after it was announced and otherwise.
const ANNOUNCED_GAP_WORDS: usize = 35;
const GAP_WORDS: usize = 14;
/// The most words between a number and a cue that follows it, as in "737 is the security code".
const LATE_CUE_WORDS: usize = 4;

/// A dialogue and the decisions about its numbers.
struct Decisions<'a> {
    tokens: &'a [Token<'a>],
    numbers: &'a [Number],
    cues: &'a [Cue],
    /// For each number, true if it is part of a card number or a secret.
    is_card_data: Vec<bool>,
    /// For each number, true if it is redacted for another reason.
    is_private: Vec<bool>,
}

/// Returns for each number whether it must be redacted.
pub(super) fn sensitive_numbers(
    tokens: &[Token<'_>],
    numbers: &[Number],
    cues: &[Cue],
    kept: KeptNumbers,
) -> Vec<bool> {
    let Decisions { is_card_data, is_private, .. } = decide(tokens, numbers, cues, kept);
    is_card_data
        .into_iter()
        .zip(is_private)
        .map(|(is_card, is_private)| is_card || is_private)
        .collect()
}

/// Returns true if one of the numbers is part of a card number, or a secret such as a PIN.
pub(super) fn has_card_data(tokens: &[Token<'_>], numbers: &[Number], cues: &[Cue]) -> bool {
    decide(tokens, numbers, cues, KeptNumbers::default()).is_card_data.contains(&true)
}

fn decide<'a>(
    tokens: &'a [Token<'a>],
    numbers: &'a [Number],
    cues: &'a [Cue],
    kept: KeptNumbers,
) -> Decisions<'a> {
    let none = vec![false; numbers.len()];
    let mut decisions =
        Decisions { tokens, numbers, cues, is_card_data: none.clone(), is_private: none };
    let runs = decisions.runs();
    decisions.mark_long_numbers(&runs, kept);
    decisions.mark_card_numbers(&runs);
    decisions.mark_secrets(&runs);
    decisions.mark_repetitions();
    unexplained::mark(tokens, numbers, &runs, cues, &mut decisions.is_private);
    decisions.mark_undecided(&runs);
    decisions
}

/// Digits that one side said with nothing but pauses, fillers and the other side in between.
pub(super) struct Run {
    /// The indexes of its numbers.
    pub(super) numbers: Vec<usize>,
    is_agent: bool,
    pub(super) digits: String,
    /// Its first token, and the token after its last.
    start: usize,
    end: usize,
}

impl Run {
    /// Counts the digits, or half of them if the same number was said twice.
    fn length_without_repetition(&self) -> usize {
        let (first, second) = self.digits.as_bytes().split_at(self.digits.len() / 2);
        if first == second { first.len() } else { self.digits.len() }
    }
}

impl Decisions<'_> {
    /// Returns the runs in the order of their first digits.
    fn runs(&self) -> Vec<Run> {
        let mut runs: Vec<Run> = Vec::new();
        let mut open_runs: [Option<usize>; 2] = [None; 2];
        for (index, number) in self.numbers.iter().enumerate() {
            let (start, end) = (number.tokens.start, number.tokens.end);
            let is_agent = self.tokens[start].source.is_agent;
            let digits = match number.kind {
                Kind::Digits => number.digits.clone(),
                Kind::Formatted if !is_agent && self.topic_at(start) == Some(Topic::CardNumber) => {
                    number.digits.clone()
                }
                // Nothing is known about the number, so it is taken for a card's.
                Kind::Redacted => "x".repeat(CARD_DIGITS_MIN),
                Kind::Amount | Kind::Formatted | Kind::Decimal | Kind::Date => continue,
            };
            let open_run = &mut open_runs[usize::from(is_agent)];

            let continues = |run: &&mut Run| {
                let mut between = self.tokens[run.end..start].iter();
                between.all(|token| token.source.is_agent != is_agent || is_filler(token))
                    && self.cues_within(run.end, start).iter().all(|cue| is_about_cards(cue.topic))
            };
            if let Some(run) = open_run.map(|open| &mut runs[open]).filter(continues) {
                run.numbers.push(index);
                run.digits += &digits;
                run.end = end;
            } else {
                *open_run = Some(runs.len());
                runs.push(Run { numbers: vec![index], is_agent, digits, start, end });
            }
        }
        runs
    }

    /// Marks each run of seven or more digits, unless the tenant keeps numbers of its kind.
    fn mark_long_numbers(&mut self, runs: &[Run], kept: KeptNumbers) {
        for run in runs {
            // People repeat a number to be sure.
            let digits: Vec<char> = run.digits.chars().collect();
            let (first, second) = digits.split_at(digits.len() / 2);
            let is_repeated = first == second && first.len() >= 9;
            let length = if is_repeated { first.len() } else { digits.len() };

            let is_kept = length < CARD_DIGITS_MIN
                && match self.topic_at(run.start) {
                    Some(Topic::Phone) => kept.phone,
                    Some(Topic::Order | Topic::Personal | Topic::Card)
                        if self.is_written_as_phone_number(run) =>
                    {
                        kept.phone
                    }
                    Some(Topic::Order) => kept.order,
                    None => kept.phone && self.looks_like_phone_number(run, length),
                    Some(_) => false,
                };
            if length >= LONG_DIGITS_MIN && !is_kept && !self.is_list_of_years(run) {
                let marks = if length >= CARD_DIGITS_MIN {
                    &mut self.is_card_data
                } else {
                    &mut self.is_private
                };
                run.numbers.iter().for_each(|index| marks[*index] = true);
            }
        }
    }

    fn is_list_of_years(&self, run: &Run) -> bool {
        run.numbers.iter().all(|index| {
            let tokens = &self.tokens[self.numbers[*index].tokens.clone()];
            tokens.iter().all(|token| is_filler(token) || is_year(&token.text))
        })
    }

    /// Returns true for a number with a plus sign, or in the North American groups of 3, 3 and 4.
    fn is_written_as_phone_number(&self, run: &Run) -> bool {
        let lengths = self.tokens[run.start..run.end].iter().map(|token| token.text.len());
        self.tokens[run.start].before().ends_with('+')
            || (run.digits.len() == 10 && lengths.eq([3, 3, 4]))
    }

    /// Returns true for a number with a trunk prefix or a plus sign, or of the North American length.
    fn looks_like_phone_number(&self, run: &Run, length: usize) -> bool {
        let has_prefix =
            run.digits.starts_with('0') || self.tokens[run.start].before().ends_with('+');
        length == 10 || (has_prefix && length > 10)
    }

    /// Marks the card numbers whose groups are separated by other words, or shared between the sides.
    fn mark_card_numbers(&mut self, runs: &[Run]) {
        let mut rest = runs;
        while let Some(first) = rest.first() {
            let topic = self.topic_at(first.start);
            let is_announced = topic == Some(Topic::CardNumber);
            let is_group = |run: &Run| {
                is_announced
                    || (run.digits.len() >= SECRET_DIGITS_MIN
                        && !self.is_written_as_phone_number(run))
            };
            if !is_group(first) {
                rest = &rest[1..];
                continue;
            }

            // Collect the groups until the gap is too wide or the topic changes.
            let mut digits_by_side = [0; 2];
            let (mut length, mut end) = (0, first.start);
            for run in rest {
                let is_complete = digits_by_side.iter().any(|digits| *digits > CARD_DIGITS_MIN);
                let gap_max =
                    if is_announced && !is_complete { ANNOUNCED_GAP_WORDS } else { GAP_WORDS };
                let cues = self.cues_within(end, run.start);
                if run.start > end + gap_max || !cues.iter().all(|cue| is_about_cards(cue.topic)) {
                    break;
                }
                length += 1;
                if is_group(run) {
                    let is_repeated =
                        run.digits.len() > 8 && run.digits == first.digits && length > 1;
                    digits_by_side[usize::from(run.is_agent)] +=
                        if is_repeated { 0 } else { run.digits.len() };
                    end = end.max(run.end);
                }
            }
            let groups: Vec<&Run> = rest[..length].iter().filter(|run| is_group(run)).collect();
            rest = &rest[length..];

            let digits = digits_by_side[0].max(digits_by_side[1]);
            let is_only_years =
                !is_announced && groups.iter().all(|run| self.is_list_of_years(run));
            if !is_only_years && is_card_number(&groups, digits, topic) {
                let indexes = groups.iter().flat_map(|run| &run.numbers);
                indexes.for_each(|index| self.is_card_data[*index] = true);
            }
        }
    }

    /// Marks the short numbers that follow a cue for a secret or an expiry date, or other card data.
    fn mark_secrets(&mut self, runs: &[Run]) {
        let mut run_lengths = vec![0; self.numbers.len()];
        for run in runs {
            let length = run.length_without_repetition();
            run.numbers.iter().for_each(|index| run_lengths[*index] = length);
        }

        let mut cues = self.cues.iter().peekable();
        let mut window = SecretWindow::new(self.tokens);
        for (index, number) in self.numbers.iter().enumerate() {
            let (start, end) = (number.tokens.start, number.tokens.end);
            while let Some(cue) = cues.next_if(|cue| cue.tokens.start < start) {
                window.hear(cue);
            }

            let is_late_cue = |cue: &&Cue| {
                let is_agent = self.tokens[start].source.is_agent;
                matches!(cue.topic, Topic::Secret | Topic::Expiry)
                    && self.tokens[end..=cue.tokens.start]
                        .iter()
                        .all(|it| it.source.is_agent == is_agent)
            };
            let late_cue = self.cues_within(end, end + LATE_CUE_WORDS + 1).iter().find(is_late_cue);
            if let Some(cue) = late_cue.filter(|_| number.digits.len() >= SECRET_DIGITS_MIN) {
                window.hear(cue);
            }

            if self.is_card_data[index] {
                window.follow_card_data(number);
            } else {
                for secret in window.add(index, number, run_lengths[index]) {
                    self.is_card_data[secret] = true;
                }
            }
        }
    }

    /// Marks each number that repeats a part of the card data, wherever and however it is written.
    fn mark_repetitions(&mut self) {
        let mut wholes = HashSet::new();
        let mut parts = HashSet::new();
        let card_data =
            self.numbers.iter().zip(&self.is_card_data).filter(|(_, is_marked)| **is_marked);
        for (number, _) in card_data.filter(|(number, _)| number.kind != Kind::Date) {
            let digits = number.digits.as_bytes();
            wholes.insert(digits);
            parts.extend(digits.windows(4));
        }

        for (number, is_private) in self.numbers.iter().zip(&mut self.is_private) {
            let digits = number.digits.as_bytes();
            *is_private |= digits.len() >= SECRET_DIGITS_MIN
                && number.kind != Kind::Date
                && (wholes.contains(digits)
                    || number.kind == Kind::Digits && parts.contains(digits));
        }
    }

    /// Marks what could become card data when the speech around it is known.
    fn mark_undecided(&mut self, runs: &[Run]) {
        let long_enough = runs.iter().filter(|run| run.digits.len() >= SECRET_DIGITS_MIN);
        let others = (0..self.numbers.len()).filter(|index| {
            let number = &self.numbers[*index];
            let is_agent = self.tokens[number.tokens.start].source.is_agent;
            match number.kind {
                Kind::Date | Kind::Formatted => true,
                Kind::Amount => !is_agent && number.digits.len() >= SECRET_DIGITS_MIN,
                // A customer may pause after each digit.
                Kind::Digits if !is_agent && self.ends_utterance(number) => true,
                // An agent may read each digit back.
                Kind::Digits if stands_alone(self.tokens, number) => true,
                // These may be the first digits of a code that ends like an ordinal: "48 21st".
                Kind::Digits => self.numbers.get(index + 1).is_some_and(|next| {
                    next.kind == Kind::Formatted && next.tokens.start == number.tokens.end
                }),
                Kind::Decimal | Kind::Redacted => false,
            }
        });
        let others: Vec<usize> = others.collect();
        for index in long_enough.flat_map(|run| run.numbers.iter().copied()).chain(others) {
            self.is_private[index] |=
                self.tokens[self.numbers[index].tokens.start].source.lacks_context;
        }
    }

    fn ends_utterance(&self, number: &Number) -> bool {
        let utterance = self.tokens[number.tokens.start].utterance;
        self.tokens.get(number.tokens.end).is_none_or(|next| next.utterance != utterance)
    }

    /// Returns the cues that begin in a range of tokens.
    fn cues_within(&self, start: usize, end: usize) -> &[Cue] {
        let position = |token: usize| self.cues.partition_point(|cue| cue.tokens.start < token);
        self.cues.get(position(start)..position(end)).unwrap_or_default()
    }

    /// Returns the latest topic before a token. The topic of a card's number outlasts a mention of
    /// the card, and whatever else an agent mentions while asking for that number.
    fn topic_at(&self, token: usize) -> Option<Topic> {
        let cues = self.cues_within(token.saturating_sub(TOPIC_WORDS), token);
        let latest = cues.last()?.topic;
        let Some(position) = cues.iter().rposition(|cue| cue.topic == Topic::CardNumber) else {
            return Some(latest);
        };

        let request = &self.tokens[cues[position].tokens.start];
        let is_aside = |cue: &Cue| {
            let is_in_request = self.tokens[cue.tokens.start].utterance == request.utterance;
            is_about_cards(cue.topic) || (request.source.is_agent && is_in_request)
        };
        Some(if cues[position..].iter().all(is_aside) { Topic::CardNumber } else { latest })
    }
}

fn is_about_cards(topic: Topic) -> bool {
    matches!(topic, Topic::Card | Topic::CardNumber)
}

/// Returns true if nearby groups are a card number. `digits` counts those of the side that said more.
fn is_card_number(groups: &[&Run], digits: usize, topic: Option<Topic>) -> bool {
    let groups_of_four = groups.iter().filter(|run| matches!(run.digits.len(), 4 | 8 | 12));
    let is_in_fours =
        groups_of_four.map(|run| run.digits.len()).sum::<usize>() >= 12 && digits >= 12;
    match topic {
        // The last four digits alone may be stored.
        Some(Topic::CardNumber) => digits > 4,
        Some(Topic::Card) => digits >= 8,
        None | Some(Topic::Secret | Topic::Expiry) => digits >= CARD_DIGITS_MIN || is_in_fours,
        Some(Topic::Phone | Topic::Order | Topic::Personal) => {
            is_in_fours && (groups.len() > 2 || digits >= 16)
        }
    }
}
