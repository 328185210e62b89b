//! Knows which long polls wait for each conversation, and who is typing in it.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
    time::Duration,
};

use proto::v1::LiveConversation;
use tokio::{sync::Notify, time::Instant};

/// How long typing is shown after it was last reported.
const TYPING_TIME: Duration = Duration::from_secs(6);

/// One side of a conversation.
#[derive(Clone, Copy)]
pub(super) enum Side {
    Customer,
    Agent,
}

#[derive(Default)]
pub(super) struct Watchers(HashMap<u64, Watched>);

#[derive(Default)]
struct Watched {
    /// The signals of the long polls. That of an ended one cannot be upgraded.
    polls: Vec<Weak<Notify>>,
    /// The routing state as it was last read.
    live: Option<LiveConversation>,
    typing_until: [Option<Instant>; 2],
}

impl Watchers {
    /// Notifies `poll` of every change to a conversation, until it is dropped.
    pub(super) fn subscribe(&mut self, conversation: u64, poll: &Arc<Notify>) {
        let polls = &mut self.0.entry(conversation).or_default().polls;
        polls.retain(|poll| poll.strong_count() > 0);
        polls.push(Arc::downgrade(poll));
    }

    /// Forgets the conversations in which nobody waits or types, and returns the others.
    pub(super) fn retain_watched(&mut self) -> Vec<u64> {
        let now = Instant::now();
        self.0.retain(|_, watched| {
            watched.polls.iter().any(|poll| poll.strong_count() > 0)
                || watched.typing_until.iter().flatten().any(|until| *until > now)
        });
        self.0.keys().copied().collect()
    }

    /// Records the routing state that has just been read, and wakes the polls if it differs.
    pub(super) fn note_state(&mut self, conversation: u64, live: Option<&LiveConversation>) {
        if let Some(watched) = self.0.get_mut(&conversation)
            && watched.live.as_ref() != live
        {
            watched.live = live.cloned();
            watched.wake();
        }
    }

    pub(super) fn start_typing(&mut self, conversation: u64, side: Side) {
        let (now, watched) = (Instant::now(), self.0.entry(conversation).or_default());
        let before = watched.typing_until[side as usize].replace(now + TYPING_TIME);
        if before.is_none_or(|until| until <= now) {
            watched.wake();
        }
    }

    pub(super) fn stop_typing(&mut self, conversation: u64, side: Side) {
        if let Some(watched) = self.0.get_mut(&conversation) {
            watched.typing_until[side as usize] = None;
        }
    }

    /// Returns when a side's typing ends, if it is typing.
    pub(super) fn typing_until(&self, conversation: u64, side: Side) -> Option<Instant> {
        let until = self.0.get(&conversation)?.typing_until[side as usize];
        until.filter(|until| *until > Instant::now())
    }

    pub(super) fn wake(&self, conversation: u64) {
        self.0.get(&conversation).into_iter().for_each(Watched::wake);
    }

    pub(super) fn wake_all(&self) {
        self.0.values().for_each(Watched::wake);
    }
}

impl Watched {
    fn wake(&self) {
        self.polls.iter().filter_map(Weak::upgrade).for_each(|poll| poll.notify_one());
    }
}
