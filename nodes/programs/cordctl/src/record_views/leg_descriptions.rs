//! Describes how a call leg ended and sounded, for `cordctl call explain`.

use proto::mos;
use proto::v1::{CallLegRecord, EndCause, MediaQualityRecord, RtpStatistics};

pub(super) fn describe_leg(record: &MediaQualityRecord) -> Vec<String> {
    let party = if record.party.is_empty() { "the caller" } else { &record.party };
    let mut lines: Vec<_> = record.leg.iter().map(|leg| describe_end(party, leg)).collect();
    if record.sound.is_none() && !lines.is_empty() {
        return lines;
    }

    let quality = record.sound.unwrap_or_default();
    let [received, sent] = quality.directions().map(describe_rtp);
    let round_trip = match quality.round_trip_ms {
        0 => String::new(),
        ms => format!(", round-trip time {ms} ms"),
    };
    lines.push(format!("media quality for {party}{round_trip}"));
    lines.push(format!("RTP from {party}: {received}"));
    lines.push(format!("RTP to {party}: {sent}"));
    if quality.unreached {
        lines.push(format!(
            "{party} was unreachable for 32 s and could not be notified of the hang-up"
        ));
    }
    lines
}

fn describe_end(party: &str, leg: &CallLegRecord) -> String {
    let end = match leg.end_cause() {
        _ if leg.is_dropped() => format!("dropped ({})", leg.drop_cause().word()),
        EndCause::Ordered => "no longer needed".to_owned(),
        cause => cause.word().to_owned(),
    };
    let facts = [
        ("SIP status", leg.sip_status.to_string()),
        ("Q.850 cause", leg.q850_cause.to_string()),
        ("trunk", leg.trunk.clone()),
        ("codec", leg.codec.clone()),
        ("failovers", leg.failovers.to_string()),
    ];
    let known = facts.iter().filter(|(_, value)| !value.is_empty() && value != "0");
    let known: String = known.map(|(label, value)| format!(", {label} {value}")).collect();
    format!("leg {} of {party} ended: {end}{known}", leg.number)
}

fn describe_rtp(rtp: RtpStatistics) -> String {
    let percent = |count: u64| 100.0 * count as f64 / rtp.packets.max(1) as f64;
    let facts = [
        Some(format!("{} packets", rtp.packets)),
        (rtp.told && rtp.packets > 0).then(|| format!("{:.1} % lost", percent(rtp.lost))),
        (rtp.late > 0).then(|| format!("{:.1} % late", percent(rtp.late))),
        rtp.told.then(|| format!("jitter {} ms", rtp.jitter_ms)),
        mos(rtp.mos_x100).map(|mos| format!("MOS {mos:.1}")),
        mos(rtp.worst_mos_x100).map(|mos| format!("worst interval {mos:.1}")),
        (rtp.no_audio_ms > 0).then(|| format!("no audio for {} s", rtp.no_audio_ms / 1_000)),
    ];
    facts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}
