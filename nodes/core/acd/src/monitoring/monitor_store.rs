//! [`MonitorStore`] owns a tenant's monitoring sessions and the audit records that still have to be
//! written for them. This file also has their snapshot format.

use std::collections::BTreeMap;

use core_types::v1::{AuditTask, MonitorMode};

use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};
use crate::tenant_limits::{AUDIT_RETRY_MS, PENDING_AUDITS_MAX};
use crate::{CallId, Name, Timestamp};

/// What one supervisor monitors. It refers to calls and agents by ID and name, so they can be
/// removed at any time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct MonitorSession {
    /// The mode. It is `TakeOver` only until the supervisor's phone is connected.
    pub(super) mode: MonitorMode,
    /// The monitored agent. Unless the supervisor follows that agent, a transfer changes it.
    pub(super) agent: Name,
    pub(super) following: bool,
    /// True while the supervisor's phone holds the call, during which it may play its own music.
    pub(super) is_holding: bool,
    pub(super) stage: MonitorStage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MonitorStage {
    /// The supervisor waits for the followed agent's next call.
    Waiting,
    /// The supervisor has dialled a star code, and the leg of `star_code_call` is to move to `call`.
    Dialled {
        call: CallId,
        star_code_call: CallId,
    },
    Ringing {
        call: CallId,
        until: Timestamp,
    },
    Connected {
        call: CallId,
    },
}

impl MonitorSession {
    pub(super) fn call(&self) -> Option<CallId> {
        match self.stage {
            MonitorStage::Waiting => None,
            MonitorStage::Dialled { call, .. }
            | MonitorStage::Ringing { call, .. }
            | MonitorStage::Connected { call } => Some(call),
        }
    }

    pub(super) fn is_connected(&self) -> bool {
        matches!(self.stage, MonitorStage::Connected { .. })
    }
}

/// An audit record whose storage has not been confirmed.
#[derive(Clone, Debug)]
struct PendingAudit {
    task: AuditTask,
    /// When the task is next given to the leader's node.
    due: Timestamp,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct MonitorStore {
    /// The sessions by the supervisor's name.
    sessions: BTreeMap<Name, MonitorSession>,
    /// The unconfirmed audit records by request ID.
    audits: BTreeMap<u64, PendingAudit>,
    /// The deadline of the pending timer.
    pub(crate) timer: Option<Timestamp>,
}

impl MonitorStore {
    /// Returns true if nothing needs attention after a command.
    pub(super) fn is_idle(&self) -> bool {
        self.sessions.is_empty() && self.audits.is_empty() && self.timer.is_none()
    }

    pub(super) fn sessions(&self) -> impl ExactSizeIterator<Item = (&Name, &MonitorSession)> {
        self.sessions.iter()
    }

    pub(super) fn session(&self, supervisor: &str) -> Option<&MonitorSession> {
        self.sessions.get(supervisor)
    }

    pub(super) fn session_mut(&mut self, supervisor: &str) -> Option<&mut MonitorSession> {
        self.sessions.get_mut(supervisor)
    }

    pub(super) fn insert(&mut self, supervisor: Name, session: MonitorSession) {
        self.sessions.insert(supervisor, session);
    }

    pub(super) fn remove(&mut self, supervisor: &str) {
        self.sessions.remove(supervisor);
    }

    pub(super) fn set_stage(&mut self, supervisor: &str, stage: MonitorStage) {
        if let Some(session) = self.sessions.get_mut(supervisor) {
            (session.stage, session.is_holding) = (stage, false);
        }
    }

    /// Postpones the ring timeout of one supervisor to `earliest`, unless it is later already.
    pub(crate) fn ring_at_least_until(&mut self, supervisor: &str, earliest: Timestamp) {
        if let Some(MonitorSession { stage: MonitorStage::Ringing { until, .. }, .. }) =
            self.sessions.get_mut(supervisor)
        {
            *until = earliest.max(*until);
        }
    }

    /// Postpones all ring timeouts by `ms`.
    pub(crate) fn extend_ring_timeouts(&mut self, ms: u64) {
        for session in self.sessions.values_mut() {
            if let MonitorStage::Ringing { until, .. } = &mut session.stage {
                *until = until.saturating_add(ms);
            }
        }
    }

