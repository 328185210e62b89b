//! A bounded queue of log lines, which one thread writes to the output. No other thread blocks if
//! the output does, for example a pipe that the container runtime has stopped reading.
//!
//! `tracing-appender` does not fit: it cannot be flushed from a panic hook and then used again, and
//! it prints to standard output when its own shutdown times out.

use std::{
    collections::VecDeque,
    io::Write,
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// The size of the queue in bytes, beyond which lines are dropped.
const BYTES_MAX: usize = 2 << 20;
/// The further room for errors, so that a flood of other lines cannot displace the cause of an exit.
const ERROR_RESERVE_BYTES: usize = 1 << 20;
/// An output that takes this long for one line counts as blocked.
const BLOCKED_AFTER: Duration = Duration::from_secs(1);
/// The longest time that a flush waits for a slow output.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct LogQueue {
    state: Mutex<QueueState>,
    queued: Condvar,
    written: Condvar,
}

struct QueueState {
    lines: VecDeque<Vec<u8>>,
    bytes: usize,
    /// The lines that have entered the queue, and those of them whose write has ended.
    accepted: u64,
    finished: u64,
    /// When the write of the current line began.
    writing_since: Option<Instant>,
    dropped: u64,
}

impl LogQueue {
    pub(crate) const fn new() -> Self {
        let state = QueueState {
            lines: VecDeque::new(),
            bytes: 0,
            accepted: 0,
            finished: 0,
            writing_since: None,
            dropped: 0,
        };
        Self { state: Mutex::new(state), queued: Condvar::new(), written: Condvar::new() }
    }

    /// Queues a line, or drops it if the queue is full.
    pub(crate) fn push(&self, line: &[u8], is_error: bool) {
        let bytes_max = if is_error { BYTES_MAX + ERROR_RESERVE_BYTES } else { BYTES_MAX };
        let mut state = self.state();
        if state.bytes + line.len() > bytes_max {
            state.dropped += 1;
            return;
        }

        state.lines.push_back(line.to_vec());
        state.bytes += line.len();
        state.accepted += 1;
        drop(state);
        self.queued.notify_one();
    }

    /// Counts the lines that have not reached the output.
    pub(crate) fn dropped(&self) -> u64 {
        self.state().dropped
    }

    /// Waits until the lines that are queued now have been written, unless the output is blocked.
    pub(crate) fn flush(&self) {
        let deadline = Instant::now() + FLUSH_TIMEOUT;
        let mut state = self.state();
        let accepted = state.accepted;
        while state.finished < accepted {
            let now = Instant::now();
            let blocked_at = state.writing_since.unwrap_or(now) + BLOCKED_AFTER;
            let Some(wait) = blocked_at.min(deadline).checked_duration_since(now) else { return };
            state =
                self.written.wait_timeout(state, wait).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    /// Writes the lines for ever. Once the output has caught up after a loss, it calls
    /// `report_loss` with the number of lines that were dropped.
    pub(crate) fn write_to(&self, mut output: impl Write, report_loss: impl Fn(u64)) -> ! {
        let mut reported = 0;
        loop {
            // One write for each line keeps the lines whole in a pipe that processes share.
            let is_written = output.write_all(&self.next_line()).is_ok();

            let mut state = self.state();
            state.writing_since = None;
            state.finished += 1;
            state.dropped += u64::from(!is_written);
            let dropped = state.dropped;
            let has_caught_up = is_written && state.bytes < BYTES_MAX / 2;
            drop(state);
            self.written.notify_all();

            if has_caught_up && dropped > reported {
                report_loss(dropped - reported);
                reported = dropped;
            }
        }
    }

    fn next_line(&self) -> Vec<u8> {
        let mut state = self.state();
        loop {
            if let Some(line) = state.lines.pop_front() {
                state.bytes -= line.len();
                state.writing_since = Some(Instant::now());
                return line;
            }
            state = self.queued.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    fn state(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::{self, BufRead as _, BufReader, PipeReader},
        sync::Arc,
        thread,
    };

    use super::*;

    fn queue_into_pipe() -> (Arc<LogQueue>, PipeReader) {
        let (reader, writer) = io::pipe().expect("a pipe can be created");
        let queue = Arc::new(LogQueue::new());
        let shared = Arc::clone(&queue);
        thread::spawn(move || {
            shared
                .write_to(writer, |count| shared.push(format!("lost {count}\n").as_bytes(), false))
        });
        (queue, reader)
    }

    #[test]
    fn blocked_pipe_blocks_nobody_and_its_loss_is_reported_when_it_drains() {
        let (queue, reader) = queue_into_pipe();
        let line = format!("{}\n", "x".repeat(1_023));
        let sent = 2 * BYTES_MAX / line.len();
        (0..sent).for_each(|_| queue.push(line.as_bytes(), false));
        queue.push(format!("fatal {line}").as_bytes(), true);
        queue.flush();
        assert!(queue.dropped() > 0);

        // Every line either arrives or is reported.
        let mut lines = BufReader::new(reader).lines().map_while(Result::ok);
        let (mut accounted, mut has_error) = (0, false);
        while accounted < sent || !has_error {
            let line = lines.next().expect("the pipe stays open");
            match line.split_once(' ') {
                Some(("lost", count)) => accounted += count.parse::<usize>().expect("a number"),
                Some(_) => has_error = true,
                None => accounted += 1,
            }
        }
        assert_eq!(accounted, sent);
    }

    #[test]
    fn closed_pipe_counts_each_line_once() {
        let (queue, reader) = queue_into_pipe();
        drop(reader);
        queue.push(b"unread\n", false);
        while queue.state().finished == 0 {
            queue.flush();
        }
        assert_eq!((queue.dropped(), queue.state().accepted), (1, 1));
    }
}
