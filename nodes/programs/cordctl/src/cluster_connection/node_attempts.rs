//! Decides which node gets a request next, and collects the errors of the nodes that failed.

use std::{mem, time::Duration};

use proto::rest_metadata::{ERROR_CODE, EXPORT, OUTCOME_UNKNOWN, REQUEST_IN_PROGRESS};
use tokio::time::Instant;
use tonic::{
    Code, Request, Status,
    metadata::{AsciiMetadataValue, MetadataMap},
    transport::Channel,
};

use super::{
    ClusterConnection, RequestTimeoutMode, TENANT_METADATA_KEY, is_from_node, is_retryable,
    root_cause,
};
use crate::cli_error::CliError;

/// gRPC metadata key by which the cluster recognises the attempts of one change.
const RETRY_KEY_METADATA_KEY: &str = "cordboard-retry-key";
pub(super) const MAYBE_APPLIED: &str =
    "  The request may or may not have been applied; check the current state before you retry.";

/// The attempts to send one request, one for each node.
pub(super) struct NodeAttempts<'a> {
    cluster: &'a mut ClusterConnection,
    what: &'a str,
    mode: RequestTimeoutMode,
    deadline: Instant,
    retry_key: Option<AsciiMetadataValue>,
    /// The node of the current attempt.
    index: usize,
    /// The time that the current attempt may take.
    pub(super) time_limit: Duration,
    errors: Vec<String>,
    has_any_answer: bool,
    /// The error of a node that has reached its limit of streams.
    stream_limit: Option<CliError>,
}

impl<'a> NodeAttempts<'a> {
    pub(super) fn new(
        cluster: &'a mut ClusterConnection,
        what: &'a str,
        mode: RequestTimeoutMode,
    ) -> Self {
        let may_repeat_change = mode == RequestTimeoutMode::Change && cluster.nodes.len() > 1;
        Self {
            deadline: Instant::now() + cluster.timeout,
            retry_key: may_repeat_change.then(random_key).flatten(),
            cluster,
            what,
            mode,
            index: 0,
            time_limit: Duration::MAX,
            errors: Vec::new(),
            has_any_answer: false,
            stream_limit: None,
        }
    }

    /// Returns the channel and the metadata of the next attempt, or an error if no node is left.
    pub(super) fn start(&mut self) -> Result<(Channel, MetadataMap), CliError> {
        let Some(node) = self.cluster.nodes.get(self.index) else {
            return Err(self.stream_limit.take().unwrap_or(CliError::Unreachable {
                what: self.what.to_owned(),
                tried: mem::take(&mut self.errors),
                answered: self.has_any_answer,
            }));
        };
        if self.mode != RequestTimeoutMode::LongRunning {
            let nodes_left = u32::try_from(self.cluster.nodes.len() - self.index).unwrap_or(1);
            self.time_limit = self.deadline.saturating_duration_since(Instant::now()) / nodes_left;
        }

        let mut request = Request::new(());
        if let Some(tenant) = &self.cluster.tenant {
            request.metadata_mut().insert(TENANT_METADATA_KEY, tenant.clone());
        }
        if self.cluster.is_export {
            request.metadata_mut().insert(EXPORT, AsciiMetadataValue::from_static("1"));
        }
        if let Some(key) = &self.retry_key {
            request.metadata_mut().insert(RETRY_KEY_METADATA_KEY, key.clone());
        }
        if matches!(self.mode, RequestTimeoutMode::Unary | RequestTimeoutMode::Change) {
            request.set_timeout(self.time_limit);
        }
        Ok((node.channel.clone(), request.into_parts().0))
    }

    /// Makes the node that responded the first one for the next request.
    pub(super) fn succeed(self) {
        self.cluster.nodes.rotate_left(self.index);
    }

    /// Moves on to the next node, or returns the error if no other node would do better.
    pub(super) fn fail(&mut self, status: &Status) -> Result<(), CliError> {
        // The node has waited a while for an earlier attempt, and is asked again for its result.
        if status.metadata().get(ERROR_CODE).is_some_and(|code| code == REQUEST_IN_PROGRESS) {
            if Instant::now() >= self.deadline {
                self.time_out();
            }
            return Ok(());
        }

        // The earlier attempt's error says more, and the user has given no key.
        if status.metadata().get(ERROR_CODE).is_some_and(|code| code == OUTCOME_UNKNOWN)
            && !self.errors.is_empty()
        {
            self.errors.push(MAYBE_APPLIED.to_owned());
            self.index = self.cluster.nodes.len();
            return Ok(());
        }

        let address = &self.cluster.nodes[self.index].address;
        let is_limited = self.mode == RequestTimeoutMode::LimitedStream;
        if is_retryable(status.code()) {
            self.has_any_answer |= is_from_node(status);
            self.errors.push(format!("  {address}: {}", root_cause(status)));
        } else if is_limited && status.code() == Code::ResourceExhausted {
            self.stream_limit = Some(CliError::from_status(self.what, address, status));
        } else {
            return Err(CliError::from_status(self.what, address, status));
        }
        self.index += 1;
        Ok(())
    }

    /// Moves on to the next node, because this one has not responded.
    pub(super) fn time_out(&mut self) {
        let address = &self.cluster.nodes[self.index].address;
        let seconds = self.time_limit.as_secs_f64();
        self.errors.push(format!("  {address}: the node gave no response within {seconds:.1} s"));
        self.index += 1;
    }
}

/// Returns a key that nobody can guess, because the cluster encrypts the stored result with it.
fn random_key() -> Option<AsciiMetadataValue> {
    let mut random = [0; 16];
    getrandom::fill(&mut random).ok()?;
    format!("{:032x}", u128::from_be_bytes(random)).parse().ok()
}
