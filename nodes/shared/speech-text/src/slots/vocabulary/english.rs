//! The English words for slots.

use std::sync::OnceLock;

use super::{FreeTextWords, Vocabulary};
use crate::{
    language::{Language, WordList},
    slots::token::{Period::*, Token::*, Unit::*, number},
};

pub(super) static VOCABULARY: Vocabulary = Vocabulary {
    language: Language::English,
    phrases: &[
        // Numbers.
        (&[Article], "a, an"),
        (&[Oh], "oh, o"),
        (&[Scale(12)], "dozen"),
        (&[Scale(1_000)], "thousand, grand, k"),
        (&[Scale(1_000_000)], "million"),
        (&[Scale(1_000_000_000)], "billion"),
        (&[Ordinal(30)], "thirtieth"),
        (&[Quarters(1)], "quarter"),
        (&[Quarters(2)], "half"),
        (&[Quarters(3)], "three quarters"),
        (&[Quarters(1), Scale(1_000_000)], "quarter of a million"),
        (&[Point], "point, dot"),
        (&[Separator('/')], "slash"),
        (&[Minus], "minus, negative"),
        (&[And], "and"),
        // Dates.
        (&[Day(-1)], "yesterday"),
        (&[Day(0)], "today, from now, right now, right away"),
        (&[Day(0), Period(Evening)], "tonight"),
        (&[Day(1)], "tomorrow"),
        (&[Relative(-1)], "last, this past, this last, previous, final"),
        (&[Relative(0)], "this, coming, this coming, upcoming, this upcoming"),
        (&[Relative(1)], "next, following"),
        (&[Relative(2)], "after next"),
        (&[Relative(1), Unit(Weeks)], "coming week, this coming week, upcoming week"),
        (&[OneAfter], "one after, next one, following one"),
        (&[Unit(Days)], "day*"),
        (&[Unit(Weeks)], "week*"),
        (&[Unit(Fortnights)], "fortnight*"),
        (&[Unit(Months)], "month*"),
        (&[Unit(Years)], "year*"),
        (&[In], "in, within"),
        (&[Ago], "ago"),
        (&[End], "end"),
        (&[Month(1), Ordinal(1)], "new year, new years, new year day, new years day"),
        (&[Month(2), Ordinal(14)], "valentine* day"),
        (&[Month(10), Ordinal(31)], "halloween"),
        (&[Month(12), Ordinal(24)], "christmas eve"),
        (&[Month(12), Ordinal(25)], "christmas, christmas day"),
        (&[Month(12), Ordinal(26)], "boxing day"),
        (&[Month(12), Ordinal(31)], "new year* eve"),
        // Times.
        (&[NamedHour(0)], "midnight"),
        (&[NamedHour(12)], "noon, midday, mid day"),
        (&[OClock], "o clock, oclock"),
        (&[Minutes], "minute*, min*"),
        (&[Later(1)], "minute* later"),
        (&[Later(60)], "hour* later"),
        (&[Later(-1)], "minute* earlier"),
        (&[Later(-60)], "hour* earlier"),
        (&[Period(Morning)], "am, a m, morning*"),
        (&[Period(Pm)], "pm, p m"),
        (&[Period(Afternoon)], "afternoon*, after lunch, lunchtime"),
        (&[Period(Evening)], "evening*"),
        (&[Period(Night)], "night"),
        (&[At], "at, around, about, by"),
        (&[From], "from"),
        (&[To], "to, till, til, until, through"),
        (&[Quarters(1), To], "quarter of"),
        (&[Before], "before"),
        (&[After], "after, past, pass, passed"),
        // Amounts.
        (
            &[Currency],
            "dollar*, buck*, euro*, pound*, quid, franc*, ruble*, rouble*, rupee*, usd, eur, gbp, \
             us dollar*",
        ),
        (&[Cents], "cent*, pence, penny, pennies, p"),
        (&[Percent], "percent, per cent"),
        (&[number(5), Currency], "fiver"),
        (&[number(10), Currency], "tenner"),
        // The conversation.
        (
            &[Not],
            "not, never, except, instead of, rather than, than, anything but, any day but, any \
             time but, no good, bad, impossible, busy, is out, too early, too late, too much, too \
             soon",
        ),
        (&[No], "no, nope, wait, hang on, hold on, scratch that, never mind, forget it"),
        (
            &[Correction],
            "sorry, actually, i mean, i meant, rather, make it, make that, correction, better, \
             instead, on second thought*",
        ),
        (&[Correction], "so, therefore"),
        (&[Or], "or, otherwise"),
        (
            &[Vague],
            "between, few, couple, several, hundreds, thousands, millions, more than, less than, \
             later than, earlier than, over, under, at least, at most, every",
        ),
        (
            &[Pause],
            "but, because, since, if, though, although, however, then, how about, what about",
        ),
        (&[Filler], "the, of, on, for, time, no later than, not until, not till, not before"),
        (
            &[Neutral],
            "i am, may i, may we, i may, may be, not know, not sure, not mind, not matter, not \
             care, why not, not bad, not a problem, no problem, no rush, no worries, works, work, \
             suits, sounds, seems, fine, good, great, perfect, best, ok, okay, maybe, perhaps, \
             probably, possibly, ideally, preferably, might, sharp, exactly, ish, yes, yeah, \
             again, when, too, as",
        ),
        (
            &[Other],
            "good morning, good afternoon, good evening, a second, one second, one sec, one \
             moment, a minute, one minute please, this one, that one, first one, last \
             one, any one, which one, earliest one, latest one, first thing, at first",
        ),
    ],
    weekdays: "monday*/mon tuesday*/tue/tues wednesday*/wed thursday*/thu/thurs friday*/fri \
        saturday* sunday*",
    months: "january/jan february/feb march/mar april/apr may june/jun july/jul august/aug \
        september/sep/sept october/oct november/nov december/dec",
    ordinals: "first second third fourth fifth sixth seventh eighth ninth tenth eleventh twelfth \
        thirteenth fourteenth fifteenth sixteenth seventeenth eighteenth nineteenth twentieth",
    endings: ["s", ""],
    ordinal_suffixes: WordList("st nd rd th"),
    free_text: FreeTextWords {
        interjections: "hold on, hold on a second, hold on a minute, wait a minute, wait a second, \
            yes, yeah, yep, no, nope, sure, ok, okay, well, so, oh, right, alright, \
            all right, hi, hello, hey, good morning, good afternoon, good evening, of course, \
            certainly, sorry, actually, please, thanks, thank you, let me see, let me think, one \
            moment, hang on, and",
        introductions: "make that, make it, change it to, change that to, \
            i live at, i live in, i live on, we live at, we live in, we live on, i am \
            called, call me, you can call me, i go by, send it to, ship it to, deliver it to, \
            deliver to, send to, ship to, bring it to, you can send it to, put it under, book it \
            under, it is under, it should be under, under the name of, under the name, in the \
            name of, you are speaking to, you are speaking with, that is spelled, that is spelt, \
            it is spelled, it is spelt, spelled, spelt",
        weak_introductions: "it is, its, this is, that is, i am, we are, that would be, it would \
            be, that will be, it should be, i am at, we are at, it is at, it is for, i said, i \
            mean, under, name, to",
        qualifiers: "my, our, the, his, her, full, first, last, family, given, maiden, home, \
            delivery, shipping, billing, mailing, new, current, street, company",
        subjects: "name, names, surname, address, city, town, street, company, postcode, zip code",
        verbs: "is, would be, will be, should be",
        closings: "please, thanks, thank you, thank you very much, thanks a lot, speaking, here, \
            is my name, that is my name, is the name, is my address, that is it, that is all",
        corrections: "no, no wait, wait, sorry, no sorry, i mean, sorry i mean, actually, no \
            actually, correction",
        objections: "why do you, why would you, why should i, what do you need, what for, \
            do you need, do you really, do i have to, is that necessary",
        refusals: "i do not know, do not know, dunno, i am not sure, not sure, no idea, i have no \
            idea, i do not remember, i can not remember, i would rather not say, i would rather \
            not, i prefer not to say, i do not want to say, never mind, what, why, pardon, excuse \
            me, huh, no thanks, no thank you, just a moment, just a second, one second, hold on, \
            wait",
    },
    index: OnceLock::new(),
};
