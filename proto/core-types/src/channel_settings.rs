//! Reads the settings of text channels from Queue, Agent and Centre documents, with their defaults.

use crate::v1::{Agent, Centre, Channel, ChannelCapacity, InterruptionRules, Queue};

/// The value of an interruption rule that allows no interruption.
pub const NO_INTERRUPTIONS: &str = "none";

/// The field of a chat's form that has the visitor's language.
pub const CHAT_LANGUAGE_FIELD: &str = "Language";
/// The fields that the widget adds to the answers of a chat's form.
pub const CHAT_FORM_FIELDS: [&str; 2] = ["Page", CHAT_LANGUAGE_FIELD];

/// The timeouts of a text queue's conversations. The Queue document describes each of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConversationTimeouts {
    /// The time from an unanswered reply until the conversation waits for the customer.
    pub customer_idle_seconds: u32,
    /// The time from then until the conversation is closed.
    pub auto_close_seconds: u32,
    /// The time for which the customer's reply waits for the previous agent.
    pub preferred_agent_seconds: u32,
    /// The time for which an agent may leave a customer's message unanswered, or 0 for no limit.
    pub agent_idle_seconds: u32,
}

impl Channel {
    /// Returns the channel with this YAML name.
    #[must_use]
    pub fn from_word(word: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|channel| channel.word() == word)
    }
}

impl Queue {
    /// Returns the timeouts of the queue's conversations. Unset ones have the channel's default.
    #[must_use]
    pub fn conversation_timeouts(&self) -> ConversationTimeouts {
        let (idle, close, preferred, agent_idle) = match self.channel() {
            Channel::Voice | Channel::Chat => (300, 1_800, 30, 600),
            Channel::Sms => (120, 86_400, 120, 1_800),
            Channel::Email => (30, 259_200, 1_800, 0),
        };
        let or = |seconds, default| if seconds == 0 { default } else { seconds };
        ConversationTimeouts {
            customer_idle_seconds: or(self.customer_idle_seconds, idle),
            auto_close_seconds: or(self.auto_close_seconds, close),
            preferred_agent_seconds: or(self.preferred_agent_seconds, preferred),
            agent_idle_seconds: or(self.agent_idle_seconds, agent_idle),
        }
    }
}

impl Agent {
    /// Returns the number of contacts of a channel that the agent handles at once.
    #[must_use]
    pub fn channel_capacity(&self, channel: Channel) -> u32 {
        let ChannelCapacity { chat, sms, email } = self.channels.unwrap_or_default();
        let capacity = match channel {
            Channel::Voice => self.capacity,
            Channel::Chat => chat,
            Channel::Sms => sms,
            Channel::Email => email,
        };
        capacity.max(1)
    }
}

impl InterruptionRules {
    /// Returns the rule for a channel as it is written. It is empty if the default applies.
    #[must_use]
    pub fn of(&self, channel: Channel) -> &[String] {
        match channel {
            Channel::Voice => &self.voice,
            Channel::Chat => &self.chat,
            Channel::Sms => &self.sms,
            Channel::Email => &self.email,
        }
    }
}

impl Centre {
    /// Returns the channels that may interrupt work in `channel`, or `None` if the default applies.
    #[must_use]
    pub fn interrupting_channels(&self, channel: Channel) -> Option<Vec<Channel>> {
        let words = self.interrupted_by.as_ref()?.of(channel);
        let channels = words.iter().filter_map(|word| Channel::from_word(word));
        (!words.is_empty()).then(|| channels.collect())
    }
}
