//! The values of the `recording` setting, and which configuration documents can cause recording.

use std::fmt;

use crate::v1::{Action, FlowStep, RecordingAction, action, document::Kind};

/// Says which calls of a number, queue, agent or direction are recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordingPolicy {
    /// Every call is recorded.
    Always,
    /// Every call is recorded, and no user can stop the recording.
    Mandatory,
    /// No call is recorded, whatever other policies say.
    Never,
    /// A call is recorded when a user starts the recording.
    OnDemand,
    /// This share of calls, from 1 to 100 percent, is recorded. The others are recorded on demand.
    Percent(u8),
}

impl RecordingPolicy {
    /// Parses the value of a `recording` setting. Returns `None` if it is empty or invalid.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "" => None,
            "always" => Some(Self::Always),
            "mandatory" => Some(Self::Mandatory),
            "never" => Some(Self::Never),
            "on-demand" => Some(Self::OnDemand),
            _ => {
                let percent = text.strip_suffix('%')?.trim_end().parse().ok()?;
                (1..=100).contains(&percent).then_some(Self::Percent(percent))
            }
        }
    }
}

impl fmt::Display for RecordingPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Always => f.write_str("always"),
            Self::Mandatory => f.write_str("mandatory"),
            Self::Never => f.write_str("never"),
            Self::OnDemand => f.write_str("on-demand"),
            Self::Percent(percent) => write!(f, "{percent}%"),
        }
    }
}

impl Kind {
    /// Returns the recording policies that the document sets.
    pub fn recording_policies(&self) -> impl Iterator<Item = RecordingPolicy> {
        let settings: [&str; 3] = match self {
            Self::Number(number) => [&number.recording, "", ""],
            Self::Queue(queue) => [&queue.recording, "", ""],
            Self::Agent(agent) => [&agent.recording, "", ""],
            Self::Centre(centre) => match &centre.recording {
                Some(defaults) => [&defaults.inbound, &defaults.outbound, &defaults.internal],
                None => [""; 3],
            },
            _ => [""; 3],
        };
        settings.into_iter().filter_map(RecordingPolicy::parse)
    }

    /// Returns the YAML path of the first field with which the document can cause a call to be
    /// recorded, such as `recording` or `steps[2]`. No call is recorded without such a document.
    #[must_use]
    pub fn field_that_records(&self) -> Option<String> {
        if matches!(self, Self::Flow(_)) {
            return self.step_with_recording_action(RecordingAction::Start);
        }
        let records = self.recording_policies().any(|policy| policy != RecordingPolicy::Never);
        records.then(|| "recording".to_owned())
    }

    /// Returns the YAML path of a flow's first step that has this recording action.
    #[must_use]
    pub fn step_with_recording_action(&self, action: RecordingAction) -> Option<String> {
        let Self::Flow(flow) = self else { return None };
        let at = flow.steps.iter().position(|step| has_recording_action(step, action))?;
        Some(format!("steps[{at}]"))
    }
}

fn has_recording_action(step: &FlowStep, wanted: RecordingAction) -> bool {
    let is_wanted = |action: &Action| action.kind == Some(action::Kind::Recording(wanted as i32));
    step.actions().into_iter().any(is_wanted)
}
