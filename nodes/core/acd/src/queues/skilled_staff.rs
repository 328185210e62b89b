//! Decides which skills a call needs in a queue, and so which agents count in a staffing condition.

use cluster_version::Feature;
use router::{RequirementsId, SkillLevel, merge_requirements};

use crate::caller_details;
use crate::context::Context;
use crate::router_state::{Router, resolve_skills};
use crate::slab_table::{CallKey, QueueKey};

/// What a call adds to the skills that a queue requires.
#[derive(Default)]
pub(super) struct SkillNeeds {
    own: Vec<SkillLevel>,
    /// The queue in which the call waits, with its requirements there, which overflow may have relaxed.
    current: Option<(QueueKey, RequirementsId)>,
}

impl SkillNeeds {
    pub(super) fn of(cx: &Context, key: CallKey) -> Self {
        let current = cx.calls[key].active_queue_entry().map(|it| (it.queue, it.requirements));
        Self { own: own_skills(cx, key), current }
    }

    pub(super) fn in_queue(&self, router: &Router, queue: QueueKey) -> Vec<SkillLevel> {
        match self.current {
            Some((current, required)) if current == queue => {
                router.skills().levels(required).to_vec()
            }
            _ => merge_requirements(&self.own, &router[queue].policy.skills),
        }
    }
}

/// Returns the skills without which an agent does not count in a staffing condition.
pub(super) fn counted_skills(
    cx: &Context,
    call: Option<CallKey>,
    queue: QueueKey,
) -> Vec<SkillLevel> {
    if !Feature::SkilledStaffing.is_enabled(cx.cluster_version) {
        return Vec::new();
    }
    call.map(|key| SkillNeeds::of(cx, key)).unwrap_or_default().in_queue(&cx.router, queue)
}

/// Returns the skills that the flow, the DID and the caller's language require.
pub(super) fn own_skills(cx: &Context, key: CallKey) -> Vec<SkillLevel> {
    let call = &cx.calls[key];
    let skills = cx.router.skills();
    let from_flow = call.attributes.as_deref().map_or(&[][..], |attributes| &attributes.skills);
    let number = cx.numbers.get(&call.number);
    if number.is_none() && from_flow.is_empty() {
        return Vec::new();
    }

    let from_number = number.map_or(&[][..], |row| &row.policy.skills);
    let caller = caller_details::caller_document(cx, call);
    let language = caller.and_then(|caller| skills.find(&caller.language)).map(|skill| (skill, 1));
    let configured = merge_requirements(&resolve_skills(skills, from_number), language.as_slice());
    merge_requirements(&resolve_skills(skills, from_flow), &configured)
}
