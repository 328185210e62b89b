//! Adds up each agent's and each trunk's legs by day, so that a report on a long period reads few rows.

use std::collections::BTreeMap;

use api_types::TenantName;

use crate::{
    Error, Transaction, Value,
    row::{NamedValues, column_names},
};

pub(crate) const DAY_MS: u64 = 86_400_000;

sql_row! {
    /// What a row of `stored_call_legs` adds to the totals, or a sum of that.
    pub(crate) struct LegFigures {
        pub(crate) legs: i64 = "CASE WHEN answered OR problem IS NOT NULL THEN 1 ELSE 0 END",
        pub(crate) rated: i64 = "CASE WHEN mos_x100 IS NULL THEN 0 ELSE 1 END",
        pub(crate) mos_sum: i64 = "COALESCE(mos_x100, 0)",
        pub(crate) poor: i64 = "CASE WHEN poor_audio THEN 1 ELSE 0 END",
        pub(crate) dropped: i64 = "CASE WHEN drop_cause <> 'gateway-failed' THEN 1 ELSE 0 END",
        pub(crate) failed: i64 = "CASE problem WHEN 'failed' THEN 1 ELSE 0 END",
        pub(crate) packets_in: i64 = "COALESCE(received_packets, 0)",
        pub(crate) lost_in: i64 = "COALESCE(received_lost, 0)",
        pub(crate) late_in: i64 = "COALESCE(received_late, 0)",
        pub(crate) packets_out: i64 = "CASE WHEN sent_lost IS NULL THEN 0 ELSE sent_packets END",
        pub(crate) lost_out: i64 = "COALESCE(sent_lost, 0)",
        pub(crate) no_audio_ms: i64 = "COALESCE(received_no_audio_ms + sent_no_audio_ms, 0)",
        pub(crate) round_trips: i64 = "CASE WHEN round_trip_ms IS NULL THEN 0 ELSE 1 END",
        pub(crate) round_trip_sum: i64 = "COALESCE(round_trip_ms, 0)",
    }

    pub(super) struct AddedLeg {
        tenant: TenantName,
        ended_ms: u64 as Time = "ended_at",
        agent: Option<String>,
        team: String as OrDefault,
        trunk: Option<String>,
        figures: LegFigures,
    }
}

impl LegFigures {
    /// Returns the values in the order of the fields.
    const fn values(&self) -> [i64; 14] {
        [
            self.legs,
            self.rated,
            self.mos_sum,
            self.poor,
            self.dropped,
            self.failed,
            self.packets_in,
            self.lost_in,
            self.late_in,
            self.packets_out,
            self.lost_out,
            self.no_audio_ms,
            self.round_trips,
            self.round_trip_sum,
        ]
    }
}

pub(super) async fn add(tx: &mut Transaction, legs: Vec<AddedLeg>) -> Result<(), Error> {
    let mut totals = BTreeMap::new();
    for leg in legs.iter().filter(|leg| leg.figures.legs > 0) {
        let day_ms = leg.ended_ms - leg.ended_ms % DAY_MS;
        for (kind, name, team) in [("agent", &leg.agent, &*leg.team), ("trunk", &leg.trunk, "")] {
            let Some(name) = name else { continue };
            let sums: &mut [i64; 14] =
                totals.entry((&leg.tenant, day_ms, kind, name, team)).or_default();
            sums.iter_mut().zip(leg.figures.values()).for_each(|(sum, value)| *sum += value);
        }
    }

    let mut rows = Vec::new();
    for ((tenant, day_ms, kind, name, team), sums) in totals {
        let mut row: NamedValues = vec![
            ("tenant", tenant.into()),
            ("day", Value::Time(day_ms)),
            ("kind", kind.into()),
            ("name", name.as_str().into()),
            ("team", team.into()),
        ];
        row.extend(column_names::<LegFigures>().zip(sums.map(Value::Int)));
        rows.push(row);
    }

    let sum = |column| format!("{column} = call_leg_totals.{column} + excluded.{column}");
    let sums: Vec<String> = column_names::<LegFigures>().map(sum).collect();
    let suffix =
        format!("ON CONFLICT (tenant, day, kind, name, team) DO UPDATE SET {}", sums.join(", "));
    tx.insert("call_leg_totals", rows, &suffix).await
}
