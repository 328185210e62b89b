//! Transcribes audio with a local program, which is started for each request.

use anyhow::ensure;
use speech::external_program::{self, ProgramError};

use super::{EncodedRequest, RESPONSE_BYTES_MAX, SttError, SttText, response};
use crate::tts_engine::is_installed;

pub(super) struct CommandEngine {
    program: String,
    args: Vec<String>,
}

impl CommandEngine {
    pub(super) fn new(command: &str) -> anyhow::Result<Self> {
        let mut words = command.split_whitespace().map(str::to_owned);
        let program = words.next().unwrap_or_default();
        ensure!(is_installed(&program), "the program {program} was not found");
        Ok(Self { program, args: words.collect() })
    }

    pub(super) async fn transcribe(&self, request: &EncodedRequest) -> Result<SttText, SttError> {
        let environment = [
            ("CORDBOARD_LANGUAGE", request.language.as_str()),
            ("CORDBOARD_HINTS", request.hints.as_str()),
            ("CORDBOARD_PRIORITY", request.priority.name()),
        ];
        let (program, args) = (&self.program, &self.args);
        let output =
            external_program::run(program, args, &environment, &request.wav, RESPONSE_BYTES_MAX);
        let output = output.await.map_err(|error| match error {
            ProgramError::Start(error) | ProgramError::Io(error) => {
                SttError::Command(error.to_string())
            }
            ProgramError::OutputTooLarge => SttError::ResponseTooLarge,
            ProgramError::Exit { status, last_error_line } => {
                // The program's messages may quote the caller.
                tracing::debug!(last_error_line, "the STT command failed");
                SttError::Command(format!("{status}; the debug log has its last message"))
            }
        })?;
        if output.trim_ascii_start().starts_with(b"{") {
            response::parse_json(&output, request.duration_ms)
        } else {
            let text = response::one_line(&String::from_utf8_lossy(&output));
            Ok(SttText { text, ..SttText::default() })
        }
    }
}
