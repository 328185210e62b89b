//! Voicemail: recording, storage, playback by phone and delivery by e-mail.
//!
//! [`VoicemailStore`] owns the voicemails, the drafts (unfinished recordings) and the playback
//! sessions, and keeps the e-mail schedule consistent with them. `voicemail_recording.rs` builds a
//! draft from audio segments. This file stores the completed draft as a voicemail and keeps it
//! until it is deleted or expires.

pub(crate) mod voicemail_emails;
mod voicemail_playback;
mod voicemail_recording;
mod voicemail_store;

pub(crate) use voicemail_emails::{extend_email_deadlines, handle_email_result, resend_emails};
pub(crate) use voicemail_playback::begin_playback;
pub(crate) use voicemail_recording::{
    VOICEMAIL_MS_MIN, advance_voicemail, begin_voicemail, end_recording, handle_voicemail_digit,
    has_left_voicemail, is_in_voicemail, resume_voicemail,
};
pub(crate) use voicemail_store::{
    Voicemail, VoicemailDraft, VoicemailDraftStage, VoicemailPlaybackSession, VoicemailSegment,
    VoicemailStore, voicemail_snapshot_format,
};

use core_types::v1::{ChangeVoicemail, VoicemailInfo, VoicemailRecord, VoicemailState};

use crate::CallId;
use crate::commands::{CommandAccepted, CommandReply};
use crate::context::Context;
use crate::ivr::IvrHooks;
use crate::slab_table::CallKey;
use crate::state_machine_output::RecordKind;
use voicemail_emails::{emails_for, send_emails};

const DAY_MS: u64 = 24 * 3_600_000;
/// How long to wait, in milliseconds, for voicemail audio that a gateway recorded but had not
/// uploaded when it went offline.
const SEGMENT_TIMEOUT_MS: u64 = 120_000;

/// Gives the rules of this module access to the [`VoicemailStore`].
pub(crate) trait HasVoicemail: IvrHooks {
    fn voicemail(&self) -> &VoicemailStore;
    fn voicemail_mut(&mut self) -> &mut VoicemailStore;
}

pub(crate) fn change_voicemail(
    cx: &mut Context<impl HasVoicemail>,
    request: ChangeVoicemail,
) -> CommandReply {
    cx.check_name("by", &request.by)?;
    if !request.agent.is_empty() {
        cx.agent_key(&request.agent)?;
    }
    let state = request.state();
    if let Some(voicemail) =
        cx.parts.voicemail_mut().change_state(request.message, state, request.agent)?
    {
        write_voicemail_record(cx, request.message, &voicemail, &request.by);
    }
    if state == VoicemailState::Deleted {
        cx.parts.voicemail_mut().remove(request.message);
        set_voicemail_timer(cx);
    }
    Ok(CommandAccepted)
}

/// Cleans up when a call ends: stops any voicemail playback, and submits whatever the caller
/// has recorded so far as a voicemail.
pub(crate) fn close_voicemail(cx: &mut Context<impl HasVoicemail>, key: CallKey) {
    cx.parts.voicemail_mut().end_playback(cx.calls[key].id());
    if let Some((at, draft)) = cx.parts.voicemail_mut().take_active_draft(cx.calls[key].id()) {
        submit_draft(cx, at, draft);
    }
}

/// Marks a voicemail recording as finished. It is stored once its outstanding audio segments
/// have arrived or timed out.
fn submit_draft(cx: &mut Context<impl HasVoicemail>, at: (CallId, u32), draft: VoicemailDraft) {
    debug_assert_ne!(draft.stage, VoicemailDraftStage::Submitted, "a draft is submitted only once");
    cx.parts.voicemail_mut().insert_draft(
        at,
        VoicemailDraft {
            stage: VoicemailDraftStage::Submitted,
            at: cx.now + SEGMENT_TIMEOUT_MS,
            ..draft
        },
    );
    store_draft_if_complete(cx, at);
}