    /// Returns the earliest ring timeout or audit retry.
    pub(super) fn deadline(&self) -> Option<Timestamp> {
        let rings = self.sessions.values().filter_map(|session| match session.stage {
            MonitorStage::Ringing { until, .. } => Some(until),
            _ => None,
        });
        rings.chain(self.audits.values().map(|audit| audit.due)).min()
    }

    pub(super) fn has_room_for_audit(&self) -> bool {
        self.audits.len() < PENDING_AUDITS_MAX
    }

    pub(super) fn add_audit(&mut self, id: u64, task: AuditTask) {
        debug_assert!(self.has_room_for_audit());
        self.audits.insert(id, PendingAudit { due: task.at_ms, task });
    }

    pub(crate) fn confirm_audit(&mut self, id: u64) {
        self.audits.remove(&id);
    }

    /// Returns the audit tasks that are due, and schedules their next attempt.
    pub(super) fn take_due_audits(&mut self, now: Timestamp) -> Vec<(u64, AuditTask)> {
        let due = self.audits.iter_mut().filter(|(_, audit)| audit.due <= now);
        due.map(|(id, audit)| {
            audit.due = now.saturating_add(AUDIT_RETRY_MS);
            (*id, audit.task.clone())
        })
        .collect()
    }

    /// Returns the snapshot of the store, or `None` if it is empty.
    pub(crate) fn save(&self) -> Option<SavedMonitorStore> {
        let sessions = self.sessions.iter().map(|(supervisor, session)| SavedMonitorSession {
            supervisor: supervisor.save(),
            ..session.save()
        });
        let audits = self.audits.iter().map(|(&id, audit)| SavedPendingAudit {
            id,
            task: audit.task.clone(),
            due: audit.due,
        });
        let saved = SavedMonitorStore { sessions: sessions.collect(), audits: audits.collect() };
        (saved != SavedMonitorStore::default()).then_some(saved)
    }

    pub(crate) fn restore(saved: SavedMonitorStore) -> Result<Self> {
        let mut store = MonitorStore::default();
        for session in saved.sessions {
            let supervisor: Name = session.supervisor.as_str().into();
            store.sessions.insert(supervisor, MonitorSession::restore(session)?);
        }
        for SavedPendingAudit { id, task, due } in saved.audits {
            store.audits.insert(id, PendingAudit { task, due });
        }
        Ok(store)
    }
}

message! {
    SavedMonitorStore {
        sessions: repeated message<SavedMonitorSession> = 1,
        audits: repeated message<SavedPendingAudit> = 2,
    }

    SavedPendingAudit {
        id: uint64 = 1,
        task: required message<AuditTask> = 2,
        due: uint64 = 3 as time,
    }
}

stored! {
    MonitorSession as SavedMonitorSession {
        agent: string = 2,
        following: bool = 3,
        is_holding: bool = 8,
    }
    save(row) {
        supervisor: string = 1 => String::new(), // `MonitorStore::save` fills in the name.
        mode: int32 = 4 => row.mode.into(),
        call: optional fixed64 = 5 => row.call(),
        star_code_call: optional fixed64 = 6 => match row.stage {
            MonitorStage::Dialled { star_code_call, .. } => Some(star_code_call),
            _ => None,
        },
        ring_until: optional uint64 = 7 as time => match row.stage {
            MonitorStage::Ringing { until, .. } => Some(until),
            _ => None,
        },
    }
    restore(saved) {
        mode: MonitorMode::try_from(saved.mode).map_err(|_| Corrupt("invalid monitoring mode"))?,
        stage: match (saved.call, saved.star_code_call, saved.ring_until) {
            (None, None, None) => MonitorStage::Waiting,
            (Some(call), Some(star_code_call), None) => MonitorStage::Dialled { call, star_code_call },
            (Some(call), None, Some(until)) => MonitorStage::Ringing { call, until },
            (Some(call), None, None) => MonitorStage::Connected { call },
            _ => return Err(Corrupt("invalid monitoring stage")),
        },
    }
}
