//! Decides what an inbound text message asks for.

use std::sync::LazyLock;

use super::{opt_out_phrases, word_lists};
use crate::v1::{SmsIntent, SmsProvider};

static OPT_OUT_KEYWORDS: LazyLock<Vec<String>> = LazyLock::new(|| keywords("opt-out keywords"));
static OPT_IN_KEYWORDS: LazyLock<Vec<String>> = LazyLock::new(|| keywords("opt-in keywords"));
static HELP_KEYWORDS: LazyLock<Vec<String>> = LazyLock::new(|| keywords("help keywords"));

/// Returns what a reply asks for. A keyword must be the whole reply, apart from case, spaces and
/// punctuation. Only an opt-out is also recognised in other words.
#[must_use]
pub fn classify(text: &str, provider: &SmsProvider) -> SmsIntent {
    let reply = keyword_form(text);
    let is_one_of = |standard: &[String], configured: &[String]| {
        !reply.is_empty()
            && (standard.contains(&reply)
                || configured.iter().any(|keyword| keyword_form(keyword) == reply))
    };
    if is_one_of(&OPT_OUT_KEYWORDS, &provider.opt_out_keywords) {
        SmsIntent::OptOut
    } else if is_one_of(&OPT_IN_KEYWORDS, &provider.opt_in_keywords) {
        SmsIntent::OptIn
    } else if is_one_of(&HELP_KEYWORDS, &provider.help_keywords) {
        SmsIntent::Help
    } else {
        opt_out_phrases::classify(text, &provider.opt_out_keywords)
    }
}

/// Returns true if a reply is only an opt-out keyword.
#[must_use]
pub fn is_keyword(text: &str, provider: &SmsProvider) -> bool {
    let reply = keyword_form(text);
    OPT_OUT_KEYWORDS.contains(&reply)
        || provider.opt_out_keywords.iter().any(|keyword| keyword_form(keyword) == reply)
}

/// Returns true if the provider answers this reply itself. Providers match their keywords exactly,
/// apart from case.
#[must_use]
pub fn is_answered_by_provider(text: &str, provider: &SmsProvider) -> bool {
    let reply = text.trim().to_uppercase();
    provider.provider_keywords.iter().any(|keyword| keyword.to_uppercase() == reply)
}

fn keywords(section: &str) -> Vec<String> {
    word_lists::lines(section).flat_map(|line| line.split('|')).map(keyword_form).collect()
}

fn keyword_form(text: &str) -> String {
    text.chars().filter(|it| it.is_alphanumeric()).flat_map(char::to_uppercase).collect()
}

#[cfg(test)]
mod tests;
