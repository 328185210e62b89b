//! Corrections, commands and slots.

use core_types::v1::{RecognitionOutcome, SlotType, SpeechGrammar};
use speech_text::{Heard, interpret, interpret_heard};

use crate::{
    check, digits_grammar, grammar,
    intents::{english, german, russian},
};

fn with_commands(grammar: SpeechGrammar) -> SpeechGrammar {
    SpeechGrammar { accepts_commands: true, accepts_wait: true, ..grammar }
}

fn offering(answer: &str, grammar: SpeechGrammar) -> SpeechGrammar {
    SpeechGrammar { offered_answer: answer.to_owned(), ..with_commands(grammar) }
}

/// Returns the grammar of a slot on Monday, 1 March 2027.
fn slot(slot_type: SlotType) -> SpeechGrammar {
    let today = "2027-03-01".to_owned();
    SpeechGrammar { slot_type: slot_type.into(), today, ..with_commands(grammar("en", &[])) }
}

#[test]
fn confirmation_of_an_intent_accepts_a_correction() {
    check(
        &offering("billing", english()),
        "support: No, I need support | Support | no I need support | No, that's wrong, it's broken
         support?: Not billing, support | no support | Yes, but I also need support
         yes: Yes | Yes, billing | Billing | my invoice | I think so | Uh-huh
         no: No | No, not billing | No, that's wrong | No, I want to know the weather
         no?: Not billing
         yes?: Probably | Yes, but not today | Billing is wrong
         !agent: Operator | No, an agent please
         !repeat: Sorry?
         -: What is the weather like? | I am not sure",
    );
    assert_eq!(speech_text::hints(&offering("billing", english())), "yes, no.");
    check(&offering("billing", german()), "cancel: Nein, ich möchte kündigen\nyes: Ja, genau");
    check(&offering("billing", russian()), "support: Нет, мне нужна поддержка\nno: Нет");
    let french = grammar("fr", &[("billing", &["facture"]), ("support", &["ne marche pas"])]);
    check(
        &offering("billing", french),
        "yes: Oui\nno: Non | Non, pas la facture\nsupport: Non, mon téléphone ne marche pas",
    );
}

#[test]
fn spanish_no_before_a_verb_negates_it() {
    let menu =
        || grammar("es", &[("billing", &["factura"]), ("support", &["soporte", "no funciona"])]);
    check(
        &with_commands(menu()),
        "billing: La factura | No entiendo mi factura | No me ha llegado la factura | No, la factura
         support: Mi teléfono no funciona | Necesito soporte
         !agent: Un agente, por favor | Quiero hablar con una persona | No, quiero un asesor
         !repeat: ¿Puede repetir? | ¿Cómo? | No le he entendido | Otra vez, por favor
         -: No quiero un agente | El agente fue amable",
    );
    check(
        &offering("billing", menu()),
        "yes: Sí | Si | Sí, señor | Claro que sí | Correcto | Así es | Sí, la factura
         no: No | No, gracias | No gracias | No es correcto | Claro que no | Creo que no | No, no
         support: No, necesito soporte | No, mi teléfono no funciona | No funciona
         yes?: Probablemente | Sí, pero no hoy
         -: No sé | No estoy segura",
    );
    for text in ["No quiero soporte", "No es soporte"] {
        assert_ne!(crate::summary(&menu(), text), "support");
        assert_ne!(crate::summary(&offering("billing", menu()), text), "support");
    }
    assert_eq!(speech_text::hints(&offering("billing", menu())), "sí, no.");
}

#[test]
fn caller_who_corrects_their_request_is_offered_the_last_one() {
    check(&english(), "support?: billing no wait support | Billing. No, sorry, it's broken.");
}

