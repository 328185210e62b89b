//! The order of a reply's delivery states, and the way in which the SMS outbox reports them.

use api_types::{TenantName, v1::MessageDeliveryState as State};

use crate::{
    Error, Transaction,
    columns::{self, call_id},
};

/// The `delivery_position` of a state that no entry of the message journal has yet.
pub(crate) const NOT_JOURNALLED: u64 = 0;

/// Returns true if a reply can go from one state to another. One in an API inbox begins without any.
pub(crate) const fn may_follow(from: State, to: State) -> bool {
    let is_on_its_way = matches!(from, State::Unspecified | State::Queued | State::Sending);
    match to {
        State::Unspecified => false,
        State::Queued => matches!(from, State::Sending),
        State::Sending => matches!(from, State::Queued),
        State::Unknown => is_on_its_way,
        State::Sent => is_on_its_way || matches!(from, State::Unknown),
        State::Delivered | State::Failed => {
            is_on_its_way || matches!(from, State::Unknown | State::Sent)
        }
        State::Read => !matches!(from, State::Failed | State::Read),
    }
}

/// Changes the state of a reply by SMS, unless that would be a step backwards. The hub's next task
/// journals the change. The transaction must hold the tenant's lock.
pub(crate) async fn set_delivery(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    conversation: u64,
    number: u32,
    state: State,
    error: &str,
) -> Result<(), Error> {
    let earlier = State::ALL.iter().filter(|from| may_follow(**from, state));
    let earlier: Vec<&str> = earlier.map(|from| from.word()).collect();
    let sql = format!(
        "UPDATE stored_conversation_messages
        SET delivery = $4, delivery_error = $5, delivery_position = {NOT_JOURNALLED}
        WHERE tenant || '' = $1 AND conversation_id = $2 AND number = $3 AND delivery IN ('{}')",
        earlier.join("', '")
    );
    let params = [
        tenant.into(),
        call_id(conversation).into(),
        i64::from(number).into(),
        state.word().into(),
        columns::name(error),
    ];
    tx.execute(&sql, &params).await.map(drop)
}
