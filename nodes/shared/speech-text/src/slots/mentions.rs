//! Picks the value that a caller meant from all the values that the caller mentioned.

use super::{
    SlotValue,
    token::{
        Parsed,
        Token::{self, *},
        skip,
    },
};

/// The phrases of one slot type, and their meaning.
pub(super) trait Grammar {
    /// What is known about a value, such as its month and its weekday.
    type Fields: Copy + Default;

    /// Reads the phrase at the start of `tokens`. A phrase has at least one token.
    fn phrase<'a>(&self, tokens: &'a [Token]) -> Parsed<'a, Phrase<Self::Fields>>;

    /// Combines two phrases about one value. It returns `None` if both have the same field.
    fn merge(first: Self::Fields, second: Self::Fields) -> Option<Self::Fields>;

    /// Adds what the caller did not repeat, such as the month in "March 3rd, no, the 4th".
    fn complete(fields: Self::Fields, neighbour: Self::Fields) -> Self::Fields;

    /// Returns the fields of a stored value that a correction may keep.
    fn offered_fields(&self, value: &str) -> Option<Self::Fields>;

    /// Returns the values that `fields` can mean, the most likely one first.
    fn readings(&self, fields: Self::Fields) -> Vec<String>;
}

/// What a phrase says about the slot.
pub(super) enum Phrase<F> {
    Explicit(F),
    /// A number without a word that shows what it is. It counts if the answer has nothing better.
    Bare(F),
    /// A value that is not exact or not possible.
    Unusable,
    /// A value of another type, such as the time in an answer about a date.
    Unrelated,
}

/// The phrases about one value.
#[derive(Clone, Copy)]
struct Mention<F> {
    fields: F,
    link: Link,
    is_bare: bool,
    is_negated: bool,
    is_unusable: bool,
}

/// How a mention relates to the one before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Link {
    Plain,
    Alternative,
    Replacement,
}

/// Returns the value that the caller meant. Of several values, that is the last one, or the first
/// one if "or" joins them. The next best value is the second reading.
pub(super) fn choose<G: Grammar>(
    grammar: &G,
    tokens: &[Token],
    offered: &str,
) -> Option<SlotValue> {
    let mut mentions = join_clauses::<G>(scan(grammar, tokens));
    if let Some(offered) = grammar.offered_fields(offered) {
        mentions.iter_mut().for_each(|it| it.fields = G::complete(it.fields, offered));
    }
    mentions.retain(|mention| !mention.is_negated);
    let replaced = mentions.iter().rposition(|mention| mention.link == Link::Replacement);
    mentions.drain(..replaced.unwrap_or(0));

    if !mentions.iter().skip(1).any(|mention| mention.link == Link::Alternative) {
        if mentions.iter().any(|mention| !mention.is_bare) {
            mentions.retain(|mention| !mention.is_bare);
        }
        mentions.reverse();
    }
    let usable = mentions.iter().filter(|mention| !mention.is_unusable);
    let mut readings = usable.map(|it| grammar.readings(it.fields)).filter(|it| !it.is_empty());
    let mut best = readings.next()?.into_iter();
    let value = best.next()?;
    let mut others = readings.filter_map(|other| other.into_iter().next()).chain(best);
    Some(SlotValue { alternative: others.find(|other| *other != value), value })
}

