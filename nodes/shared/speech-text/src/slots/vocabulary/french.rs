//! The French words for slots.

use std::sync::OnceLock;

use super::{FreeTextWords, Vocabulary};
use crate::{
    language::{Language, WordList},
    slots::token::{Period::*, Token::*, Unit::*, number},
};

pub(super) static VOCABULARY: Vocabulary = Vocabulary {
    language: Language::French,
    phrases: &[
        // Numbers.
        (&[Article], "un, une"),
        (&[And, number(1)], "et un, et une"),
        (&[Hundred], "cent, cents"),
        (&[Scale(12)], "douzaine*"),
        (&[Scale(1_000)], "mille, mil"),
        (&[Scale(1_000_000)], "million*"),
        (&[Scale(1_000_000_000)], "milliard*"),
        (&[Quarters(1)], "quart, un quart"),
        (&[And, Quarters(1)], "et un quart"),
        (&[Quarters(2)], "demi*"),
        (&[Quarters(3)], "trois quarts"),
        (&[Point], "virgule, point"),
        (&[Minus], "moins"),
        (&[And], "et"),
        // Dates.
        (&[Day(-2)], "avant hier"),
        (&[Day(-1)], "hier"),
        (&[Day(0)], "aujourd hui, tout de suite"),
        (&[Day(1)], "demain"),
        (&[Day(2)], "après demain"),
        (&[Relative(-1)], "dernier, dernière, passé*"),
        (&[Relative(0)], "ce, cet, cette, qui vient"),
        (&[Relative(1)], "prochain*, suivant*"),
        (&[Relative(1), Unit(Weeks)], "semaine qui vient"),
        (&[OneAfter], "celui d après"),
        (&[Unit(Days)], "jour*"),
        (&[Unit(Weeks)], "semaine*"),
        (&[Unit(Months)], "mois"),
        (&[Unit(Years)], "an, ans, année*"),
        (&[In, number(1), Unit(Weeks)], "en huit"),
        (&[In, number(2), Unit(Weeks)], "en quinze"),
        (&[In], "dans, d ici"),
        (&[End], "fin"),
        (&[Month(1), Ordinal(1)], "jour de l an, nouvel an"),
        (&[Month(2), Ordinal(14)], "saint valentin"),
        (&[Month(12), Ordinal(24)], "veille de noël"),
        (&[Month(12), Ordinal(25)], "noël"),
        (&[Month(12), Ordinal(31)], "saint sylvestre"),
        // Times.
        (&[NamedHour(0)], "minuit"),
        (&[NamedHour(12)], "midi"),
        (&[OClock], "heure*, h"),
        (&[Minutes], "minute*"),
        (&[Later(1)], "minute* plus tard"),
        (&[Later(60)], "heure* plus tard"),
        (&[Later(-1)], "minute* plus tôt"),
        (&[Later(-60)], "heure* plus tôt"),
        (&[Period(Morning)], "matin, matinée"),
        (&[Period(Afternoon)], "après midi, aprèm"),
        (&[Period(Evening)], "soir, soirée"),
        (&[Period(Night)], "nuit"),
        (&[At], "à, vers, à partir de"),
        (&[To], "au, jusqu à, jusqu au"),
        (&[Before], "avant, il y a"),
        (&[After], "après"),
        // Amounts.
        (&[Currency], "euro*, eur, dollar*, franc*, livres, balles, rouble*"),
        (&[Cents], "centime*"),
        (&[Percent], "pour cent, pourcent"),
        // The conversation.
        (&[Not], "pas, jamais, sauf, au lieu, plutôt que, impossible, trop tôt, trop tard"),
        (&[No], "non, attendez, attends"),
        (
            &[Correction],
            "pardon, plutôt, je veux dire, en fait, enfin, désolé*, excusez moi, finalement",
        ),
        (&[Correction], "donc"),
        (&[Or], "ou, sinon"),
        (&[Vague], "entre, quelques, plusieurs, plus de, moins de, au moins, chaque"),
        (&[Pause], "mais, alors, parce que, si, disons"),
        (&[Filler], "le, la, les, l, de, du, d, en, pour, pas avant"),
        (
            &[Neutral],
            "sais pas, pas sûr*, pourquoi pas, pas mal, pas de problème, ce serait, ce sera, s \
             il, je, j, me, m, c, ça, est, serait, ira, irait, convient, bien, peut être, \
             environ, pile, précises, merci, oui",
        ),
        (&[Other], "une seconde, un instant, un moment, une minute s il"),
    ],
    weekdays: "lundi* mardi* mercredi* jeudi* vendredi* samedi* dimanche*",
    months: "janvier février/fevrier mars avril mai juin juillet août/aout septembre octobre \
        novembre décembre/decembre",
    ordinals: "premier/première deuxième troisième quatrième",
    endings: ["e s es", ""],
    ordinal_suffixes: WordList("er re ère e ème"),
    free_text: FreeTextWords {
        interjections: "un instant, un moment, attendez, \
            oui, non, alors, bon, ben, bah, eh bien, voilà, d accord, ok, bien sûr, \
            bonjour, bonsoir, allô, merci, pardon, donc",
        introductions: "je m appelle, je me nomme, moi c est, j habite, j habite au, j habite à, \
            nous habitons au, nous habitons à, au nom de, c est au nom de, livrez au, livrez à, \
            vous parlez à, ça s écrit",
        weak_introductions: "c est, c est le, c est au, je suis, ici, ce sera, au",
        qualifiers: "mon, ma, notre, le, la, l, nouvelle",
        subjects: "nom, nom de famille, nom complet, prénom, adresse, adresse de livraison, ville",
        verbs: "est, c est, est le, c est le",
        closings: "s il vous plaît, s il vous plait, merci, merci beaucoup, à l appareil",
        corrections: "non, pardon, non pardon, attendez, je veux dire, enfin",
        objections: "pourquoi vous, pourquoi voulez, pourquoi avez, pour quoi faire",
        refusals: "je ne sais pas, je sais pas, aucune idée, je ne me souviens pas, je préfère ne \
            pas le dire, quoi, comment, pourquoi, non merci",
    },
    index: OnceLock::new(),
};
