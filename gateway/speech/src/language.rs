//! The languages of the built-in voice. Each is a set of files in `voices`, which the build script
//! finds.

use std::fmt;

/// The language tag and the contents of each file of one kind.
type Files<T> = &'static [(&'static str, &'static T)];

/// These files define which languages exist. English is the first.
const CLIP_TEXTS: Files<str> = include!(concat!(env!("OUT_DIR"), "/clip_texts.rs"));
static GRAMMARS: Files<str> = include!(concat!(env!("OUT_DIR"), "/grammars.rs"));
static VOICE_PACKS: Files<[u8]> = include!(concat!(env!("OUT_DIR"), "/voice_packs.rs"));

/// A language of the built-in voice.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Language(usize);

/// One value for each language.
pub(crate) struct PerLanguage<T>([T; CLIP_TEXTS.len()]);

impl Language {
    /// English, which is the fallback for a language without a built-in voice.
    pub const ENGLISH: Language = Language(0);

    /// All languages: English, and then the others in the order of their codes.
    pub const ALL: [Language; CLIP_TEXTS.len()] = {
        let mut all = [Language::ENGLISH; CLIP_TEXTS.len()];
        let mut index = 0;
        while index < all.len() {
            all[index] = Language(index);
            index += 1;
        }
        all
    };

    /// Returns the language of a tag such as `de` or `fr-CA`, or `None` if it is not supported.
    /// Subtags are dropped from the end until a language matches (RFC 4647, section 3.4).
    pub fn from_tag(tag: &str) -> Option<Language> {
        let tag = tag.replace('_', "-");
        let mut prefixes = std::iter::successors(Some(&*tag), |tag| Some(tag.rsplit_once('-')?.0));
        prefixes.find_map(|prefix| {
            Language::ALL.into_iter().find(|language| language.code().eq_ignore_ascii_case(prefix))
        })
    }

    /// Returns the tag that names the language's files, such as `de`.
    pub const fn code(self) -> &'static str {
        CLIP_TEXTS[self.0].0
    }

    pub(crate) fn clip_texts_file(self) -> &'static str {
        CLIP_TEXTS[self.0].1
    }

    pub(crate) fn grammar_file(self) -> &'static str {
        self.file_among(GRAMMARS).unwrap_or_default()
    }

    /// Returns the recordings. A new language has none until the example `pack` has run.
    pub(crate) fn voice_pack_file(self) -> &'static [u8] {
        self.file_among(VOICE_PACKS).unwrap_or_default()
    }

    fn file_among<T: ?Sized>(self, files: Files<T>) -> Option<&'static T> {
        files.iter().find(|(tag, _)| *tag == self.code()).map(|(_, contents)| *contents)
    }
}

impl fmt::Debug for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code())
    }
}

impl<T> PerLanguage<T> {
    pub(crate) fn new(value_of: impl FnMut(Language) -> T) -> Self {
        Self(Language::ALL.map(value_of))
    }

    pub(crate) fn get(&self, language: Language) -> &T {
        &self.0[language.0]
    }
}
