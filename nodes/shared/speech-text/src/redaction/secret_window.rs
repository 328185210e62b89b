//! Follows a dialogue from the mention of a secret to its answer.
//!
//! Another topic does not end the wait, because "your PIN for phone banking" is still a request
//! for a PIN. It only lets the numbers pass that are too long for a secret.

use super::{
    Token,
    numbers::{Kind, Number},
    topics::{Cue, TOPIC_WORDS, Topic},
};

/// The fewest digits of a security code, a PIN or an expiry date.
pub(super) const SECRET_DIGITS_MIN: usize = 3;
/// The most digits of a one-time password.
const SECRET_DIGITS_MAX: usize = 8;
/// The most digits of a card's security code or expiry date.
const CARD_DETAIL_DIGITS_MAX: usize = 4;
/// After card data, a correction or the next detail follows within this many words.
const AFTERTHOUGHT_WORDS: usize = 14;
/// The most words between a cue and the value that it announces, as in "the code, it is 732".
const ANNOUNCEMENT_WORDS: usize = 2;

/// The part of a dialogue in which a secret is expected.
pub(super) struct SecretWindow<'a> {
    tokens: &'a [Token<'a>],
    /// The indexes of the customer's tokens.
    customer_tokens: Vec<usize>,
    open: Option<Expectation>,
}

#[derive(Default)]
struct Expectation {
    /// The last token at which the secret may begin.
    end: usize,
    /// The token after the cue.
    cue_end: usize,
    /// The token after the latest number that was taken.
    number_end: usize,
    /// True if the agent has named the secret, and false if only the customer has.
    is_request: bool,
    takes_dates: bool,
    has_other_topic: bool,
    /// The utterance in which the customer has answered with plain digits or a date.
    answer: Option<usize>,
    /// The digits that have been said in the window.
    digits: usize,
    /// The numbers that are too short to be a secret unless more digits follow.
    pending: Vec<usize>,
}

