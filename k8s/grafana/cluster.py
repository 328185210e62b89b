"""The dashboard of Raft, disks and processes."""

from grafana.model import CLUSTER_VARIABLES, Dashboard, Panel, Stat

# These joins label the standard process metrics with the ID of each Cordboard process.
ROLES = ("node", "gateway", "desk", "worker")
BUILD_INFO = " or ".join(f"cordboard_{role}_build_info" for role in ROLES)
JOIN_PROCESS_ID = f" * on (instance) group_left (id) ({BUILD_INFO})"


def processes_up(role: str) -> str:
    """Return a query for the number of running processes of a role."""
    return f"count(cordboard_{role}_build_info) or vector(0)"


STATS = [
    *(
        Stat(f"{role.capitalize()}s up", f"{role.capitalize()} processes that are up.", "short", processes_up(role))
        for role in ROLES
    ),
    Stat(
        "Certificate expiry",
        "Time until the first certificate of any process expires.",
        "s",
        "min(cordboard_certificate_expiry_timestamp_seconds) - time()",
    ),
    Stat(
        "Backup age",
        "Time since the latest backup. The panel is empty if no backup is recorded.",
        "s",
        "time() - max(cordboard_node_last_backup_timestamp_seconds > 0)",
    ),
]
PANELS = [
    Panel(
        "Shard leaders",
        "Number of shards for which each node is the Raft leader. A shard without a leader accepts no new calls.",
        "short",
        {
            "{{id}}": "sum by (id) (cordboard_node_shard_leads"
            " * on (instance) group_left (id) cordboard_node_build_info)"
        },
    ),
    Panel(
        "Replication lag",
        "Number of Raft log entries between the most and least up-to-date replicas of each shard.",
        "short",
        {
            "shard {{shard}}": "max by (shard) (cordboard_node_shard_applied_index)"
            " - min by (shard) (cordboard_node_shard_applied_index)"
        },
    ),
    Panel(
        "Leader elections",
        "Raft term changes of each shard in the last 15 minutes.",
        "short",
        {"shard {{shard}}": "max by (shard) (changes(cordboard_node_shard_term[15m]))"},
    ),
    Panel(
        "Applied commands",
        "Raft commands that each node applies per second.",
        "ops",
        {"{{instance}}": "rate(cordboard_node_commands_applied_total[5m])"},
    ),
    Panel(
        "Log flushes",
        "Flushes of the Raft log to disk per second.",
        "ops",
        {"{{instance}}": "rate(cordboard_node_raft_log_flushes_total[5m])"},
    ),
    Panel(
        "Free disk space",
        "A node deletes its oldest call detail records (CDRs) when free space is below both 10% and 1 GiB.",
        "percentunit",
        {"{{instance}}": "cordboard_node_disk_free_bytes / cordboard_node_disk_size_bytes"},
    ),
    Panel(
        "Record backlog and gaps",
        "CDRs and events waiting to be written to disk, and gaps that the node has yet to copy from other nodes.",
        "short",
        {"{{instance}} waiting": "cordboard_node_records_buffered", "{{instance}} gaps": "cordboard_node_record_gaps"},
    ),
    Panel(
        "Limits reached",
        "Requests or messages per second that were refused or dropped, by resource limit.",
        "ops",
        {"{{limit}}": "sum by (limit) (rate(cordboard_node_limit_reached_total[5m]))"},
    ),
    Panel(
        "Configuration version",
        "Configuration version on the nodes and on the slowest gateway. Gateways normally catch up within a second.",
        "short",
        {
            "nodes": "max(cordboard_node_directory_version)",
            "slowest gateway": "min(cordboard_gateway_directory_version)",
        },
    ),
    Panel(
        "Memory",
        "Resident memory of each process.",
        "bytes",
        {"{{id}}": f"process_resident_memory_bytes{JOIN_PROCESS_ID}"},
    ),
    Panel(
        "CPU",
        "CPU cores used by each process.",
        "short",
        {"{{id}}": f"rate(process_cpu_seconds_total[5m]){JOIN_PROCESS_ID}"},
    ),
    Panel(
        "File descriptors",
        "Open files and sockets of each process.",
        "short",
        {"{{id}}": f"process_open_fds{JOIN_PROCESS_ID}"},
    ),
    Panel(
        "History lag",
        "Age of the oldest record that is not in the history database yet.",
        "s",
        {"lag": "max(cordboard_node_history_lag_seconds)"},
    ),
    Panel(
        "History buffer",
        "Share of the nodes' record buffer that waits for the history database. At 100%, records are dropped.",
        "percentunit",
        {"waiting": "max(cordboard_node_history_buffer_ratio)"},
    ),
]
DASHBOARD = Dashboard("cluster", STATS, PANELS, CLUSTER_VARIABLES)
