//! What voice keeps for each agent beside the routing state: phones, dispositions and statistics.

use std::collections::BTreeMap;

use cluster_version::Feature;
use core_types::v1::Channel;
use router::AgentState;

use crate::call_statistics::{AGENT_STATES, Counts};
use crate::config_document::{ForwardWhen, Srtp, Target};
use crate::slab_table::QueueKey;
use crate::{CallId, Name, Timestamp};

/// An agent's routing state, which dereferences to their [`VoiceAgent`].
pub(crate) type Agent = router::Agent<VoiceAgent>;

#[derive(Clone, Debug, Default)]
pub(crate) struct VoiceAgent {
    pub(crate) policy: AgentSettings,
    /// The registered SIP contacts, newest first. Only `update_contacts` changes them, because the
    /// router must learn whether the agent is reachable.
    pub(crate) contacts: Vec<SipContact>,
    /// The time of the automatic logout of an agent whose browser has disconnected and who has no
    /// other phone.
    pub(crate) logout_at: Option<Timestamp>,
    pub(crate) text_client: TextClient,
    /// The ID of the last customer call, or 0 if there was none.
    pub(crate) last_call: CallId,
    /// The agent's most recent customer and outbound calls, oldest first.
    pub(crate) recent_calls: Vec<RecentCall>,
    /// See `AgentInfo.disposition_revision`.
    pub(crate) disposition_revision: u32,
    /// It is set only during wrap-up.
    pub(crate) awaited_disposition: Option<AwaitedDisposition>,
    /// While the agent is in wrap-up, the queue of the call that just ended and that call's handle
    /// time in milliseconds.
    pub(crate) last_conversation: Option<(QueueKey, u64)>,
    /// The work that a wrap-up would complete, without its times.
    pub(crate) last_work: Option<Box<core_types::v1::Work>>,
    pub(crate) answered: u64,
    pub(crate) counts: Box<Counts>,
    /// The current interval's statistics in each text channel in which the agent has worked.
    pub(crate) conversation_counts: BTreeMap<Channel, Counts>,
    /// The channel for which the agent's time has counted since it was last counted.
    pub(crate) occupying_channel: Option<Channel>,
    /// The time at which the router must be woken for this agent.
    pub(crate) timer: Option<Timestamp>,
    pub(crate) contacts_timer: Option<Timestamp>,
}

/// Whether an agent has a client that shows conversations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum TextClient {
    /// No client has reported. The agent may work through the API, so they get offers.
    #[default]
    Unknown = 0,
    Connected = 1,
    Disconnected = 2,
}

/// An agent's configured settings apart from routing. The default is for an agent who is no longer
/// in the configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AgentSettings {
    /// The SIP URI that is rung if the agent has no registered phone. It may be empty.
    pub(crate) contact: Name,
    pub(crate) ring_all_contacts: bool,
    pub(crate) srtp: Srtp,
    pub(crate) number: String,
    /// The external phone number that is dialled if the agent has no SIP contact.
    pub(crate) phone: String,
    /// How long the call to `phone` stays open between calls. 0 means that it is hung up.
    pub(crate) keep_connected_seconds: u32,
    pub(crate) auto_answer: bool,
    /// The team name, which may be empty. It does not affect routing.
    pub(crate) team: Name,
    /// The teams whose calls the user may monitor, where an empty list means all. It is `None` if
    /// the user's role does not allow monitoring.
    pub(crate) supervised_teams: Option<Box<[String]>>,
    pub(crate) recording: Option<core_types::RecordingPolicy>,
    pub(crate) forwarding_rules: Vec<ForwardingRule>,
    /// A deactivated agent stays logged out, and can neither register a phone nor place a call.
    pub(crate) is_deactivated: bool,
}

/// A call forwarding rule. Each target has a ring time in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ForwardingRule {
    pub(crate) when: ForwardWhen,
    pub(crate) after_ms: u64,
    pub(crate) targets: Vec<(Target, u64)>,
    pub(crate) is_ring_group: bool,
    /// True if the only target is the agent's own mobile.
    pub(crate) is_mobile: bool,
}

impl ForwardingRule {
    pub(crate) fn mobile(&self) -> Option<&str> {
        match self.targets.first() {
            Some((Target::Number(number), _)) if self.is_mobile => Some(number),
            _ => None,
        }
    }
}

