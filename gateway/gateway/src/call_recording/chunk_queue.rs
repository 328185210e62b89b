//! Holds a capture's chunks until they can be encrypted and uploaded, and reports the lost ones in a
//! later chunk. This module performs no I/O.

use std::collections::VecDeque;

use bytes::Bytes;
use proto::v1::{
    RecordingChunk, RecordingGap, RecordingGapCause, RecordingPublicKey, RecordingSlice,
};
use recording::{ChunkEncryptor, ChunkName, EncryptionError};

/// How long a chunk waits in memory for the tenant's key or for a free upload slot.
const WAIT_MS_MAX: u64 = 30_000;
/// The maximum number of gaps that a chunk reports. Older gaps are still listed in the recording,
/// because no chunk covers them, but without their cause.
const GAPS_MAX: usize = 64;

/// The chunks of one capture that are neither stored nor lost yet.
#[derive(Default)]
pub(super) struct ChunkQueue {
    encryptor: Option<ChunkEncryptor>,
    /// Each chunk with the time at which it is given up.
    waiting: VecDeque<(u64, RecordingChunk)>,
    /// The lost periods that no stored or pending chunk reports, in order.
    unreported: Vec<RecordingGap>,
    /// The number of chunks that are being uploaded or spooled.
    pending: usize,
    progress: CaptureProgress,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum CaptureProgress {
    #[default]
    Capturing,
    /// The last chunk has been cut.
    Ended { at_ms: u64 },
    /// An extra chunk without audio has been sent to report the final gaps.
    Reported,
}

/// An encrypted chunk on its way to the store.
pub(super) struct EncryptedChunk {
    pub(super) name: ChunkName,
    pub(super) object: Bytes,
    pub(super) until_ms: u64,
    pub(super) is_last: bool,
    /// The gaps that the chunk reports.
    pub(super) dropped: Vec<RecordingGap>,
}

impl EncryptedChunk {
    /// Returns true if the chunk covers no time, and only says how its capture ended.
    pub(super) fn is_final_report(&self) -> bool {
        self.name.from_ms == self.until_ms
    }
}

impl ChunkQueue {
    pub(super) fn push(&mut self, now_ms: u64, chunk: RecordingChunk) {
        if chunk.is_last {
            self.progress = CaptureProgress::Ended { at_ms: chunk.until_ms };
        }
        self.waiting.push_back((now_ms + WAIT_MS_MAX, chunk));
    }

    /// Returns true until [`ChunkQueue::set_key`] has succeeded.
    pub(super) fn needs_key(&self) -> bool {
        self.encryptor.is_none()
    }

    /// Returns the capture's ID in the names of its chunks, once the key is known.
    pub(super) fn capture(&self) -> Option<u64> {
        self.encryptor.as_ref().map(ChunkEncryptor::capture)
    }

    pub(super) fn set_key(
        &mut self,
        key: &RecordingPublicKey,
        recording: u64,
    ) -> Result<(), EncryptionError> {
        self.encryptor = Some(ChunkEncryptor::new(key, recording)?);
        Ok(())
    }

    /// Removes the oldest chunk if it has waited too long, and returns the resulting gap.
    pub(super) fn expire(&mut self, now_ms: u64) -> Option<RecordingGap> {
        self.waiting.front().filter(|(deadline_ms, _)| *deadline_ms <= now_ms)?;
        let (_, chunk) = self.waiting.pop_front()?;
        let cause = match self.encryptor {
            Some(_) => RecordingGapCause::NotCaptured,
            None => RecordingGapCause::NoKey,
        };
        Some(self.lose(chunk.from_ms, chunk.until_ms, cause))
    }

    /// Encrypts the next chunk, if there is one and the key is known. The outcome of its delivery must
    /// be passed to [`ChunkQueue::on_delivered`] or [`ChunkQueue::on_refused`]. Returns a gap if the
    /// chunk cannot be encrypted because it is too large. The last chunk lists the capture's `slices`.
    pub(super) fn encrypt_next(
        &mut self,
        gateway: &str,
        slices: &[RecordingSlice],
    ) -> Option<Result<EncryptedChunk, RecordingGap>> {
        self.encryptor.as_ref()?;
        let mut chunk =
            self.waiting.pop_front().map(|(_, chunk)| chunk).or_else(|| self.final_report())?;
        chunk.gateway = gateway.to_owned();
        chunk.dropped = std::mem::take(&mut self.unreported);
        if chunk.is_last {
            chunk.slices = slices.to_vec();
        }

        let encrypted = self.encryptor.as_mut()?.encrypt(&chunk);
        let RecordingChunk { from_ms, until_ms, is_last, dropped, .. } = chunk;
        let Ok((name, object)) = encrypted else {
            self.unreported = dropped;
            return Some(Err(self.lose(from_ms, until_ms, RecordingGapCause::NotCaptured)));
        };
        self.pending += 1;
        Some(Ok(EncryptedChunk { name, object: object.into(), until_ms, is_last, dropped }))
    }

    /// Notes that a chunk is in the store or in the spool.
    pub(super) fn on_delivered(&mut self) {
        self.pending -= 1;
    }

