//! What a report says in each language; of figures the same as the desk.

use proto::v1::ReportOf;
use speech::Language;

use super::figures::FIGURES;

/// See above.
pub(super) struct Words {
    /// In the order of `ReportOf`.
    subjects: [&'static str; 5],
    /// In the order of [`FIGURES`].
    pub(super) figures: [&'static str; FIGURES.len()],
    pub(super) all: &'static str,
    pub(super) seconds: &'static str,
    /// Behind a share.
    pub(super) percent: &'static str,
    pub(super) nothing: &'static str,
    /// The text shows some rows, and so many more are in the file.
    pub(super) more: &'static str,
    pub(super) attached: &'static str,
    pub(super) missing: &'static str,
}

impl Words {
    pub(super) fn subject(&self, of: ReportOf) -> &'static str {
        let place = match of {
            ReportOf::Unspecified | ReportOf::Queue => 0,
            ReportOf::Number => 1,
            ReportOf::Agent => 2,
            ReportOf::Team => 3,
            ReportOf::Region => 4,
        };
        self.subjects[place]
    }
}

pub(super) const fn words(language: Language) -> &'static Words {
    match language {
        Language::English => &Words {
            subjects: ["Queues", "Numbers", "Agents", "Teams", "Regions"],
            figures: [
                "Came",
                "Answered",
                "Abandoned",
                "Abandonment",
                "Service level",
                "Speed of answer",
                "Handling time",
                "Talk",
                "Hold",
                "Wrap-up",
                "Signed in",
                "Occupancy",
                "Missed",
                "Calls made",
            ],
            all: "All",
            seconds: "seconds",
            percent: "%",
            nothing: "Nothing was counted.",
            more: "{count} more rows are in the attached file.",
            attached: "All figures are in the attached file.",
            missing: "Some figures of that time are missing.",
        },
        Language::German => &Words {
            subjects: ["Warteschlangen", "Nummern", "Agenten", "Teams", "Regionen"],
            figures: [
                "Gekommen",
                "Angenommen",
                "Aufgelegt",
                "Verlustquote",
                "Servicelevel",
                "Antwortzeit",
                "Bearbeitungszeit",
                "Gespräch",
                "Gehalten",
                "Nacharbeit",
                "Angemeldet",
                "Auslastung",
                "Verpasst",
                "Eigene Anrufe",
            ],
            all: "Alle",
            seconds: "Sekunden",
            percent: "\u{a0}%",
            nothing: "Es wurde nichts gezählt.",
            more: "{count} weitere Zeilen sind in der angehängten Datei.",
            attached: "Alle Zahlen sind in der angehängten Datei.",
            missing: "Einige Zahlen aus dieser Zeit fehlen.",
        },
        Language::French => &Words {
            subjects: ["Files d’attente", "Numéros", "Agents", "Équipes", "Régions"],
            figures: [
                "Reçus",
                "Pris",
                "Abandonnés",
                "Taux d’abandon",
                "Niveau de service",
                "Délai de réponse",
                "Durée de traitement",
                "Conversation",
                "En garde",
                "Post-appel",
                "Connecté",
                "Occupation",
                "Manqués",
                "Appels émis",
            ],
            all: "Tous",
            seconds: "secondes",
            percent: "\u{a0}%",
            nothing: "Rien n’a été compté.",
            more: "{count} autres lignes sont dans le fichier joint.",
            attached: "Tous les chiffres sont dans le fichier joint.",
            missing: "Certains chiffres de cette période manquent.",
        },
        Language::Russian => &Words {
            subjects: ["Очереди", "Номера", "Операторы", "Команды", "Регионы"],
            figures: [
                "Поступило",
                "Принято",
                "Не дождались",
                "Доля ушедших",
                "Уровень обслуживания",
                "Скорость ответа",
                "Время обработки",
                "Разговор",
                "Удержание",
                "Обработка",
                "В системе",
                "Занятость",
                "Пропущено",
                "Свои звонки",
            ],
            all: "Все",
            seconds: "секунды",
            percent: "\u{a0}%",
            nothing: "Ничего не посчитано.",
            more: "Ещё строк в приложенном файле: {count}.",
            attached: "Все показатели в приложенном файле.",
            missing: "Некоторых показателей за это время нет.",
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_desk_calls_everything_the_same() {
        for (language, page) in [
            (Language::English, include_str!("../../../../desk/pages/words/en.js")),
            (Language::German, include_str!("../../../../desk/pages/words/de.js")),
            (Language::Russian, include_str!("../../../../desk/pages/words/ru.js")),
        ] {
            let words = words(language);
            let (_, figures) = page.split_once("\n  figures: {").expect("figures");
            for (figure, title) in FIGURES.iter().zip(words.figures) {
                assert!(figures.contains(&format!("\n    {}: ['{title}', '", figure.name)), "{title}");
            }
            let [queue, number, agent, team, region] = words.subjects;
            let subjects = format!(
                "subjects: {{ queue: '{queue}', number: '{number}', agent: '{agent}', team: '{team}', region: '{region}' }}"
            );
            for line in [subjects, format!("all: '{}'", words.all), format!("seconds: '{}'", words.seconds)] {
                assert!(page.contains(&format!("\n  {line},")), "{line}");
            }
        }
    }
}
