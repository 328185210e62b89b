//! Catches panics in a tenant's state machine, and tells the process's panic hook which panics are
//! about to be caught. The hook ends the process on all others.

use std::{
    cell::Cell,
    panic::{AssertUnwindSafe, catch_unwind},
};

#[cfg(panic = "abort")]
compile_error!("a node quarantines a tenant by catching its panic; build with panic = \"unwind\"");

thread_local! {
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
}

/// Returns whether the current thread's panic affects only one tenant, so that the process must
/// keep running. It is meant for the process's panic hook.
#[must_use]
pub fn is_tenant_panic() -> bool {
    IS_CATCHING.get()
}

/// Runs `work`, and returns `None` if it panics. The caller must then discard everything that
/// `work` could change.
pub fn catch_tenant_panic<T>(work: impl FnOnce() -> T) -> Option<T> {
    let was_catching = IS_CATCHING.replace(true);
    let result = catch_unwind(AssertUnwindSafe(work));
    IS_CATCHING.set(was_catching);
    result.ok()
}
