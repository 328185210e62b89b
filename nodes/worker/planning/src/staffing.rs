//! Turns forecasts into the agents that queues need, and compares them with the planned ones (ADR 0172).
//!
//! Queues that share agents are **linked**, and are planned together. A queue that shares none is the
//! simplest case of that.
//!
//! ```text
//! forecast ──> workload ──┐           ┌─> pooling ─────> needed and planned agents
//!                         ├─> linked ─┼─> sampling ────> predicted service level
//! shifts ────> roster ────┘           └─> simulation ──> the same day in the routing code
//! ```

pub(crate) mod erlang;
pub(crate) mod linked;
pub(crate) mod plan;
mod pooling;
pub(crate) mod roster;
pub(crate) mod sampling;
pub(crate) mod simulation;
pub(crate) mod workload;

use std::ops::RangeInclusive;

use api_types::{
    call_statistics::SERVICE_LEVEL_GOAL_PERCENT,
    v1::{Channel, GetForecastRequest, ShortAbandonRule, StaffingAssumptions},
};

use crate::{
    centre::{Centre, QueueIndex},
    round,
};

const DEFAULT_OCCUPANCY_MAX_PERCENT: u32 = 90;
/// The mean time that an agent takes to accept an offer. It is part of the wait, and keeps the agent
/// from other work.
const RING_SECONDS: f64 = 3.0;
/// Callers who hang up at once, such as those who misdialled, would suggest a shorter patience, with
/// which no number of agents reaches a goal.
const ESTIMATED_PATIENCE_SECONDS: RangeInclusive<f64> = 60.0..=86_400.0;

/// How one queue is staffed.
#[derive(Clone, Copy)]
pub(crate) struct StaffingRules {
    pub(crate) assumptions: StaffingAssumptions,
    channel: Channel,
    short_abandon_seconds: u32,
    short_abandon: Rating,
}

/// What one contact adds to the two sides of the service level.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Rating {
    rated: f64,
    met: f64,
}

impl StaffingRules {
    /// Takes each setting from the request, or else from the queue, or else from its history or a default.
    pub(crate) fn new(
        centre: &Centre,
        queue: QueueIndex,
        request: &GetForecastRequest,
        estimated_patience: Option<f64>,
    ) -> Self {
        let document = &centre.queues[queue].document;
        let setting = |requested: Option<u32>, configured: u32, default: u32| {
            requested.unwrap_or(if configured == 0 { default } else { configured })
        };
        let (least, most) = ESTIMATED_PATIENCE_SECONDS.into_inner();
        let patience = estimated_patience.map_or(0, |seconds| seconds.clamp(least, most) as u32);

        let assumptions = StaffingAssumptions {
            service_level_goal_percent: setting(
                request.service_level_goal_percent,
                document.service_level_goal_percent,
                SERVICE_LEVEL_GOAL_PERCENT,
            ),
            service_level_seconds: request
                .service_level_seconds
                .unwrap_or(document.service_level_seconds),
            shrinkage_percent: request.shrinkage_percent.unwrap_or(document.shrinkage_percent),
            occupancy_max_percent: setting(
                request.occupancy_max_percent,
                document.occupancy_max_percent,
                DEFAULT_OCCUPANCY_MAX_PERCENT,
            ),
            patience_seconds: setting(
                request.patience_seconds,
                document.patience_seconds,
                patience,
            ),
            concurrency: request.concurrency.map_or(round(centre.concurrency(queue), 2), f64::from),
        };
        let short_abandon_seconds = document.short_abandon_seconds;
        let short_abandon = match centre.short_abandon_rule() {
            ShortAbandonRule::Unspecified | ShortAbandonRule::Excluded => Rating::default(),
            ShortAbandonRule::Missed => Rating { rated: 1.0, met: 0.0 },
            ShortAbandonRule::Met => Rating { rated: 1.0, met: 1.0 },
        };
        Self { assumptions, channel: document.channel(), short_abandon_seconds, short_abandon }
    }

    /// Returns the share of the planned agents who are at work.
    fn presence(&self) -> f64 {
        1.0 - share(self.assumptions.shrinkage_percent)
    }
}

/// Checks the settings with which a request replaces the queue's.
pub(crate) fn check_settings(request: &GetForecastRequest) -> Result<(), String> {
    for (field, value, least, most) in [
        ("service_level_goal_percent", request.service_level_goal_percent, 1, 99),
        ("service_level_seconds", request.service_level_seconds, 1, 86_400),
        ("shrinkage_percent", request.shrinkage_percent, 0, 90),
        ("occupancy_max_percent", request.occupancy_max_percent, 10, 100),
        ("patience_seconds", request.patience_seconds, 0, 86_400),
        ("aht_seconds", request.aht_seconds, 1, 86_400),
        ("concurrency", request.concurrency, 1, 100),
    ] {
        if let Some(value) = value.filter(|value| !(least..=most).contains(value)) {
            return Err(format!("{field}: {value} is out of range; use {least} to {most}"));
        }
    }
    Ok(())
}

/// Rounds agents up. The small amount keeps a rounding error from adding one.
fn whole(agents: f64) -> f64 {
    (agents - 1e-4).ceil().max(0.0)
}

fn share(percent: u32) -> f64 {
    f64::from(percent) / 100.0
}
