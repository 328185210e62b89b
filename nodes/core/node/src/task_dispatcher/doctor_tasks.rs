//! Sends the tasks of `cordctl doctor`, which go to each worker instead of to any one.

use api_types::worker_tasks::{Doctor, TaskRequest, WorkerTask as _};
use proto::v1::{ConnectedProcess, DoctorResult, DoctorTask, ProcessRole, Task, WorkerCapability};
use tokio::time::timeout;

use super::{AssignedWorkerTask, TaskDispatcher, WorkerTaskError};

impl TaskDispatcher {
    /// Returns the workers that accept tasks. The embedded worker gets the ID of this node.
    pub fn connected_workers(&self, node_id: &str) -> Vec<ConnectedProcess> {
        let (_, properties) = TaskRequest::from(Doctor(DoctorTask::default())).into_parts();
        let state = self.state();
        let streams = state.streams.iter();
        let streams = streams.filter(|(_, stream)| stream.accepts(properties.budget.priority()));

        let workers = streams.map(|(stream_id, stream)| {
            let (role, id) = match stream.is_embedded {
                true => (ProcessRole::EmbeddedWorker, node_id),
                false => (ProcessRole::Worker, stream.name.as_str()),
            };
            ConnectedProcess {
                role: role.into(),
                id: id.to_owned(),
                stream: *stream_id,
                supports_checks: stream.capabilities.contains(&properties.capability),
                has_recording_store: stream.capabilities.contains(&WorkerCapability::Recordings),
            }
        });
        workers.collect()
    }

    /// Runs a task on the worker with this stream. The task takes no share of a budget, so that it
    /// also runs while the budgets are exhausted.
    pub async fn run_doctor_task(
        &self,
        stream_id: u64,
        task: DoctorTask,
    ) -> Result<DoctorResult, WorkerTaskError> {
        let (mut assigned, time_limit) = {
            let (task, properties) = TaskRequest::from(Doctor(task)).into_parts();
            let timeout_ms = u64::try_from(properties.timeout.as_millis()).unwrap_or(u64::MAX);
            let mut state = self.state();
            state.last_id += 1;
            let id = state.last_id;
            let cluster_version = state.cluster_version;
            let is_rehearsal = self.is_rehearsal();
            let task = Task { id, timeout_ms, cluster_version, is_rehearsal, ..task };

            let stream = state.streams.get_mut(&stream_id).ok_or(WorkerTaskError::WorkerLost)?;
            if stream.sender.capacity() == 0 {
                return Err(WorkerTaskError::Temporary("the worker is overloaded".to_owned()));
            }
            let result = stream.start(task);
            let assigned = AssignedWorkerTask { dispatcher: self, stream: stream_id, id, result };
            (assigned, properties.timeout)
        };

        let result = timeout(time_limit, &mut assigned.result).await;
        let result = result.map_err(|_| WorkerTaskError::TimedOut)?;
        let result = result.map_err(|_| WorkerTaskError::WorkerLost)?;
        match result.output.as_ref().and_then(WorkerTaskError::reported_in) {
            Some(error) => Err(error),
            None => Doctor::decode(result).ok_or(WorkerTaskError::InvalidResult),
        }
    }
}
