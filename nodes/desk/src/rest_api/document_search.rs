//! Searches and sorts a list of configuration documents, so that a browser receives one page of
//! thousands of agents. The parameters follow Google's AIP-132 and AIP-158.

use config::DocumentKind;
use live_views::fold_for_search;
use proto::v1::Document;
use serde_json::Value as Json;

use super::{
    errors::ApiError,
    http_input::HttpInput,
    paging::{PAGE_TOKEN, PageRequest},
};

const SEARCH: &str = "search";
const ORDER_BY: &str = "order_by";
const SKIP: &str = "skip";
const WORDS_MAX: usize = 16;

/// The name, the JSON type and the description of each query parameter.
pub(super) const PARAMETERS: [(&str, &str, &str); 3] = [
    (
        SEARCH,
        "string",
        "Words that must all occur in a document's values, ignoring case and accents.",
    ),
    (
        ORDER_BY,
        "string",
        "The top-level key to sort by, with a leading `-` for descending order. The response has \
         no `next_page_token`, so use `skip` for further pages.",
    ),
    (SKIP, "integer", "The number of documents to skip. The response has no `next_page_token`."),
];

/// The documents that a client asks for.
#[derive(Default)]
pub(super) struct DocumentSearch {
    words: Vec<String>,
    order_by: Option<String>,
    skip: Option<usize>,
}

impl DocumentSearch {
    pub(super) fn new(input: &HttpInput) -> Result<Self, ApiError> {
        let search = fold_for_search(input.query_value(SEARCH)?.unwrap_or_default());
        let words: Vec<String> = search.split_whitespace().map(str::to_owned).collect();
        if words.len() > WORDS_MAX {
            return Err(ApiError::invalid(format!("search must have at most {WORDS_MAX} words")));
        }

        let order_by = input.query_value(ORDER_BY)?.map(str::to_owned);
        let skip = input.query_value(SKIP)?.map(str::parse).transpose();
        let skip = skip.map_err(|_| ApiError::invalid("skip must be a non-negative integer"))?;
        if (order_by.is_some() || skip.is_some()) && input.query_value(PAGE_TOKEN)?.is_some() {
            return Err(ApiError::invalid(
                "page_token cannot be combined with order_by or skip; remove page_token",
            ));
        }
        Ok(Self { words, order_by, skip })
    }

    /// Returns one page, the token of the next page, and the number of matches on all pages.
    pub(super) fn select(
        &self,
        mut documents: Vec<Document>,
        page: &PageRequest,
    ) -> (Vec<Document>, String, usize) {
        if !self.words.is_empty() {
            documents.retain(|document| self.matches(document));
        }
        let total = documents.len();
        if self.order_by.is_none() && self.skip.is_none() {
            let (documents, token) = page.select(documents, kind_and_name);
            return (documents, token, total);
        }

        self.sort(&mut documents);
        let rest = documents.into_iter().skip(self.skip.unwrap_or_default());
        (rest.take(page.size()).collect(), String::new(), total)
    }

    fn matches(&self, document: &Document) -> bool {
        let Json::Object(object) = to_json(document) else { return false };
        // Every document has its kind, and a password digest would match short words by chance.
        let shown = object.iter().filter(|(key, _)| *key != "kind" && !key.starts_with("ha1"));
        let text = fold_for_search(&shown.map(|(_, value)| text_of(value)).collect::<String>());
        self.words.iter().all(|word| text.contains(word))
    }

    fn sort(&self, documents: &mut [Document]) {
        documents.sort_by_cached_key(kind_and_name);

        let Some(order_by) = &self.order_by else { return };
        documents.sort_by_cached_key(|document| {
            let value = &to_json(document)[order_by.trim_start_matches('-')];
            let text = text_of(value);
            (text.trim().parse::<u64>().ok(), text)
        });
        if order_by.starts_with('-') {
            documents.reverse();
        }
    }
}

fn kind_and_name(document: &Document) -> String {
    DocumentKind::of(document).map(|(kind, name)| [kind.name, name].join("\0")).unwrap_or_default()
}

fn to_json(document: &Document) -> Json {
    config::to_json(document).and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()
}

/// Returns a value as lowercase lines. The keys of a mapping count, because they can be names.
fn text_of(value: &Json) -> String {
    let line = |text: &str| text.to_lowercase() + "\n";
    match value {
        Json::Null => String::new(),
        Json::String(text) => line(text),
        Json::Bool(_) | Json::Number(_) => line(&value.to_string()),
        Json::Array(items) => items.iter().map(text_of).collect(),
        Json::Object(object) => object.iter().map(|(key, it)| line(key) + &text_of(it)).collect(),
    }
}
