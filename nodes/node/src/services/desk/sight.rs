//! What of a tenant's rows one who watches may see. It is the same as what they may ask for (`reach.rs`).

use std::sync::Arc;

use trust::Role;

use super::feed::About;
use crate::{people::Person, services::reach::Reach};

/// How a row is told to one who watches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Part {
    Nothing,
    /// Of a colleague: whether they are free.
    Colleague,
    Whole,
    /// It is not to be seen any more.
    Gone,
}

/// See above.
#[derive(Debug, Clone)]
pub(super) struct Sight {
    reach: Reach,
    /// Those who read what others did see nothing of the centre.
    is_blind: bool,
    /// Also calls that are in others' hands, and in nobody's.
    calls: bool,
    own: Option<Arc<Person>>,
}

impl Sight {
    /// Of somebody with this role; `own`: who has logged in.
    pub(super) fn new(role: Role, own: Option<Arc<Person>>, calls: bool) -> Self {
        let reach = own.as_ref().map_or(Reach::All, Reach::of_person);
        Self { reach, is_blind: role == Role::Auditor, calls, own }
    }

    /// Whether a row is only beside what somebody works with: to an agent, colleagues and the figures of queues.
    pub(super) fn is_aside(&self, about: &About) -> bool {
        let Reach::Own(own) = &self.reach else { return false };
        match about {
            About::Agent(name) => *name != own.name,
            About::Queue(_) => true,
            About::Call { .. } | About::Message { .. } => false,
        }
    }

    pub(super) fn part(&self, about: &About) -> Part {
        if self.own.as_ref().is_some_and(|own| own.is_screen())
            && matches!(about, About::Call { .. } | About::Message { .. })
        {
            return Part::Nothing;
        }
        let is_own = |agent: &str| self.own.as_ref().is_some_and(|own| own.name == agent);
        let within = match about {
            About::Agent(name) if is_own(name) => true,
            About::Call { hands, .. } if hands.iter().any(|hand| is_own(hand)) => true,
            _ if self.is_blind => false,
            About::Agent(name) if matches!(self.reach, Reach::Own(_)) => {
                return if self.reach.has_agent(name) { Part::Whole } else { Part::Colleague };
            }
            About::Agent(name) => self.reach.has_agent(name),
            About::Queue(name) => self.reach.has_queue(name),
            About::Call { hands, queue, callback } => {
                self.reach.has_callback(*callback, queue)
                    || self.calls && self.reach.has_call(hands.iter().map(String::as_str), queue)
            }
            About::Message { queue, agent } => self.reach.has_message(queue, agent),
        };
        if within { Part::Whole } else { Part::Nothing }
    }
}
