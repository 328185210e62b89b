//! Converts failures into gRPC statuses that give the cause and a next step.

use node::task_dispatcher::WorkerTaskError;
use proto::v1::{Rejection, RejectionCode};
use tonic::Status;

/// Reports a missing object, with the `cordctl` command that lists the existing ones.
pub fn not_found_status(what: &str, name: &str, list: &str) -> Status {
    Status::not_found(format!(
        "there is no {what} {name:?}; run `cordctl {list}` to see the available ones"
    ))
}

/// Gives an error its own `code` in the REST API.
pub fn with_error_code(mut status: Status, code: &str) -> Status {
    if let Ok(code) = code.parse() {
        status.metadata_mut().insert(proto::rest_metadata::ERROR_CODE, code);
    }
    status
}

/// Reports that this node's replica of the directory is not ready.
pub fn not_loaded_status() -> Status {
    Status::unavailable("this node has not loaded the cluster configuration yet; try again")
}

/// Converts the failure of a task in the history database.
pub fn database_status(error: WorkerTaskError) -> Status {
    match error {
        WorkerTaskError::NotConfigured(_) => Status::failed_precondition(error.to_string()),
        WorkerTaskError::Permanent(why) => Status::invalid_argument(why),
        WorkerTaskError::Refused(code, why) => Status::new(code, why),
        WorkerTaskError::OverShare(_) => Status::resource_exhausted(error.to_string()),
        WorkerTaskError::TimedOut => Status::deadline_exceeded(
            "the history database did not answer in time; try again, or ask for a shorter period",
        ),
        WorkerTaskError::InvalidResult => Status::internal(error.to_string()),
        WorkerTaskError::Temporary(why) => Status::unavailable(why),
        WorkerTaskError::NoWorker | WorkerTaskError::WorkerLost | WorkerTaskError::Http(..) => {
            Status::unavailable(format!("the history database is unavailable: {error}"))
        }
    }
}

/// Converts a state machine's rejection of a command.
pub fn rejection_status(rejection: &Rejection) -> Status {
    let detail = rejection.detail.clone();
    match rejection.code() {
        RejectionCode::UnknownCall
        | RejectionCode::UnknownLeg
        | RejectionCode::UnknownAgent
        | RejectionCode::UnknownNumber
        | RejectionCode::UnknownGateway => Status::not_found(detail),
        RejectionCode::LimitReached => Status::resource_exhausted(detail),
        RejectionCode::Invalid => Status::invalid_argument(detail),
        RejectionCode::Stale => Status::aborted(detail),
        RejectionCode::Unavailable => Status::unavailable(detail),
        RejectionCode::Duplicate => Status::already_exists(detail),
        RejectionCode::WrongState | RejectionCode::Unspecified => {
            Status::failed_precondition(detail)
        }
    }
}
