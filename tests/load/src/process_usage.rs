//! Reads CPU time and resident memory of processes and threads from `/proc`.

use std::{collections::BTreeMap, fs, ops::RangeInclusive};

use anyhow::{Context as _, ensure};
use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// Clock ticks per second in the CPU times of `/proc/PID/stat`. This is the kernel's USER_HZ, which
/// is 100 on all supported architectures.
const TICKS_PER_S: f64 = 100.0;
/// The field `ppid` of `/proc/PID/stat`.
const PARENT_FIELD: usize = 4;
/// The fields `utime`, `stime`, `cutime` and `cstime`.
const CPU_FIELDS: RangeInclusive<usize> = 14..=17;

/// A process to measure, with its name in the report and its process ID.
#[derive(Clone, Debug)]
pub(super) struct MonitoredProcess {
    pub(super) name: String,
    pub(super) pid: u32,
}

/// Cumulative CPU seconds, keyed by process name and thread name.
pub(super) type CpuTimes = BTreeMap<(String, String), f64>;

/// Returns the CPU seconds used so far by each thread of these processes. Threads that have already
/// exited are added up under the thread name `ended`.
pub(super) fn cpu(processes: &[MonitoredProcess]) -> anyhow::Result<CpuTimes> {
    let mut cpu = CpuTimes::new();
    for MonitoredProcess { name, pid } in processes {
        let (_, total) = stat(&format!("/proc/{pid}/stat"))
            .with_context(|| format!("process {name} has exited"))?;
        let mut unattributed = total;
        for thread in fs::read_dir(format!("/proc/{pid}/task"))?.flatten() {
            let Some((thread, used)) = stat(&thread.path().join("stat").display().to_string())
            else {
                continue;
            };
            unattributed -= used.min(unattributed);
            *cpu.entry((name.clone(), thread)).or_default() += used / TICKS_PER_S;
        }
        cpu.insert((name.clone(), "ended".into()), unattributed / TICKS_PER_S);
    }
    Ok(cpu)
}

/// Returns the CPU time used between two samples.
pub(super) fn cpu_delta(before: &CpuTimes, after: &CpuTimes) -> CpuTimes {
    after
        .iter()
        .map(|(key, used)| (key.clone(), used - before.get(key).copied().unwrap_or(0.0)))
        .collect()
}

/// Sums CPU time per process.
pub(super) fn by_process(cpu: &CpuTimes) -> BTreeMap<String, f64> {
    let mut sums = BTreeMap::new();
    cpu.iter().for_each(|((process, _), used)| *sums.entry(process.clone()).or_default() += used);
    sums
}

/// Returns a process's resident memory in bytes.
pub(super) fn resident_bytes(pid: u32) -> anyhow::Result<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))
        .context("the process's status file in /proc has no VmRSS line")?;
    Ok(line.trim().trim_end_matches("kB").trim().parse::<u64>()? * 1_024)
}

/// Parses a `/proc/.../stat` file and returns the command name and the total CPU time in clock
/// ticks. The total is user time plus system time (fields 14 and 15 in proc(5)).
fn stat(path: &str) -> Option<(String, f64)> {
    let text = fs::read_to_string(path).ok()?;
    let (open, close) = (text.find('(')?, text.rfind(')')?);
    let mut fields = text[close + 2..].split(' ').skip(11);
    let (user, system): (f64, f64) = (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?);
    Some((text[open + 1..close].to_owned(), user + system))
}

/// Returns a process and all its descendants.
pub(super) fn process_tree(root: u32) -> anyhow::Result<Vec<u32>> {
    let with_parent = |entry: fs::DirEntry| {
        let pid: u32 = entry.file_name().to_str()?.parse().ok()?;
        Some((pid, *stat_numbers(pid, PARENT_FIELD..=PARENT_FIELD)?.first()?))
    };
    let all: Vec<_> = fs::read_dir("/proc")?.flatten().filter_map(with_parent).collect();

    let mut tree = vec![root];
    let mut next = 0;
    while let Some(parent) = tree.get(next).copied() {
        tree.extend(all.iter().filter(|it| it.1 == u64::from(parent)).map(|it| it.0));
        next += 1;
    }
    Ok(tree)
}

/// Returns the CPU seconds of a process, and those of its children that have exited. Returns `None`
/// if the process itself has exited.
pub(super) fn own_and_children_cpu(pid: u32) -> Option<(f64, f64)> {
    let [user, system, children_user, children_system] =
        stat_numbers(pid, CPU_FIELDS)?.try_into().ok()?;
    let seconds = |ticks: u64| ticks as f64 / TICKS_PER_S;
    Some((seconds(user + system), seconds(children_user + children_system)))
}

/// Returns a process's proportional set size (PSS), which divides shared pages among their users.
pub(super) fn proportional_bytes(pid: u32) -> Option<u64> {
    let text = fs::read_to_string(format!("/proc/{pid}/smaps_rollup")).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix("Pss:"))?;
    Some(line.trim_end_matches("kB").trim().parse::<u64>().ok()? * 1_024)
}

/// Returns numeric fields of `/proc/PID/stat`, which are numbered as in proc(5).
fn stat_numbers(pid: u32, fields: RangeInclusive<usize>) -> Option<Vec<u64>> {
    let text = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The command name, which is field 2, may contain spaces.
    let numbered = (3..).zip(text.rsplit_once(") ")?.1.split(' '));
    numbered.filter(|(at, _)| fields.contains(at)).map(|(_, field)| field.parse().ok()).collect()
}

/// Raises the limit of open files as far as possible, and fails if it stays below `needed`.
pub(super) fn raise_open_files_limit(needed: u64) -> anyhow::Result<()> {
    let (_, hard_limit) = getrlimit(Resource::RLIMIT_NOFILE)?;
    ensure!(
        hard_limit >= needed,
        "this scenario needs {needed} open files, but the hard limit is {hard_limit}; raise it with \
         `ulimit -Hn {needed}` as root, or run a smaller size"
    );
    Ok(setrlimit(Resource::RLIMIT_NOFILE, hard_limit, hard_limit)?)
}

/// Returns the CPU seconds, with nanosecond precision, of the threads whose names have this prefix.
pub(super) fn thread_cpu_seconds(pid: u32, threads: &str) -> anyhow::Result<f64> {
    let mut used = 0.0;
    for thread in fs::read_dir(format!("/proc/{pid}/task"))?.flatten() {
        if fs::read_to_string(thread.path().join("comm"))
            .is_ok_and(|name| name.starts_with(threads))
        {
            let schedstat = fs::read_to_string(thread.path().join("schedstat"))?;
            used += schedstat.split(' ').next().unwrap_or_default().parse::<f64>()? / 1e9;
        }
    }
    Ok(used)
}
