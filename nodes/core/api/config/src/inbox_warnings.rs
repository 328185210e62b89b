//! Warns about an Inbox document in a cluster that cannot store its messages.

use node_tasks::conversation_hub::MISSING_DEPENDENCIES;
use proto::v1::{Document, DocumentError, document::Kind};

use crate::config_manager::ConfigManager;

impl ConfigManager {
    /// Returns a warning for each inbox, unless a worker has the database and the recording store.
    /// It is no error, because the inbox starts to work when such a worker connects.
    pub(crate) fn inbox_warnings(&self, upserts: &[Document]) -> Vec<DocumentError> {
        if self.dispatcher.has_recording_worker() && self.dispatcher.has_database() {
            return Vec::new();
        }
        let warning = |document: &Document| {
            let Some(Kind::Inbox(inbox)) = &document.kind else { return None };
            Some(DocumentError {
                document: format!("Inbox {}", inbox.name),
                message: format!("the inbox takes no messages yet: {MISSING_DEPENDENCIES}"),
                ..DocumentError::default()
            })
        };
        upserts.iter().filter_map(warning).collect()
    }
}
