//! The objects of conversations in memory, with faults that a test can inject.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use api_types::{TenantName, v1::AttachmentObject};

use crate::{
    Error,
    conversations::{MessageObjects, StoreFuture},
};

/// A recording store without encryption. Clones share their objects.
#[derive(Debug, Clone, Default)]
pub struct MemoryObjects(Arc<Mutex<MemoryObjectsState>>);

/// The contents of a [`MemoryObjects`].
#[derive(Debug, Default)]
pub struct MemoryObjectsState {
    /// The objects by their names, which start with the tenant's display name.
    pub objects: BTreeMap<String, Vec<u8>>,
    /// What happens to the next requests. Later requests succeed.
    pub faults: VecDeque<Option<StoreFault>>,
    /// Keeps every version of every object, like S3 Object Lock.
    pub is_locked: bool,
    /// The number of requests so far.
    pub requests: u64,
}

/// How a request fails. For the caller's transaction, either is the same as a killed worker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreFault {
    /// The request has no effect.
    RequestLost,
    /// The request has its effect.
    ResponseLost,
}

impl MemoryObjects {
    /// Gives access to the objects and the faults.
    pub fn state(&self) -> MutexGuard<'_, MemoryObjectsState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn request<'a, T: Send + 'a>(
        &self,
        (tenant, name): (TenantName<&str>, &str),
        run: impl FnOnce(&mut MemoryObjectsState, String) -> T,
    ) -> StoreFuture<'a, T> {
        let mut state = self.state();
        state.requests += 1;
        let name = format!("{}/{name}", tenant.display_name());
        let failed = Error::RecordingStore("the recording store is down".into());
        let result = match state.faults.pop_front().flatten() {
            None => Ok(run(&mut state, name)),
            Some(StoreFault::RequestLost) => Err(failed),
            Some(StoreFault::ResponseLost) => {
                run(&mut state, name);
                Err(failed)
            }
        };
        Box::pin(std::future::ready(result))
    }
}

impl MemoryObjectsState {
    fn names_in(&self, tenant: TenantName<&str>, folder: &str) -> Vec<String> {
        let names = self.objects.keys().filter(|name| name.starts_with(&format!("{folder}/")));
        names.map(|name| name[tenant.display_name().len() + 1..].to_owned()).collect()
    }
}

impl MessageObjects for MemoryObjects {
    fn create<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        name: String,
        data: Vec<u8>,
    ) -> StoreFuture<'a, bool> {
        self.request((tenant, &name), |state, name| {
            !state.objects.contains_key(&name) && state.objects.insert(name, data).is_none()
        })
    }

    fn write<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        name: String,
        data: Vec<u8>,
    ) -> StoreFuture<'a, ()> {
        self.request((tenant, &name), |state, name| drop(state.objects.insert(name, data)))
    }

    fn read<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        name: String,
    ) -> StoreFuture<'a, Option<Vec<u8>>> {
        self.request((tenant, &name), |state, name| state.objects.get(&name).cloned())
    }

    fn delete<'a>(&'a self, tenant: TenantName<&'a str>, name: String) -> StoreFuture<'a, bool> {
        self.request((tenant, &name), |state, name| {
            if !state.is_locked {
                state.objects.remove(&name);
            }
            !state.is_locked
        })
    }

    fn delete_old_versions<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        name: String,
    ) -> StoreFuture<'a, bool> {
        self.request((tenant, &name), |state, _| !state.is_locked)
    }

    fn list_folders<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        folder: String,
    ) -> StoreFuture<'a, Vec<String>> {
        self.request((tenant, &folder), |state, folder| {
            let names = state.names_in(tenant, &folder);
            let folders = names.iter().filter_map(|name| Some(name.rsplit_once('/')?.0.to_owned()));
            folders.collect::<BTreeSet<_>>().into_iter().collect()
        })
    }

    fn list_objects<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        folder: String,
    ) -> StoreFuture<'a, Vec<String>> {
        self.request((tenant, &folder), |state, folder| state.names_in(tenant, &folder))
    }

    fn has_objects<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        folder: String,
    ) -> StoreFuture<'a, bool> {
        self.request((tenant, &folder), |state, folder| !state.names_in(tenant, &folder).is_empty())
    }

    fn hide<'a>(&'a self, tenant: TenantName<&'a str>, name: String) -> StoreFuture<'a, ()> {
        self.request((tenant, &name), |state, name| drop(state.objects.remove(&name)))
    }

    fn write_attachment<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        id: u64,
        data: Vec<u8>,
    ) -> StoreFuture<'a, AttachmentObject> {
        self.request((tenant, &attachment_name(id)), |state, name| {
            state.objects.insert(name, data);
            AttachmentObject { id, key: Vec::new() }
        })
    }

    fn read_attachment<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        object: &'a AttachmentObject,
    ) -> StoreFuture<'a, Option<Vec<u8>>> {
        self.read(tenant, attachment_name(object.id))
    }

    fn delete_attachment<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        id: u64,
    ) -> StoreFuture<'a, bool> {
        self.delete(tenant, attachment_name(id))
    }

    fn refresh_key<'a>(&'a self, tenant: TenantName<&'a str>) -> StoreFuture<'a, ()> {
        self.request((tenant, ""), |_, _| ())
    }
}

fn attachment_name(id: u64) -> String {
    format!("attachments/{id:016x}")
}
