//! The word lists of each language, from the files in `languages`, which the build script finds.
//!
//! A file has a section such as `[stop words]` for each field of [`Vocabulary`], and may omit any.
//! Commas separate the entries, which are in the tokenizer's normal form: lower case, with a space
//! for an apostrophe or a hyphen. An entry of a [`NumberTable`] has the form `2 = to too`.

use std::{collections::HashMap, sync::LazyLock};

use crate::tokenizer::{Word, starts_with};

/// The language code and the contents of each file.
static FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/languages.rs"));

static VOCABULARIES: LazyLock<Vec<Vocabulary>> = LazyLock::new(|| {
    FILES.iter().map(|(_, file)| Vocabulary::take_from(&mut sections(file))).collect()
});

type Sections = HashMap<&'static str, Vec<&'static str>>;

/// The word lists of one language.
pub(crate) struct Vocabulary {
    /// Words that a caller may leave out of a phrase or replace.
    pub(crate) stop_words: Phrases,
    /// The beginnings of words that fit any request, and so suggest no intent by themselves.
    pub(crate) generic_words: Phrases,
    /// Everyday words, which are more likely meant than misrecognised.
    pub(crate) common_words: Phrases,
    /// Words for yes, which count anywhere in an utterance. The first is the usual one.
    pub(crate) yes: Phrases,
    /// The same for no.
    pub(crate) no: Phrases,
    /// Phrases that mean yes only in a clause about nothing else: "right", but not "right now".
    pub(crate) agreement: Phrases,
    /// Words other than stop words that may accompany a yes without changing it.
    pub(crate) courtesies: Phrases,
    /// Phrases that mean no only in a clause about nothing else.
    pub(crate) disagreement: Phrases,
    /// Phrases that lean towards yes, or towards no if they are negated.
    pub(crate) guess: Phrases,
    /// Phrases that make any answer uncertain.
    pub(crate) doubt: Phrases,
    /// "But", which casts doubt on a yes.
    pub(crate) objections: Phrases,
    /// Phrases with which callers take back what they have just said.
    pub(crate) self_corrections: Phrases,
    /// The beginnings of a question in return, such as "Is that correct?".
    pub(crate) questions: Phrases,
    /// Phrases for the person whom the caller wants.
    pub(crate) agent: Phrases,
    /// Phrases for a supervisor. They ask for an agent too, but a menu's intent for them
    /// takes no other such request.
    pub(crate) supervisor: Phrases,
    /// Verbs that ask for that person, even if a topic follows.
    pub(crate) agent_verbs: Phrases,
    /// Phrases that ask for the question again.
    pub(crate) repeat: Phrases,
    /// Phrases that ask for time, or the beginnings of such a clause.
    pub(crate) wait: Phrases,
    /// Words other than stop words that may accompany a command.
    pub(crate) command_fillers: Phrases,
    /// The commands "agent" and "repeat" as the engine should write them.
    pub(crate) command_hints: Phrases,
    /// Words that negate.
    pub(crate) negations: Phrases,
    /// The negations of a verb. If the word for no is one of them, it is an answer only at
    /// the end of a clause.
    pub(crate) verb_negations: Phrases,
    /// The beginnings of words whose negation reports a problem, as in "I did not get my invoice".
    pub(crate) complaints: Phrases,
    /// Words that may stand between a negation and the word that it negates.
    pub(crate) negation_fillers: Phrases,
    /// Words that work like a negation in a complaint, as in "it stopped working".
    pub(crate) stopped: Phrases,
    /// Words that begin a new clause even without a comma.
    pub(crate) conjunctions: Phrases,
    /// Words that tie a clause to the previous one in spite of a comma.
    pub(crate) subordinators: Phrases,
    /// Words after which a negation is about the caller's wish or topic.
    pub(crate) wishes: Phrases,
    /// Words after which a negation denies an earlier request, as in "I never asked to leave".
    pub(crate) earlier_requests: Phrases,
    /// Words that may precede the negation of a refusal, as in "please do not".
    pub(crate) refusal_openings: Phrases,
    /// Words whose negation expresses doubt, and rejects nothing.
    pub(crate) certainty: Phrases,
    /// Phrases that take a request back without a negation.
    pub(crate) reversals: Phrases,
    /// The numbers below 1,000 that are one word.
    pub(crate) numbers: NumberTable,
    /// Words that multiply the previous number by 100.
    pub(crate) hundred: Phrases,
    /// Words that repeat the next digit twice.
    pub(crate) double: Phrases,
    /// Words that repeat the next digit three times.
    pub(crate) triple: Phrases,
    /// Words for thousands and millions.
    pub(crate) large_numbers: Phrases,
    /// Words between the tens and the units, as in the Spanish "treinta y dos".
    pub(crate) number_joiners: Phrases,
    /// Words for 1 that are an article before a noun or a score.
    pub(crate) articles: Phrases,
    /// Words that may accompany a number. Leave out those that sound like a digit.
    pub(crate) number_fillers: Phrases,
    /// Words with which callers correct a number.
    pub(crate) number_corrections: Phrases,
    /// The endings of answers such as "nine out of ten".
    pub(crate) scales: Phrases,
    /// Words that engines write for a digit because they sound the same.
    pub(crate) homophones: NumberTable,
    /// Words that sound similar to a digit on the telephone. The caller must confirm them.
    pub(crate) near_misses: NumberTable,
    /// The beginnings of the words for a position in a list.
    pub(crate) ordinals: NumberTable,
    /// Words that may accompany such a position.
    pub(crate) choice_fillers: Phrases,
    /// Words that stand for their first letter, besides those of the NATO alphabet.
    pub(crate) spelling_alphabet: Phrases,
    /// Phrases between a letter and its example, as in "M as in Mike".
    pub(crate) spelling_examples: Phrases,
    /// Phrases between two spelled words.
    pub(crate) spelling_spaces: Phrases,
}

