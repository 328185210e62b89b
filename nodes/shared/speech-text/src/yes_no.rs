//! The built-in vocabulary of the intents `yes` and `no`.

use crate::{
    language::Language,
    negation::is_negation,
    tokenizer::{Boundary, Word, starts_with},
};

/// The expressions with which callers take back what they have just said.
const SELF_CORRECTIONS: &str = "no wait|no sorry|no actually|wait no|nein warten sie|nein doch|\
    нет стоп|нет подождите|вернее|non pardon|non attendez";
/// The beginnings of a question in return, such as "Is that correct?".
const QUESTIONS: &str = "is that|is this|is it|was that|are you|ist das|stimmt das|est ce|разве";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Yes,
    No,
}

/// The expressions of one language. A vertical bar separates them.
struct Vocabulary {
    /// These count anywhere in an utterance.
    yes: &'static str,
    no: &'static str,
    /// These count only in a clause about nothing else: "right", but not "right now".
    agreement: &'static str,
    disagreement: &'static str,
    /// These lean towards yes, or towards no if they are negated.
    guess: &'static str,
    /// These express doubt, and make any answer uncertain.
    doubt: &'static str,
}

const ENGLISH: Vocabulary = Vocabulary {
    yes: "yes|yeah|yep|yup|yea|aye|affirmative",
    no: "no|nope|nah|negative",
    agreement: "correct|right|all right|alright|sure|ok|okay|exactly|absolutely|definitely|\
        certainly|of course|indeed|true|fine|go ahead|sounds good|i do|i did|i am|it is|please do|\
        uh huh|mm hmm|mm hm|mhm|mhmm|mmhmm|um hmm|no problem|why not|i think so|i believe so|\
        i have|perfect|great|good|you got it|that is it|that is me|sure thing|\
        spot on|afraid so|bingo",
    disagreement: "wrong|incorrect|false|never|not|not at all|no way|rather not|not now|\
        something else|not yet|not think so|not believe so|not quite|not anymore|uh uh|nuh uh|\
        afraid not|unfortunately not",
    guess: "probably|guess|suppose|think|kind of|sort of",
    doubt: "maybe|perhaps|not sure|not know|no idea|not understand|not hear|wait|hold on|pardon",
};

const GERMAN: Vocabulary = Vocabulary {
    yes: "ja|jawohl|jo|jep|jup",
    no: "nein|nee|ne|nö",
    agreement: "richtig|genau|stimmt|korrekt|klar|sicher|natürlich|gerne|gern|ok|okay|gut|\
        in ordnung|einverstanden|selbstverständlich|auf jeden fall|kein problem|warum nicht|\
        mhm|doch|passt|perfekt|denke schon|glaube schon",
    disagreement: "falsch|nicht|niemals|keinesfalls|auf keinen fall|lieber nicht|etwas anderes|\
        noch nicht|glaube nicht|denke nicht|nicht ganz|leider nicht",
    guess: "wahrscheinlich|vermutlich|eher|denke|glaube",
    doubt: "vielleicht|jein|na ja|naja|weiss nicht|weiss ich nicht|weiss es nicht|nicht sicher|\
        keine ahnung|nicht verstanden|moment|wie bitte",
};

const RUSSIAN: Vocabulary = Vocabulary {
    yes: "да|ага|угу",
    no: "нет|неа|да нет",
    agreement: "верно|все верно|правильно|все правильно|конечно|точно|так точно|именно|так|хорошо|\
        ладно|давай|давайте|согласен|согласна|подтверждаю|разумеется|ок|окей|нет проблем",
    disagreement: "не|неверно|неправильно|никогда|не то|ни в коем случае|другое|\
        не совсем|еще нет|пока нет",
    guess: "наверное|вроде|кажется|думаю|пожалуй|скорее всего",
    doubt: "может быть|возможно|не знаю|не уверен|не уверена|не понял|не поняла|подождите",
};

const FRENCH: Vocabulary = Vocabulary {
    yes: "oui|ouais|affirmatif",
    no: "non|nan|négatif",
    agreement: "d accord|ok|okay|exact|exactement|correct|c est ça|c est bien ça|c est cela|bon|\
        tout à fait|bien sûr|absolument|voilà|parfait|volontiers|pas de problème|pourquoi pas",
    disagreement: "faux|incorrect|pas|pas du tout|jamais|pas encore|autre chose|pense pas|crois pas",
    guess: "probablement|sans doute|pense|crois",
    doubt: "peut être|sais pas|pas sûr|pas sûre|aucune idée|pas compris|attendez|pardon",
};

impl Answer {
    /// Returns the name of the answer's intent.
    pub(crate) fn intent(self) -> &'static str {
        if self == Self::Yes { "yes" } else { "no" }
    }

    pub(crate) fn from_intent(name: &str) -> Option<Self> {
        match name {
            "yes" => Some(Self::Yes),
            "no" => Some(Self::No),
            _ => None,
        }
    }

    /// Returns the usual word for the answer.
    pub(crate) fn word(self, language: Language) -> Option<&'static str> {
        let vocabulary = vocabulary(language)?;
        (if self == Self::Yes { vocabulary.yes } else { vocabulary.no }).split('|').next()
    }
}

/// The answers in an utterance.
#[derive(Debug, Default)]
pub(crate) struct Answers {
    /// The answers in the order in which they were said.
    pub(crate) found: Vec<Answer>,
    /// True if there is one answer and nothing casts doubt on it.
    pub(crate) is_clear: bool,
    /// True if the caller says that they do not know or did not understand.
    pub(crate) has_doubt: bool,
    /// True if a word such as "wrong" occurs, even in a clause that is no answer.
    pub(crate) has_disagreement: bool,
}

