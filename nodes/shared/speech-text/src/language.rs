//! The supported languages and their word lists.

/// A language with its own rules, or any other language.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Language {
    English,
    German,
    Russian,
    French,
    Other,
}

/// Words in the tokenizer's normal form, separated by white space.
#[derive(Clone, Copy)]
pub(crate) struct WordList(pub(crate) &'static str);

impl WordList {
    pub(crate) fn contains(self, word: &str) -> bool {
        self.0.split_ascii_whitespace().any(|entry| entry == word)
    }

    /// Returns true if an entry is the beginning of `word`.
    pub(crate) fn contains_prefix_of(self, word: &str) -> bool {
        self.0.split_ascii_whitespace().any(|entry| word.starts_with(entry))
    }
}

/// The sounds that speakers make while they think.
pub(crate) const HESITATIONS: WordList =
    WordList("uh uhm um umm er erm ah hm hmm mm äh ähm öhm euh э ээ эээ эм мм хм");

impl Language {
    /// Parses a code such as `de` or `en-GB`.
    pub(crate) fn from_code(code: &str) -> Self {
        match code.split(['-', '_']).next().unwrap_or_default().to_ascii_lowercase().as_str() {
            "" | "en" => Self::English,
            "de" => Self::German,
            "ru" => Self::Russian,
            "fr" => Self::French,
            _ => Self::Other,
        }
    }

    /// Returns true for a word that a caller may leave out of a phrase or replace.
    pub(crate) fn is_stop_word(self, word: &str) -> bool {
        let stop_words = match self {
            Self::English => {
                "a an the i me my we us our you your it its this that these those there am is are \
                 was were be been being do does did have has had will would can could should shall \
                 to of for with about regarding at on in from by and or so some any please just \
                 want need like really very actually well oh hi hello thanks thank"
            }
            Self::German => {
                "der die das den dem des ein eine einen einem einer eines ich mich mir mein meine \
                 meinen meinem meiner meines wir uns unser unsere sie ihr ihre ihnen es ist sind \
                 bin war habe hab hat haben hätte wird wurde würde kann möchte will brauche zu zur \
                 zum mit für von vom wegen über um bei im in und oder bitte gern gerne mal also \
                 hallo danke"
            }
            Self::Russian => {
                "я мне меня мной мой моя мое мои моего моей моему моем мою моим мы нам нас наш вы \
                 вам вас ваш свой свою это этот у в во на с со к по о об про за для из от и или бы \
                 же ли есть хочу хотел хотела нужно нужен нужна надо пожалуйста ну вот насчет \
                 поводу здравствуйте спасибо"
            }
            Self::French => {
                "le la les l un une des du de d je j me m moi mon ma mes nous notre vous votre il \
                 ce c ça cela est suis ai a à au aux avec pour sur en et ou ne n que qu veux \
                 voudrais aimerais souhaite besoin s plaît plait bien bonjour merci"
            }
            Self::Other => "",
        };
        WordList(stop_words).contains(word) || HESITATIONS.contains(word)
    }

    /// Returns true for a word that fits any request, and so suggests no intent by itself.
    pub(crate) fn is_generic(self, word: &str) -> bool {
        WordList(match self {
            Self::English => {
                "question problem issue help new speak talk call make get change check what where \
                 when how"
            }
            Self::German => "frage problem hilfe neu sprechen ändern was wo wann wie",
            Self::Russian => "вопрос проблем помо нов поговор измен узна что где когда как",
            Self::French => "question problème aide nouveau nouvel parler changer quand comment",
            Self::Other => "",
        })
        .contains_prefix_of(word)
    }

    /// Returns true for an everyday word, which is more likely meant than misrecognised.
    pub(crate) fn is_common(self, word: &str) -> bool {
        WordList(match self {
            Self::English => {
                "contact contract calling willing telling selling feeling getting setting sitting \
                 shopping shipping looking booking charge change charges changes charged changed \
                 charging changing morning meeting walking working broker council counsel"
            }
            Self::German => "vertrag vortrag betrag beitrag betrug richtung bestellen erstellen",
            Self::Russian => "заказать сказать доставить оставить поставить подписать",
            Self::French | Self::Other => "",
        })
        .contains(word)
    }
}
