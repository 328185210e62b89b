//! Stores how each leg of a call ended and sounded, and reads the legs of one call (ADR 0164).

pub(crate) mod totals;

use api_types::{
    TenantName, mos,
    v1::{
        CallLegRecord, ContactLeg, LegAudio, LegMediaQuality, LegSipMessage, Record, RtpStatistics,
        SipLadderStep, record::Kind,
    },
};
use serde_json::{Value as Json, json};

use crate::{
    Database, Error, Transaction, Value,
    columns::{self, name},
    database::transaction::ROWS_PER_STEP,
    migrations::CALL_LEG_SCHEMA,
    row::NamedValues,
};

/// Counts are cut to this, so that no sum of them can overflow.
const COUNT_MAX: u64 = u32::MAX as u64;

sql_row! {
    impl ContactLeg {
        leg: u32,
        role: String,
        agent: String as OrDefault,
        trunk: String as OrDefault,
        codec: String as OrDefault,
        answered: bool,
        ended_at_ms: u64 as Time = "ended_at",
        ended_by: String,
        end_cause: String as OrDefault,
        sip_status: u32 as OrDefault,
        q850_cause: u32 as OrDefault,
        drop_cause: String as OrDefault,
        failovers: u32,
        problem: String as OrDefault,
        measured_ms: u64 as OrDefault,
        round_trip_ms: u32 as OrDefault,
        ..Self::default()
    }

    struct LegRow {
        leg: ContactLeg,
        sip_messages: String as OrDefault,
        received_packets: Option<u64>,
        received_lost: Option<u64>,
        received_late: u64 as OrDefault,
        received_jitter_ms: u32 as OrDefault,
        received_mos_x100: u32 as OrDefault,
        received_worst_mos_x100: u32 as OrDefault,
        received_worst_at: u64 as OrDefault<Time>,
        received_no_audio_ms: u64 as OrDefault,
        sent_packets: Option<u64>,
        sent_lost: Option<u64>,
        sent_jitter_ms: u32 as OrDefault,
        sent_mos_x100: u32 as OrDefault,
        sent_worst_mos_x100: u32 as OrDefault,
        sent_worst_at: u64 as OrDefault<Time>,
        sent_no_audio_ms: u64 as OrDefault,
    }
}

/// Inserts the legs that the database does not have yet, and adds them to the totals.
pub(crate) async fn store(tx: &mut Transaction, records: &[Record]) -> Result<(), Error> {
    let rows: Vec<NamedValues> = records.iter().filter_map(leg_row).collect();
    if rows.is_empty() || tx.schema_version() < CALL_LEG_SCHEMA {
        return Ok(());
    }
    let suffix = "ON CONFLICT DO NOTHING RETURNING @columns";
    let added = tx.insert_returning("stored_call_legs", rows, suffix).await?;
    totals::add(tx, added).await
}

/// Deletes some of a tenant's expired legs and totals. Returns true if there may be more.
pub(crate) async fn expire(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    before_ms: u64,
) -> Result<bool, Error> {
    if tx.schema_version() < CALL_LEG_SCHEMA {
        return Ok(false);
    }
    let mut has_more = false;
    let day_ms = before_ms - before_ms % totals::DAY_MS;
    for (table, time, before_ms) in
        [("stored_call_legs", "ended_at", before_ms), ("call_leg_totals", "day", day_ms)]
    {
        let expired = format!("tenant = $1 AND {time} < $2 ORDER BY {time}");
        let params = [tenant.into(), Value::Time(before_ms)];
        has_more |= tx.delete_some(table, &expired, &params, ROWS_PER_STEP).await? >= ROWS_PER_STEP;
    }
    Ok(has_more)
}

/// Returns the legs of the call with this tenant, ID and start.
pub(crate) async fn of_call(db: &Database, call: &[Value; 3]) -> Result<Vec<ContactLeg>, Error> {
    if db.schema_version().await? < CALL_LEG_SCHEMA {
        return Ok(Vec::new());
    }
    let sql = "SELECT @columns FROM stored_call_legs
        WHERE tenant = $1 AND call_id = $2 AND call_started_at = $3 ORDER BY leg LIMIT 1000";
    let rows: Vec<LegRow> = db.fetch_all(sql, call).await?;
    Ok(rows.into_iter().map(LegRow::into_leg).collect())
}

impl LegRow {
    fn into_leg(self) -> ContactLeg {
        let received = self.received_packets.map(|packets| RtpStatistics {
            packets,
            told: self.received_lost.is_some(),
            lost: self.received_lost.unwrap_or_default(),
            jitter_ms: self.received_jitter_ms,
            late: self.received_late,
            mos_x100: self.received_mos_x100,
            worst_mos_x100: self.received_worst_mos_x100,
            worst_at_ms: self.received_worst_at,
            no_audio_ms: self.received_no_audio_ms,
        });
        let sent = self.sent_packets.map(|packets| RtpStatistics {
            packets,
            told: self.sent_lost.is_some(),
            lost: self.sent_lost.unwrap_or_default(),
            jitter_ms: self.sent_jitter_ms,
            late: 0,
            mos_x100: self.sent_mos_x100,
            worst_mos_x100: self.sent_worst_mos_x100,
            worst_at_ms: self.sent_worst_at,
            no_audio_ms: self.sent_no_audio_ms,
        });
        ContactLeg {
            received: received.map(leg_audio),
            sent: sent.map(leg_audio),
            sip_messages: parse_ladder(&self.sip_messages),
            ..self.leg
        }
    }
}

