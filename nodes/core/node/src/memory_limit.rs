//! Finds out how much memory the process may use.

use std::{fs, path::Path};

/// Returns the lowest of the machine's memory and the limits of the process's cgroups, in bytes.
pub(crate) fn memory_limit() -> u64 {
    lowest_limit(|path| fs::read_to_string(path).unwrap_or_default())
}

fn lowest_limit(read: impl Fn(&Path) -> String) -> u64 {
    let machine = read(Path::new("/proc/meminfo")).lines().find_map(|line| {
        line.strip_prefix("MemTotal:")?.strip_suffix("kB")?.trim().parse::<u64>().ok()
    });
    let mut lowest = machine.map_or(u64::MAX, |kibibytes| kibibytes << 10);
    for line in read(Path::new("/proc/self/cgroup")).lines() {
        let (mount, group, file) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
            [_, "", group] => ("/sys/fs/cgroup", group, "memory.max"),
            [_, "memory", group] => ("/sys/fs/cgroup/memory", group, "memory.limit_in_bytes"),
            _ => continue,
        };
        // A parent's limit applies too, and a container may have its own cgroup mounted as the root.
        for group in Path::new(group.trim_start_matches('/')).ancestors() {
            let limit = read(&Path::new(mount).join(group).join(file));
            lowest = lowest.min(limit.trim().parse().unwrap_or(u64::MAX));
        }
    }
    lowest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_applies_with_either_version_of_cgroups() {
        for (groups, file, limit, expected) in [
            ("0::/", "memory.max", "500\n", 500),
            ("0::/", "memory.max", "max\n", 2_048),
            ("0::/", "memory.max", "9000\n", 2_048),
            ("0::/a.slice/b.service", "a.slice/b.service/memory.max", "500\n", 500),
            ("0::/a.slice/b.service", "a.slice/memory.max", "500\n", 500),
            ("0::/a.slice/b.service", "other.slice/memory.max", "500\n", 2_048),
            ("5:cpu:/\n4:memory:/kubepods/a:b", "memory/memory.limit_in_bytes", "500\n", 500),
        ] {
            let read = |path: &Path| match path.to_str() {
                Some("/proc/meminfo") => "MemTotal:   2 kB\nMemFree:   1 kB\n".to_owned(),
                Some("/proc/self/cgroup") => groups.to_owned(),
                _ if path == Path::new("/sys/fs/cgroup").join(file) => limit.to_owned(),
                _ => String::new(),
            };
            assert_eq!(lowest_limit(read), expected, "{groups} {file}");
        }
        assert_eq!(lowest_limit(|_| String::new()), u64::MAX);
        assert!(memory_limit() < 1 << 50);
    }
}
