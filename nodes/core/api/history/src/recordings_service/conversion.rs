//! Shows recordings that kept their codec as Ogg Opus to clients that do not ask for the original.
//!
//! Such a client checks its download against the size and the hash in the recording's description,
//! so those must belong to the converted file.

use std::time::Duration;

use api_types::worker_tasks::recordings;
use proto::v1::{CallRecording, ListRecordingsRequest, RecordingPage};
use tokio::time::{Instant, timeout_at};
use tonic::Status;

use super::{RecordingAccess, RecordingsService};

/// How long a request waits for its first conversion, and for all the others. They then continue on
/// the worker. `cordctl` waits for five seconds in total, and divides them among the nodes.
const FIRST_WAIT: Duration = Duration::from_secs(4);
const PAGE_WAIT: Duration = Duration::from_secs(1);
/// The page size of the released `cordctl recording export`, which takes its hashes from the list.
/// Other lists convert nothing, because most of what they show is never played.
const RELEASED_EXPORT_PAGE_SIZE: u32 = 200;

/// Returns whether a client that expects Ogg Opus cannot use the stored file.
pub(super) fn is_wav(recording: &CallRecording) -> bool {
    recording.format == "wav"
}

pub(super) fn is_released_export(request: &ListRecordingsRequest) -> bool {
    !request.original && request.page_size == RELEASED_EXPORT_PAGE_SIZE
}

impl RecordingsService {
    /// Returns the description of a recording's converted file.
    pub(super) async fn converted(
        &self,
        access: &RecordingAccess,
        id: u64,
    ) -> Result<CallRecording, Status> {
        access.recording_in(self.run(access, recordings::GetConverted(id)).await?, id)
    }

    /// Makes recordings describe their converted files, and returns how many it has dealt with in
    /// time. One whose conversion fails keeps its description, which does not depend on the store.
    pub(super) async fn describe_as_ogg(
        &self,
        access: &RecordingAccess,
        recordings: &mut [CallRecording],
    ) -> usize {
        let started = Instant::now();
        let mut deadline = started + FIRST_WAIT;
        for (index, recording) in recordings.iter_mut().enumerate().filter(|(_, it)| is_wav(it)) {
            match timeout_at(deadline, self.converted(access, recording.id)).await {
                Ok(Ok(CallRecording { format, size_bytes, sha256, .. })) => {
                    recording.format = format;
                    recording.size_bytes = size_bytes;
                    recording.sha256 = sha256;
                }
                Ok(Err(status)) => tracing::debug!(%status, "a recording was not converted"),
                Err(_) => return index,
            }
            deadline = started + PAGE_WAIT;
        }
        recordings.len()
    }

    /// Converts a page's recordings, and ends the page where the time runs out.
    pub(super) async fn convert_page(&self, access: &RecordingAccess, page: &mut RecordingPage) {
        // An empty page would have no token.
        let length = self.describe_as_ogg(access, &mut page.recordings).await.max(1);
        page.has_more |= length < page.recordings.len();
        page.recordings.truncate(length);
    }
}
