//! The built-in examples of utterances that ask for nothing.
//!
//! Every menu is trained with them. They keep greetings and vague openings from resembling an intent,
//! and they show a menu with a single intent how far apart unrelated texts are.

use crate::language::Language;

/// Returns the sentences. A multilingual model relates the English ones to any other language.
pub(super) fn sentences<'a>(language: Language) -> impl Iterator<Item = &'a str> {
    let sentences = match language {
        Language::German => {
            "Hallo|Hallo, ist da jemand?|Guten Morgen|Okay|Danke|Einen Moment|Wie bitte?|\
             Ich weiß nicht|Ich habe eine Frage|Können Sie mir bei etwas helfen?|\
             Ich rufe wegen etwas anderem an|Ich hätte gern eine Auskunft|Mit wem spreche ich?|\
             Ich glaube, ich habe mich verwählt|Der Hund bellt im Garten|\
             Meine Schwester mag alte Filme|Zum Abendessen gab es Suppe|Auf den Bergen liegt Schnee|\
             Die Kinder spielen Fußball|Sie hat die Küche grün gestrichen"
        }
        Language::Russian => {
            "Алло|Алло, меня слышно?|Доброе утро|Ладно|Спасибо|Минутку|Простите, что?|Не знаю|\
             У меня вопрос|Вы можете мне кое с чем помочь?|Я звоню по другому поводу|\
             Мне нужна информация|С кем я говорю?|Кажется, я ошибся номером|Собака лает в саду|\
             Моя сестра любит старые фильмы|На ужин у нас был суп|Горы покрыты снегом|\
             Дети играют в футбол|Она покрасила кухню в зелёный цвет"
        }
        _ => {
            "Hello|Hello, is anybody there?|Good morning|Okay|Thank you|Just a moment|Sorry, what?|\
             I don't know|I have a question|Can you help me with something?|\
             I'm calling about something else|I would like some information|Who am I talking to?|\
             I think I have the wrong number|The dog is barking in the garden|\
             My sister likes old films|We had soup for dinner|The mountains are covered in snow|\
             The children are playing football|She painted the kitchen green"
        }
    };
    sentences.split('|')
}
