//! The tokens of the full-text index, and the queries over them.
//!
//! A token is a letter for its kind, followed by a number or a hash. Nothing that a user typed or
//! said can therefore become query syntax. Besides words, there are tokens for runs of two and three
//! words, for the values of filters and for the day, so that the index alone narrows a search down
//! even if each of its words is common.

use api_types::TenantName;
use ring::digest::{Context, SHA256};

use crate::Dialect;

/// The longest run of words that has a token of its own.
pub(super) const PHRASE_TERMS_MAX: usize = 3;
/// The length of the hash of a word or a filter value.
const WORD_HASH_BITS: u32 = 48;
/// Most runs of words occur only once. A short hash lets them share index entries, and the check of
/// the stems removes the few false candidates.
const PHRASE_HASH_BITS: u32 = 20;

/// Computes the tokens of one tenant.
#[derive(Clone, Copy)]
pub(crate) struct Tokenizer<'a> {
    tenant: TenantName<&'a str>,
}

/// A condition on the tokens of a transcript. The lists must not be empty.
pub(crate) enum TokenQuery {
    Token(String),
    All(Vec<TokenQuery>),
    Any(Vec<TokenQuery>),
    /// The first condition holds, and the second does not.
    Except(Box<[TokenQuery; 2]>),
}

impl<'a> Tokenizer<'a> {
    pub(crate) const fn new(tenant: TenantName<&'a str>) -> Self {
        Self { tenant }
    }

    /// Returns the token for consecutive stems that `customer` or `agent` said.
    pub(super) fn terms(self, speaker: &str, terms: &[String]) -> String {
        let hash = self.hash([speaker].into_iter().chain(terms.iter().map(String::as_str)));
        match terms.len() {
            1 => format!("w{:x}", hash >> (u64::BITS - WORD_HASH_BITS)),
            _ => format!("p{:x}", hash >> (u64::BITS - PHRASE_HASH_BITS)),
        }
    }

    /// Returns the token for the value of a filter, such as the `queue` named `support`.
    pub(crate) fn attribute(self, kind: &str, name: &str) -> String {
        format!("a{:x}", self.hash([kind, name]) >> (u64::BITS - WORD_HASH_BITS))
    }

    /// Returns the condition that a speaker may have said a phrase, which must not be empty.
    pub(super) fn phrase(self, speaker: &str, terms: &[String]) -> TokenQuery {
        let runs = terms.windows(terms.len().clamp(1, PHRASE_TERMS_MAX));
        TokenQuery::All(runs.map(|run| TokenQuery::Token(self.terms(speaker, run))).collect())
    }

    fn hash<'p>(self, parts: impl IntoIterator<Item = &'p str>) -> u64 {
        let mut context = Context::new(&SHA256);
        context.update(self.tenant.display_name().as_bytes());
        for part in parts {
            context.update(&[0]);
            context.update(part.as_bytes());
        }
        context.finish().as_ref().first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes))
    }
}

impl TokenQuery {
    /// Splits the query into as many conditions as possible, all of which must hold.
    pub(super) fn conjuncts(&self) -> Vec<&Self> {
        match self {
            Self::All(operands) => operands.iter().flat_map(Self::conjuncts).collect(),
            Self::Any(operands) if operands.len() == 1 => operands[0].conjuncts(),
            Self::Any(_) | Self::Except(_) | Self::Token(_) => vec![self],
        }
    }

    /// Formats the query for FTS5's `MATCH`, or as a `tsquery`.
    pub(crate) fn text(&self, dialect: Dialect) -> String {
        let (operands, operator) = match (self, dialect) {
            (Self::Token(token), _) => return token.clone(),
            (Self::All(operands), Dialect::Sqlite) => (operands.as_slice(), " AND "),
            (Self::Any(operands), Dialect::Sqlite) => (operands.as_slice(), " OR "),
            (Self::All(operands), Dialect::Postgres) => (operands.as_slice(), " & "),
            (Self::Any(operands), Dialect::Postgres) => (operands.as_slice(), " | "),
            (Self::Except(operands), Dialect::Sqlite) => (operands.as_slice(), " NOT "),
            (Self::Except(operands), Dialect::Postgres) => (operands.as_slice(), " & !"),
        };
        debug_assert!(!operands.is_empty());
        let operands: Vec<String> = operands.iter().map(|operand| operand.text(dialect)).collect();
        format!("({})", operands.join(operator))
    }
}

/// Returns the token for a UTC day, which is counted from 1970.
pub(super) fn day(day: u64) -> String {
    format!("d{day}")
}

/// Formats stems so that a phrase occurs in a segment exactly if its text is a substring.
pub(super) fn padded(terms: &[String]) -> String {
    format!(" {} ", terms.join(" "))
}
