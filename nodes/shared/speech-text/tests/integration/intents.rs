//! Intent matching, yes and no, hints and invented text.

use core_types::v1::SpeechGrammar;
use speech_text::{hints, interpret, is_hallucination};

use crate::{check, digits_grammar, grammar, summary};

pub(crate) fn english() -> SpeechGrammar {
    let billing = ("billing", &["billing", "invoice", "question about my bill"][..]);
    grammar("en", &[billing, ("support", &["support", "broken", "does not work"])])
}

pub(crate) fn german() -> SpeechGrammar {
    let support = ("support", &["Störung", "kaputt", "funktioniert nicht", "geht nicht"][..]);
    grammar("de", &[("billing", &["Rechnung", "Zahlung"]), support, ("cancel", &["kündigen"])])
}

pub(crate) fn russian() -> SpeechGrammar {
    let support = ("support", &["поддержка", "не работает"][..]);
    grammar("ru", &[("billing", &["счёт", "оплата"]), support, ("cancel", &["отмена заказа"])])
}

#[test]
fn english_phrases_match_natural_sentences_and_small_errors() {
    check(
        &english(),
        "billing: Billing. | I have a question about my invoice | Two of my INVOICES are wrong
         billing: I was billed twice | No, billing. | my in voice | Biling | about the invoise
         billing: I don't understand my bill | I can't pay my bill | I never received the invoice
         billing: My invoice isn't correct | [Music] billing please
         support: It doesn’t work | my router isn't working | it doesnt work | It no longer works
         support: The phone stopped working | nothing works | I can't get it to work | it broke
         support: It's broken and it won't work | tech suport
         billing?: Building. | Filling | the voice | a billion
         support?: Can I talk to the supportdesk?
         -: What is the weather like? | I have a question | It works | I am at work
         -: I am willing to wait for the next free person",
    );
}

#[test]
fn negated_or_ambiguous_matches_are_uncertain() {
    check(
        &english(),
        "billing?: I don't want billing | not billing | No billing | Billing? No. | anything but billing
         billing?: It's not about my invoice | Billing is not what I need | I don't want to pay my bill
         billing?: I do not, under any circumstances, want billing | something other than billing
         support?: not about my bill, it's broken | Not billing, support. | It isn't broken
         support?: I'm not at work
         billing?support: my invoice is wrong and the phone is broken | billing or support",
    );
}

#[test]
fn german_phrases_match_inflections_and_compounds() {
    check(
        &german(),
        "billing: Ich habe eine Frage zu meinen Rechnungen | eine Rechnungsfrage | die Handyrechnung
         billing: Ich verstehe meine Rechnung nicht | Ich habe keine Rechnung bekommen | Rechnunk
         support: Mein Internet funktioniert nicht mehr | Seit gestern geht das Telefon nicht
         support: Internetstörung | eine Stoerung | weil es nicht funktioniert
         cancel: Ich möchte kündigen | meine Kündigung | Ich habe gekündigt | Vertragskündigung
         billing?: Es geht nicht um die Rechnung | Die Rechnung brauche ich nicht | Berechnung
         cancel?: Ich will nicht kündigen | Ich möchte nicht, dass Sie kündigen | keine Kündigung
         -: Wie ist das Wetter? | Es funktioniert",
    );
}

#[test]
fn russian_phrases_match_inflections() {
    check(
        &russian(),
        "billing: У меня вопрос по счету | Хочу оплатить | Я не понимаю свой счёт | аплата
         support: Интернет не работает | телефоны не работают | Соедините с поддержкой | подержка
         cancel: Хочу отменить мой заказ | заказ отмените
         billing?: Я не по поводу счёта | Счёт мне не нужен
         cancel?: Я не хочу отменить заказ | Где мой заказ?
         -: Какая погода? | Всё работает",
    );
}

#[test]
fn other_languages_match_without_stemming() {
    check(
        &grammar("fr", &[("billing", &["facture"]), ("plan", &["abonnement"])]),
        "billing: une question sur ma facture | mes factures
         plan: C'est pour l'abonnement
         -: bonjour",
    );
    check(&grammar("ja", &[("billing", &["請求書"])]), "billing: 請求書について");
}

#[test]
fn the_more_specific_phrase_wins() {
    let intents: [(&str, &[&str]); 6] = [
        ("orders", &["order"]),
        ("cancel", &["cancel my order"]),
        ("login", &["log in"]),
        ("contract", &["contract"]),
        ("activate", &["activate"]),
        ("payment", &["payment"]),
    ];
    check(
        &grammar("en-GB", &intents),
        "cancel: Please cancel the order | order cancellation
         orders: Where is my order?
         login: I can't login | logging in
         payment: I paid twice
         contract?: contact
         activate?: deactivate
         cancel?: I do not want to cancel my order",
    );
}