fn leg_audio(statistics: RtpStatistics) -> LegAudio {
    LegAudio {
        packets: statistics.packets,
        lost: statistics.told.then_some(statistics.lost),
        late: statistics.late,
        jitter_ms: statistics.told.then_some(statistics.jitter_ms),
        mos: mos(statistics.mos_x100),
        worst_mos: mos(statistics.worst_mos_x100),
        worst_at_ms: statistics.worst_at_ms,
        no_audio_ms: statistics.no_audio_ms,
        poor: statistics.is_poor(),
    }
}

fn leg_row(record: &Record) -> Option<NamedValues> {
    let Some(Kind::Sound(quality)) = &record.kind else { return None };
    let leg = quality.leg.as_deref()?;
    let audio = quality.sound.filter(|audio| audio.received.is_some());
    let mut row = vec![
        ("tenant", columns::tenant(record).into()),
        ("call_id", columns::call_id(quality.call).into()),
        ("call_started_at", Value::Time(leg.call_started_at_ms)),
        ("leg", count(leg.number)),
        ("ended_at", Value::Time(leg.ended_at_ms)),
        ("role", leg.role().word().into()),
        ("agent", name(&leg.agent)),
        ("team", name(&leg.team)),
        ("trunk", name(&leg.trunk)),
        ("codec", name(&leg.codec)),
        ("answered", leg.answered.into()),
        ("ended_by", leg.ended_by().into()),
        ("end_cause", name(leg.end_cause().word())),
        ("sip_status", known(leg.sip_status)),
        ("q850_cause", known(leg.q850_cause)),
        ("drop_cause", name(leg.drop_cause().word())),
        ("failovers", count(leg.failovers)),
        ("problem", problem(leg, audio).into()),
        ("poor_audio", audio.is_some_and(|audio| audio.is_poor()).into()),
        ("sip_messages", format_ladder(&leg.sip_messages).into()),
    ];
    let columns = audio_columns(audio.unwrap_or_default());
    row.extend(columns.map(|(column, value)| (column, audio.map(|_| value).into())));
    Some(row)
}

fn problem(leg: &CallLegRecord, audio: Option<LegMediaQuality>) -> Option<&'static str> {
    let problems = [
        ("dropped", leg.is_dropped()),
        ("failed", leg.has_failed()),
        ("poor-audio", audio.is_some_and(|audio| audio.is_poor())),
    ];
    problems.into_iter().find_map(|(problem, applies)| applies.then_some(problem))
}

fn audio_columns(audio: LegMediaQuality) -> [(&'static str, Value); 18] {
    let [received, sent] = audio.directions();
    let told = |direction: RtpStatistics, value: u64| direction.told.then(|| count(value)).into();
    let worst_at = |it: RtpStatistics| (it.worst_at_ms > 0).then_some(Value::Time(it.worst_at_ms));
    [
        ("mos_x100", audio.mos_x100().map(count).into()),
        ("measured_ms", count(audio.measured_ms)),
        ("round_trip_ms", known(audio.round_trip_ms)),
        ("received_packets", count(received.packets)),
        ("received_lost", told(received, received.lost)),
        ("received_late", count(received.late)),
        ("received_jitter_ms", told(received, received.jitter_ms.into())),
        ("received_mos_x100", known(received.mos_x100)),
        ("received_worst_mos_x100", known(received.worst_mos_x100)),
        ("received_worst_at", worst_at(received).into()),
        ("received_no_audio_ms", count(received.no_audio_ms)),
        ("sent_packets", count(sent.packets)),
        ("sent_lost", told(sent, sent.lost)),
        ("sent_jitter_ms", told(sent, sent.jitter_ms.into())),
        ("sent_mos_x100", known(sent.mos_x100)),
        ("sent_worst_mos_x100", known(sent.worst_mos_x100)),
        ("sent_worst_at", worst_at(sent).into()),
        ("sent_no_audio_ms", count(sent.no_audio_ms)),
    ]
}

fn count(number: impl Into<u64>) -> Value {
    Value::Int(number.into().min(COUNT_MAX) as i64)
}

/// Converts a number that is 0 if it is unknown.
fn known(number: u32) -> Value {
    (number > 0).then(|| count(number)).into()
}

fn format_ladder(steps: &[SipLadderStep]) -> Option<String> {
    let message = |SipLadderStep { at_ms, sent, method, status, times }: &SipLadderStep| {
        let method = columns::stored_name(method);
        json!({ "at_ms": at_ms, "sent": sent, "method": method, "status": status, "times": times })
    };
    (!steps.is_empty()).then(|| steps.iter().map(message).collect::<Json>().to_string())
}

fn parse_ladder(text: &str) -> Vec<LegSipMessage> {
    let message = |step: Json| {
        let number = |field| step[field].as_u64().unwrap_or_default();
        LegSipMessage {
            at_ms: number("at_ms"),
            sent: step["sent"] == true,
            method: step["method"].as_str().unwrap_or_default().to_owned(),
            status: number("status") as u32,
            times: number("times") as u32,
        }
    };
    serde_json::from_str::<Vec<Json>>(text).unwrap_or_default().into_iter().map(message).collect()
}
