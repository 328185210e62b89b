//! Runs a local text-to-speech or speech-to-text program as a filter.

use std::io;
use std::process::{ExitStatus, Stdio};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, Command};

/// Number of bytes retained from the end of the program's stderr.
const STDERR_TAIL_BYTES: usize = 4_096;

/// Why a program produced no output.
#[derive(Debug)]
pub enum ProgramError {
    /// The program could not be started.
    Start(io::Error),
    /// Reading the output or waiting for the exit failed.
    Io(io::Error),
    /// The output exceeded its limit.
    OutputTooLarge,
    /// The program reported a failure.
    Exit {
        /// The exit code or signal.
        status: ExitStatus,
        /// The last non-empty line of the standard error.
        last_error_line: Option<String>,
    },
}

/// A child process and its process group, all of which is killed on drop.
struct ProcessGroup(Child);

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // Kill the process group only if the child has not been reaped, in which case `id` still
        // returns its PID. After that, the PID could belong to an unrelated process.
        if let Some(group) = self.0.id().and_then(|id| i32::try_from(id).ok()) {
            let _ = killpg(Pid::from_raw(group), Signal::SIGKILL);
        }
    }
}

/// Runs a program with `input` on its standard input, and returns its standard output. Dropping the
/// future kills the program and its children.
pub async fn run(
    program: &str,
    args: &[String],
    environment: &[(&str, &str)],
    input: &[u8],
    output_bytes_max: usize,
) -> Result<Vec<u8>, ProgramError> {
    let child = Command::new(program)
        .args(args)
        .envs(environment.iter().copied())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0)
        .kill_on_drop(true)
        .spawn();
    let mut process_group = ProcessGroup(child.map_err(ProgramError::Start)?);
    let (stdin, stdout, stderr) = (
        process_group.0.stdin.take(),
        process_group.0.stdout.take(),
        process_group.0.stderr.take(),
    );
    let write_input = async {
        if let Some(mut stdin) = stdin {
            // Ignore write errors, because the exit status and output show whether the program
            // failed.
            let _ = stdin.write_all(input).await;
        }
        Ok(())
    };
    let ((), output, last_error_line) =
        tokio::try_join!(write_input, read_all(stdout, output_bytes_max), read_last_line(stderr))?;
    let status = process_group.0.wait().await.map_err(ProgramError::Io)?;
    if status.success() { Ok(output) } else { Err(ProgramError::Exit { status, last_error_line }) }
}

async fn read_all(
    from: Option<impl AsyncRead + Unpin>,
    bytes_max: usize,
) -> Result<Vec<u8>, ProgramError> {
    let mut output = Vec::new();
    if let Some(from) = from {
        let read = from.take(bytes_max as u64 + 1).read_to_end(&mut output).await;
        read.map_err(ProgramError::Io)?;
    }
    if output.len() > bytes_max { Err(ProgramError::OutputTooLarge) } else { Ok(output) }
}

/// Returns the last non-empty line of a stream.
async fn read_last_line(
    from: Option<impl AsyncRead + Unpin>,
) -> Result<Option<String>, ProgramError> {
    let Some(mut from) = from else { return Ok(None) };
    let (mut end, mut part) = (Vec::new(), [0; STDERR_TAIL_BYTES]);
    while let Ok(length @ 1..) = from.read(&mut part).await {
        end.extend_from_slice(&part[..length]);
        end.drain(..end.len().saturating_sub(STDERR_TAIL_BYTES));
    }
    let text = String::from_utf8_lossy(&end);
    Ok(text.lines().map(str::trim).rfind(|line| !line.is_empty()).map(str::to_owned))
}
