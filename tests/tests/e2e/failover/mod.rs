//! Tests that calls and data survive the failure of gateways, nodes and zones.

mod failover_by_call_state;
mod faults;
mod faulty_gateways;
mod faulty_machines;
mod gateway_crash;
mod gateway_failover;
mod node_dependencies;
mod node_failover;
mod power_failure;
mod time_jumps;
mod trunk_failover;
mod zone_failure;
