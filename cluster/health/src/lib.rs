//! The health of the external systems that a cluster depends on (ADR 0115).
//!
//! - `kinds` declares each [`DependencyKind`]. The lines of `cordctl status`, the metric labels, the
//!   alerts and their runbook entries follow from that declaration.
//! - Each process records the outcomes of its uses in a [`HealthTracker`], and sends the tracker's
//!   report to every node.
//! - A node [merges](merge) the observations of all processes into one state per dependency.
//! - The [`Usability`] of a worker's dependencies decides which tasks it gets.
//! - [`checks`] has what the processes share for the active checks of `cordctl doctor`.

mod buffer_forecast;
pub mod checks;
#[cfg(test)]
mod generated_files;
mod kinds;
mod observation;
mod states;
pub mod store_markers;
mod tracker;
mod usability;

pub use buffer_forecast::BufferForecast;
pub use kinds::{Declaration, Dependency, DependencyKind};
pub use states::{merge, state_name, to_local_clock};
pub use tracker::{DEPENDENCIES_MAX, HealthTracker, REPORT_INTERVAL, TimeoutGuard};
pub use usability::Usability;
