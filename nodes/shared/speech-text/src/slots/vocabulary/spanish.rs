//! The Spanish words for slots. The number words are in `languages/es.txt`.

use std::sync::OnceLock;

use super::{FreeTextWords, Vocabulary};
use crate::{
    language::{Language, WordList},
    slots::token::{Period::*, Token::*, Unit::*, number},
};

pub(super) static VOCABULARY: Vocabulary = Vocabulary {
    language: Language::Spanish,
    phrases: &[
        // Numbers.
        (&[Article], "un, una"),
        (&[And, number(1)], "y un, y una"),
        (&[number(1), And], "una y"),
        (&[number(1), Minus], "una menos"),
        (&[Scale(12)], "docena*"),
        (&[Scale(1_000)], "mil"),
        (&[Scale(1_000_000)], "millón, millon*"),
        (&[Quarters(1)], "cuarto"),
        (&[And, Quarters(1)], "y un cuarto"),
        (&[Quarters(2)], "medio, media"),
        (&[Quarters(3)], "tres cuartos"),
        (&[number(50), Cents], "medio euro, medio dólar"),
        (&[Point], "coma, punto"),
        (&[Separator('/')], "barra, diagonal"),
        (&[Minus], "menos"),
        (&[And], "y"),
        (&[With], "con"),
        (&[OrMore], "y pico, y algo, y poco, y tant~, o más, pasadas"),
        // Dates. "Mañana" is tomorrow, unless one of the phrases for the morning contains it.
        (&[Day(-2)], "anteayer, antier, antes de ayer, anteanoche"),
        (&[Day(-1)], "ayer, anoche"),
        (&[Day(0)], "hoy, ahora mismo"),
        (&[Day(1)], "mañana"),
        (&[And, Quarters(2), Day(1)], "y media mañana"),
        (&[Day(2)], "pasado mañana"),
        (&[Or, Day(2)], "o pasado, o pasado mañana"),
        (&[Day(0), In, number(1), Unit(Weeks)], "hoy en ocho"),
        (&[Day(0), In, number(2), Unit(Weeks)], "hoy en quince"),
        (&[Relative(-1)], "pasado, pasada, últim~, ultim~"),
        (&[Relative(0)], "este, esta"),
        (&[Relative(1)], "próxim~, proxim~, siguiente, que viene, que entra, entrante"),
        (&[Relative(1), Unit(Weeks)], "otra semana"),
        (&[OneAfter], "el de después"),
        (&[Unit(Days)], "día*, dia*"),
        (&[Unit(Weeks)], "semana*"),
        (&[Unit(Months)], "mes*"),
        (&[Unit(Years)], "año*"),
        (&[In], "en, dentro de, de aquí a"),
        (&[Ago], "atrás"),
        (&[End], "fin, final"),
        (&[Of], "del"),
        (&[The], "el"),
        (&[Month(1), Ordinal(1)], "año nuevo"),
        (&[Month(1), Ordinal(6)], "día de reyes"),
        (&[Month(2), Ordinal(14)], "san valentín"),
        (&[Month(12), Ordinal(24)], "nochebuena"),
        (&[Month(12), Ordinal(25)], "navidad"),
        (&[Month(12), Ordinal(31)], "nochevieja"),
        // Times. The article marks an hour, and "a" alone is also the "to" of a range.
        (&[At], "las"),
        (&[At, number(1)], "la una, la 1"),
        (&[NamedHour(0)], "medianoche, media noche"),
        (&[NamedHour(12)], "mediodía, mediodia, medio día, doce del día, 12 del día"),
        (&[OClock], "hora*, h, hs, hrs, en punto"),
        (&[Minutes], "minuto*, min"),
        (&[Later(1)], "minuto* más tarde, minuto* después"),
        (&[Later(60)], "hora* más tarde, hora* después"),
        (&[Later(-1)], "minuto* más temprano, minuto* antes"),
        (&[Later(-60)], "hora* más temprano, hora* antes"),
        (&[Minutes, Before], "minuto* antes de"),
        (&[Minutes, After], "minuto* después de"),
        (&[Other, Vague], "hora* antes de, hora* antes del, hora* después de, hora* después del"),
        (&[Period(Morning)], "am, a m, madrugada"),
        (
            &[Period(Forenoon)],
            "la mañana, las mañanas, mañanas, una mañana, media mañana, cualquier mañana, cada \
             mañana, esa mañana, misma mañana",
        ),
        (&[Relative(0), Period(Forenoon)], "esta mañana, esta misma mañana"),
        (&[Period(Pm)], "pm, p m, tarde*, media tarde"),
        (&[Period(Night)], "noche"),
        (&[To], "a, al, hasta"),
        (&[For], "para, pa"),
        (&[Before], "antes, hace"),
        (&[After], "después, despues"),
        (&[After, At], "pasadas las"),
        // Amounts.
        (
            &[Currency],
            "euro*, eur, dólar*, dolar*, usd, peso*, mxn, libra*, franco*, rublo*, sol*, quetzal*, \
             bolívar*",
        ),
        (&[Cents], "céntimo*, centimo*, centavo*, penique*"),
        (&[Percent], "por ciento, por cien, porciento"),
        // The conversation. "No" is both "no" and "not", and a negation also withdraws a value.
        (
            &[Not],
            "no, no puedo, ni, nunca, tampoco, excepto, salvo, en vez, en lugar, mejor que, \
             imposible, mal, ocupad~, muy tarde, demasiado",
        ),
        (&[No], "espere, espera, olvídelo"),
        (
            &[Correction],
            "perdón, perdone, disculpe, mejor, más bien, digo, quiero decir, o sea, en realidad",
        ),
        (&[Correction], "así que"),
        (&[Or], "o, u, si no"),
        (
            &[Vague],
            "entre, un par, vari~, cientos, miles, más de, menos de, al menos, por lo menos, como \
             mínimo, como máximo, cada, todos los, semana del",
        ),
        (&[Pause], "pero, sino, porque, si, aunque, entonces, qué tal"),
        (&[Filler], "la, los, de, por, sobre, hacia, a eso de, a partir, alrededor, eh, em"),
        (
            &[Neutral],
            "no sé, no lo sé, no estoy segur~, por qué no, no hay problema, no importa, a lo \
             mejor, quizá*, tal vez, más o menos, aproximadamente, como, sí, vale, bien, bueno, \
             perfecto, sería, estaría, va, iría, viene, vendría, queda, conviene, puede, puedo, \
             podría, creo, mismo, nada más",
        ),
        (
            &[Other],
            "buenos días, buen día, buenas tardes, buenas noches, un segundo, un momento, un \
             minuto por favor, más tarde, primera hora, última hora, fin de semana, \
             primer día que, primer día libre, primer día disponible, hora y media",
        ),
    ],
    weekdays: "lunes martes miércoles/miercoles jueves viernes sábado*/sabado* domingo*",
    months: "enero febrero marzo abril mayo junio julio agosto septiembre/setiembre octubre \
        noviembre diciembre",
    ordinals: "primero/primer/primera segundo/segunda tercero/tercer/tercera",
    endings: ["s es", "o a os as"],
    // The normal form of "1º" is "1o".
    ordinal_suffixes: WordList("o ro ero er"),
    free_text: FreeTextWords {
        interjections: "un momento, un segundo, espere, a ver, sí, no, pues, bueno, vale, claro, \
            de acuerdo, ok, por supuesto, mire, eh, este, hola, buenas, buenos días, buen día, \
            buenas tardes, buenas noches, gracias, perdón",
        introductions: "me llamo, yo me llamo, vivo en, vivo en la, vivo en el, vivimos en, a \
            nombre de, es a nombre de, está a nombre de, envíelo a, mándelo a, habla con, está \
            hablando con, se escribe",
        weak_introductions: "soy, yo soy, es, sería, habla, le habla, es para, es en",
        qualifiers: "mi, mis, nuestro, nuestra, el, la, primer, segundo, nueva",
        subjects: "nombre, nombre completo, apellido, apellidos, dirección, dirección de entrega, \
            domicilio, ciudad, empresa, código postal",
        verbs: "es, son, sería",
        closings: "por favor, gracias, muchas gracias, al habla, para servirle, es mi nombre",
        corrections: "no, perdón, no perdón, espere, no espere, digo, quiero decir, mejor dicho",
        objections: "por qué, para qué, es necesario, hace falta",
        refusals: "no sé, no lo sé, ni idea, no me acuerdo, no recuerdo, no lo recuerdo, no estoy \
            seguro, no estoy segura, prefiero no decirlo, no quiero decirlo, qué, cómo, mande, no \
            gracias",
    },
    index: OnceLock::new(),
};