/// A registered SIP contact of an agent's phone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SipContact {
    pub(crate) uri: Name,
    pub(crate) gateway: String,
    pub(crate) expires: Timestamp,
    /// The Path (RFC 3327) that an INVITE must follow.
    pub(crate) path: Option<Name>,
    /// True if the phone is reachable only over its connection to the gateway.
    pub(crate) connection_bound: bool,
    /// The `reg-id` that distinguishes several connections of one phone (RFC 5626), or 0 if there
    /// is only one.
    pub(crate) reg_id: u32,
}

impl SipContact {
    pub(crate) fn is_browser(&self) -> bool {
        is_browser_uri(&self.uri)
    }

    /// Returns true for a browser phone that is embedded in another web application.
    fn is_embedded(&self) -> bool {
        self.is_browser() && self.uri.ends_with(";embedded")
    }
}

/// Returns true for a browser's contact, which has a `.invalid` host (RFC 7118 appendix B.1).
pub(crate) fn is_browser_uri(uri: &str) -> bool {
    uri.contains(".invalid") && uri.contains(";transport=ws")
}

/// A call whose disposition the agent can set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RecentCall {
    pub(crate) call: CallId,
    /// The call's queue while this agent handled it.
    pub(crate) queue: Option<Name>,
    pub(crate) has_disposition: bool,
    /// The names of the script fields that have an answer.
    pub(crate) answered_fields: Vec<String>,
}

/// A required disposition for which an agent's wrap-up has been prolonged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AwaitedDisposition {
    pub(crate) call: CallId,
    /// The time at which the wrap-up would have ended otherwise.
    pub(crate) usual_end: Timestamp,
}

impl VoiceAgent {
    /// Returns true if the agent has a phone that can ring.
    pub(crate) fn reachable(&self) -> bool {
        !self.contacts.is_empty()
            || !self.policy.contact.is_empty()
            || !self.policy.phone.is_empty()
    }

    /// Returns the only browser phone that may ring, which is the one that connected last. Returns
    /// `None` if there is no browser phone, or if all of them may ring.
    pub(crate) fn active_browser_phone(&self, cluster_version: u32) -> Option<&SipContact> {
        // An embedded phone and the desk usually run in the same browser, but cannot see each other.
        let only_one_rings =
            !self.policy.ring_all_contacts || self.contacts.iter().any(SipContact::is_embedded);
        if !only_one_rings || !Feature::ActiveBrowserPhone.is_enabled(cluster_version) {
            return None;
        }
        self.contacts.iter().find(|contact| contact.is_browser())
    }

    /// Returns true if the URI is still one of the agent's contacts.
    pub(crate) fn has_contact(&self, uri: &str) -> bool {
        *self.policy.contact == *uri || self.contacts.iter().any(|contact| *contact.uri == *uri)
    }

    /// Returns the earliest contact expiry or automatic logout time.
    pub(crate) fn contacts_deadline(&self) -> Option<Timestamp> {
        self.contacts.iter().map(|contact| contact.expires).chain(self.logout_at).min()
    }

    /// Adds the time that the agent has spent in a state to the current statistics interval.
    pub(crate) fn count_state_time(&mut self, state: AgentState, spent_ms: u64) {
        // Adding 0 would make the statistics of an idle agent look non-empty.
        if spent_ms == 0 {
            return;
        }

        self.counts.add_time(state as usize, spent_ms);
        if state == AgentState::WrapUp {
            self.counts.wrap_up_ms += spent_ms;
        }
        if let Some(channel) = self.occupying_channel {
            self.conversation_counts_mut(channel).add_conversation_time(state as usize, spent_ms);
        }
    }

    pub(crate) fn conversation_counts_mut(&mut self, channel: Channel) -> &mut Counts {
        self.conversation_counts.entry(channel).or_default()
    }
}

/// Returns true if the agent can receive an internal call from a colleague: the agent has a
/// reachable phone and no other call. Unlike for queue calls, the agent need not be ready.
pub(crate) fn is_free(agent: &Agent) -> bool {
    agent.assigned().is_empty()
        && agent.reachable()
        && !agent.is_retired()
        && !agent.status().is_monitoring
}

/// Returns the name that records and views use for an agent's state.
pub(crate) fn state_name(state: AgentState) -> &'static str {
    const { assert!(AGENT_STATES.len() >= AgentState::COUNT) };
    AGENT_STATES[state as usize]
}
