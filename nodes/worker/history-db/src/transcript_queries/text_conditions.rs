//! Turns the text of a search into two conditions: one on tokens, by which the full-text index finds
//! candidates, and an exact one in SQL, which checks them.

use std::collections::BTreeMap;

use api_types::TenantName;
use speech_text::{Hyphen, SearchQuery, Spelling};

use super::tokens::{self, TokenQuery, Tokenizer};
use crate::{Dialect, statement::Statement};

const CONDITIONS_PER_LEVEL: usize = 16;

/// The conditions for one query.
pub(super) struct TextConditions<'a> {
    dialect: Dialect,
    tokenizer: Tokenizer<'a>,
    speakers: &'a [&'static str],
    /// Each distinct stemming of the query, with the languages that produce it.
    stemmings: BTreeMap<&'a SearchQuery, Vec<String>>,
}

impl<'a> TextConditions<'a> {
    /// `queries` has the query in each language, and is empty if the search has only filters.
    pub(super) fn new(
        dialect: Dialect,
        tenant: TenantName<&'a str>,
        speakers: &'a [&'static str],
        queries: &'a BTreeMap<String, SearchQuery>,
    ) -> Self {
        let mut stemmings = BTreeMap::<_, Vec<String>>::new();
        for (language, query) in queries {
            stemmings.entry(query).or_default().push(language.clone());
        }
        Self { dialect, tokenizer: Tokenizer::new(tenant), speakers, stemmings }
    }

    /// Returns a condition on tokens that every matching transcript fulfils.
    pub(super) fn tokens(&self) -> Option<TokenQuery> {
        let stemmings: Vec<_> = self.stemmings.keys().map(|query| self.tokens_of(query)).collect();
        (!stemmings.is_empty()).then_some(TokenQuery::Any(stemmings))
    }

    /// Returns the exact SQL condition that the index row `x` matches.
    pub(super) fn sql(&self, statement: &mut Statement<'_>) -> String {
        let mut alternatives = Vec::new();
        for (query, languages) in &self.stemmings {
            let mut conditions = vec![format!("x.language IN {}", statement.bind_list(languages))];
            for group in query.required() {
                conditions.push(self.has_any(statement, group));
            }
            if !query.excluded().is_empty() {
                conditions.push(format!("NOT {}", self.has_any(statement, query.excluded())));
            }
            alternatives.push(conditions.join(" AND "));
        }
        if alternatives.is_empty() { "TRUE".to_owned() } else { any(&alternatives) }
    }

    fn tokens_of(&self, query: &SearchQuery) -> TokenQuery {
        let mut groups: Vec<_> = query.required().iter().map(|it| self.any_token(it)).collect();
        // Only a single word can be excluded here, because different phrases share their tokens.
        let excluded = query.excluded().iter().filter(|spelling| spelling.terms.len() == 1);
        let excluded: Vec<Spelling> = excluded.cloned().collect();
        // An index cannot list the rows that lack a token, so the exclusion joins a required group.
        if !excluded.is_empty()
            && let Some(last) = groups.pop()
        {
            groups.push(TokenQuery::Except(Box::new([last, self.any_token(&excluded)])));
        }
        TokenQuery::All(groups)
    }

    fn any_token(&self, spellings: &[Spelling]) -> TokenQuery {
        let mut alternatives = Vec::new();
        for Spelling { terms, hyphen } in spellings {
            for speaker in self.speakers {
                let mut required = vec![self.tokenizer.phrase(speaker, terms)];
                // Most splits of a word are nonsense, and their phrase tokens would only find other
                // phrases. The token of the longer part rules them out.
                if let Some(Hyphen { position, .. }) = hyphen {
                    let parts = terms[position - 1..=*position].chunks(1);
                    let longer = parts.max_by_key(|part| part[0].len());
                    required.extend(longer.map(|part| self.tokenizer.phrase(speaker, part)));
                }
                alternatives.push(TokenQuery::All(required));
            }
        }
        TokenQuery::Any(alternatives)
    }

    /// Returns the SQL condition that a speaker has said one of the spellings.
    fn has_any(&self, statement: &mut Statement<'_>, spellings: &[Spelling]) -> String {
        let position = match self.dialect {
            Dialect::Sqlite => "instr",
            Dialect::Postgres => "strpos",
        };
        let (mut plain, mut split, mut hyphens) = (Vec::new(), Vec::new(), Vec::new());
        for Spelling { terms, hyphen } in spellings {
            let phrase = statement.bind(tokens::padded(terms));
            let said = |speaker| format!("{position}(x.{speaker}_terms, {phrase}) > 0");
            let conditions = if hyphen.is_some() { &mut split } else { &mut plain };
            conditions.extend(self.speakers.iter().map(said));
            for substring in hyphen.iter().flat_map(Hyphen::substrings) {
                hyphens
                    .push(format!("{position}(lower(s.text), {}) > 0", statement.bind(substring)));
            }
        }
        // The stems do not show hyphens, so the few candidates that depend on one need their text.
        if !split.is_empty() {
            let speakers = self.speakers.join("', '");
            plain.push(format!(
                "({} AND EXISTS (SELECT 1 FROM stored_transcript_segments s
                    WHERE s.transcript_id = x.transcript_id AND s.speaker IN ('{speakers}')
                        AND {} LIMIT 1 OFFSET 0))",
                any(&split),
                any(&hyphens)
            ));
        }
        any(&plain)
    }
}

/// Joins conditions with `OR`. A long list is nested, because SQLite limits an expression's depth.
fn any(conditions: &[String]) -> String {
    if conditions.len() <= CONDITIONS_PER_LEVEL {
        return format!("({})", conditions.join(" OR "));
    }
    any(&conditions.chunks(CONDITIONS_PER_LEVEL).map(any).collect::<Vec<_>>())
}
