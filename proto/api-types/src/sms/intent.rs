//! Decides what an inbound text message asks for.

use super::opt_out_phrases;
use crate::v1::{SmsIntent, SmsProvider};

/// The words of 47 CFR 64.1200(a)(10), and two that carriers also accept.
const OPT_OUT_KEYWORDS: [&str; 9] =
    ["STOP", "STOPALL", "STOPP", "QUIT", "END", "REVOKE", "OPTOUT", "CANCEL", "UNSUBSCRIBE"];
const OPT_IN_KEYWORDS: [&str; 2] = ["START", "UNSTOP"];
const HELP_KEYWORDS: [&str; 3] = ["HELP", "INFO", "HILFE"];

/// Returns what a reply asks for. A keyword must be the whole reply, apart from case, spaces and
/// punctuation. Only an opt-out is also recognised in other words.
#[must_use]
pub fn classify(text: &str, provider: &SmsProvider) -> SmsIntent {
    let reply = keyword_form(text);
    let is_one_of = |standard: &[&str], configured: &[String]| {
        !reply.is_empty()
            && (standard.contains(&reply.as_str())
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
    OPT_OUT_KEYWORDS.contains(&reply.as_str())
        || provider.opt_out_keywords.iter().any(|keyword| keyword_form(keyword) == reply)
}

/// Returns true if the provider answers this reply itself. Providers match their keywords exactly,
/// apart from case.
#[must_use]
pub fn is_answered_by_provider(text: &str, provider: &SmsProvider) -> bool {
    let reply = text.trim().to_uppercase();
    provider.provider_keywords.iter().any(|keyword| keyword.to_uppercase() == reply)
}

fn keyword_form(text: &str) -> String {
    text.chars().filter(|it| it.is_alphanumeric()).flat_map(char::to_uppercase).collect()
}

#[cfg(test)]
mod tests;
