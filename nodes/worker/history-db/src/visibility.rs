//! The SQL conditions that limit an agent or a supervisor of teams to the calls that they may see.
//!
//! A call is visible to its own agents, and to the supervisors of the teams that those agents were
//! in at the time. A call without an agent is visible through its last queue (ADR 0091). A business
//! unit also sees every call that was in one of its queues (ADR 0168).

use api_types::v1::HistoryVisibility;

use crate::statement::Statement;

/// Returns the agents whose calls are visible whatever their team was. Before cluster version 15,
/// not every call has its teams, so these are all current members of the user's teams.
pub(crate) fn call_agents(visibility: &HistoryVisibility) -> &[String] {
    match visibility.user.as_str() {
        "" => &visibility.agents,
        _ => std::slice::from_ref(&visibility.user),
    }
}

/// Returns the condition that the user may see the contact `c`, unless the user may see all.
pub(crate) fn is_contact_visible(
    statement: &mut Statement<'_>,
    visibility: Option<&HistoryVisibility>,
) -> Option<String> {
    let visible = visibility?;
    let agents = statement.bind_list(call_agents(visible));
    let teams = statement.bind_list(&visible.teams);
    let queues = statement.bind_list(&visible.queues);
    let mut own = format!(
        "c.agent IN {agents} OR c.team IN {teams} OR (c.agent IS NULL AND c.queue IN {queues})"
    );
    let mut earlier = format!(
        "v.kind || '' = 'agent' AND v.name IN {agents} OR v.kind || '' = 'team' AND v.name IN {teams}"
    );

    if !visible.unit_queues.is_empty() {
        let queues = statement.bind_list(&visible.unit_queues);
        own += &format!(" OR c.queue IN {queues}");
        earlier += &format!(" OR v.kind || '' = 'queue' AND v.name IN {queues}");
    }
    if !visible.unit_numbers.is_empty() {
        let numbers = statement.bind_list(&visible.unit_numbers);
        own += &format!(
            " OR (c.agent IS NULL AND c.queue IS NULL AND c.direction = 'inbound' AND c.number IN {numbers})"
        );
    }
    if let Some(hidden) = &visible.all_except {
        let was_in = |kind: &str, names: String| {
            let earlier =
                has_contact_participant(&format!("v.kind || '' = '{kind}' AND v.name IN {names}"));
            format!("((c.{kind} IN {names}) IS TRUE OR {earlier})")
        };
        let queues = was_in("queue", statement.bind_list(&hidden.queues));
        let teams = was_in("team", statement.bind_list(&hidden.teams));
        own += &format!(" OR NOT ({queues} OR c.queue IS NULL AND {teams})");
    }
    Some(format!("({own} OR {})", has_contact_participant(&earlier)))
}

fn has_contact_participant(condition: &str) -> String {
    format!(
        "EXISTS (SELECT 1 FROM contact_participants v WHERE v.contact_id = c.contact_id
            AND ({condition}) LIMIT 1 OFFSET 0)"
    )
}

/// Returns the kinds of `recording_participants`, each with the names that make a recording visible.
pub(crate) fn visible_participants(
    visibility: &HistoryVisibility,
) -> Vec<(&'static str, &[String])> {
    let mut kinds = vec![("agent", call_agents(visibility)), ("team", &visibility.teams)];
    // A unit's queues are all of its `queues`, and each unanswered call was in its queue.
    kinds.push(match visibility.unit_queues.as_slice() {
        [] => ("unanswered", &visibility.queues),
        queues => ("queue", queues),
    });
    kinds
}

/// Returns the condition that the user may see the recording whose ID is in `table.recording_id`.
pub(crate) fn is_recording_visible(
    statement: &mut Statement<'_>,
    visibility: &HistoryVisibility,
    table: &str,
) -> String {
    let kinds = visible_participants(visibility).into_iter().map(|(kind, names)| {
        format!("v.kind || '' = '{kind}' AND v.name IN {}", statement.bind_list(names))
    });
    let kinds: Vec<String> = kinds.collect();
    has_recording_participant(table, &format!("({})", kinds.join(" OR ")))
}

/// Returns the condition that the recording whose ID is in `table.recording_id` has a matching
/// participant `v`. To make both engines look it up by the recording, `condition` must not compare
/// the plain column `kind`, and `OFFSET 0` prevents a join.
pub(crate) fn has_recording_participant(table: &str, condition: &str) -> String {
    format!(
        "EXISTS (SELECT 1 FROM recording_participants v
            WHERE v.tenant = $1 AND v.recording_id = {table}.recording_id AND {condition}
            LIMIT 1 OFFSET 0)"
    )
}
