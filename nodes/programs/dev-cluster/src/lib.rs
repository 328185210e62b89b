//! The development cluster (`cordboard dev`) and its simulated callers and agents (`cordboard demo`).
//!
//! The cluster's members are child processes, so this crate depends on none of the four roles, and
//! compiles beside them. Its entry points return boxed futures, so that the server binary does not
//! compile them again (ADR 0148).

mod cli_args;
mod demo_command;
mod dev_command;

use futures::future::LocalBoxFuture;

pub use crate::{
    cli_args::{DemoArgs, DevArgs},
    dev_command::{EXIT_WITH_PARENT_ENV, Hooks, is_not_inherited, worker_flags},
};

/// Runs `cordboard dev`. The current executable must be `cordboard`, because each child is started
/// from it.
///
/// # Errors
///
/// Fails if the cluster cannot start, or if a running cluster cannot carry out the subcommand.
#[inline(never)]
pub fn run_dev(args: DevArgs, hooks: Hooks) -> LocalBoxFuture<'static, anyhow::Result<()>> {
    Box::pin(dev_command::run(args, hooks))
}

/// Runs `cordboard demo` until `stop` completes.
///
/// # Errors
///
/// Fails if the simulated phones or the appointment calendar cannot use their ports.
#[inline(never)]
pub fn run_demo(
    args: DemoArgs,
    stop: LocalBoxFuture<'_, ()>,
) -> LocalBoxFuture<'_, anyhow::Result<()>> {
    Box::pin(demo_command::run(args, stop))
}