/// Finds the mentions in each clause. A negation applies to the next value in its clause, or else
/// to the values before it, as in "Monday does not work".
fn scan<G: Grammar>(grammar: &G, tokens: &[Token]) -> Vec<Mention<G::Fields>> {
    let mut mentions: Vec<Mention<G::Fields>> = Vec::new();
    let (mut link, mut has_negation, mut is_withdrawn) = (Link::Plain, false, false);
    // The index of the clause's first mention, and whether the last mention can still grow.
    let (mut clause_start, mut is_open) = (0, false);
    // The number of tokens before the end of the last phrase, and before the end of any phrase.
    let (mut mention_end, mut phrase_end) = (None, 0);
    let mut position = 0;
    let mut has_unused_number = false;

    while let rest @ [token, ..] = &tokens[position..] {
        let Some((phrase, tail)) = grammar.phrase(rest) else {
            if matches!(token, Pause | No | Correction) {
                // "Monday? I cannot." has its negation in a clause of its own.
                let is_final = tokens[..position].ends_with(&[Not]);
                let start = clause_start.min(mentions.len().saturating_sub(is_final.into()));
                mentions[start..].iter_mut().for_each(|it| it.is_negated |= has_negation);
                (clause_start, has_negation) = (mentions.len(), false);
            }
            is_open &= !matches!(token, Pause | No | Correction | Not | Or);
            is_withdrawn = *token == No || (is_withdrawn && matches!(token, Pause | Correction));
            match token {
                Not => has_negation = true,
                No | Correction => link = Link::Replacement,
                Or => link = link.max(Link::Alternative),
                _ => {}
            }
            position += 1;
            continue;
        };

        let preceding = &tokens[phrase_end..position];
        let is_adjacent = mention_end == Some(phrase_end);
        let is_negated = std::mem::take(&mut has_negation);
        position = tokens.len() - tail.len();
        (phrase_end, is_withdrawn) = (position, false);
        let (fields, is_bare, mut is_unusable) = match phrase {
            Phrase::Explicit(fields) => (fields, false, false),
            Phrase::Bare(fields) => (fields, true, false),
            Phrase::Unusable => (G::Fields::default(), false, true),
            Phrase::Unrelated => {
                has_unused_number = matches!(&rest[..rest.len() - tail.len()], [Number(_)]);
                continue;
            }
        };
        mention_end = Some(position);

        // A limit such as "after three" and a range such as "two to four" name no single value.
        is_unusable |= matches!(preceding, [.., Before | After | Vague | Minus]);
        is_unusable |= tail.starts_with(&[OrMore]);
        // The unknown word in "14 x 20" may join the numbers, so the second is no value by itself.
        let follows_number = std::mem::take(&mut has_unused_number) && preceding == [Other];
        is_unusable |= is_bare && follows_number;
        let mut mention = Mention { fields, link, is_bare, is_negated, is_unusable };
        if let Some(last) = mentions.last_mut() {
            let is_range = matches!(skip(preceding, Pause), [To | Separator('-')])
                || (last.is_unusable && preceding == [And]);
            if is_adjacent && is_range {
                (last.is_unusable, mention.is_unusable) = (true, true);
            }
            mention.is_negated |=
                last.is_negated && link == Link::Alternative && is_adjacent && preceding == [Or];
        }
        if !(is_open && mentions.last_mut().is_some_and(|last| absorb::<G>(last, mention))) {
            // A number directly after a value belongs to it in a way that no phrase explains.
            if let Some(last) = mentions.last_mut()
                && is_bare
                && is_adjacent
                && preceding.is_empty()
            {
                (last.is_unusable, mention.is_unusable) = (true, true);
            }
            mentions.push(mention);
        }
        (link, is_open) = (Link::Plain, true);
    }
    if is_withdrawn { Vec::new() } else { mentions }
}

/// Merges the clauses that describe one value, as in "Tuesday, the third", and completes each
/// other mention from the one before it.
fn join_clauses<G: Grammar>(mentions: Vec<Mention<G::Fields>>) -> Vec<Mention<G::Fields>> {
    let mut joined: Vec<Mention<G::Fields>> = Vec::new();
    for mut mention in mentions {
        if let Some(last) = joined.last_mut() {
            let is_plain = mention.link == Link::Plain && !last.is_negated && !mention.is_negated;
            if is_plain && !last.is_unusable && !mention.is_unusable && absorb::<G>(last, mention) {
                continue;
            }
            // "Not March 3rd, the 4th" keeps the month, but "not next week, Friday" keeps nothing.
            if !last.is_negated || G::merge(last.fields, mention.fields).is_none() {
                mention.fields = G::complete(mention.fields, last.fields);
            }
            if mention.link == Link::Alternative {
                last.fields = G::complete(last.fields, mention.fields);
            }
        }
        joined.push(mention);
    }
    joined
}

/// Adds `next` to `mention`, and returns true, if they can be about one value.
fn absorb<G: Grammar>(mention: &mut Mention<G::Fields>, next: Mention<G::Fields>) -> bool {
    let Some(fields) = G::merge(mention.fields, next.fields) else { return false };
    mention.fields = fields;
    mention.is_bare &= next.is_bare;
    mention.is_unusable |= next.is_unusable;
    true
}

/// Returns the value that one of two fields has, or `None` if both have one.
pub(super) fn either<T>(first: Option<T>, second: Option<T>) -> Option<Option<T>> {
    (first.is_none() || second.is_none()).then(|| first.or(second))
}
