//! Declares each task that a node sends to a worker, with its result type (ADR 0100).
//!
//! The module `table` has one row for each task. The row defines a type that implements
//! [`WorkerTask`], such as [`BeginSso`] or [`campaigns::ImportContacts`]. A node passes a value of
//! that type to its task dispatcher, and receives the declared output.
//!
//! A worker converts the message into a [`Request`], whose variant carries the [`Responder`] for
//! the same output:
//!
//! ```
//! # use api_types::{v1::TaskResult, worker_tasks::{Encoded, Request}};
//! fn handle(request: Request) -> Option<Encoded<TaskResult>> {
//!     let Request::BeginSso(_, responder) = request else { return None };
//!     Some(responder.reply(String::from("https://login.example.com")))
//! }
//! ```
//!
//! The output of another task does not compile:
//!
//! ```compile_fail,E0308
//! # use api_types::{v1::TaskResult, worker_tasks::{Encoded, Request}};
//! fn handle(request: Request) -> Option<Encoded<TaskResult>> {
//!     let Request::FinishSso(_, responder) = request else { return None };
//!     Some(responder.reply(String::from("https://login.example.com")))
//! }
//! ```
//!
//! The same holds for a node that reads the result:
//!
//! ```
//! # use api_types::{v1::TaskResult, worker_tasks::{BeginSso, WorkerTask}};
//! let url: Option<String> = BeginSso::decode(TaskResult::default());
//! ```
//!
//! ```compile_fail,E0308
//! # use api_types::{v1::TaskResult, worker_tasks::{FinishSso, WorkerTask}};
//! let url: Option<String> = FinishSso::decode(TaskResult::default());
//! ```

mod macros;
mod messages;
mod properties;
mod table;
mod tenants;
#[cfg(test)]
mod tests;

use std::{marker::PhantomData, time::Duration};

pub use self::{
    properties::{Budget, BudgetLimits, TaskProperties},
    table::*,
    tenants::tenant_of,
};
use crate::v1::{DatabaseTask, EraseHistoryTask, Task, TaskResult, task_result};

/// A task, or one operation of a task, with the type of its result.
pub trait WorkerTask: Sized + Send + 'static {
    /// The message that carries the task, with data such as the tenant and the user's visibility.
    type Context;
    /// The message that carries the output.
    type Result;
    /// What a worker returns.
    type Output: Send;

    /// Builds the message for a worker.
    fn into_task(self, context: Self::Context) -> Task;

    /// Writes the output to its fields of the result.
    fn encode(output: Self::Output) -> Self::Result;

    /// Reads the output. Returns `None` if the task failed or its result lacks a required field.
    fn decode(result: TaskResult) -> Option<Self::Output>;

    /// Prepares the task for the task dispatcher.
    fn with_context(self, context: Self::Context) -> TaskRequest<Self> {
        let task = self.into_task(context);
        let properties = properties(task.kind.as_ref());
        TaskRequest { task, properties, declaration: PhantomData }
    }
}

/// A context that names no tenant, so that a caller may leave it out. Any other context is
/// required, because an empty tenant name can mean the default tenant.
pub trait OptionalContext: Default {}

impl OptionalContext for Task {}
impl OptionalContext for DatabaseTask {}
impl OptionalContext for EraseHistoryTask {}

/// A task of the type `T` that is ready to be sent.
pub struct TaskRequest<T> {
    task: Task,
    properties: TaskProperties,
    declaration: PhantomData<T>,
}

impl<T> TaskRequest<T> {
    /// Replaces the declared timeout.
    #[must_use]
    pub const fn with_timeout(mut self, timeout: Duration) -> Self {
        self.properties.timeout = timeout;
        self
    }

    /// Replaces the declared budget, and with it the priority.
    #[must_use]
    pub const fn with_budget(mut self, budget: Budget) -> Self {
        self.properties.budget = budget;
        self
    }

    /// Returns the message and how to schedule it.
    #[must_use]
    pub fn into_parts(self) -> (Task, TaskProperties) {
        (self.task, self.properties)
    }
}

impl<T: WorkerTask<Context: OptionalContext>> From<T> for TaskRequest<T> {
    fn from(task: T) -> Self {
        task.with_context(T::Context::default())
    }
}

/// Answers a task of the type `T`. A worker gets it only together with that task.
#[must_use]
pub struct Responder<T>(PhantomData<T>);

impl<T: WorkerTask> Responder<T> {
    /// Encodes the task's output.
    pub fn reply(self, output: T::Output) -> Encoded<T::Result> {
        Encoded(T::encode(output))
    }
}

/// A result that holds its task's declared output. Only a [`Responder`] can create it.
#[must_use]
pub struct Encoded<R>(R);

impl<R> Encoded<R> {
    /// Returns the result of an operation, which is the output of the task that contains it.
    pub fn into_inner(self) -> R {
        self.0
    }
}

impl Encoded<TaskResult> {
    /// Returns the output for a node. On the wire, an empty output is `done`.
    #[must_use]
    pub fn into_output(self) -> task_result::Output {
        self.0.output.unwrap_or(task_result::Output::Done(true))
    }
}

/// The outermost message, which contains the top-level tasks as they contain their operations.
struct Envelope(Task);

impl WorkerTask for Envelope {
    type Context = Task;
    type Result = TaskResult;
    type Output = TaskResult;

    fn into_task(self, _: Task) -> Task {
        self.0
    }

    fn encode(output: TaskResult) -> TaskResult {
        output
    }

    fn decode(result: TaskResult) -> Option<TaskResult> {
        // An output that this release does not know must not pass for an empty one.
        let is_success = !matches!(result.output, None | Some(task_result::Output::Failure(_)));
        is_success.then_some(result)
    }
}
