//! The words that engines write for a digit. One spoken word gives an engine no context, so it
//! prefers a frequent word such as "for" to "four".

use crate::language::Language;

/// For each digit from 0 to 9, the words that sound the same. A slash separates the words for one
/// digit, and a dash stands for none.
fn homophones(language: Language) -> &'static str {
    match language {
        Language::English => "- won to/too - for/fore - - - ate",
        Language::French => "- - - troie/troyes - - - cet/cette/set",
        Language::German | Language::Russian | Language::Other => "",
    }
}

/// For each digit from 0 to 9, the words that sound similar on the telephone.
fn near_misses(language: Language) -> &'static str {
    match language {
        Language::English => {
            "hero/zeros/xero/zorro/cero/dino when/wan/juan/once/run/on do/true/tu/tue/chew/who \
             tree/free/through/threw/sri/thee or/far/floor/door/poor/pour/fall/more/before/forth/paul/fold \
             bye/by/buy/fine/hive/fife/fi/fire/vibe/live/find sex/sick/sicks/fix/sax/seeks/see \
             heaven/kevin/seventh/sven/sevin hate/eat/aid/late/eighth/hey \
             nein/die/night/mine/nice/line/none"
        }
        Language::German => {
            "nun/nur ein/eine/heinz/eis/einst zwar/zweig/zwang frei/dry/brei wir/fear/für/vieh \
             fünft/sumpf sex/sechst lieben/sieb/siegen ach/nacht/macht neu/neuen"
        }
        Language::Russian => "моль/роль адин дво при - опять/пят/спать жесть всем/сем осень/восем",
        Language::French => "héros hein de/dieu toi/droit carte saint si/sis - - neuve/œuf",
        Language::Other => "",
    }
}

/// Returns the digit that sounds the same as a normalised word.
pub(crate) fn homophone(word: &str, language: Language) -> Option<usize> {
    position(homophones(language), word)
}

/// Returns the digit that sounds similar to a normalised word. The caller must confirm it.
pub(crate) fn near_miss(word: &str, language: Language) -> Option<usize> {
    position(near_misses(language), word)
}

fn position(table: &str, word: &str) -> Option<usize> {
    table.split_ascii_whitespace().position(|forms| forms.split('/').any(|form| form == word))
}
