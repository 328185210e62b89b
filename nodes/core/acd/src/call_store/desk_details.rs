//! The data that most calls lack, and that is mainly for display: the agents' notes, the answered
//! script fields, the called party's number and name, and who has requested the call through the API.

use super::Call;
use crate::Name;
use crate::snapshot_encoding::{Result, SnapshotValue};

#[derive(Clone, Debug, Default)]
pub(crate) struct DeskDetails {
    /// The dialled number of an outbound call in E.164 form.
    pub(crate) dialled_e164: Option<Name>,
    /// The user or API token that started the call, if the API did.
    pub(crate) requested_by: Option<Name>,
    /// The name that the agent's phone shows for a click to call.
    pub(crate) called_name: Option<Name>,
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

    pub(crate) fn requested_by(&self) -> Option<&str> {
        self.desk_details.as_ref()?.requested_by.as_deref()
    }

    pub(crate) fn called_name(&self) -> Option<&str> {
        self.desk_details.as_ref()?.called_name.as_deref()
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
        requested_by: optional string = 4, // Since cluster version 15.
        called_name: optional string = 5, // Since cluster version 15.
    }
}

stored! {
    AgentNote as SavedAgentNote {
        agent: string = 1,
        text: string = 2,
    }
}
