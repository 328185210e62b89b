//! The data that a call keeps only so that the web application can show it: the agents' notes, and
//! the number by which the called party's name is looked up. It also lists the answered script fields.

use super::Call;
use crate::Name;
use crate::snapshot_encoding::{Result, SnapshotValue};

#[derive(Clone, Debug, Default)]
pub(crate) struct DeskDetails {
    /// The dialled number of an outbound call in E.164 form.
    pub(crate) dialled_e164: Option<Name>,
    /// The latest note of each agent, oldest first.
    pub(crate) notes: Vec<AgentNote>,
    /// The names of the script fields that have an answer. Only records contain the answers.
    pub(crate) answered_fields: Vec<String>,
}

#[derive(Clone, Debug, Hash)]
pub(crate) struct AgentNote {
    pub(crate) agent: Name,
    pub(crate) text: String,
}

impl Call {
    pub(crate) fn dialled_e164(&self) -> Option<&str> {
        self.desk_details.as_ref()?.dialled_e164.as_deref()
    }

    pub(crate) fn notes(&self) -> &[AgentNote] {
        self.desk_details.as_ref().map_or(&[], |details| &details.notes)
    }

    pub(crate) fn answered_fields(&self) -> &[String] {
        self.desk_details.as_ref().map_or(&[], |details| &details.answered_fields)
    }
}

stored! {
    DeskDetails as SavedDeskDetails {
        dialled_e164: optional string = 1,
        notes: repeated message<SavedAgentNote> = 2,
        answered_fields: repeated string = 3, // Since cluster version 15.
    }
}

stored! {
    AgentNote as SavedAgentNote {
        agent: string = 1,
        text: string = 2,
    }
}
