//! The built-in vocabulary of the commands "agent" and "repeat", which work at any question.
//!
//! A command has no other content, so "the agent was friendly" and "I need a repeat prescription"
//! are answers.

use core_types::v1::{GrammarIntent, SpeechCommand};

use crate::{
    language::{Language, WordList},
    tokenizer::{Boundary, Word, starts_with, words},
    yes_no::{Answer, after_answer, find_answers},
};

/// A longer phrase of an intent is an example sentence and not a command.
const MAX_COMMAND_BYTES: usize = 80;

/// The expressions of one language. A vertical bar separates those that may have several words.
struct Vocabulary {
    /// The words for the person whom the caller wants.
    agent: &'static str,
    /// The words for a supervisor. They ask for an agent too, but a menu's intent for them does not
    /// take other requests for an agent.
    supervisor: &'static str,
    /// The verbs that ask for that person, even if a topic follows.
    agent_verbs: WordList,
    repeat: &'static str,
    /// The words other than stop words that may accompany a command.
    fillers: WordList,
}

const ENGLISH: Vocabulary = Vocabulary {
    agent: "agent|agents|representative|rep|operator|human|person|advisor|adviser|receptionist|\
        customer service|member of staff|to someone|to somebody|with someone|with somebody",
    supervisor: "manager|supervisor",
    agent_verbs: WordList("speak talk connect connected transfer transferred"),
    repeat: "repeat|again|pardon|sorry|what|huh|excuse me|one more time|once more|options|\
        not understand|not hear|not catch|not get that",
    fillers: WordList(
        "get give put let through live real actual now right away rather prefer may said say \
         come question menu beg quite damn customer wanna gimme",
    ),
};

const GERMAN: Vocabulary = Vocabulary {
    agent: "agent|agenten|mitarbeiter|mitarbeiterin|berater|beraterin|kundenberater|\
        kundenberaterin|sachbearbeiter|mensch|menschen|person|operator|kundendienst|kundenservice|\
        mit jemandem|mit jemand|jemanden sprechen",
    supervisor: "vorgesetzten|vorgesetzter|chef|teamleiter",
    agent_verbs: WordList("sprechen reden verbinden"),
    repeat: "wiederholen|wiederhole|wiederholung|nochmal|nochmals|noch mal|noch einmal|wie bitte|\
        was|entschuldigung|nicht verstanden|verstehe nicht|nicht gehört",
    fillers: WordList(
        "geben können könnten echten echter richtigen richtiger jetzt sofort lieber endlich sagen \
         gesagt frage menü",
    ),
};

const RUSSIAN: Vocabulary = Vocabulary {
    agent: "оператор|оператора|оператором|оператору|агент|агента|агентом|сотрудник|сотрудника|\
        сотрудником|специалист|специалиста|специалистом|консультант|консультанта|консультантом|\
        человек|человека|человеком",
    supervisor: "менеджер|менеджера|менеджером|руководителя|руководителем|начальника|начальником",
    agent_verbs: WordList("соедините соедини соединить переключите переключи поговорить"),
    repeat: "повтори|повторите|повторить|повтор|еще раз|что|простите|извините|не понял|не поняла|\
        не расслышал|не расслышала",
    fillers: WordList(
        "дайте дай позовите позови можно можете живой живого живым срочно сейчас скажите сказали \
         вопрос меню",
    ),
};

const FRENCH: Vocabulary = Vocabulary {
    agent: "agent|conseiller|conseillère|opérateur|opératrice|humain|une personne|vraie personne|\
        service client|quelqu un",
    supervisor: "responsable",
    agent_verbs: WordList("parler joindre passez transférez"),
    repeat: "répéter|répétez|répète|encore une fois|pardon|comment|quoi|pas compris|pas entendu|\
        comprends pas",
    fillers: WordList("pouvez pourriez puis vrai être maintenant question menu"),
};

/// Returns the command in an utterance.
pub(crate) fn find_command(said: &[Word], language: Language) -> Option<SpeechCommand> {
    let vocabulary = vocabulary(language)?;
    let people = [vocabulary.agent, vocabulary.supervisor];
    let mut clauses = said.chunk_by(|_, next| next.boundary == Boundary::Word);
    if clauses.any(|clause| people.iter().any(|it| vocabulary.asks_for(it, clause, language))) {
        return Some(SpeechCommand::Agent);
    }
    let (length, is_found) = vocabulary.read(said, vocabulary.repeat, language);
    // "Uh-huh" is a yes, although "huh" asks for a repetition.
    let is_request = is_found && length == said.len() && !find_answers(said, language).is_clear;
    is_request.then_some(SpeechCommand::Repeat)
}

/// Returns the first intent that has a phrase which is nothing but a request for an agent. A menu that
/// routes "agent" by itself thereby also routes "representative".
pub(crate) fn agent_intent(intents: &[GrammarIntent], language: Language) -> Option<&str> {
    let vocabulary = vocabulary(language)?;
    let is_command = |phrase: &String| {
        let phrase: Vec<Word> = words(phrase, language).collect();
        let (length, is_found) = vocabulary.read(&phrase, vocabulary.agent, language);
        is_found && length == phrase.len()
    };
    let has_command = |intent: &&GrammarIntent| {
        Answer::from_intent(&intent.name).is_none()
            && intent.phrases.iter().filter(|it| it.len() <= MAX_COMMAND_BYTES).any(is_command)
    };
    intents.iter().find(has_command).map(|intent| intent.name.as_str())
}

impl Vocabulary {
    fn asks_for(&self, people: &str, clause: &[Word], language: Language) -> bool {
        // "No I want an agent" asks for one, but "no agent" does not.
        let rest = after_answer(clause, language);
        if rest.len() == 1 && clause.len() > 1 {
            return self.read(clause, people, language) == (clause.len(), true);
        }
        let (length, is_found) = self.read(rest, people, language);
        let has_verb = rest[..length].iter().any(|word| self.agent_verbs.contains(&word.text));
        is_found && (length == rest.len() || has_verb)
    }

    /// Returns how many of the first words are `expressions` or fillers, and whether one of them is
    /// an expression.
    fn read(&self, said: &[Word], expressions: &str, language: Language) -> (usize, bool) {
        let (mut length, mut is_found) = (0, false);
        while let Some(word) = said.get(length) {
            let found = expressions.split('|').filter(|it| starts_with(&said[length..], it));
            if let Some(count) = found.map(|it| it.split(' ').count()).max() {
                (length, is_found) = (length + count, true);
            } else if language.is_stop_word(&word.text)
                || self.fillers.contains(&word.text)
                || self.agent_verbs.contains(&word.text)
            {
                length += 1;
            } else {
                break;
            }
        }
        (length, is_found)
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
