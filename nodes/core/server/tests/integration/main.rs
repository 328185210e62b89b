//! Integration tests that run several nodes in one process.
//!
//! The tests share one executable, because each additional one has to be compiled and linked.

mod cluster_membership;
mod in_process_node;
mod rbac;
mod three_node_cluster;
