//! Builds the protobuf replies for Submit and Watch streams.

use prost::Message as _;
use proto::v1::{
    CommandId, HearAudio, NotLeader, Order, Orders, Outcome, Rejection, RejectionCode, WatchReply,
    order::LegInstruction, outcome, watch_reply::Kind,
};

/// Maximum number of leg orders (the desired states of call legs) in one message to a gateway.
const ORDERS_PER_MESSAGE: usize = 1_000;
/// A message ends when the speech grammars in its orders reach this size. A thousand large ones would
/// exceed what a gateway accepts.
const GRAMMAR_BYTES_PER_MESSAGE: usize = 4 << 20;

pub(super) fn outcome_of(id: Option<CommandId>, shard: u32, result: outcome::Result) -> Outcome {
    Outcome { id, shard, result: Some(result) }
}

pub(super) fn rejected(
    id: Option<CommandId>,
    shard: u32,
    code: RejectionCode,
    detail: &str,
) -> Outcome {
    let rejection = Rejection { code: code.into(), detail: detail.to_owned() };
    outcome_of(id, shard, outcome::Result::Rejection(rejection))
}

pub(super) const fn watch_reply(kind: Kind) -> WatchReply {
    WatchReply { kind: Some(kind) }
}

/// Builds the reply that redirects a gateway to the current leader.
pub(super) const fn not_leader_reply(next: NotLeader) -> WatchReply {
    watch_reply(Kind::NotLeader(next))
}

pub(super) fn order_messages(orders: Vec<Order>) -> impl Iterator<Item = WatchReply> {
    let mut orders = orders.into_iter().peekable();
    std::iter::from_fn(move || {
        orders.peek()?;
        let mut batch = Vec::with_capacity(orders.len().min(ORDERS_PER_MESSAGE));
        let mut grammar_bytes = 0;
        while batch.len() < ORDERS_PER_MESSAGE
            && grammar_bytes < GRAMMAR_BYTES_PER_MESSAGE
            && let Some(order) = orders.next()
        {
            if let Some(LegInstruction::Hear(HearAudio { recognize: Some(it), .. })) = &order.want {
                grammar_bytes += it.encoded_len();
            }
            batch.push(order);
        }
        Some(watch_reply(Kind::Orders(Orders { orders: batch })))
    })
}

#[cfg(test)]
mod tests {
    use proto::v1::{RecognizeSpeech, SpeechGrammar};

    use super::*;

    fn message_sizes(order: &Order, count: usize) -> Vec<usize> {
        let size = |reply: WatchReply| match reply.kind {
            Some(Kind::Orders(message)) => message.orders.len(),
            _ => 0,
        };
        order_messages(vec![order.clone(); count]).map(size).collect()
    }

    #[test]
    fn large_speech_menus_make_messages_shorter() {
        assert_eq!(message_sizes(&Order::default(), 1_001), [1_000, 1]);

        let out_of_scope = vec!["x".repeat(128 << 10)];
        let grammar = Some(SpeechGrammar { out_of_scope, ..SpeechGrammar::default() });
        let recognize = Some(Box::new(RecognizeSpeech { grammar, ..RecognizeSpeech::default() }));
        let want = Some(LegInstruction::Hear(HearAudio { recognize, ..HearAudio::default() }));
        assert_eq!(message_sizes(&Order { want, ..Order::default() }, 70), [32, 32, 6]);
    }
}
