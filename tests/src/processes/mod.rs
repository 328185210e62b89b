//! Starts and controls the processes under test.

pub mod cli_runner;
pub mod cluster_client;
pub mod cluster_process;
pub mod dev_cluster;
pub mod doc_command_runner;
pub mod fake_clock;
pub mod faulty_machines;
pub mod shared_cluster;
pub mod standalone_node;
pub mod test_tenant;