/// A list of words or phrases.
pub(crate) struct Phrases(Vec<&'static str>);

/// Words, each with the number that it stands for.
pub(crate) struct NumberTable(Vec<(&'static str, u16)>);

impl Vocabulary {
    /// Returns the position of a language's file, for [`Vocabulary::at`].
    pub(crate) fn position(code: &str) -> Option<usize> {
        FILES.iter().position(|(known, _)| *known == code)
    }

    /// Returns the vocabulary at a position, or an empty one for `None`.
    pub(crate) fn at(position: Option<usize>) -> &'static Self {
        static EMPTY: LazyLock<Vocabulary> =
            LazyLock::new(|| Vocabulary::take_from(&mut Sections::new()));
        position.and_then(|position| VOCABULARIES.get(position)).unwrap_or(&EMPTY)
    }

    /// Builds a vocabulary, and removes the sections that it uses.
    fn take_from(sections: &mut Sections) -> Self {
        let mut take = |name| Phrases(sections.remove(name).unwrap_or_default());
        Self {
            stop_words: take("stop words"),
            generic_words: take("generic words"),
            common_words: take("common words"),

            yes: take("yes"),
            no: take("no"),
            agreement: take("agreement"),
            courtesies: take("courtesies"),
            disagreement: take("disagreement"),
            guess: take("guess"),
            doubt: take("doubt"),
            objections: take("objections"),
            self_corrections: take("self corrections"),
            questions: take("questions"),

            agent: take("agent"),
            supervisor: take("supervisor"),
            agent_verbs: take("agent verbs"),
            repeat: take("repeat"),
            wait: take("wait"),
            command_fillers: take("command fillers"),
            command_hints: take("command hints"),

            negations: take("negations"),
            verb_negations: take("verb negations"),
            complaints: take("complaints"),
            negation_fillers: take("negation fillers"),
            stopped: take("stopped"),
            conjunctions: take("conjunctions"),
            subordinators: take("subordinators"),
            wishes: take("wishes"),
            earlier_requests: take("earlier requests"),
            refusal_openings: take("refusal openings"),
            certainty: take("certainty"),
            reversals: take("reversals"),

            numbers: NumberTable::of(&take("numbers")),
            hundred: take("hundred"),
            double: take("double"),
            triple: take("triple"),
            large_numbers: take("large numbers"),
            number_joiners: take("number joiners"),
            articles: take("articles"),
            number_fillers: take("number fillers"),
            number_corrections: take("number corrections"),
            scales: take("scales"),
            homophones: NumberTable::of(&take("homophones")),
            near_misses: NumberTable::of(&take("near misses")),
            ordinals: NumberTable::of(&take("ordinals")),
            choice_fillers: take("choice fillers"),

            spelling_alphabet: take("spelling alphabet"),
            spelling_examples: take("spelling examples"),
            spelling_spaces: take("spelling spaces"),
        }
    }
}

impl Phrases {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &'static str> {
        self.0.iter().copied()
    }

    pub(crate) fn first(&self) -> Option<&'static str> {
        self.0.first().copied()
    }

    pub(crate) fn contains(&self, word: &str) -> bool {
        self.0.contains(&word)
    }

    /// Returns true if an entry is the beginning of `word`.
    pub(crate) fn contains_prefix_of(&self, word: &str) -> bool {
        self.iter().any(|entry| word.starts_with(entry))
    }

    /// Returns the number of words of the longest entry with which `words` begins.
    pub(crate) fn match_length(&self, words: &[Word]) -> Option<usize> {
        self.iter().filter(|entry| starts_with(words, entry)).map(|it| it.split(' ').count()).max()
    }
}

