//! A folder store that can refuse requests, and fail or stop at a chosen step.

use std::{
    fmt,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
};

use futures::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta,
    ObjectStore, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
    local::LocalFileSystem, path::Path,
};
use tokio::sync::Notify;

/// What happens at the chosen step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// The request returns an error.
    Fail,
    /// The request waits until [`Faults::resume`] is notified.
    Stop,
}

/// The faults of a store. Each request has two steps: one before it takes effect, and one after.
#[derive(Debug, Default)]
pub(super) struct Faults {
    plan: Option<(usize, Fault)>,
    steps: AtomicUsize,
    bytes_read: AtomicU64,
    /// The kind of request that is refused: `list`, `get`, `put` or `delete`.
    refused: Mutex<Option<&'static str>>,
    /// Notified when a request has stopped.
    pub(super) stopped: Notify,
    pub(super) resume: Notify,
}

#[derive(Debug)]
pub(super) struct FaultyStore {
    folder: LocalFileSystem,
    faults: Arc<Faults>,
}

impl Faults {
    pub(super) fn at_step(step: usize, fault: Fault) -> Arc<Self> {
        Arc::new(Self { plan: Some((step, fault)), ..Self::default() })
    }

    pub(super) fn steps_taken(&self) -> usize {
        self.steps.load(Ordering::SeqCst)
    }

    pub(super) fn bytes_read(&self) -> u64 {
        self.bytes_read.load(Ordering::SeqCst)
    }

    pub(super) fn refuse(&self, kind: Option<&'static str>) {
        *self.refused.lock().expect("it is intact") = kind;
    }

    async fn around<T>(&self, kind: &str, request: impl Future<Output = Result<T>>) -> Result<T> {
        self.step(kind).await?;
        let result = request.await;
        self.step(kind).await.and(result)
    }

    async fn step(&self, kind: &str) -> Result<()> {
        let step = self.steps.fetch_add(1, Ordering::SeqCst);
        let is_refused = *self.refused.lock().expect("it is intact") == Some(kind);
        if is_refused || self.plan == Some((step, Fault::Fail)) {
            return Err(Error::Generic { store: "test", source: "403 Forbidden".into() });
        }
        if self.plan == Some((step, Fault::Stop)) {
            self.stopped.notify_one();
            self.resume.notified().await;
        }
        Ok(())
    }
}

impl FaultyStore {
    pub(super) fn new(folder: &std::path::Path, faults: &Arc<Faults>) -> Self {
        let folder = LocalFileSystem::new_with_prefix(folder).expect("the folder exists");
        Self { folder, faults: Arc::clone(faults) }
    }

    /// Treats a whole stream as one request.
    fn as_one_request<T: Send + 'static>(
        &self,
        kind: &'static str,
        items: BoxStream<'static, Result<T>>,
    ) -> BoxStream<'static, Result<T>> {
        let faults = Arc::clone(&self.faults);
        let request = async move {
            let all = async { Ok(items.collect::<Vec<_>>().await) };
            faults.around(kind, all).await.map(stream::iter)
        };
        stream::once(request).try_flatten().boxed()
    }
}

impl fmt::Display for FaultyStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("FaultyStore")
    }
}

#[tonic::async_trait]
impl ObjectStore for FaultyStore {
    async fn put_opts(
        &self,
        path: &Path,
        data: PutPayload,
        options: PutOptions,
    ) -> Result<PutResult> {
        self.faults.around("put", self.folder.put_opts(path, data, options)).await
    }

    async fn put_multipart_opts(
        &self,
        path: &Path,
        options: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.faults.around("put", self.folder.put_multipart_opts(path, options)).await
    }

    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        let is_head = options.head;
        let found = self.faults.around("get", self.folder.get_opts(path, options)).await?;
        let bytes = if is_head { 0 } else { found.range.end - found.range.start };
        self.faults.bytes_read.fetch_add(bytes, Ordering::SeqCst);
        Ok(found)
    }

    fn delete_stream(
        &self,
        paths: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        self.as_one_request("delete", self.folder.delete_stream(paths))
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.as_one_request("list", self.folder.list(prefix))
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.faults.around("list", self.folder.list_with_delimiter(prefix)).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.faults.around("put", self.folder.copy_opts(from, to, options)).await
    }
}
