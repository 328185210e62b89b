//! Places and releases the legal holds on customers, agents and periods, and keeps a copy of each
//! in the recording store, so that it survives the loss of both the database and the cluster.
//!
//! A copy is named `recordings/holds/TENANT/ID-MASTER_KEY` and never changes. A change of the master
//! key replaces it with one of another name.

use std::collections::BTreeSet;

use proto::v1::{CreateLegalHoldResponse, ScopedLegalHold};
use tokio::time::timeout;

use super::{RecordingError, TaskContext, user_changes::OPTIONAL_STEP_TIMEOUT};

/// Places a hold. It does not need the store, because the next [`sync`] writes a missing copy.
pub(super) async fn create(
    context: &TaskContext,
    wanted: &ScopedLegalHold,
) -> Result<CreateLegalHoldResponse, RecordingError> {
    let database = &context.resources.database;
    let tenant = context.tenant();
    let hold = database.create_scoped_hold(tenant, wanted).await?;

    let (_, count) = tokio::join!(
        timeout(OPTIONAL_STEP_TIMEOUT, write_copy(context, &hold)),
        timeout(OPTIONAL_STEP_TIMEOUT, database.count_held_recordings(tenant, hold.id)),
    );
    let count = count.ok().and_then(Result::ok);
    Ok(CreateLegalHoldResponse {
        hold: Some(hold),
        recordings: count.unwrap_or_default(),
        is_counted: count.is_some(),
    })
}

/// Releases a hold, and returns it as it was. The next [`sync`] deletes a copy that remains.
pub(super) async fn release(
    context: &TaskContext,
    id: u64,
) -> Result<Option<ScopedLegalHold>, RecordingError> {
    let released = context.resources.database.release_scoped_hold(context.tenant(), id).await?;
    if released.is_some() {
        let _ = timeout(OPTIONAL_STEP_TIMEOUT, sync(context)).await;
    }
    Ok(released)
}

/// Gives the database and the store the holds that they lack, and deletes obsolete copies. It fails
/// if the database may still lack a hold, and retention must not run then.
pub(super) async fn sync(context: &TaskContext) -> Result<(), RecordingError> {
    let resources = &context.resources;
    let tenant = context.tenant();
    let database = &resources.database;
    let names: BTreeSet<String> =
        resources.store.list_objects(&folder(context)).await?.into_iter().collect();
    let mut holds = database.scoped_holds(tenant).await?;

    for (name, id) in names.iter().filter_map(|name| Some((name, hold_id(name)?))) {
        let is_known = holds.iter().any(|hold| hold.id == id);
        if is_known || database.is_scoped_hold_released(tenant, id).await? {
            continue;
        }
        let Some(object) = resources.store.read_object(name).await? else { continue };
        let hold = resources.master_keys.decrypt_object::<ScopedLegalHold>(name, &object)?.message;
        database.adopt_scoped_hold(tenant, &hold).await?;
        tracing::info!(
            tenant = tenant.display_name(),
            hold = format!("{id:016x}"),
            "took a legal hold from the recording store"
        );
        holds.push(hold);
    }

    let mut current = BTreeSet::new();
    for hold in &holds {
        let name = copy_name(context, hold.id);
        if !names.contains(&name) {
            write_copy(context, hold).await?;
        }
        current.insert(name);
    }
    for name in names.difference(&current).filter(|name| hold_id(name).is_some()) {
        // A bucket with Object Lock refuses this for a while, which endangers no recording.
        if let Err(error) = resources.store.delete_object(name).await {
            let tenant = tenant.display_name();
            tracing::debug!(tenant, %error, "cannot delete an obsolete copy of a legal hold yet");
        }
    }
    Ok(())
}

async fn write_copy(context: &TaskContext, hold: &ScopedLegalHold) -> Result<(), RecordingError> {
    let name = copy_name(context, hold.id);
    let object = context.resources.master_keys.current().encrypt_object(&name, hold)?;
    context.resources.store.write_object(&name, object).await
}

fn folder(context: &TaskContext) -> String {
    format!("recordings/holds/{}", context.task.tenant)
}

fn copy_name(context: &TaskContext, id: u64) -> String {
    let master_key = context.resources.master_keys.current().fingerprint();
    format!("{}/{id:016x}-{master_key}", folder(context))
}

/// Returns the ID in the name of a copy, or `None` for any other object.
fn hold_id(name: &str) -> Option<u64> {
    let (id, _) = name.rsplit_once('/')?.1.split_once('-')?;
    u64::from_str_radix(id, 16).ok()
}