#[test]
fn confirmation_of_a_value_accepts_a_correction() {
    check(
        &offering("5", digits_grammar("en", 1, 1)),
        "yes: Yes | five | Yes, five | Yes, that's the one | fine
         9: No, nine | nine
         9?: Yes, nine
         no: No | No, not five",
    );
    check(
        &offering("2027-03-02", slot(SlotType::Date)),
        "2027-03-03: No, Wednesday | Wednesday
         2027-03-03?: Yes, Wednesday | no Wednesday please
         yes: Yes | Yes, tomorrow | Tuesday
         no: No | No, not Tuesday
         no?: Tuesday is wrong | Tuesday doesn't work for me
         yes?: No, yes
         -: Is that correct?",
    );
    check(
        &offering("John Smith", slot(SlotType::Text)),
        "Joan Smith: No, it's Joan Smith | Joan Smith
         yes: Yes, that's my name | That's me | John Smith
         no: No, that's not my name | No, that's wrong | No, that's spelled wrong
         silence: Thank you.",
    );
}

#[test]
fn agent_and_repeat_work_at_every_kind_of_question() {
    let yes_or_no = grammar("en", &[("yes", &[]), ("no", &[])]);
    let digits = digits_grammar("en", 1, 1);
    for grammar in [english(), yes_or_no, digits, slot(SlotType::Date), slot(SlotType::Text)] {
        check(
            &with_commands(grammar),
            "!agent: Agent | Agent! Representative! Human! | I want to speak to a real person
             !agent: agent agent agent agent agent agent agent agent | Can I talk to someone?
             !agent: This is useless, get me an operator | Can I speak to a manager? | No, I want an agent
             !agent: Let me talk to a human about this mess | I'd like to be transferred to an agent
             !repeat: Repeat | Could you say that again, please? | Pardon? | One more time
             !repeat: Sorry, I didn't catch that | What?",
        );
    }
    check(
        &with_commands(german()),
        "!agent: Mitarbeiter | Ich möchte mit einem Menschen sprechen | Verbinden Sie mich mit jemandem
         !repeat: Wiederholen | Wie bitte? | Können Sie das noch einmal sagen?",
    );
    check(
        &with_commands(russian()),
        "!agent: Оператор | Соедините меня с живым человеком\n!repeat: Повторите, пожалуйста | Ещё раз",
    );
    check(
        &with_commands(grammar("fr", &[("billing", &["facture"])])),
        "!agent: Un conseiller, s'il vous plaît | Je veux parler à quelqu'un
         !repeat: Pouvez-vous répéter ? | Je n'ai pas compris",
    );
}

#[test]
fn answer_that_mentions_a_command_is_not_one() {
    check(
        &with_commands(english()),
        "-: I don't want an agent | no agent | The agent was rude | I need a repeat prescription
         billing: I want to talk to an agent about my invoice | Sorry, billing",
    );
    check(
        &with_commands(digits_grammar("en", 1, 1)),
        "5: The agent was great, five\n1?: one person",
    );
    check(&english(), "-: Agent | Repeat");
}

#[test]
fn intent_of_the_menu_takes_precedence_over_a_command() {
    let menu = grammar(
        "en",
        &[
            ("people", &["agent", "representative", "human"]),
            ("prescription", &["repeat", "prescription"]),
            ("reception", &["operator"]),
        ],
    );
    check(
        &with_commands(menu.clone()),
        "people: Agent! Representative! Human! | Agent, representative, human. | a real person
         people: agent agent agent agent agent agent agent agent
         reception: Operator
         prescription: Repeat
         !repeat: Pardon?",
    );
    check(&offering("people", menu), "yes: Agent!\nreception: No, the operator");
}

#[test]
fn remark_is_not_free_text() {
    let text = |language: &str| SpeechGrammar { language: language.into(), ..slot(SlotType::Text) };
    check(&text("en"), "-: Why do you need that?\n!wait: Hold on a second");
    check(&text("de"), "!wait: Moment mal");
    check(
        &offering("Ana", text("en")),
        "yes: Spot on\nno: No, with two Ns | No, you misheard me\nAnna: No, Anna, thank you",
    );
    check(&offering("Beker", text("de")), "no: Nein, mit ck");
    check(&offering("Анна", text("ru")), "no: Нет, вы ошиблись");
}

