//! Turns a customer's rating, which is a message, into the survey score of a contact.
//!
//! The message and the contact's record arrive in either order, also after a rewind, so both look for
//! the other.

use std::collections::{BTreeMap, BTreeSet};

use api_types::{TenantName, v1::Channel};

use crate::{
    Error, Transaction, Value,
    columns::{self, name},
    contacts::{change_feed, channels},
    queries::{self, SurveyScore},
    statement::key_equals,
};

sql_row! {
    struct RatedContact {
        contact_id: i64,
        tenant: TenantName,
        call_id: String,
        channel: String,
        queue: String as OrDefault,
        agent: String as OrDefault,
        team: String as OrDefault,
        score: u32 = "m.rating",
        at_ms: u64 as Time = "m.sent_at",
    }
}

/// Gives the contacts of these tenants' conversations the ratings that they do not have yet.
pub(super) async fn add(
    tx: &mut Transaction,
    conversations: BTreeSet<(TenantName, u64)>,
) -> Result<(), Error> {
    // A rating after the closing belongs to the contact, unless the customer has written again.
    let messages = "stored_conversation_messages";
    let sql = format!(
        "SELECT c.@columns FROM (SELECT * FROM stored_contacts WHERE tenant = $1 AND {}
            ORDER BY conversation_id LIMIT {} OFFSET 0) c
        CROSS JOIN {messages} m
        WHERE m.conversation_id = $2 AND m.tenant || '' = $1 AND m.number = (
            SELECT MIN(r.number) FROM {messages} r WHERE r.conversation_id = $2
                AND r.number >= c.first_message AND r.kind = 'rating')
        AND NOT EXISTS (SELECT 1 FROM {messages} n WHERE n.conversation_id = $2
            AND n.number > c.last_message AND n.number < m.number AND n.kind = 'customer')
        AND NOT EXISTS (SELECT 1 FROM stored_surveys s WHERE s.contact_id = c.contact_id)",
        key_equals(tx.dialect(), "conversation_id", "$2"),
        i32::MAX
    );
    let key = |(tenant, id): (TenantName, u64)| vec![tenant.into(), columns::call_id(id).into()];
    let keys: Vec<Vec<Value>> = conversations.into_iter().map(key).collect();
    let rated: Vec<RatedContact> = tx.fetch_each(&sql, keys).await?;

    let mut rows = Vec::new();
    let mut scores = BTreeMap::<Channel, Vec<SurveyScore<'_>>>::new();
    let mut changed = BTreeMap::<TenantName<&str>, Vec<String>>::new();
    for contact in &rated {
        let RatedContact { call_id, queue, agent, team, .. } = contact;
        let tenant = contact.tenant.as_ref();
        let Some(channel) = Channel::from_word(&contact.channel) else { continue };
        rows.push(vec![
            ("contact_id", contact.contact_id.into()),
            ("position", Value::Int(1)),
            ("tenant", tenant.into()),
            ("call_id", call_id.as_str().into()),
            ("queue", name(queue)),
            ("agent", name(agent)),
            ("score", Value::Int(contact.score.into())),
            ("answered_at", Value::Time(contact.at_ms)),
            ("channel", channels::value(channel)),
        ]);
        let (score, at_ms) = (contact.score, contact.at_ms);
        let score = SurveyScore { tenant, queue, agent, team, score, at_ms };
        scores.entry(channel).or_default().push(score);
        changed.entry(tenant).or_default().push(call_id.clone());
    }
    tx.insert("stored_surveys", rows, "").await?;
    for (channel, scores) in scores {
        queries::add_scores(tx, channel, &scores).await?;
    }
    for (tenant, call_ids) in changed {
        change_feed::record_calls(tx, tenant, call_ids).await?;
    }
    Ok(())
}