/// Finds the words for yes and no in an utterance.
pub(crate) fn find_answers(words: &[Word], language: Language) -> Answers {
    let Some(vocabulary) = vocabulary(language) else { return Answers::default() };
    let mut answers = Answers::default();
    let mut has_objection = false;
    for clause in words.chunk_by(|_, next| next.boundary == Boundary::Word) {
        if QUESTIONS.split('|').any(|question| starts_with(clause, question)) {
            answers.has_doubt = true;
            continue;
        }
        let kinds: Vec<Kind> =
            classify(clause, vocabulary, language).into_iter().map(|(kind, _)| kind).collect();
        let has = |kind| kinds.contains(&kind);
        answers.has_doubt |= has(Kind::Doubt);
        answers.has_disagreement |= has(Kind::Disagreement);
        has_objection |= has(Kind::Objection);
        let is_bare = !has(Kind::Content) && !has(Kind::Doubt);
        let is_negated = has(Kind::Negation);
        for (index, kind) in kinds.iter().enumerate() {
            let answer = match kind {
                Kind::Plain(answer) => *answer,
                // In "конечно нет", the first word only strengthens the second.
                Kind::Agreement if has(Kind::Plain(Answer::No)) => continue,
                Kind::Agreement if is_bare && !is_negated => Answer::Yes,
                Kind::Disagreement if is_bare && !is_negated => Answer::No,
                Kind::Negation if is_bare && !has(Kind::Disagreement) => Answer::No,
                Kind::Guess if is_bare && kinds.iter().all(|it| it.is_neutral()) => Answer::Yes,
                _ => continue,
            };
            // "No internet" and "das ist ja teuer" are not answers.
            let is_determiner = answer == Answer::No && kinds.get(1) == Some(&Kind::Content);
            answers.is_clear |= !has(Kind::Guess) && (is_bare || (index == 0 && !is_determiner));
            if !answers.found.contains(&answer) {
                answers.found.push(answer);
            }
        }
        // "Yes, I don't want that" contradicts itself, but "no, I don't want that" does not.
        has_objection |= is_negated;
    }
    let is_contradicted = has_objection && answers.found == [Answer::Yes];
    answers.is_clear &= answers.found.len() == 1 && !answers.has_doubt && !is_contradicted;
    answers
}

/// Returns the words after the yes or no with which an utterance begins, such as "I need support"
/// in "No, that's wrong, I need support". They are empty if the utterance says nothing else.
pub(crate) fn after_answer(words: &[Word], language: Language) -> &[Word] {
    let Some(vocabulary) = vocabulary(language) else { return words };
    let mut start = 0;
    for clause in words.chunk_by(|_, next| next.boundary == Boundary::Word) {
        let kinds = classify(clause, vocabulary, language);
        if kinds.iter().any(|(kind, _)| *kind == Kind::Content) {
            let answer = kinds.iter().take_while(|(kind, _)| matches!(kind, Kind::Plain(_)));
            return &words[start + answer.map(|(_, length)| length).sum::<usize>()..];
        }
        start += clause.len();
    }
    &[]
}

/// Returns the words before and after the caller's last self-correction.
pub(crate) fn split_at_self_correction(words: &[Word]) -> Option<(&[Word], &[Word])> {
    (1..words.len()).rev().find_map(|at| {
        let phrase = SELF_CORRECTIONS.split('|').find(|it| starts_with(&words[at..], it))?;
        Some((&words[..at], &words[at + phrase.split(' ').count()..]))
    })
}

/// The role of a word or expression in an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Plain(Answer),
    Agreement,
    Disagreement,
    Negation,
    Guess,
    Doubt,
    /// "But" and its translations.
    Objection,
    StopWord,
    Content,
}

impl Kind {
    fn is_neutral(self) -> bool {
        matches!(self, Self::Guess | Self::StopWord)
    }
}

fn vocabulary(language: Language) -> Option<&'static Vocabulary> {
    match language {
        Language::English => Some(&ENGLISH),
        Language::German => Some(&GERMAN),
        Language::Russian => Some(&RUSSIAN),
        Language::French => Some(&FRENCH),
        Language::Other => None,
    }
}

/// Splits a clause into expressions, preferring the longest. Returns each with its number of words.
fn classify(
    mut clause: &[Word],
    vocabulary: &Vocabulary,
    language: Language,
) -> Vec<(Kind, usize)> {
    let lists = [
        (vocabulary.yes, Kind::Plain(Answer::Yes)),
        (vocabulary.no, Kind::Plain(Answer::No)),
        (vocabulary.agreement, Kind::Agreement),
        (vocabulary.disagreement, Kind::Disagreement),
        (vocabulary.guess, Kind::Guess),
        (vocabulary.doubt, Kind::Doubt),
        ("but|aber|но|mais", Kind::Objection),
    ];
    let mut kinds = Vec::new();
    while let Some(first) = clause.first() {
        let longest = (lists.iter())
            .flat_map(|(list, kind)| list.split('|').map(move |entry| (entry, *kind)))
            .filter(|(entry, _)| starts_with(clause, entry))
            .map(|(entry, kind)| (entry.split(' ').count(), kind))
            .max_by_key(|(length, _)| *length);
        let (length, kind) = match longest {
            Some((1, Kind::Disagreement)) | None if is_negation(&first.text, language) => {
                (1, Kind::Negation)
            }
            // "I do" is an answer only at the end of a clause, unlike in "I do need that".
            Some((length, Kind::Agreement))
                if matches!(first.text.as_str(), "i" | "it") && length < clause.len() =>
            {
                (1, Kind::StopWord)
            }
            Some(expression) => expression,
            None if language.is_stop_word(&first.text) => (1, Kind::StopWord),
            None => (1, Kind::Content),
        };
        kinds.push((kind, length));
        clause = &clause[length..];
    }
    kinds
}