#[test]
fn choice_is_named_by_its_words_or_its_position() {
    let choices = |names: [&'static str; 3]| {
        let phrases = names.map(|name| [name]);
        let intents: Vec<_> =
            names.iter().zip(&phrases).map(|(name, it)| (*name, &it[..])).collect();
        SpeechGrammar { intents: grammar("en", &intents).intents, ..slot(SlotType::Choice) }
    };
    check(
        &choices(["water", "juice", "no ice"]),
        "juice: Juice, please | the second one | two | number 2
         juice?: not water, juice | not water but juice
         no ice: No ice | three
         -: not water | anything but water | four | not the second one
         !wait: just a second",
    );
    check(&choices(["2", "6", "12"]), "2: two | the first\n12: twelve\n-: three");
}

#[test]
fn free_text_keeps_an_address_but_never_card_data() {
    let text = slot(SlotType::Text);
    for address in ["Hauptstrasse 12, 10115 Berlin", "1600 Main Street, apartment 204, 90210"] {
        assert_eq!(interpret(&text, address).value, address);
    }
    for card in ["4539 1488 0343 6467", "It's 4539, then 1488 and 0343 with 6467", "My PIN is 4711"]
    {
        let result = interpret(&text, card);
        assert_eq!((result.outcome(), result.value.as_str()), (RecognitionOutcome::NoMatch, ""));
        assert!(!result.text.contains(char::is_numeric), "{}", result.text);
    }
}

#[test]
fn doubt_of_the_engine_requires_a_confirmation() {
    let outcome = |grammar: &SpeechGrammar, text| {
        let mut heard = Heard::default();
        (heard.text, heard.is_doubtful) = (text, true);
        interpret_heard(grammar, heard).outcome()
    };
    assert_eq!(outcome(&english(), "billing"), RecognitionOutcome::Uncertain);
    assert_eq!(outcome(&digits_grammar("en", 1, 1), "five"), RecognitionOutcome::Uncertain);
    assert_eq!(outcome(&offering("billing", english()), "yes"), RecognitionOutcome::Match);
}

#[test]
fn yes_is_clear_only_if_the_rest_agrees_or_is_a_courtesy() {
    let yes_or_no = |language| grammar(language, &[("yes", &[]), ("no", &[])]);
    let with_remainders = [
        (
            "en",
            "Okay, that amount is wrong.|Okay, make that 14 Mill Road.|Okay, what does that cost?",
        ),
        ("en", "I'm good, thanks.|Okay, I want to keep my contract.|Right, so I moved last week."),
        (
            "en",
            "Sure, if it's free.|Yeah, my wife handles that.|Fine, forget it.|Great, now it hung up.",
        ),
        ("de", "Okay, der Betrag ist falsch.|Gut, was kostet das?|Ja, also eigentlich anders."),
        ("ru", "Так, секундочку.|Хорошо, а сколько это стоит?"),
        ("fr", "D'accord, le montant est faux.|Bon, combien ça coûte ?"),
        ("es", "Vale, el importe está mal.|Bueno, ¿cuánto cuesta?"),
    ];
    for (language, replies) in with_remainders {
        let in_language = |grammar| SpeechGrammar { language: language.into(), ..grammar };
        let grammars = [
            yes_or_no(language),
            offering("cancel", grammar(language, &[("cancel", &["cancel my contract"])])),
            offering("25", in_language(slot(SlotType::Amount))),
            offering("12 Mill Road", in_language(slot(SlotType::Text))),
        ];
        for (grammar, reply) in
            grammars.iter().flat_map(|it| replies.split('|').map(move |reply| (it, reply)))
        {
            assert_ne!(crate::summary(grammar, reply), "yes", "{reply}");
        }
    }

    check(
        &yes_or_no("en"),
        "yes: Yes, thank you very much. | Okay, that works for me. | Yes, that's what I said. | Yes, sir.
         yes: Yes, I'm fine with that. | Yeah, that would be great, thanks.
         no: I'm good, thanks. | No, I'm fine.",
    );
    check(&yes_or_no("de"), "yes: Ja, vielen Dank. | Ja, das passt so.");
    check(&offering("25", slot(SlotType::Amount)), "yes: Okay, twenty-five.");
    check(
        &offering("12 Mill Road", slot(SlotType::Text)),
        "14 Mill Road?: Okay, make that 14 Mill Road.\nyes: Yes, 12 Mill Road.",
    );
}