fn store_draft_if_complete(cx: &mut Context<impl HasVoicemail>, at: (CallId, u32)) {
    let now = cx.now;
    let is_complete = |draft: &VoicemailDraft| {
        draft.stage == VoicemailDraftStage::Submitted
            && (!draft.has_pending_segment() || draft.at <= now)
    };
    if cx.parts.voicemail().drafts().get(&at).is_some_and(is_complete)
        && let Some(draft) = cx.parts.voicemail_mut().remove_draft(at)
        && draft.length_ms() >= VOICEMAIL_MS_MIN
    {
        store_voicemail(cx, at.0, &draft);
    }
    set_voicemail_timer(cx);
}

fn store_voicemail(cx: &mut Context<impl HasVoicemail>, call: CallId, draft: &VoicemailDraft) {
    debug_assert!(draft.length_ms() >= VOICEMAIL_MS_MIN, "short recordings are discarded");
    let id = cx.parts.voicemail_mut().next_id();
    let voicemail = Voicemail {
        mailbox: draft.mailbox.clone(),
        call,
        caller: draft.caller.clone(),
        caller_name: draft.caller_name.clone(),
        language: draft.language.clone(),
        left_at: cx.now,
        length_ms: draft.length_ms(),
        state: VoicemailState::New,
        taken_by: String::new(),
        audio_files: draft.audio_files().cloned().collect(),
        emails: emails_for(cx, &draft.mailbox),
    };
    write_voicemail_record(cx, id, &voicemail, "");
    cx.parts.voicemail_mut().insert(id, voicemail);
    send_emails(cx);
}

pub(crate) fn write_voicemail_record(cx: &mut Context, id: u64, voicemail: &Voicemail, by: &str) {
    let VoicemailInfo {
        queue, agent, caller, left_ms, length_ms, state, by: taken_by, call, ..
    } = voicemail.to_info(id);
    let by = by.to_owned();
    let record = VoicemailRecord {
        message: id,
        call,
        queue,
        agent,
        caller,
        left_ms,
        length_ms,
        state,
        taken_by,
        by,
        language: voicemail.language.clone(),
    };
    cx.write_record(RecordKind::Message(record));
}

/// Deletes expired voicemails, stops waiting for overdue audio segments and sends the voicemail
/// e-mails that are due.
pub(crate) fn expire_voicemails(cx: &mut Context<impl HasVoicemail>) {
    cx.parts.voicemail_mut().clear_timer();
    let now = cx.now;
    let overdue = cx
        .parts
        .voicemail()
        .drafts()
        .iter()
        .filter(|(_, draft)| draft.stage == VoicemailDraftStage::Submitted && draft.at <= now);
    for at in overdue.map(|(at, _)| *at).collect::<Vec<_>>() {
        store_draft_if_complete(cx, at);
    }
    while let Some((&id, first)) = cx.parts.voicemail().rows().first_key_value()
        && first.left_at + retention_ms(cx) <= now
        && let Some(voicemail) = cx.parts.voicemail_mut().remove(id)
    {
        let deleted = Voicemail { state: VoicemailState::Deleted, ..voicemail };
        write_voicemail_record(cx, id, &deleted, "system");
    }
    send_emails(cx);
    set_voicemail_timer(cx);
}

/// Sets the timer to the next voicemail expiry, segment timeout or e-mail deadline.
pub(crate) fn set_voicemail_timer(cx: &mut Context<impl HasVoicemail>) {
    let retention_ms = retention_ms(cx);
    let in_flight_max = cx.limits.emails_in_flight_max;
    cx.parts.voicemail_mut().set_timer(retention_ms, in_flight_max, &mut cx.timers);
}

/// Returns for how long a voicemail is kept. Time that a wrong clock may have skipped does not count.
fn retention_ms(cx: &Context) -> u64 {
    u64::from(cx.centre.messages_days) * DAY_MS + cx.time_jump.skipped_ms
}

impl Voicemail {
    pub(crate) fn to_info(&self, id: u64) -> VoicemailInfo {
        VoicemailInfo {
            id,
            tenant: String::new(),
            queue: self.mailbox.queue.clone(),
            agent: self.mailbox.agent.clone(),
            caller: self.caller.to_string(),
            caller_name: self.caller_name.clone(),
            left_ms: self.left_at,
            length_ms: self.length_ms,
            state: self.state.into(),
            by: self.taken_by.clone(),
            sounds: self.audio_files.clone(),
            call: self.call,
            mails: self.emails.clone(),
        }
    }
}
