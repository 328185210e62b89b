//! Deletes all objects of a deleted tenant from the recording store (ADR 0169). It is safe to repeat.

use std::collections::BTreeSet;

use api_types::v1::RecordingProgress;
use recording::{ChunkName, FileName, KeyName};

use super::{RecordingError, TaskContext, stored_keys};

/// Deletes a batch of objects. The keys go last, because they name the tenant's folders.
pub(super) async fn delete(context: &TaskContext) -> Result<RecordingProgress, RecordingError> {
    let name = &context.task.tenant;
    let mut folders = vec![format!("messages/{name}")];
    for number in own_numbers(context).await? {
        folders.extend([ChunkName::tenant_prefix(number), FileName::tenant_prefix(number)]);
    }
    folders.push(KeyName::tenant_prefix(name));

    for folder in folders {
        let deletion = context.resources.store.delete_folder(&folder).await?;
        if let Some(lock) = deletion.lock {
            let why = format!("cannot delete the objects of a deleted tenant yet: {lock}");
            return Err(RecordingError::Temporary(why));
        }
        if deletion.count > 0 {
            return Ok(RecordingProgress {
                done: deletion.count as u64,
                has_more: true,
                ..Default::default()
            });
        }
    }
    Ok(RecordingProgress::default())
}

/// Returns the numbers of the folders that no other tenant has used. A rebuilt cluster may have given
/// a number to two tenants. This one's files in such a folder remain, but lose their keys.
async fn own_numbers(context: &TaskContext) -> Result<BTreeSet<u32>, RecordingError> {
    let store = &context.resources.store;
    let mut numbers = stored_keys::tenant_numbers(context).await?;
    for folder in store.list_folders(KeyName::FOLDER).await? {
        let other = folder.rsplit('/').next().filter(|other| *other != context.task.tenant);
        let Some(other) = other else { continue };
        for object in store.list_objects(&folder).await? {
            if let Some(key) = KeyName::parse(other, &object) {
                numbers.remove(&key.tenant);
            }
        }
    }
    Ok(numbers)
}
