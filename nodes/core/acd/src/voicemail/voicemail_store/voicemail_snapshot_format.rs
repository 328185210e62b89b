//! The snapshot format of voicemails.

use std::collections::BTreeMap;

use core_types::v1::{Mailbox, VoicemailInfo};
use prost::Message as _;

use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};
use crate::voicemail::{
    Voicemail, VoicemailDraft, VoicemailDraftStage, VoicemailPlaybackSession, VoicemailSegment,
    VoicemailStore,
};

stored! {
    VoicemailStore as SavedVoicemailStore {
        last_id: uint64 = 1,
    }
    save(store) {
        rows: repeated message<SavedVoicemail> = 2 => store.rows.iter()
            .map(|(id, row)| SavedVoicemail {
                info: row.to_info(*id),
                greeting: row.mailbox.greeting.clone(),
                language: row.language.clone(),
            })
            .collect(),
        drafts: repeated message<SavedVoicemailDraft> = 3 => store.drafts.iter()
            .map(|(&(call, begun), draft)| SavedVoicemailDraft { call, begun, ..draft.save() })
            .collect(),
        playbacks: repeated message<SavedVoicemailPlayback> = 4 => store.playbacks.iter()
            .map(|(&call, playback)| SavedVoicemailPlayback { call, ..playback.save() })
            .collect(),
    }
    restore(saved) {
        drafts: saved.drafts.into_iter()
            .map(|draft| Ok(((draft.call, draft.begun), SnapshotValue::restore(draft)?)))
            .collect::<Result<_>>()?,
        playbacks: saved.playbacks.into_iter()
            .map(|playback| Ok((playback.call, SnapshotValue::restore(playback)?)))
            .collect::<Result<_>>()?,
        // Start with no stored voicemails. `restore_store` inserts them one by one afterwards,
        // which also fills `email_schedule` and `changes`.
        rows: BTreeMap::new(),
        email_schedule: Default::default(),
        changes: 0,
        timer: None,
    }
}

/// Converts a tenant's voicemail state to its snapshot form. Returns `None` if the tenant never had
/// a voicemail.
pub(crate) fn save_store(store: &VoicemailStore) -> Option<SavedVoicemailStore> {
    Some(store.save()).filter(|saved| saved.encoded_len() > 0)
}

pub(crate) fn restore_store(mut saved: SavedVoicemailStore) -> Result<VoicemailStore> {
    let rows = std::mem::take(&mut saved.rows);
    let mut store = VoicemailStore::restore(saved)?;
    for SavedVoicemail { info, greeting, language } in rows {
        let voicemail = Voicemail {
            state: info.state(),
            mailbox: Mailbox { queue: info.queue, agent: info.agent, greeting },
            call: info.call,
            caller: info.caller.into(),
            caller_name: info.caller_name,
            language,
            left_at: info.left_ms,
            length_ms: info.length_ms,
            taken_by: info.by,
            audio_files: info.sounds,
            emails: info.mails,
        };
        store.insert(info.id, voicemail);
    }
    Ok(store)
}

message! {
    SavedVoicemail {
        info: required message<VoicemailInfo> = 1,
        greeting: string = 2,
        language: string = 3, // Since cluster version 14.
    }
}

stored! {
    VoicemailDraft as SavedVoicemailDraft {
        mailbox: required message<Mailbox> = 3,
        caller: string = 4,
        caller_name: string = 15,
        language: string = 16, // Since cluster version 14.
        stage: uint32 = 5,
        number: uint32 = 6,
        at: uint64 = 7 as time,
        tries: uint32 = 8,
        segments: repeated message<SavedVoicemailSegment> = 9,
    }
    save(row) {
        // `call` and `begun` get placeholder values here. Together they are the map key of this
        // unfinished voicemail, and they are overwritten when the whole map is saved.
        call: fixed64 = 1 => 0,
        begun: uint32 = 2 => 0,
    }
    restore(saved) {}
}

stored_enum! {
    VoicemailDraftStage { Greeting, Recording, Uploading, Reviewing, Confirming, Submitted }
    else "a voicemail in the snapshot has an unknown recording stage"
}

stored! {
    VoicemailSegment as SavedVoicemailSegment {
        number: uint32 = 1,
        pending: bool = 2,
        audio_file: string = 3,
        length_ms: uint64 = 4,
    }
}

stored! {
    VoicemailPlaybackSession as SavedVoicemailPlayback {
        agent: string = 2,
        message: uint64 = 3,
    }
    save(row) {
        call: fixed64 = 1 => 0, // This call ID is a placeholder, which is overwritten when the whole voicemail store is saved.
    }
    restore(saved) {}
}