impl NumberTable {
    fn of(entries: &Phrases) -> Self {
        let rows = entries.iter().filter_map(|entry| {
            let (number, words) = entry.split_once(" = ")?;
            let number = number.parse().ok()?;
            Some(words.split(' ').map(move |word| (word, number)))
        });
        Self(rows.flatten().collect())
    }

    pub(crate) fn get(&self, word: &str) -> Option<u16> {
        self.0.iter().find(|(entry, _)| *entry == word).map(|(_, number)| *number)
    }

    /// Returns the number of the first entry that is the beginning of `word`.
    pub(crate) fn get_by_prefix(&self, word: &str) -> Option<u16> {
        self.0.iter().find(|(entry, _)| word.starts_with(entry)).map(|(_, number)| *number)
    }
}

fn sections(file: &'static str) -> Sections {
    let mut sections = Sections::new();
    let mut current = "";
    for line in file.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line.strip_prefix('[').and_then(|line| line.strip_suffix(']')) {
            Some(name) => current = name,
            None => {
                let entries = line.split(',').map(str::trim).filter(|entry| !entry.is_empty());
                sections.entry(current).or_default().extend(entries);
            }
        }
    }
    sections
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{language::Language, tokenizer::words};

    #[test]
    fn files_have_only_known_sections() {
        for (code, file) in FILES {
            let mut unused = sections(file);
            let vocabulary = Vocabulary::take_from(&mut unused);
            assert!(unused.is_empty(), "{code}: {:?}", unused.keys());
            assert!(vocabulary.yes.first().and(vocabulary.no.first()).is_some(), "{code}");
        }
    }

    #[test]
    fn entries_are_in_normal_form() {
        for (code, file) in FILES {
            let lists = sections(file).into_iter().filter(|(name, _)| *name != "command hints");
            for entry in lists.flat_map(|(_, entries)| entries) {
                let entry = match entry.split_once(" = ") {
                    Some((number, rest)) if number.parse().is_ok_and(|it: u16| it < 1_000) => rest,
                    _ => entry,
                };
                let normal: Vec<String> = words(entry, Language::Other).map(|it| it.text).collect();
                assert_eq!(normal.join(" "), entry, "{code}");
            }
        }
    }
}
