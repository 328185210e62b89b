//! Lets the calls of a gateway that has just started wait for their prompts. A skipped one could be the
//! notice that the call is recorded.

use super::LegReconciler;

impl LegReconciler {
    /// Plays what has been waiting for the first attempt to load the prompts.
    pub(crate) fn on_prompts_loaded(&mut self, now_ms: u64) {
        let legs: Vec<_> = self.legs.iter().map(|(key, leg)| (*key, leg.tenant)).collect();
        for (key, tenant) in legs {
            self.reconcile(now_ms, key);
            self.play_recording_announcement(key, tenant);
        }
        self.process_effects(now_ms);
    }
}
