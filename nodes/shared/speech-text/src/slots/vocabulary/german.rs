//! The German words for slots.

use std::sync::OnceLock;

use super::{FreeTextWords, Vocabulary};
use crate::{
    language::{Language, WordList},
    slots::token::{Period::*, Token::*, Unit::*, number},
};

pub(super) static VOCABULARY: Vocabulary = Vocabulary {
    language: Language::German,
    phrases: &[
        // Numbers. The lexer splits compounds such as "zweitausenddreihundert".
        (&[Article], "ein, eine, einen, einem, einer, ne, nen"),
        (&[number(15)], "fuffzehn"),
        (&[number(50)], "fuffzig, fuffzich, fuffi"),
        (&[Hundred], "hundert"),
        (&[Scale(12)], "dutzend"),
        (&[Scale(1_000)], "tausend"),
        (&[Scale(1_000_000)], "million*, mio"),
        (&[Scale(1_000_000_000)], "milliarde*"),
        (&[Quarters(1)], "viertel"),
        (&[Quarters(2)], "halb*"),
        (&[Quarters(3)], "dreiviertel, drei viertel"),
        (&[And, Quarters(2)], "einhalb"),
        (&[number(1), And, Quarters(2)], "anderthalb, eineinhalb"),
        (&[Point], "komma"),
        (&[Minus], "minus"),
        (&[And], "und"),
        // Dates.
        (&[Day(-2)], "vorgestern"),
        (&[Day(-1)], "gestern"),
        (&[Day(0)], "heute, heut, sofort"),
        (&[Day(0), Period(Morning)], "heute morgen"),
        (&[Day(-1), Period(Morning)], "gestern morgen"),
        (&[Day(1)], "morgen"),
        (&[Day(2)], "übermorgen, uebermorgen, über morgen"),
        (&[Day(3)], "überübermorgen"),
        (&[Relative(1), Unit(Weeks)], "kommend~ woche"),
        (&[Relative(1), Unit(Months)], "kommend~ monat*"),
        (&[Relative(1), Unit(Years)], "kommend~ jahr*"),
        (&[Relative(-2)], "vorletzt~"),
        (&[Relative(-1)], "letzt~, vergangen~, vorig~"),
        (&[Relative(0)], "dies~, kommend~"),
        (&[Relative(1)], "nächst~, naechst~, folgend~"),
        (&[Relative(2)], "übernächst~"),
        (&[OneAfter], "den danach, den darauf, der danach"),
        (&[Unit(Days)], "tag*"),
        (&[Unit(Weeks)], "woche*"),
        (&[Unit(Months)], "monat*"),
        (&[Unit(Years)], "jahr*"),
        (&[In, number(6), Unit(Months)], "in einem halben jahr"),
        (&[In], "in"),
        (&[End], "ende"),
        (&[End, Unit(Months)], "monatsende, monatsletzt~"),
        (&[Ordinal(1)], "monatserst~"),
        (&[Month(1), Ordinal(1)], "neujahr, neujahrstag"),
        (&[Month(2), Ordinal(14)], "valentinstag"),
        (&[Month(12), Ordinal(24)], "heiligabend, heilig~ abend"),
        (&[Month(12), Ordinal(25)], "erst~ weihnachtstag, erst~ weihnachtsfeiertag"),
        (&[Month(12), Ordinal(26)], "zweit~ weihnachtstag, zweit~ weihnachtsfeiertag"),
        (&[Month(12), Ordinal(31)], "silvester"),
        // Times.
        (&[NamedHour(0)], "mitternacht"),
        (&[NamedHour(12)], "mittag"),
        (&[OClock], "uhr, h"),
        (&[Minutes], "minute*"),
        (&[Later(1)], "minute* später"),
        (&[Later(60)], "stunde* später"),
        (&[Later(-1)], "minute* früher"),
        (&[Later(-60)], "stunde* früher"),
        (&[Period(Morning)], "morgens, am morgen, früh*, vormittag*"),
        (&[Period(Afternoon)], "mittags, nachmittag*"),
        (&[Period(Evening)], "abend*"),
        (&[Period(Night)], "nacht*"),
        (&[At], "um, gegen, ab, punkt"),
        (&[To], "bis"),
        (&[Before], "vor"),
        (&[After], "nach"),
        // Amounts.
        (&[Currency], "euro*, eur, dollar*, franken, chf, pfund, rubel"),
        (&[Cents], "cent*, rappen"),
        (&[Percent], "prozent"),
        // The conversation.
        (
            &[Not],
            "nicht, kein*, nie, ausser, statt, anstatt, als, schlecht, unmöglich, zu früh, zu \
             spät, zu viel",
        ),
        (&[No], "nein, nee, nö, moment, warte*, halt stopp, quatsch"),
        (
            &[Correction],
            "sondern, lieber, besser, doch, entschuldigung, sorry, pardon, ich meine, ich meinte, \
             beziehungsweise, eher",
        ),
        (&[Correction], "also, deshalb"),
        (&[Or], "oder, sonst"),
        (
            &[Vague],
            "zwischen, paar, einig~, mehrer~, hunderte, tausende, mehr als, weniger als, über, \
             unter, mindestens, höchstens, jed~",
        ),
        (&[Pause], "aber, dann, weil, wenn, falls"),
        (&[Filler], "der, die, das, den, dem, des, am, an, im, vom, von, zum, für, so, nicht vor"),
        (
            &[Neutral],
            "weiss nicht, nicht sicher, warum nicht, nicht schlecht, kein problem, wäre, passt, \
             geht, ginge, klingt, gut, super, prima, vielleicht, etwa, ungefähr, circa, rum, \
             herum, genau, ja, okay, ok",
        ),
        (&[Other], "guten morgen, guten tag, guten abend, eine sekunde, eine minute bitte"),
    ],
    weekdays: "montag* dienstag* mittwoch* donnerstag* freitag* samstag*/sonnabend* sonntag*",
    months: "januar/jänner/jan februar/feber/feb märz/maerz april/apr mai juni/juno juli/julei \
        august/aug september/sep/sept oktober/okt november/nov dezember/dez",
    ordinals: "erst~ zweit~/zwot~ dritt~ viert~ fünft~ sechst~ siebt~/siebent~ acht~",
    endings: ["e en em er es n s", "e en em er es"],
    ordinal_suffixes: WordList("te ten ter tem ste sten ster"),
    free_text: FreeTextWords {
        interjections: "moment mal, augenblick, warten sie, warten sie mal, \
            ja, nein, nee, also, okay, ok, gut, genau, klar, gern, gerne, natürlich, \
            hallo, guten tag, guten morgen, guten abend, grüss gott, moin, ach, ach so, na, na \
            ja, naja, moment, einen moment, bitte, danke, entschuldigung, und zwar",
        introductions: "ich heisse, wir heissen, ich wohne in der, ich wohne in, ich wohne im, \
            ich wohne am, ich wohne auf der, wir wohnen in der, wir wohnen in, wir wohnen im, wir \
            wohnen am, hier spricht, hier ist, hier ist der, hier ist die, sie sprechen mit, auf \
            den namen, auf den name, schicken sie es an, schicken sie es an die, liefern sie an, \
            liefern sie an die, liefern sie in die, geschrieben",
        weak_introductions: "ich bin, ich bin der, ich bin die, das ist, das ist die, das ist \
            der, es ist, das wäre, das wäre die, hier, in der, in die, an die, die, ich meine",
        qualifiers: "mein, meine, unser, unsere, der, die, voller, vollständiger, neue, aktuelle",
        subjects: "name, vorname, nachname, familienname, adresse, anschrift, lieferadresse, \
            strasse, ort, wohnort, firma",
        verbs: "ist, lautet, wäre, heisst",
        closings: "bitte, danke, danke schön, dankeschön, vielen dank, hier, am apparat, mein \
            name, ist mein name, ist der name, heisse ich",
        corrections: "nein, nee, moment, nein moment, entschuldigung, ich meine, quatsch, ach \
            nein, sorry",
        objections: "warum brauchen sie, warum wollen sie, wozu, wofür, wieso brauchen sie, \
            muss ich das, muss das sein",
        refusals: "ich weiss nicht, ich weiss es nicht, weiss nicht, weiss ich nicht, das weiss \
            ich nicht, keine ahnung, das möchte ich nicht sagen, möchte ich nicht sagen, sage ich \
            nicht, wie bitte, was, warum, nein danke, egal",
    },
    index: OnceLock::new(),
};
