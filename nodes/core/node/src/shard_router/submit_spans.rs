//! The `submit` spans of the commands that a node sends, such as a lookup's result or a user's
//! action. Through them, an action on a call appears in the call's trace wherever it came from.

use proto::v1::{Rejection, command::Kind};
use telemetry::{Span, TraceSpanKind};

use super::ShardUnavailable;

/// Starts a command's span in its call's trace, or else below the current span.
pub(super) fn start(command: &Kind) -> Span {
    let call = match command {
        Kind::SetDisposition(set) => Some(set.call_id),
        _ => command.call(),
    };
    let (name, kind) = (command.field(), TraceSpanKind::Client);
    let span = match call {
        Some(call) => Span::of_call(call, format_args!("submit {name}"), kind),
        None => Span::child(format_args!("submit {name}"), kind),
    };
    span.set("cordboard.command", name);
    span
}

/// Records a command's outcome. A rejection is not a failure: the caller has hung up, or a user has
/// asked for something impossible.
pub(super) fn record_outcome(
    span: &Span,
    outcome: &Result<Result<(), Rejection>, ShardUnavailable>,
) {
    match outcome {
        Ok(Ok(())) => {}
        Ok(Err(rejection)) => span.set("cordboard.rejection", rejection.code().as_str_name()),
        Err(error) => span.fail("unavailable", error),
    }
}
