"""The dashboard of call recording. Its panels follow the audio from the gateways to a playable file."""

from grafana.model import CLUSTER_VARIABLES, Dashboard, Panel, Stat, Timeline
from grafana.promql import dependency_states, per_minute

# The limit is 0 on a gateway that has no recording store.
SPOOL_USE = "cordboard_gateway_recording_spool_bytes / (cordboard_gateway_recording_spool_limit_bytes > 0)"

STATS = [
    Stat("Calls being recorded", "Calls that gateways record now.", "short", "sum(cordboard_gateway_recordings)"),
    Stat(
        "Fullest spool",
        "Audio is lost when a gateway's spool is full.",
        "percentunit",
        f"max({SPOOL_USE})",
        red_from=0.25,
    ),
    Stat(
        "Lost audio",
        "Recorded audio that was lost in the last hour.",
        "s",
        "sum(increase(cordboard_gateway_recording_dropped_seconds_total[1h]))",
        red_from=1,
    ),
    Stat(
        "Recording delay",
        "How long the oldest recording of an ended call has waited to become playable.",
        "s",
        "max(cordboard_node_recording_delay_seconds)",
        red_from=300,
    ),
]
HEALTH = Timeline(
    "Store, master key and database",
    "Recording needs all three. `cordctl status` prints the error, such as a full bucket or denied access.",
    dependency_states("recording_store|master_key|database"),
)
PANELS = [
    Panel(
        "Calls being recorded",
        "Calls that each gateway records.",
        "short",
        {"{{instance}}": "cordboard_gateway_recordings"},
    ),
    Panel(
        "Uploads",
        "Chunks of audio that gateways uploaded or spooled, and failed writes. Spooling with failed writes means that "
        "the store is full, down or denies access. Spooling without them suggests that it is slow.",
        "cpm",
        {
            "uploaded": per_minute("gateway_recording_chunks_uploaded_total"),
            "spooled": per_minute("gateway_recording_chunks_spooled_total"),
            "failed writes": per_minute("gateway_recording_upload_errors_total"),
        },
    ),
    Panel(
        "Spool use",
        "Audio that waits on each gateway's disk for the store, as a share of the spool's limit.",
        "percentunit",
        {"{{instance}}": SPOOL_USE},
    ),
    Panel(
        "Lost audio",
        "Seconds of audio lost per minute. `spool_full` follows an outage of the store, `no_key` means that the tenant "
        "has no recording key, and `not_captured` that a gateway was overloaded.",
        "s",
        {"{{cause}}": per_minute("gateway_recording_dropped_seconds_total", "cause")},
    ),
    Panel(
        "Backlog",
        "Recordings of ended calls that cannot be played yet.",
        "short",
        {"recordings": "max(cordboard_node_recording_backlog)"},
    ),
    Panel(
        "Finished recordings",
        "Recordings that workers have made playable.",
        "cpm",
        {"recordings": per_minute("worker_recordings_ready_total")},
    ),
    Panel(
        "Failed jobs",
        "Failed runs of the workers' jobs, and of the background work that schedules them. Each is retried.",
        "cpm",
        {
            "job {{kind}}": per_minute('worker_recording_jobs_total{result="failed"}', "kind"),
            "{{operation}}": per_minute("node_recording_failures_total", "operation"),
        },
        links_to_traces=True,
    ),
    Panel(
        "Keys and integrity",
        "Tenants without a usable recording key, and events in the last hour that can make a recording incomplete.",
        "short",
        {
            "tenants without a key": "max(cordboard_node_recording_keys_unavailable)",
            "damaged objects": "sum(increase(cordboard_worker_recording_damaged_objects_total[1h]))",
            "abandoned spools": "max(increase(cordboard_node_recording_spools_abandoned_total[1h]))",
            "gateway has no store": "sum(increase(cordboard_gateway_recordings_without_store_total[1h]))",
        },
    ),
    Panel(
        "Store writes",
        "Objects written to the recording store. Cloud providers charge for each.",
        "cpm",
        {
            "gateways": per_minute("gateway_recording_objects_written_total"),
            "workers": per_minute("worker_recording_objects_written_total"),
        },
    ),
    Panel(
        "Encoding CPU",
        "CPU cores that each worker uses to encode recordings. Add workers if the backlog grows while this is flat.",
        "short",
        {"{{instance}}": "rate(cordboard_worker_recording_compute_seconds_total[5m])"},
    ),
]
DASHBOARD = Dashboard("recording", STATS, [HEALTH, *PANELS], CLUSTER_VARIABLES)
