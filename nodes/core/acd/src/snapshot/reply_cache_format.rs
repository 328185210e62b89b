//! The snapshot format of the cached replies to each client's commands, which are used to
//! deduplicate retries.

use crate::command_deduplication::ClientSession;
use crate::commands::{CommandAccepted, CommandRejection, CommandReply, RejectionCode};
use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};

stored! {
    ClientSession as SavedClientSession {
        last_seen: uint64 = 2 as time,
        check_at: uint64 = 3 as time,
        acknowledged_below: uint64 = 4,
        replies: repeated message<SavedCommandReply> = 5,
    }
    save(row) {
        id: fixed64 = 1 => 0, // This client ID is a placeholder, which `SavedTenant::from` overwrites.
    }
    restore(saved) {}
}

pub(super) fn restore_sender(saved: SavedClientSession) -> Result<(u64, ClientSession)> {
    let (id, sender) = (saved.id, ClientSession::restore(saved)?);
    if !sender.replies.iter().is_sorted_by(|one, next| one.0 < next.0) {
        return Err(Corrupt("the command replies saved in the snapshot are out of order"));
    }
    Ok((id, sender))
}

message! {
    SavedCommandReply {
        number: uint64 = 1,
        /// The rejection code, or 0 if the command was accepted.
        code: int32 = 2,
        detail: string = 3,
    }
}

/// Saves a cached reply in a snapshot, together with the sequence number of the command that it
/// answers.
impl SnapshotValue<SavedCommandReply> for (u64, CommandReply) {
    fn save(&self) -> SavedCommandReply {
        let (code, detail) = match &self.1 {
            Ok(CommandAccepted) => (0, String::new()),
            Err(rejection) => (rejection.code as i32, rejection.detail.clone()),
        };
        SavedCommandReply { number: self.0, code, detail }
    }

    fn restore(SavedCommandReply { number, code, detail }: SavedCommandReply) -> Result<Self> {
        if code == 0 {
            return Ok((number, Ok(CommandAccepted)));
        }
        let code = RejectionCode::try_from(code).map_err(|_| Corrupt("invalid reply code"))?;
        Ok((number, Err(CommandRejection { code, detail })))
    }
}
