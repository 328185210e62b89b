//! Plays an announcement, which is a sequence of prompts that is played once and temporarily
//! replaces a call leg's other audio. This module performs no I/O.

use std::sync::Arc;

use crate::media_interface::Codec;
use crate::prompt_store::{PromptAudioCell, PromptStore, ready_slot};
use crate::timer_wheel::FRAME_MS;

/// Maximum number of parts (prompt names or spoken numbers) in an announcement. Further parts are
/// dropped, so the limit must hold the 16 values of an IVR step with one clip for each character.
pub const PARTS_MAX: usize = 32 * speech::spoken_values::VALUE_CHARS_MAX;
/// Maximum number of digits in a spoken number.
pub const DIGITS_MAX: usize = 9;

/// Maximum total time that an announcement waits for prompts that text-to-speech is still
/// synthesizing. Once this time is used up, prompts that are not ready are skipped.
pub const LATE_MS_MAX: u64 = 1_000;

/// Marks a prompt that an announcement is complete without: a caller's name.
pub const OPTIONAL_PREFIX: &str = "name/";
/// Marks a synthesised sentence. An announcement waits for it until its synthesis has failed.
pub const SENTENCE_PREFIX: &str = "say/";
/// The longest wait for sentences, which is beyond the timeout of their synthesis.
const SENTENCE_WAIT_MS_MAX: u64 = 12_000;

/// The playback state of an announcement.
#[derive(Debug)]
pub(crate) struct AnnouncementPlayback {
    prompts: Vec<PromptAudioCell>,
    prompt: usize,
    frame: u64,
    waited_ms: u64,
    skipped_prompts: u64,
    sentences: Vec<PromptAudioCell>,
    has_missing_part: bool,
}

impl AnnouncementPlayback {
    /// Creates an announcement that plays `prompts` in order. Returns `None` if the list is empty.
    pub(crate) fn new(prompts: Vec<PromptAudioCell>) -> Option<AnnouncementPlayback> {
        (!prompts.is_empty()).then_some(AnnouncementPlayback {
            prompts,
            prompt: 0,
            frame: 0,
            waited_ms: 0,
            skipped_prompts: 0,
            sentences: Vec::new(),
            has_missing_part: false,
        })
    }

    /// Creates the announcement of `parts`, and counts the prompts that are missing.
    pub(crate) fn of_parts(store: &PromptStore, parts: &[String]) -> (Option<Self>, u64) {
        let (prompts, missing) = resolve_parts(store, parts);
        let mut required = parts.iter().filter(|part| !part.starts_with(OPTIONAL_PREFIX));
        let has_missing_part = missing > 0
            && required.any(|part| resolve_part(store, part).iter().any(Option::is_none));
        let sentences = parts.iter().filter(|part| part.starts_with(SENTENCE_PREFIX));
        let sentences = sentences.filter_map(|part| store.find_slot(part)).collect();
        (Self::new(prompts).map(|it| Self { sentences, has_missing_part, ..it }), missing)
    }

    /// Returns true if the listener has missed a part. A failed synthesis leaves one frame of silence.
    pub(crate) fn is_incomplete(&self) -> bool {
        self.has_missing_part
            || self.sentences.iter().any(|it| it.get().is_none_or(|audio| audio.frames() == 1))
    }

    /// Returns the next 20 ms frame (`None` for silence) and whether that frame is the last.
    pub(crate) fn next_frame(&mut self, codec: Codec) -> (Option<&[u8]>, bool) {
        while let Some(late) = self.prompts.get(self.prompt).filter(|prompt| prompt.get().is_none())
        {
            let is_sentence = self.sentences.iter().any(|it| Arc::ptr_eq(it, late));
            if self.waited_ms < if is_sentence { SENTENCE_WAIT_MS_MAX } else { LATE_MS_MAX } {
                self.waited_ms += FRAME_MS;
                return (None, false);
            }
            self.has_missing_part |= is_sentence;
            self.prompt += 1;
            self.skipped_prompts += 1;
        }
        let Some(prompt) = self.prompts.get(self.prompt).and_then(|prompt| prompt.get()) else {
            return (None, true);
        };
        let frame = self.frame;
        self.frame += 1;
        if self.frame >= prompt.frames() {
            (self.prompt, self.frame) = (self.prompt + 1, 0);
        }
        (Some(prompt.frame(codec, frame)), self.prompt >= self.prompts.len())
    }

    /// Returns the number of prompts that were skipped because they were not ready in time.
    pub(crate) fn skipped_prompts(&self) -> u64 {
        self.skipped_prompts
    }
}

/// Looks up the audio prompts for the parts of an announcement, and counts the prompts that are
/// missing.
///
/// Each part is either a prompt name or a number to speak, such as `#12`. That example uses the
/// prompt `number-12` if it exists, and otherwise `digit-1` and `digit-2`.
///
/// If every prompt is missing, the built-in chime is used so that the caller still hears something.
fn resolve_parts(prompts: &PromptStore, parts: &[String]) -> (Vec<PromptAudioCell>, u64) {
    let mut found = Vec::new();
    let mut missing = 0;
    for part in parts.iter().take(PARTS_MAX) {
        for prompt in resolve_part(prompts, part) {
            match prompt {
                Some(prompt) => found.push(prompt),
                None => missing += 1,
            }
        }
    }
    if found.is_empty() && !parts.is_empty() {
        found.push(ready_slot(prompts.chime()));
    }
    (found, missing)
}

fn resolve_part(prompts: &PromptStore, part: &str) -> Vec<Option<PromptAudioCell>> {
    let Some(number) = part.strip_prefix('#') else { return vec![prompts.find_slot(part)] };
    if number.is_empty()
        || number.len() > DIGITS_MAX
        || !number.bytes().all(|digit| digit.is_ascii_digit())
    {
        return vec![None];
    }
    match prompts.find_slot(&format!("number-{number}")) {
        Some(prompt) => vec![Some(prompt)],
        None => number.chars().map(|digit| prompts.find_slot(&format!("digit-{digit}"))).collect(),
    }
}