    /// Notes that neither the store nor the spool took a chunk, and returns the resulting gap.
    pub(super) fn on_refused(&mut self, chunk: EncryptedChunk) -> RecordingGap {
        self.pending -= 1;
        self.unreported.extend(chunk.dropped);
        self.lose(chunk.name.from_ms, chunk.until_ms, RecordingGapCause::SpoolFull)
    }

    /// Adds a gap that the next chunk will report.
    pub(super) fn report(&mut self, gap: RecordingGap) {
        let gaps = &mut self.unreported;
        gaps.extend(Some(gap).filter(|gap| gap.from_ms < gap.until_ms));
        gaps.sort_unstable_by_key(|gap| gap.from_ms);
        gaps.dedup_by(|later, earlier| {
            let continues = later.cause == earlier.cause && later.from_ms == earlier.until_ms;
            if continues {
                earlier.until_ms = later.until_ms;
            }
            continues
        });
        gaps.drain(..gaps.len().saturating_sub(GAPS_MAX));
    }

    /// Returns true if the capture has ended and nothing more can be sent for it.
    pub(super) fn is_finished(&self) -> bool {
        let has_reported = match self.progress {
            CaptureProgress::Capturing => false,
            CaptureProgress::Ended { .. } => self.unreported.is_empty() || self.encryptor.is_none(),
            CaptureProgress::Reported => true,
        };
        has_reported && self.waiting.is_empty() && self.pending == 0
    }

    fn lose(&mut self, from_ms: u64, until_ms: u64, cause: RecordingGapCause) -> RecordingGap {
        let gap = RecordingGap { from_ms, until_ms, cause: cause.into() };
        self.report(gap);
        gap
    }

    /// Returns an empty chunk if the capture has ended with gaps that no chunk reports.
    fn final_report(&mut self) -> Option<RecordingChunk> {
        let CaptureProgress::Ended { at_ms } = self.progress else { return None };
        if self.pending > 0 || self.unreported.is_empty() {
            return None;
        }
        self.progress = CaptureProgress::Reported;
        Some(RecordingChunk {
            from_ms: at_ms,
            until_ms: at_ms,
            is_last: true,
            ..Default::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use recording::{MasterKey, MasterKeys};

    use super::*;

    fn set_key(queue: &mut ChunkQueue) {
        let master = MasterKeys::new(vec![MasterKey::generate().unwrap()]).unwrap();
        let key = master.create_tenant_key(1, 1, 0).unwrap().public.unwrap();
        queue.set_key(&key, 5).unwrap();
    }

    fn chunk(from_ms: u64, is_last: bool) -> RecordingChunk {
        RecordingChunk { from_ms, until_ms: from_ms + 2_000, is_last, ..Default::default() }
    }

    fn gap(from_ms: u64, until_ms: u64, cause: RecordingGapCause) -> RecordingGap {
        RecordingGap { from_ms, until_ms, cause: cause.into() }
    }

    fn next(queue: &mut ChunkQueue) -> Option<EncryptedChunk> {
        queue.encrypt_next("g1", &[]).map(Result::unwrap)
    }

    #[test]
    fn chunks_wait_for_the_key_for_a_limited_time() {
        let mut queue = ChunkQueue::default();
        (0..3).for_each(|n| queue.push(n * 2_000, chunk(n * 2_000, false)));
        assert!(queue.needs_key() && next(&mut queue).is_none());
        assert_eq!(queue.expire(WAIT_MS_MAX - 1), None);
        assert_eq!(std::iter::from_fn(|| queue.expire(WAIT_MS_MAX + 2_000)).count(), 2);
        set_key(&mut queue);
        let sent = next(&mut queue).unwrap();
        assert_eq!(sent.name.from_ms, 4_000);
        assert_eq!(sent.dropped, [gap(0, 4_000, RecordingGapCause::NoKey)]);
    }

    #[test]
    fn capture_without_a_key_is_given_up() {
        let mut queue = ChunkQueue::default();
        queue.push(0, chunk(0, true));
        assert!(!queue.is_finished());
        assert!(queue.expire(WAIT_MS_MAX).is_some() && queue.is_finished());
    }

    #[test]
    fn refused_chunks_are_reported_as_one_gap_even_at_the_end() {
        let mut queue = ChunkQueue::default();
        set_key(&mut queue);
        for n in 0..3 {
            queue.push(0, chunk(n * 2_000, n == 2));
            let sent = next(&mut queue).unwrap();
            assert!(next(&mut queue).is_none() && !sent.is_final_report());
            queue.on_refused(sent);
            assert!(!queue.is_finished());
        }
        let report = next(&mut queue).unwrap();
        assert!(report.is_final_report());
        assert_eq!(report.dropped, [gap(0, 6_000, RecordingGapCause::SpoolFull)]);
        queue.on_refused(report);
        assert!(next(&mut queue).is_none() && queue.is_finished());
    }

    #[test]
    fn number_of_reported_gaps_is_limited() {
        let mut queue = ChunkQueue::default();
        (0..200).for_each(|n| queue.report(gap(n * 10, n * 10 + 5, RecordingGapCause::SpoolFull)));
        assert_eq!(queue.unreported.len(), GAPS_MAX);
        assert_eq!(queue.unreported.last().unwrap().from_ms, 1_990);
    }
}
