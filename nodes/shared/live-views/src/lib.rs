//! Computes what each browser tab of the desk shows, without I/O (ADR 0108).
//!
//! [`LiveState`] holds a tenant's agents, queues, calls and voicemails. [`Subscriptions`] turns its
//! changes into [`Delivery`]s for tabs. A tab receives its user's **own rows** as soon as they
//! change, and **views**, which are filtered and sorted pages of a table, at a limited rate. The
//! caller decides through [`Access`] which rows a user may see.
//!
//! Nodes use this crate for all tabs. A desk server uses it only while its nodes are too old to.

mod access;
mod page;
mod query;
mod row;
mod search_text;
mod state;
mod subscriptions;
#[cfg(test)]
mod tests;
mod views;

pub use access::{Access, Scope, Viewer, Visibility};
pub use query::validate_views;
pub use row::{Row, RowData};
pub use search_text::fold_for_search;
pub use state::{LiveState, RowChange};
pub use subscriptions::{Delivery, Payload, Subscriptions, TICK_INTERVAL, TabId};
