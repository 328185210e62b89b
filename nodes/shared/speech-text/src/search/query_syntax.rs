//! Splits a query into words, phrases and operators.

use super::{MAX_QUERY_CHARS, QueryError};

const QUOTES: [char; 6] = ['"', '“', '”', '„', '«', '»'];
/// Some keyboards replace a hyphen with a dash.
const MINUS_SIGNS: [char; 3] = ['-', '−', '–'];

/// The words and quoted phrases of a query, as they were typed.
#[derive(Default)]
pub(super) struct QueryParts<'a> {
    /// One text of each group must occur.
    pub(super) required: Vec<Vec<&'a str>>,
    pub(super) excluded: Vec<&'a str>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Token<'a> {
    Required(&'a str),
    Excluded(&'a str),
    And,
    Or,
}

/// Parses a query. `OR` binds more tightly than the space between two words, as in web search.
pub(super) fn parse(query: &str) -> Result<QueryParts<'_>, QueryError> {
    if query.chars().nth(MAX_QUERY_CHARS).is_some() {
        return Err(QueryError::TooLong);
    }
    if query.matches(QUOTES).count() % 2 == 1 {
        return Err(QueryError::UnclosedQuote);
    }

    let mut parts = QueryParts::default();
    let mut tokens = tokens(query)?.into_iter().peekable();
    while let Some(token) = tokens.next() {
        match token {
            Token::Required(text) => {
                let mut group = vec![text];
                while tokens.next_if_eq(&Token::Or).is_some() {
                    let Some(Token::Required(text)) = tokens.next() else {
                        return Err(QueryError::MisplacedOr);
                    };
                    group.push(text);
                }
                parts.required.push(group);
            }
            Token::Excluded(text) => parts.excluded.push(text),
            Token::And => {}
            Token::Or => return Err(QueryError::MisplacedOr),
        }
    }
    match (parts.required.is_empty(), parts.excluded.is_empty()) {
        (true, true) => Err(QueryError::Empty),
        (true, false) => Err(QueryError::OnlyExclusions),
        (false, _) => Ok(parts),
    }
}

/// Returns the tokens of a query whose quotation marks are balanced. Punctuation alone is no token.
fn tokens(query: &str) -> Result<Vec<Token<'_>>, QueryError> {
    let mut tokens = Vec::new();
    let mut parts = query.split(QUOTES);
    while let Some(unquoted) = parts.next() {
        for word in unquoted.split_whitespace() {
            tokens.extend(unquoted_token(word)?);
        }

        let Some(phrase) = parts.next().filter(|phrase| has_words(phrase)) else { continue };
        let prefix = unquoted.rsplit(char::is_whitespace).next().unwrap_or_default();
        tokens.push(match prefix.starts_with(MINUS_SIGNS) && !has_words(prefix) {
            true => Token::Excluded(phrase),
            false => Token::Required(phrase),
        });
    }
    Ok(tokens)
}

fn unquoted_token(word: &str) -> Result<Option<Token<'_>>, QueryError> {
    match word {
        "OR" | "ODER" | "ИЛИ" | "|" | "||" => Ok(Some(Token::Or)),
        "AND" | "UND" => Ok(Some(Token::And)),
        "NOT" | "NEAR" => Err(QueryError::UnsupportedOperator),
        _ if word.contains(['(', ')']) => Err(QueryError::Brackets),
        _ if !has_words(word) => Ok(None),
        _ if word.contains('|') => Err(QueryError::MisplacedOr),
        _ if word.contains('*') => Err(QueryError::Wildcard),
        _ if word.starts_with(MINUS_SIGNS) => Ok(Some(Token::Excluded(word))),
        _ => Ok(Some(Token::Required(word))),
    }
}

fn has_words(text: &str) -> bool {
    text.contains(char::is_alphanumeric)
}
