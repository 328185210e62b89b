//! Queues as documents say them: policy, opening hours, what is remembered for them.

use std::collections::{BTreeMap, BTreeSet};

use super::Change;
use crate::counts::Counts;
use crate::document;
use crate::policy::{Asked, QueuePolicy};
use crate::rows::{Class, Queue, QueueTotals, TIERS};
use crate::table::QueueKey;
use crate::tenant::Tenant;

impl Tenant {
    pub(super) fn policy_of(&self, document: &document::Queue) -> QueuePolicy {
        let mut skills: Vec<Asked> = document.skills.iter().filter_map(|demand| self.asked(demand)).collect();
        skills.sort_unstable();
        QueuePolicy::new(document, skills, self.opening_hours.get(&document.schedule).cloned())
    }

    /// Gives the queues whose policy is another one, those with one of these schedules among them.
    pub(super) fn put_queues(&mut self, change: &Change, clocks: &BTreeSet<String>) -> BTreeSet<QueueKey> {
        let mut touched = BTreeSet::new();
        for document in change.coming(document::queue) {
            let policy = Box::new(self.policy_of(document));
            let key = match self.queue_names.get(document.name.as_str()).copied() {
                Some(key) => {
                    self.queues[key].removed = false;
                    self.queues[key].policy = policy;
                    key
                }
                None => self.new_queue(document.name.as_str().into(), policy),
            };
            self.look_at_the_clock(key);
            touched.insert(key);
        }
        if !clocks.is_empty() {
            for key in self.queues.keys() {
                let schedule = &self.queues[key].policy.document.schedule;
                if clocks.contains(schedule) && !touched.contains(&key) && !self.queues[key].removed {
                    self.queues[key].policy.opening_hours = self.opening_hours.get(schedule).cloned();
                    self.look_at_the_clock(key);
                    touched.insert(key);
                }
            }
        }
        if change.names_kind("Queue") {
            self.remember_windows();
        }
        touched
    }

    fn new_queue(&mut self, name: crate::Name, policy: Box<QueuePolicy>) -> QueueKey {
        let key = self.queues.insert(Queue {
            name: name.clone(),
            policy,
            removed: false,
            classes: BTreeMap::new(),
            offered: BTreeMap::new(),
            talking: 0,
            pools: vec![crate::rows::Pool { demand: 0, luck: 0, ready: BTreeMap::new() }],
            members: Vec::new(),
            staff: [[0; Class::COUNT]; TIERS],
            cursor: None,
            totals: QueueTotals::default(),
            counts: Box::new(Counts::default()),
            today: Box::new(Counts::default()),
            handled: 0,
            handle_ms: 0,
            callbacks: 0,
            closed_until: 0,
            open: true,
            alarm: None,
        });
        self.queue_names.insert(name, key);
        key
    }

    /// Who served whom is remembered for the longest window of any queue.
    pub(super) fn remember_windows(&mut self) {
        let named = self.documents_of("Queue").filter_map(document::queue);
        let keys = named.filter(|queue| queue.sticky.is_some()).filter_map(|queue| self.queue_names.get(&*queue.name));
        let windows = keys.filter_map(|key| self.queues[*key].policy.sticky_window_ms());
        self.memory.window_ms = windows.max().unwrap_or(0);
    }
}