#[test]
fn caller_can_ask_for_time_at_every_kind_of_question() {
    let slots = [SlotType::Date, SlotType::Time, SlotType::Amount, SlotType::Text].map(slot);
    let others = [english(), offering("billing", english()), digits_grammar("en", 1, 1)];
    for grammar in slots.into_iter().chain(others.map(with_commands)) {
        check(
            &grammar,
            "!wait: Hold on, let me get my calendar. | Just a second. | One moment. | One minute, please.
             !wait: Okay, give me a second. | Um, let me think. | Bear with me.",
        );
    }
    check(
        &slot(SlotType::Date),
        "2027-03-02: Hold on, Tuesday. | Let me see, tomorrow. | The second.",
    );
    check(&with_commands(english()), "billing: Let me check my invoice.");
    check(&with_commands(german()), "!wait: Einen Moment, ich hole meinen Kalender.");
    check(&with_commands(russian()), "!wait: Так, секундочку. | Подождите, пожалуйста.");
    check(&SpeechGrammar { accepts_wait: false, ..slot(SlotType::Date) }, "-: One moment.");
}

#[test]
fn spelling_keeps_word_boundaries_and_understands_the_alphabet() {
    check(
        &slot(SlotType::Text),
        "Mill Road: Mill Road, M-I-L-L, R-O-A-D | Mill Road, M I L L R O A D | M-I-L-L R-O-A-D
         Mill Road: Meal Rode, M, I, L, L, space, R, O, A, D | Mill, M-I-L-L, Road, R-O-A-D
         Mill: M, I, double L | Mike India Lima Lima | N as in Mike, I, L, L | Meal, that's M-I-double L
         Victor Berg: Victor, V-I-C-T-O-R, B-E-R-G | Victor Burke, B for Bravo, E, R, G
         John O'Brien: John O'Brien, O apostrophe B R I E N | John O'Bryan, O, apostrophe, B, R, I, E, N
         Mike Oscar Smith: Mike Oscar Smith
         J K Rowling: J K Rowling",
    );
    let german = SpeechGrammar { language: "de".into(), ..slot(SlotType::Text) };
    check(&german, "Maier: Meyer, Martha Anton Ida Emil Richard | M wie Martha, A, I, E, R");
}

#[test]
fn reading_uses_every_number_and_weekday() {
    let date = |prefers_past, requires_year| SpeechGrammar {
        today: "2027-03-03".into(),
        prefers_past,
        requires_year,
        ..slot(SlotType::Date)
    };
    check(&date(false, false), "2027-03-15: Two Mondays from now\n2027-02-22: Two Mondays ago");
    check(&date(true, false), "1982-06-17: 17th 6 1982\n-: 17th 23 1982");
    check(&date(true, true), "-: June 4th\n1982-06-04: June 4th, 1982\n2027-03-02: Yesterday");
    check(&offering("1982-06-04", date(true, true)), "1982-06-05: No, the fifth");
    check(&slot(SlotType::Time), "14:20: 14h20\n-: Pass Pass 2 | 14 x 20");
}

#[test]
fn answer_about_a_day_also_gives_its_time() {
    for (text, times) in [
        ("Today at nine", &["09:00", "21:00"][..]),
        ("March 4th at 2:30 p.m.", &["14:30"]),
        ("Half past ten in the morning on Friday", &["10:30"]),
        ("March 4th", &[]),
        ("By March 4", &[]),
        ("3.4.2027", &[]),
        ("Friday for four people", &[]),
    ] {
        let result = interpret(&slot(SlotType::Date), text);
        assert!(!result.value.is_empty(), "{text}");
        assert_eq!(result.times, times, "{text}");
    }
}
