//! Checks the views that a browser asks for against the limits in `docs/reference/limits.md`.

use api_types::v1::{ViewColumn, ViewQuery, ViewTable};
use prost::Message as _;

const VIEWS_MAX: usize = 16;
/// The largest encoded size of all views of one tab.
const BYTES_MAX: usize = 32 << 10;
const ID_BYTES_MAX: usize = 64;
/// The largest page of agents or calls.
const PAGE_ROWS_MAX: u32 = 200;
/// The largest page of queues or voicemails. Alerts and totals need all queues.
const LIST_ROWS_MAX: u32 = 10_000;
const NAMES_MAX: usize = 1_000;
const SEARCH_TERMS_MAX: usize = 8;
const STATES_PER_TERM_MAX: usize = 64;
pub(crate) const SORT_COLUMNS_MAX: usize = 4;

/// Checks the views of one tab.
///
/// # Errors
///
/// Returns which rule the views break.
pub fn validate_views(views: &[ViewQuery]) -> Result<(), String> {
    at_most("the number of views", views.len(), VIEWS_MAX)?;
    let bytes = views.iter().map(ViewQuery::encoded_len).sum();
    at_most("the size of the views in bytes", bytes, BYTES_MAX)?;

    for (index, view) in views.iter().enumerate() {
        if views[..index].iter().any(|earlier| earlier.id == view.id) {
            return Err("two views have the same id; give each its own".to_owned());
        }
        validate(view)?;
    }
    Ok(())
}

fn validate(view: &ViewQuery) -> Result<(), String> {
    let rows_max = match view.table() {
        ViewTable::Agents | ViewTable::Calls => PAGE_ROWS_MAX,
        ViewTable::Queues | ViewTable::Voicemails => LIST_ROWS_MAX,
        ViewTable::Unspecified => return Err("a view has no known table; set table".to_owned()),
    };
    if view.order_by.iter().any(|order| order.column() == ViewColumn::Unspecified) {
        return Err("an entry of order_by has no known column; set column".to_owned());
    }

    let states = view.search.iter().map(|term| term.states.len()).max().unwrap_or_default();
    at_most("limit", view.limit as usize, rows_max as usize)?;
    at_most("the length of id", view.id.len(), ID_BYTES_MAX)?;
    at_most("the number of keys", view.keys.len(), NAMES_MAX)?;
    at_most("the number of queues", view.queues.len(), NAMES_MAX)?;
    at_most("the number of search terms", view.search.len(), SEARCH_TERMS_MAX)?;
    at_most("the number of states in a search term", states, STATES_PER_TERM_MAX)?;
    at_most("the number of entries in order_by", view.order_by.len(), SORT_COLUMNS_MAX)
}

fn at_most(what: &str, value: usize, max: usize) -> Result<(), String> {
    if value <= max { Ok(()) } else { Err(format!("{what} is {value}, but must be at most {max}")) }
}
