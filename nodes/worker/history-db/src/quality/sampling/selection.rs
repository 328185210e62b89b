//! Decides which calls match a rule, and gives each of them a random rank.

use api_types::{
    TenantName,
    v1::{SamplingDirection, SamplingRecording, SamplingRule},
};
use ring::digest::{SHA256, digest};

use crate::{Error, Transaction, quality::handled_calls::HandledCall};

pub(super) fn matches(rule: &SamplingRule, call: &HandledCall) -> bool {
    let is_listed = |names: &[String], name: &String| names.is_empty() || names.contains(name);
    let ms = |seconds: u32| u64::from(seconds) * 1_000;
    let direction = rule.direction();
    rule.channel().channels().iter().any(|channel| channel.word() == call.channel)
        && is_listed(&rule.queues, &call.queue)
        && is_listed(&rule.teams, &call.team)
        && is_listed(&rule.agents, &call.agent)
        && is_listed(&rule.dispositions, &call.disposition)
        && (direction == SamplingDirection::Unspecified || direction.word() == call.direction)
        && call.talk_ms >= ms(rule.min_talk_seconds)
        && (rule.max_talk_seconds == 0 || call.talk_ms <= ms(rule.max_talk_seconds))
        && match rule.recording() {
            SamplingRecording::Unspecified => true,
            SamplingRecording::Present => call.has_recording,
            SamplingRecording::Absent => !call.has_recording,
        }
}

/// Returns what makes a rule's ranks its own. It contains the database's random ID, so that agents
/// cannot work out which of their calls will be selected.
pub(super) async fn seed(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    rule: &str,
) -> Result<String, Error> {
    let database: String = tx.fetch_one("SELECT id FROM database_identity", &[]).await?;
    Ok(format!("{database}/{}/{rule}", tenant.display_name()))
}

/// Returns a number that is random, but the same whenever a rule considers an agent's call again.
pub(super) fn rank(seed: &str, call: &HandledCall) -> i64 {
    let HandledCall { call_id, started_at_ms, agent, .. } = call;
    let hash = digest(&SHA256, format!("{seed}/{call_id}/{started_at_ms}/{agent}").as_bytes());
    hash.as_ref().iter().take(7).fold(0, |rank, byte| (rank << 8) | i64::from(*byte))
}

pub(super) fn is_within_percent(seed: &str, call: &HandledCall, percent: u32) -> bool {
    rank(seed, call) % 100 < i64::from(percent)
}
