//! The full-text index of messages.
//!
//! It has the tokens of transcripts' index, for each word and each pair of neighbouring words. A
//! message's language is unknown, so it is indexed with the stems of every language that has any.

use std::collections::BTreeSet;

use api_types::{
    TenantName,
    v1::{Conversation, ConversationMessage},
};
use speech_text::{SearchQuery, Spelling, index_terms};

use crate::{
    Dialect, Error, Transaction, Value,
    columns::call_id,
    statement::Statement,
    transcript_queries::tokens::{TokenQuery, Tokenizer},
};

const LANGUAGES: [&str; 3] = ["en", "de", "ru"];
/// Only the start of a longer text is indexed.
const INDEXED_CHARS_MAX: usize = 16_000;

/// Returns a message's row for [`insert`], unless it has no words.
pub(super) fn index_row(
    tenant: TenantName<&str>,
    conversation: &Conversation,
    message: &ConversationMessage,
) -> Option<Vec<Value>> {
    let text: String = message.text.chars().take(INDEXED_CHARS_MAX).collect();
    let mut texts = vec![text.as_str()];
    texts.extend(message.attachments.iter().map(|file| file.name.as_str()));
    if message.number == 1 {
        texts.push(&conversation.subject);
        texts.extend(conversation.customer.iter().map(|customer| customer.name.as_str()));
    }

    let mut runs = BTreeSet::new();
    for text in texts {
        for language in LANGUAGES {
            let terms = index_terms(text, language);
            runs.extend(terms.windows(2).map(|pair| pair.join(" ")));
            runs.extend(terms);
        }
    }
    let tokens: Vec<String> = runs.iter().map(|run| token(tenant, run)).collect();
    (!tokens.is_empty()).then(|| vec![call_id(conversation.id).into(), tokens.join(" ").into()])
}

pub(super) async fn insert(tx: &mut Transaction, rows: Vec<Vec<Value>>) -> Result<(), Error> {
    if rows.is_empty() {
        return Ok(());
    }
    if tx.dialect() == Dialect::Postgres {
        let target = "conversation_text_index (conversation_id, tokens)";
        let outputs = "c1, array_to_tsvector(string_to_array(c2, ' '))";
        return tx.insert_converted(target, outputs, rows).await;
    }
    let named = |row: Vec<Value>| ["conversation_id", "tokens"].into_iter().zip(row).collect();
    let rows = rows.into_iter().map(named).collect();
    tx.insert("conversation_text_index", rows, "").await
}

/// Returns a subquery for the IDs of the conversations in which one message matches the search text.
pub(super) fn matching_conversations(
    statement: &mut Statement<'_>,
    dialect: Dialect,
    tenant: TenantName<&str>,
    text: &str,
) -> Result<String, Error> {
    let (mut stemmings, mut excluded) = (BTreeSet::new(), Vec::new());
    for language in LANGUAGES {
        let query = SearchQuery::parse(text, language);
        stemmings.insert(query.map_err(|error| Error::InvalidRequest(error.to_string()))?);
    }
    let mut alternatives = Vec::new();
    for query in &stemmings {
        let groups = query.required().iter().map(|group| any_spelling(tenant, group));
        alternatives.push(TokenQuery::All(groups.collect()));
        excluded.extend_from_slice(query.excluded());
    }
    let mut query = TokenQuery::Any(alternatives);
    if !excluded.is_empty() {
        query = TokenQuery::Except(Box::new([query, any_spelling(tenant, &excluded)]));
    }

    let query = statement.bind(query.text(dialect));
    Ok(match dialect {
        Dialect::Sqlite => format!(
            "(SELECT x.conversation_id FROM conversation_tokens CROSS JOIN conversation_text_index x
            WHERE conversation_tokens MATCH {query} AND x.index_id = conversation_tokens.rowid)"
        ),
        // `OFFSET 0` keeps the planner from checking the messages of each conversation in turn.
        Dialect::Postgres => format!(
            "(SELECT conversation_id FROM conversation_text_index
            WHERE tokens @@ CAST({query} AS tsquery) OFFSET 0)"
        ),
    })
}

fn any_spelling(tenant: TenantName<&str>, spellings: &[Spelling]) -> TokenQuery {
    let phrase = |Spelling { terms, .. }: &Spelling| {
        let runs = terms.windows(terms.len().clamp(1, 2));
        TokenQuery::All(runs.map(|run| TokenQuery::Token(token(tenant, &run.join(" ")))).collect())
    };
    TokenQuery::Any(spellings.iter().map(phrase).collect())
}

fn token(tenant: TenantName<&str>, run: &str) -> String {
    Tokenizer::new(tenant).attribute("message", run)
}
