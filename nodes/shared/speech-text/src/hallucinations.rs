//! Detects the text that Whisper and similar engines invent for silence, noise and music. Much of
//! it comes from the video subtitles on which they were trained.

use crate::{
    language::{HESITATIONS, Language, WordList},
    number_words::number_word,
    tokenizer::{Boundary, Word, starts_with, truncate, words},
};

/// Only the beginning of a longer text is examined.
const MAX_EXAMINED_CHARS: usize = 4_000;
/// The most words of the names in a subtitle's credit.
const MAX_NAME_WORDS: usize = 8;
/// A text that repeats the same words this often is a decoding loop.
const MIN_LOOP_REPEATS: usize = 8;

/// The closing words of videos.
const SUBTITLE_PHRASES: &str = "thanks for watching|thank you for watching|\
    thank you so much for watching|thank you very much for watching|like and subscribe|\
    subscribe to my channel|subscribe to our channel|subscribe to the channel|in the next video|\
    amara org|fürs zuschauen|für s zuschauen|für das zuschauen|fürs zusehen|für s zusehen|\
    abonniert den kanal|abonniert meinen kanal|im nächsten video|\
    спасибо за просмотр|продолжение следует|dimatorzok|подписывайтесь на канал|\
    подписывайтесь на наш канал|подписывайтесь на мой канал|ставьте лайки|в следующем видео";

/// The beginnings of the credits of subtitles, which names follow.
const CREDIT_PHRASES: &str = "subtitles by|captions by|transcribed by|transcription by|\
    untertitel im auftrag|untertitelung im auftrag|untertitel der|untertitel von|\
    untertitelung des|untertitelung aufgrund|copyright wdr|\
    редактор субтитров|субтитры сделал|субтитры создавал|субтитры делал|субтитры подготовил|\
    субтитры добавил";

/// The words that surround those phrases in subtitles, and say nothing of their own.
const SUBTITLE_WORDS: WordList = WordList(
    "a again ai all and bye channel com comment community do enjoyed everyone for forget goodbye \
     guys hope https i if it like liked more my next not org otter please see share so subscribe \
     thank thanks the this time to today translation translated by video videos we will www you \
     auf bis dank danke das der des euch funk für herzlichen mal nächsten sehen tschüss und uns \
     vielen war wiedersehen wir zum s \
     большое вам всем встречи до и корректор мой на новых пока спасибо увидимся",
);

/// Phrases that are invented if they are the whole text.
const INVENTED_TEXTS: &str = "you|please subscribe|do not forget to subscribe|the end|\
    to be continued|blank audio|thanks for listening|динамичная музыка|спокойная музыка|\
    веселая музыка|аплодисменты";

/// Phrases that engines often invent, but that people also say in a conversation.
const PLEASANTRIES: &str = "thank you|thank you very much|thanks|bye|bye bye|so|oh|music|silence|\
    danke|vielen dank|tschüss|bis zum nächsten mal|musik|спасибо|спасибо за внимание|пока|музыка";

/// Returns true if `text` has no speech, or is nothing but what engines typically invent: phrases
/// from video subtitles, a sound description such as `[Music]`, or an endless repetition.
pub fn is_hallucination(text: &str) -> bool {
    let text = without_annotations(truncate(text, MAX_EXAMINED_CHARS));
    let words: Vec<Word> = words(&text, Language::English).collect();
    words.is_empty()
        || is_one_of(&words, INVENTED_TEXTS)
        || is_loop(&words)
        || is_subtitle(&text, &words)
}

/// Returns true if a whole sentence of `text` comes from subtitles. The other sentences may be
/// invented too, so they must not route a call.
pub(crate) fn has_subtitle_sentence(text: &str, words: &[Word]) -> bool {
    let mut sentences = words.chunk_by(|_, next| next.boundary != Boundary::Sentence);
    sentences.any(|sentence| is_subtitle(text, sentence))
}

/// Returns true if these words of `text` have a phrase from subtitles, and say nothing else.
fn is_subtitle(text: &str, mut words: &[Word]) -> bool {
    let length_of = |phrases: &str, words: &[Word]| {
        let phrase = phrases.split('|').find(|phrase| starts_with(words, phrase));
        phrase.map(|phrase| phrase.split(' ').count())
    };
    let (mut has_phrase, mut name_words_left) = (false, 0);
    while let Some(word) = words.first() {
        let written = &text[word.range.clone()];
        let is_name = written.starts_with(|c: char| c.is_uppercase() || c.is_numeric());
        let length = if let Some(length) = length_of(CREDIT_PHRASES, words) {
            (has_phrase, name_words_left) = (true, MAX_NAME_WORDS);
            length
        } else if let Some(length) = length_of(SUBTITLE_PHRASES, words) {
            has_phrase = true;
            length
        } else if SUBTITLE_WORDS.contains(&word.text) {
            1
        } else if is_name && name_words_left > 0 {
            name_words_left -= 1;
            1
        } else {
            return false;
        };
        words = &words[length..];
    }
    has_phrase
}

/// Returns true for an utterance that does not try to answer a question.
pub(crate) fn is_filler(words: &[Word]) -> bool {
    is_one_of(words, PLEASANTRIES) || words.iter().all(|word| HESITATIONS.contains(&word.text))
}

/// Removes sound descriptions and lyrics: `[Music]`, `(coughs)`, `*Klingeln*` and `♪ la la ♪`.
pub(crate) fn without_annotations(text: &str) -> String {
    let mut speech = String::new();
    let mut rest = text;
    while let Some(start) = rest.find(['[', '(', '*', '♪']) {
        speech.push_str(&rest[..start]);
        let mut chars = rest[start..].chars();
        let closing = match chars.next() {
            Some('[') => ']',
            Some('(') => ')',
            Some('*') => '*',
            _ => '♪',
        };
        rest = chars.as_str();
        // Parentheses may also hold the area code of a phone number.
        if let Some((inside, after)) = rest.split_once(closing)
            && !inside.contains(char::is_numeric)
            && inside != "redacted"
        {
            rest = after;
        }
        speech.push(' ');
    }
    speech + rest
}

fn is_one_of(words: &[Word], phrases: &str) -> bool {
    let mut phrases = phrases.split('|');
    phrases.any(|phrase| phrase.split(' ').eq(words.iter().map(|word| word.text.as_str())))
}

/// Repeated digits are not a loop, because they may be a real number.
fn is_loop(words: &[Word]) -> bool {
    let is_number = |word: &Word| {
        word.text.contains(char::is_numeric)
            || [Language::English, Language::German, Language::Russian]
                .into_iter()
                .any(|language| number_word(&word.text, language).is_some())
    };
    (1..=words.len() / MIN_LOOP_REPEATS).any(|period| {
        words.iter().zip(&words[period..]).all(|(first, second)| first.text == second.text)
            && !words[..period].iter().all(is_number)
    })
}
