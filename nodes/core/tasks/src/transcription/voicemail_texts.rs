//! Gets the text of a voicemail for its e-mails. It needs an engine, but no database.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::Duration,
};

use api_types::worker_tasks::{WorkerTask as _, transcription};
use node::{directory::Directory, monotonic_clock::now_us};
use proto::v1::{TaskPriority, VoicemailAudio, VoicemailEmailOrder, WorkerCapability};
use tokio::{
    sync::OnceCell,
    time::{Instant, timeout_at},
};

use super::{TranscriptionTasks, settings};

/// The longest that an e-mail waits for its text.
const WAIT_MAX: Duration = Duration::from_secs(45);

/// The texts of the voicemails whose e-mails are being sent, by tenant and voicemail ID. All
/// recipients share one text, which is forgotten when the last e-mail is done.
#[derive(Default)]
pub(crate) struct VoicemailTexts(BTreeMap<(u32, u64), Weak<VoicemailText>>);

/// A text that is transcribed when the first e-mail needs it.
pub(crate) struct VoicemailText {
    tenant: u32,
    /// It counts from the first e-mail's request, so that a dead engine cannot hold up a queue of
    /// e-mails for longer than one of them.
    deadline: Instant,
    text: OnceCell<String>,
}

impl VoicemailTexts {
    pub(crate) fn get(&mut self, tenant: u32, voicemail: u64) -> Arc<VoicemailText> {
        self.0.retain(|_, text| text.strong_count() > 0);
        let entry = self.0.entry((tenant, voicemail)).or_default();
        entry.upgrade().unwrap_or_else(|| {
            let deadline = Instant::now() + WAIT_MAX;
            let text = Arc::new(VoicemailText { tenant, deadline, text: OnceCell::new() });
            *entry = Arc::downgrade(&text);
            text
        })
    }
}

impl VoicemailText {
    /// Returns the text. It is empty if transcription is off, has failed or takes too long.
    pub(crate) async fn wait(
        &self,
        tasks: &TranscriptionTasks,
        mail: &VoicemailEmailOrder,
        wav: &[u8],
    ) -> String {
        let transcribe = || async {
            let text = timeout_at(self.deadline, Box::pin(self.transcribe(tasks, mail, wav))).await;
            text.ok().flatten().unwrap_or_default()
        };
        self.text.get_or_init(transcribe).await.clone()
    }

    async fn transcribe(
        &self,
        tasks: &TranscriptionTasks,
        mail: &VoicemailEmailOrder,
        wav: &[u8],
    ) -> Option<String> {
        tasks.dispatcher.check(WorkerCapability::Stt, TaskPriority::Background).ok()?;
        let number = self.tenant;
        let read = move |directory: &Directory| {
            let tenant = directory.tenants().find(|row| row.number == number)?;
            Some(settings(directory.document_store(), tenant.tenant_name()))
        };
        let queries = tasks.audio_store.shards.queries();
        let mut task = queries.read_local_directory(read).await??;
        if !task.policy().covers_voicemail() {
            return None;
        }
        if !mail.call_language.is_empty() {
            task.default_language.clone_from(&mail.call_language);
        }
        let voicemail = VoicemailAudio { audio: wav.to_vec().into(), ..VoicemailAudio::default() };
        task.now_ms = now_us() / 1_000;
        let request = transcription::VoicemailText(voicemail).with_context(task);
        let result = tasks.dispatcher.run(request.with_timeout(WAIT_MAX)).await;
        if let Err(error) = &result {
            tracing::warn!(%error, "cannot transcribe a voicemail; sending its e-mail without text");
        }
        result.ok()
    }
}
