//! Downloads a recording block by block, verifies its hash, and writes it as Ogg Opus or WAV.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
    time::Duration,
};

use clap::ValueEnum;
use proto::v1::{
    CallRecording, GetRecordingAudioRequest, RecordingState, recordings_client::RecordingsClient,
};
use recording::{FileFormat, WavDecoder};
use sha2::{Digest as _, Sha256};
use tokio::time::{Instant, sleep};

use super::{fetch, recording_views::gaps};
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::json_object,
    output_rendering::{OutputRenderer, format_duration},
};

/// The size of the blocks in which a file is requested.
const BLOCK_BYTES: u32 = 512 << 10;
/// The amount of Ogg Opus that is decoded at once. Silence expands to several hundred times its size.
const DECODE_BYTES: usize = 16 << 10;
/// How long to wait for the end of a call to reach the database.
const END_WAIT: Duration = Duration::from_secs(3);
/// How long to wait for a worker to assemble a recording.
const PROCESSING_WAIT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The format of a downloaded recording.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum AudioFormat {
    /// Ogg Opus, exactly as it is stored, or converted if the recording is stored as WAV.
    Ogg,
    /// WAV with 16-bit PCM, or exactly as it is stored if the recording is stored as WAV.
    Wav,
}

/// A file to download a recording to.
#[derive(Debug, Clone)]
pub(crate) struct AudioFile {
    pub(super) path: PathBuf,
    pub(super) format: AudioFormat,
}

/// A file that gets its final name only when it is complete. Dropping it earlier removes it.
struct PartialFile {
    file: File,
    path: PathBuf,
    hash: Sha256,
}

pub(super) async fn run(
    id: u64,
    to: &AudioFile,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (what, started) = (format!("recording get {id:016x}"), Instant::now());
    let recording = loop {
        let recording = fetch(&what, id, cluster).await?;
        let patience = match recording.state() {
            RecordingState::Recording => END_WAIT,
            RecordingState::Processing if recording.error.is_empty() => PROCESSING_WAIT,
            _ => break recording,
        };
        if started.elapsed() >= patience {
            break recording;
        }
        sleep(POLL_INTERVAL).await;
    };
    to.download(&what, &recording, cluster).await?;

    let file = to.path.display().to_string();
    let json = json_object! { recording => summary: Flatten = recording, file = file };
    for gap in gaps(&recording) {
        eprintln!("cordctl: {what}: audio is missing for {gap}");
    }
    output.show(&json, |page| {
        page.line(format!("wrote {file} ({})", format_duration(recording.duration_ms)));
    })
}

impl AudioFormat {
    pub(super) const fn extension(self) -> &'static str {
        match self {
            Self::Ogg => "ogg",
            Self::Wav => "wav",
        }
    }
}

impl AudioFile {
    /// Takes the format from the file name's extension.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let path = PathBuf::from(text);
        let extension = path.extension().unwrap_or_default().to_string_lossy().to_lowercase();
        let format = match extension.as_str() {
            "wav" => AudioFormat::Wav,
            "ogg" | "opus" => AudioFormat::Ogg,
            _ => return Err("the file name must end in .wav or .ogg".to_owned()),
        };
        Ok(Self { path, format })
    }

    /// Writes the recording to the file, and returns the SHA-256 hash of what it has written. After
    /// a failure, an existing file is unchanged.
    pub(super) async fn download(
        &self,
        what: &str,
        recording: &CallRecording,
        cluster: &mut ClusterConnection,
    ) -> Result<String, CliError> {
        let cannot_write = |error: io::Error| {
            CliError::Local(format!("{what}: cannot write {}: {error}", self.path.display()))
        };
        let failed = |left: String| CliError::Incomplete { what: what.to_owned(), left };

        let is_stored_as_wav = FileFormat::named(&recording.format) == FileFormat::Wav;
        let original = self.format == AudioFormat::Wav;
        let recording = if is_stored_as_wav && !original {
            &describe_conversion(what, recording, cluster).await?
        } else {
            recording
        };

        let mut file = PartialFile::create(&self.path).map_err(cannot_write)?;
        let needs_decoder = self.format == AudioFormat::Wav && !is_stored_as_wav;
        let mut decoder = needs_decoder.then(|| WavDecoder::new(recording.duration_ms));
        let (mut offset, mut received, mut wav) = (0, Sha256::new(), Vec::new());
        // The first request is always made, because the node explains why a recording is not ready.
        loop {
            let request = GetRecordingAudioRequest {
                id: recording.id,
                offset,
                length: BLOCK_BYTES,
                sha256: recording.sha256.clone(),
                starts_download: offset == 0,
                original,
                ..GetRecordingAudioRequest::default()
            };
            let data =
                cluster.send(what, request, RecordingsClient::get_recording_audio).await?.data;
            received.update(&data);
            offset += data.len() as u64;
            if let Some(decoder) = &mut decoder {
                for piece in data.chunks(DECODE_BYTES) {
                    decoder.push(piece, &mut wav).map_err(|error| failed(error.to_string()))?;
                    file.write(&std::mem::take(&mut wav)).map_err(cannot_write)?;
                }
            } else {
                file.write(&data).map_err(cannot_write)?;
            }
            if data.is_empty() || offset >= recording.size_bytes {
                break;
            }
        }
        if hex_digest(received) != recording.sha256 {
            let why = "the audio does not match the recording's SHA-256 hash, so no file was \
                       written; try again, and check the recording store if it happens again";
            return Err(failed(why.to_owned()));
        }
        if let Some(decoder) = decoder {
            decoder.finish(&mut wav).map_err(|error| failed(error.to_string()))?;
            file.write(&wav).map_err(cannot_write)?;
        }
        file.finish(&self.path).map_err(cannot_write)
    }
}

impl PartialFile {
    /// Creates the file beside `target`. Only its owner can read it.
    fn create(target: &Path) -> io::Result<Self> {
        let mut path = target.as_os_str().to_owned();
        path.push(".part");
        // An interrupted download may have left the file behind.
        let _ = fs::remove_file(&path);
        let file = File::options().write(true).create_new(true).mode(0o600).open(&path)?;
        Ok(Self { file, path: path.into(), hash: Sha256::new() })
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.hash.update(bytes);
        self.file.write_all(bytes)
    }

    fn finish(self, target: &Path) -> io::Result<String> {
        self.file.sync_all()?;
        fs::rename(&self.path, target)?;
        Ok(hex_digest(self.hash.clone()))
    }
}

impl Drop for PartialFile {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path);
    }
}

/// Returns a recording with the size and the hash of the Ogg Opus file that its WAV file converts to.
async fn describe_conversion(
    what: &str,
    recording: &CallRecording,
    cluster: &mut ClusterConnection,
) -> Result<CallRecording, CliError> {
    let request = GetRecordingAudioRequest { id: recording.id, ..Default::default() };
    let file =
        cluster.send_long_running(what, request, RecordingsClient::get_recording_audio).await?;
    Ok(CallRecording { size_bytes: file.size_bytes, sha256: file.sha256, ..recording.clone() })
}

pub(super) fn hex_digest(hash: Sha256) -> String {
    hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}
