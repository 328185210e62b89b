//! Measures CPU time and memory by role: nodes, gateways, desks, the worker and PostgreSQL.

use std::{collections::BTreeMap, time::Instant};

use anyhow::Context as _;

use super::{
    load_test_cluster::LoadTestCluster,
    process_usage::{own_and_children_cpu, process_tree, proportional_bytes, resident_bytes},
};

/// The roles of the product, in the order of the reports.
pub(super) const ROLES: [&str; 5] = ["nodes", "gateways", "desks", "worker", "postgres"];

/// The processes of each role.
#[derive(Default)]
pub(super) struct RoleMeter {
    members: Vec<Member>,
}

struct Member {
    role: &'static str,
    pid: u32,
    has_children: bool,
}

/// The CPU seconds that each role had used at one moment.
pub(super) struct CpuSample {
    at: Instant,
    seconds: BTreeMap<&'static str, f64>,
}

/// The CPU seconds that each role used in a period.
#[derive(Clone, Default)]
pub(super) struct CpuUsage {
    pub(super) elapsed_s: f64,
    pub(super) seconds: BTreeMap<&'static str, f64>,
}

impl RoleMeter {
    pub(super) fn of_cluster(cluster: &LoadTestCluster) -> Self {
        let mut meter = Self::default();
        for process in &cluster.processes {
            // `cordboard dev` itself has no role, because it only starts the others.
            let prefix = process.name.trim_end_matches(|letter: char| letter.is_ascii_digit());
            if let Some(role) = ROLES.into_iter().find(|role| role.starts_with(prefix)) {
                meter.add(role, process.pid);
            }
        }
        meter
    }

    pub(super) fn add(&mut self, role: &'static str, pid: u32) {
        self.members.push(Member { role, pid, has_children: false });
    }

    /// Adds a process together with its descendants, as PostgreSQL and Chromium have them.
    pub(super) fn add_tree(&mut self, role: &'static str, pid: u32) {
        self.members.push(Member { role, pid, has_children: true });
    }

    pub(super) fn remove(&mut self, pid: u32) {
        self.members.retain(|member| member.pid != pid);
    }

    pub(super) fn sample(&self) -> anyhow::Result<CpuSample> {
        let mut seconds = BTreeMap::new();
        for Member { role, pid, has_children } in &self.members {
            let (own, _) = own_and_children_cpu(*pid)
                .with_context(|| format!("process {pid} ({role}) has exited"))?;
            let used = if *has_children {
                let tree = process_tree(*pid)?.into_iter().filter_map(own_and_children_cpu);
                tree.map(|(own, children)| own + children).sum()
            } else {
                own
            };
            *seconds.entry(*role).or_default() += used;
        }
        Ok(CpuSample { at: Instant::now(), seconds })
    }

    pub(super) fn since(&self, before: &CpuSample) -> anyhow::Result<CpuUsage> {
        let mut seconds = self.sample()?.seconds;
        for (role, used) in &mut seconds {
            *used -= before.seconds.get(role).copied().unwrap_or_default();
        }
        Ok(CpuUsage { elapsed_s: before.at.elapsed().as_secs_f64(), seconds })
    }

    /// Returns the resident memory of a role. A tree's shared pages count once.
    pub(super) fn memory_bytes(&self, role: &str) -> anyhow::Result<u64> {
        let of_member = |member: &Member| match member.has_children {
            true => Ok(process_tree(member.pid)?.into_iter().filter_map(proportional_bytes).sum()),
            false => resident_bytes(member.pid),
        };
        self.members.iter().filter(|member| member.role == role).map(of_member).sum()
    }
}

impl CpuUsage {
    pub(super) fn of(&self, role: &str) -> f64 {
        self.seconds.get(role).copied().unwrap_or_default()
    }

    /// Returns the CPU seconds of all [`ROLES`], and so without the load generators.
    pub(super) fn of_product(&self) -> f64 {
        ROLES.iter().map(|role| self.of(role)).sum()
    }
}