#[test]
fn yes_and_no_need_no_phrases() {
    let answers = |language| grammar(language, &[("yes", &[]), ("no", &[])]);
    check(
        &answers("en"),
        "yes: Yes. | yeah sure | That's right | Correct | OK | yes please | I do
         no: No. | Nope | no thanks | That's not right | No, I don't want that | Absolutely not
         no: that's wrong | I don't | No, I said support
         yes: I think so | Mm-hmm | Mhm.
         no: Not yet | I'm afraid not | I don't think so
         yes?: Probably | I guess so
         no?: Probably not
         no?yes: no, yes
         -: Is that correct?
         yes?no: yes, I mean no | yes but not that
         yes?: Yes, billing | Yes, maybe | Yes, but I need sales
         no?: I have no internet
         -: I don't know | I'm not sure | maybe | I need an agent right now | billing
         silence: yes, no. | Thank you.",
    );
    check(
        &answers("de"),
        "yes: Ja. | ja genau | Das stimmt | Richtig | ja bitte
         no: Nein | nee | Das stimmt nicht | nein danke | auf keinen Fall
         -: Ich weiß nicht | vielleicht | na ja",
    );
    check(
        &answers("ru"),
        "yes: Да. | да, конечно | Всё верно | ага
         no: Нет | да нет | да нет же | не надо | неправильно | конечно нет
         silence: да, нет.
         -: не знаю | может быть",
    );
    check(
        &answers("fr"),
        "yes: Oui. | oui, c'est ça | D'accord | tout à fait | Oui merci
         no: Non. | non merci | pas du tout | Ce n'est pas ça
         -: Je ne sais pas | peut-être",
    );
    check(&grammar("fr", &[("yes", &["oui"]), ("no", &["non"])]), "yes: Oui.\nno: non merci");
    check(&grammar("en", &[("yes", &["yes", "book it"])]), "yes: book it | yes\n-: no");
}

#[test]
fn invented_text_never_routes() {
    check(
        &english(),
        "silence: Thanks for watching! | Thank you for watching. Please support us. | you | ... | Um.
         silence: [BLANK_AUDIO] | (phone ringing) | ♪ broken heart ♪ | Subtitles by the Amara.org community
         silence: la la la la la la la la la | you you you you you you you you you
         billing?: billing billing billing billing billing billing billing billing billing",
    );
    check(&german(), "silence: Vielen Dank fürs Zuschauen! | Untertitel im Auftrag des ZDF, 2017");
    check(
        &russian(),
        "silence: Продолжение следует... | Спасибо за просмотр! | Редактор субтитров А.Б.",
    );
    assert_eq!(interpret(&english(), "Thanks for watching!").text, "");
    for speech in ["Thank you.", "No, no, no.", "[redacted]", "1 1 1 1 1 1 1 1 1", "(030) 12"] {
        assert!(!is_hallucination(speech), "{speech}");
    }
}

#[test]
fn only_text_that_is_wholly_invented_is_dropped() {
    for invented in [
        "Thank you so much for watching, and I'll see you in the next video. Bye!",
        "Please don't forget to like and subscribe.",
        "Transcribed by https://otter.ai",
        "Transcription by CastingWords",
        "Untertitel im Auftrag des ZDF für funk, 2017",
        "Untertitel der Amara.org-Community",
        "Das war's, danke fürs Zuschauen und bis zum nächsten Mal.",
        "Редактор субтитров А.Семкин Корректор А.Егорова",
        "Всем спасибо за просмотр, подписывайтесь на канал!",
    ] {
        assert!(is_hallucination(invented), "{invented}");
    }
    for speech in [
        "That was transcribed by my colleague, and I will refund you.",
        "Transcribed by my colleague, yes.",
        "Thank you for watching my account so closely, but I want to leave.",
        "I want to cancel. Thanks for watching!",
        "Die Untertitel von Netflix gehen nicht.",
        "Untertitel von Netflix gehen nicht.",
        "Спасибо за просмотр моей заявки.",
    ] {
        assert!(!is_hallucination(speech), "{speech}");
    }
    check(&english(), "billing: Thanks for watching my account, it is about an invoice.");
}

#[test]
fn one_digit_gets_all_digits_as_hints() {
    let grammar = digits_grammar("en", 1, 1);
    assert_eq!(hints(&grammar), "7. 2. 9. 4. 0. 5. 8. 1. 6. 3.");
    check(&grammar, "7: 7.\nsilence: 7. 2. 9. 4. 0. 5. 8. 1. 6. 3. | 7. 2. | 5. 8. 1.");
    assert_eq!(hints(&digits_grammar("en", 4, 6)), "");

    let grammar = SpeechGrammar { accepts_commands: true, ..grammar };
    assert!(hints(&grammar).starts_with("Agent. Repeat. 7. 2."));
    check(&grammar, "!agent: Agent.\nsilence: Agent. Repeat. 7. 2. | Agent. Repeat.");
}

#[test]
fn echoed_hints_never_route() {
    assert_eq!(
        hints(&english()),
        "billing, invoice, question about my bill, support, broken, does not work."
    );
    let one_phrase = grammar("en", &[("billing", &["billing"])]);
    let one_intent = grammar("en", &[("billing", &["billing", "invoice"])]);
    for grammar in [&english(), &german(), &russian(), &one_phrase, &one_intent] {
        let hints = hints(grammar);
        assert_eq!(summary(grammar, &hints), "silence", "{hints}");
        assert_eq!(summary(grammar, &format!("{hints} {hints}")), "silence", "{hints}");
    }
    check(&one_phrase, "billing: billing");
    check(
        &english(),
        "silence: Invoice, question about my bill, support. | question about my bill, support, broken
         billing?: Billing, invoice, question about my bill.
         support: Support! Broken! Does not work! | does not work, broken, support
         billing?: Billing, invoice. | billing, invoice, question about
         billing: Billing, billing!",
    );
}

#[test]
fn hints_are_bounded_and_cover_every_intent() {
    let phrases: Vec<String> = (0..200).map(|index| format!("phrase number {index}")).collect();
    let phrases: Vec<&str> = phrases.iter().map(String::as_str).collect();
    let hints = hints(&grammar("en", &[("first", &phrases), ("last", &["refund"])]));
    assert!(hints.len() <= 600 && hints.ends_with(", refund."), "{hints}");
}