impl<'a> SecretWindow<'a> {
    pub(super) fn new(tokens: &'a [Token<'a>]) -> Self {
        let customer_tokens = (0..tokens.len()).filter(|index| !tokens[*index].source.is_agent);
        Self { tokens, customer_tokens: customer_tokens.collect(), open: None }
    }

    /// Takes the next cue.
    pub(super) fn hear(&mut self, cue: &Cue) {
        let token = &self.tokens[cue.tokens.start];
        let open = self.take_at(cue.tokens.start);
        self.open = match cue.topic {
            Topic::Secret | Topic::Expiry => Some(self.expect_after(cue, open.as_ref())),
            Topic::Card | Topic::CardNumber => open,
            // "I forgot my PIN" is followed by the agent's question for a date of birth.
            Topic::Personal if token.source.is_agent && is_in_question(token) => {
                open.filter(|it| it.is_request || it.answer.is_some()).map(Expectation::digress)
            }
            Topic::Phone | Topic::Order | Topic::Personal => open.map(Expectation::digress),
        };
    }

    /// Takes a part of a card number, which the card's other details may follow unannounced.
    pub(super) fn follow_card_data(&mut self, number: &Number) {
        let answer = Some(self.tokens[number.tokens.start].utterance);
        let open = self.take_at(number.tokens.start);
        let open = open.unwrap_or(Expectation { answer, ..Expectation::default() });

        let end = open.end.max(number.tokens.end + AFTERTHOUGHT_WORDS);
        self.open = Some(Expectation { end, takes_dates: true, has_other_topic: false, ..open });
    }

    /// Takes any other number, and returns the indexes of the numbers that are now known to be
    /// secret. `run_length` counts the digits that were said together with it.
    pub(super) fn add(&mut self, index: usize, number: &Number, run_length: usize) -> Vec<usize> {
        let token = &self.tokens[number.tokens.start];
        self.open = self.take_at(number.tokens.start);
        let Some(open) = self.open.as_mut().filter(|it| it.takes(number, token, run_length)) else {
            return Vec::new();
        };

        open.pending.push(index);
        open.number_end = number.tokens.end;
        open.digits +=
            if number.kind == Kind::Date { SECRET_DIGITS_MIN } else { number.digits.len() };
        if open.digits < SECRET_DIGITS_MIN {
            // An engine can turn digits into words, as in "to 41" or "the code is salmon 3 family".
            let is_announced = open.is_announced(number);
            let is_read_back = open.pending.len() > 1;
            let is_most = (open.digits + 1 == SECRET_DIGITS_MIN || is_announced)
                && number.kind == Kind::Digits
                && (!token.source.is_agent || is_read_back)
                && !open.has_other_topic;
            return if is_most { open.pending.clone() } else { Vec::new() };
        }

        // A number that may be something else is redacted, but the wait for the answer continues.
        let is_answer = !token.source.is_agent
            && !open.has_other_topic
            && (number.kind == Kind::Digits || number.kind == Kind::Date && open.takes_dates);
        let end = number.tokens.end + AFTERTHOUGHT_WORDS;
        if is_answer {
            open.answer.get_or_insert(token.utterance);
            open.end = end;
        } else {
            open.end = open.end.max(end);
        }
        std::mem::take(&mut open.pending)
    }

    /// Removes the expectation, and returns it if it reaches this token.
    fn take_at(&mut self, token: usize) -> Option<Expectation> {
        self.open.take().filter(|open| token <= open.end)
    }

    fn expect_after(&self, cue: &Cue, earlier: Option<&Expectation>) -> Expectation {
        // However long the agent goes on, the words are counted from the start of the reply.
        let is_agent = self.tokens[cue.tokens.start].source.is_agent;
        let reply = self.customer_tokens.partition_point(|index| *index < cue.tokens.end);
        let reply = self.customer_tokens.get(reply).filter(|_| is_agent);

        Expectation {
            end: reply.unwrap_or(&cue.tokens.end) + TOPIC_WORDS,
            cue_end: cue.tokens.end,
            is_request: is_agent || earlier.is_some_and(|it| it.is_request && it.answer.is_none()),
            takes_dates: cue.topic == Topic::Expiry || earlier.is_some_and(|it| it.takes_dates),
            ..Expectation::default()
        }
    }
}

impl Expectation {
    /// Notes another topic. After the answer, its short numbers are no corrections of the secret.
    fn digress(self) -> Self {
        match self.answer {
            Some(_) => Self { has_other_topic: true, digits: 0, pending: Vec::new(), ..self },
            None => Self { has_other_topic: true, ..self },
        }
    }

    fn is_announced(&self, number: &Number) -> bool {
        (self.cue_end..=self.cue_end + ANNOUNCEMENT_WORDS).contains(&number.tokens.start)
    }

    /// Returns true if a number, which begins with `token`, can be the secret or a part of it.
    fn takes(&self, number: &Number, token: &Token<'_>, run_length: usize) -> bool {
        let is_awaited = self.answer.is_none_or(|it| self.is_request && it == token.utterance);
        let digits_max = if is_awaited { SECRET_DIGITS_MAX } else { CARD_DETAIL_DIGITS_MAX };
        if self.has_other_topic && run_length > digits_max {
            return false;
        }

        let is_customer = !token.source.is_agent;
        let is_in_answer = is_customer
            && is_awaited
            && (self.is_request || self.is_announced(number))
            && number.digits.len() >= SECRET_DIGITS_MIN;
        match number.kind {
            Kind::Digits => true,
            Kind::Formatted | Kind::Decimal => {
                is_customer || is_awaited || number.tokens.start == self.number_end
            }
            Kind::Date => is_in_answer || self.takes_dates && (is_awaited || !self.has_other_topic),
            Kind::Amount => is_in_answer,
            Kind::Redacted => false,
        }
    }
}

fn is_in_question(token: &Token<'_>) -> bool {
    token.after().matches(['.', '?', '!']).next() == Some("?")
}
