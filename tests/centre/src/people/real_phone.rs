//! The agents who work at home with real phones. A script in `tests/browser/centre` operates each
//! phone, and passes on what it does and plays.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    process::{ChildStdin, Command, Stdio},
    sync::mpsc::{self, Receiver, RecvTimeoutError},
    thread,
    time::Duration,
};

use anyhow::{Context as _, bail};
use serde::Deserialize;
use tests::condition_polling::unix_ms;

use super::{
    LOGIN_PASSWORD, PASSWORD, Stage,
    agent::Agent,
    call::{PACKET_MS, PACKET_SAMPLES, SILENCE_MS},
    hearing::Ear,
};
use crate::ledger::{EndReason, Event};

/// A line of a script's output.
#[derive(Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
enum PhoneEvent {
    Ready,
    Rang { call: String, from: String },
    Refused { status: u16 },
    Connected,
    Audio { until_ms: u64, samples: Vec<i16>, stalled_since_ms: Option<u64> },
    Ended,
}

struct Call {
    id: String,
    ear: Ear,
    /// The time of the last audible packet, or else of the connection.
    last_sound_ms: Option<u64>,
    /// The phone's own time of that packet. Its reports can arrive seconds later.
    played_ms: u64,
}

/// Works a shift until the day is over. `script` starts the phone's script on the agent's machine.
pub(crate) fn work_at_home(
    stage: &Stage<'_>,
    agent: &Agent,
    mut script: Command,
) -> anyhow::Result<()> {
    let hz = stage.voices.borrow(agent.name).context("no voice is free")?;
    let password =
        if agent.phone == crate::ledger::Phone::Chromium { LOGIN_PASSWORD } else { PASSWORD };
    script.args([agent.name, password, &hz.to_string()]);
    let mut child = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let (input, output) = child.stdin.take().zip(child.stdout.take()).context("no pipes")?;

    let (sender, lines) = mpsc::channel();
    thread::spawn(move || {
        BufReader::new(output).lines().map_while(Result::ok).try_for_each(|it| sender.send(it))
    });
    let result = follow(stage, agent, &lines, input);
    child.kill()?;
    child.wait()?;
    result
}

fn follow(
    stage: &Stage<'_>,
    agent: &Agent,
    lines: &Receiver<String>,
    mut input: ChildStdin,
) -> anyhow::Result<()> {
    let write = |event| stage.ledger.write(agent.name, event);
    let mut current: Option<Call> = None;
    while !stage.is_over() || current.as_ref().is_some_and(|call| call.last_sound_ms.is_some()) {
        let event = match lines.recv_timeout(Duration::from_millis(200)) {
            Ok(line) => Some(serde_json::from_str(&line)?),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => bail!("the phone stopped; see its log"),
        };
        match (event, &mut current) {
            (Some(PhoneEvent::Ready), _) => {
                write(agent.logged_in());
                write(Event::Ready);
            }
            (Some(PhoneEvent::Rang { call, from }), _) => {
                end(&mut current, EndReason::GaveUp, write);
                write(Event::Rang { call: call.clone(), from });
                current = Some(Call {
                    id: call,
                    ear: Ear::default(),
                    last_sound_ms: None,
                    played_ms: unix_ms(),
                });
            }
            (Some(PhoneEvent::Refused { status }), _) => write(Event::RefusedOffer { status }),
            (Some(PhoneEvent::Connected), Some(call)) => {
                call.last_sound_ms = Some(unix_ms());
                write(Event::Connected { call: call.id.clone() });
            }
            (Some(PhoneEvent::Audio { until_ms, samples, stalled_since_ms }), Some(call)) => {
                if let Some(since_ms) = stalled_since_ms {
                    write(Event::Stalled { since_ms });
                }
                call.listen(stage, &samples, until_ms, write);
            }
            (Some(PhoneEvent::Ended), _) => end(&mut current, EndReason::Remote, write),
            (Some(PhoneEvent::Connected | PhoneEvent::Audio { .. }), None) | (None, _) => {}
        }

        let last_sound_ms = current.as_ref().and_then(|call| call.last_sound_ms);
        if last_sound_ms.is_some_and(|last_ms| unix_ms() >= last_ms + SILENCE_MS) {
            end(&mut current, EndReason::Silence, write);
            writeln!(input, "hang-up")?;
        }
    }
    Ok(())
}

fn end(current: &mut Option<Call>, reason: EndReason, write: impl Fn(Event)) {
    let Some(mut call) = current.take() else { return };
    if let Some(span) = call.ear.finish() {
        write(span.into_event(&call.id));
    }
    write(Event::Ended { call: call.id, reason });
}

impl Call {
    fn listen(&mut self, stage: &Stage<'_>, samples: &[i16], until_ms: u64, write: impl Fn(Event)) {
        // What the phone plays before the connection is its own ringtone.
        if self.last_sound_ms.is_none() {
            return;
        }

        let (packets, _) = samples.as_chunks::<PACKET_SAMPLES>();
        for (packets_left, packet) in (0..packets.len() as u64).rev().zip(packets) {
            let Some(sound) = stage.voices.recognise(packet) else { continue };
            // A burst of packets must not reach back before those that were heard already.
            let time_ms = (until_ms - packets_left * PACKET_MS).max(self.played_ms);
            self.played_ms = time_ms;
            self.last_sound_ms = Some(time_ms);
            if let Some(span) = self.ear.hear(sound, time_ms) {
                write(span.into_event(&self.id));
            }
        }
    }
}
