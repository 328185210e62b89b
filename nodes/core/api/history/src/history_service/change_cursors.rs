//! Validates the requests for the change feed, and converts its cursors to and from text.

use api_types::{GONE_METADATA, worker_tasks::history};
use node_api::page_tokens;
use proto::v1::{ChannelFilter, HistoryPagePosition, ListContactChangesRequest};
use tonic::{Status, metadata::MetadataValue};

use super::query_planning::{Plan, QueryPlanner, list_page_size};

/// How far before a lost change a client should start again. It allows for workers' clocks that differ.
const RESTART_MARGIN_MS: u64 = 15 * 60_000;

impl QueryPlanner {
    pub(super) fn changes(&self, request: &ListContactChangesRequest) -> Plan<history::Changes> {
        let period = self.period(&request.from, "", "")?;
        let cursor = self.decode_cursor(request)?;
        let query = history::Changes(ListContactChangesRequest::default());
        self.channel_task(
            request.channel(),
            query,
            period,
            list_page_size(request.page_size),
            cursor,
        )
    }

    /// A cursor names its `channel`, because it would skip the earlier contacts of another. Without one,
    /// it has the form that cluster version 15 reads.
    pub(super) fn encode_cursor(
        &self,
        cursor: &HistoryPagePosition,
        channel: Option<ChannelFilter>,
    ) -> String {
        page_tokens::encode(&self.feed_name(channel), cursor)
    }

    /// Returns the error for a cursor whose change the database does not have.
    pub(super) fn lost_cursor_status(&self, request: &ListContactChangesRequest) -> Status {
        let changed_ms = self.decode_cursor(request).ok().flatten().map_or(0, |it| it.started_ms);
        let restart_ms = changed_ms.saturating_sub(RESTART_MARGIN_MS).cast_signed();
        let restart = jiff::Timestamp::from_millisecond(restart_ms).unwrap_or_default();
        let mut status = Status::out_of_range(format!(
            "cursor: the history database has gone back in time, or the cursor is older than the \
             retention period; start again without a cursor and with from={restart:.0}, and match \
             contacts by call_id and started_at, because contact IDs can be issued again"
        ));
        status.metadata_mut().insert(GONE_METADATA, MetadataValue::from_static("true"));
        status
    }

    fn decode_cursor(
        &self,
        request: &ListContactChangesRequest,
    ) -> Result<Option<HistoryPagePosition>, String> {
        let decode = |channel| page_tokens::decode(&self.feed_name(channel), &request.cursor);
        decode(Some(request.channel())).or_else(|_| decode(None)).map_err(|_| {
            "cursor: the cursor is invalid, or belongs to another tenant or channel; pass the \
             next_cursor of the previous response unchanged, or omit it to start at the beginning"
                .to_owned()
        })
    }

    fn feed_name(&self, channel: Option<ChannelFilter>) -> String {
        let channel = channel.map(|it| match it {
            ChannelFilter::Unspecified => ChannelFilter::Voice,
            other => other,
        });
        let suffix = channel.map(|it| format!(" {}", it.as_str_name())).unwrap_or_default();
        format!("changes of {}{suffix}", self.tenant.display_name())
    }
}
