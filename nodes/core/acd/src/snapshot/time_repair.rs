//! Sets a tenant's time back (ADR 0156). The state passes through its snapshot, which has each time
//! once, and from which the timers and the indexes are rebuilt.

use std::{error::Error, mem, sync::Arc};

use prost::Message as _;

use super::tenant_snapshot_format::{SavedTenant, restore_unchecked};
use crate::commands::{CommandAccepted, CommandReply, wrong_state};
use crate::tenant_state_machine::{SnapshotProgress, Tenant};
use crate::time_shift::{ShiftTimes as _, TimeShift};
use crate::{Timestamp, call_recording, leg_orders, queues, statistics};

impl Tenant {
    /// Sets the time to `now`, if that is earlier. Each deadline keeps its remaining time.
    pub(crate) fn repair_time(&mut self, now: Timestamp) -> CommandReply {
        if !(1..self.cx.now).contains(&now) {
            return Ok(CommandAccepted);
        }
        let mut repaired = match self.clone().moved_back_to(now) {
            Ok(repaired) => repaired,
            Err(error) => return wrong_state(&format!("cannot set the time back: {error}")),
        };
        repaired.snapshot_progress = self.complete_snapshot();
        *self = repaired;
        Ok(CommandAccepted)
    }

    fn moved_back_to(mut self, now: Timestamp) -> Result<Self, Box<dyn Error>> {
        // Only the state between two commands can be saved, and timers may just have fired. The start
        // of a recording is already stored with the wrong time, so its call gets a new one.
        self.finish_command();
        call_recording::end_all_recordings(&mut self.cx);
        leg_orders::emit_orders(&mut self.cx);

        let mut saved = SavedTenant::decode(self.save().as_slice())?;
        let last_right = self.cx.time_jump.last_right_ms(now);
        saved.shift_times(TimeShift { by_ms: self.cx.now - now, last_right });
        let saved = SavedTenant { now, interval_ends: 0, day_ends: 0, time_jump: None, ..saved };
        let mut moved = restore_unchecked(saved, self.cx.limits)?;
        mem::swap(&mut moved.cx.out, &mut self.cx.out);

        // Intervals and opening hours follow the calendar, so they are computed again.
        statistics::begin_interval(&mut moved.cx);
        for queue in moved.cx.router.queues().keys() {
            queues::reapply_opening_hours(&mut moved.cx, queue);
        }
        call_recording::mark_all_for_recording_update(&mut moved.cx);
        moved.finish_command();
        moved.prune_timers();

        // A state that violates an invariant could not be restored from the next snapshot.
        let out = mem::take(&mut moved.cx.out);
        moved.check()?;
        moved.cx.out = out;
        Ok(moved)
    }

    /// Writes the rest of the snapshot in progress, so that it needs this state no longer.
    fn complete_snapshot(&mut self) -> Option<Box<SnapshotProgress>> {
        self.snapshot_progress.as_ref()?;
        let bytes = std::iter::repeat_with(|| self.save_slice(usize::MAX)).flatten().next()?;
        let documents = Arc::default();
        Some(Box::new(SnapshotProgress {
            bytes,
            documents,
            last_document: None,
            agents_done: true,
        }))
    }
}
