"""The dashboard of everything outside the cluster, with the details of lookups, e-mail and the database."""

from grafana.model import CLUSTER_VARIABLES, Dashboard, Panel, Stat, Timeline
from grafana.promql import dependency_states, per_minute, quantile

# An unknown customer and a withheld caller ID are not faults of the service.
FAILED_LOOKUPS = 'cordboard_node_look_ups_total{outcome!~"found|unknown|incomplete"}'
# The tasks that only use the database. Others also wait for a webhook, an SMS provider or the recording store.
SQL_TASKS = 'kind=~"history_export|history_query|campaign|quality"'
SERVICE_TASKS = 'kind=~"email|external_routing|http_lookup|object_store|speech_recognition|sso|tts"'

STATS = [
    Stat(
        "Failing dependencies",
        "Dependencies that are down or degraded. `cordctl status` prints the error of each.",
        "short",
        "sum(1 - min by (kind, tenant_name, name) (cordboard_node_dependency_up))",
        red_from=1,
    ),
    Stat(
        "Failed lookups",
        "HTTP lookups that timed out or failed in the last 15 minutes.",
        "short",
        f"round(sum(increase({FAILED_LOOKUPS}[15m])))",
        red_from=1,
    ),
    Stat(
        "Failed e-mails",
        "Attempts to send an e-mail that failed in the last hour.",
        "short",
        'round(sum(increase(cordboard_node_mails_total{outcome!="sent"}[1h])))',
        red_from=1,
    ),
    Stat(
        "History lag",
        "Age of the oldest record that is not in the history database yet.",
        "s",
        "max(cordboard_node_history_lag_seconds)",
        red_from=60,
    ),
]
HEALTH = Timeline(
    "Dependency health",
    "A dependency appears after its first use. It is degraded if only some processes or requests fail. "
    "`cordctl status` prints the error.",
    dependency_states(),
)
PANELS = [
    Panel(
        "HTTP lookup duration",
        "Time that callers wait for a CRM or another HTTP service in IVR flows. The traces name the slow host.",
        "s",
        {"p50": quantile(0.5, "node_look_up_seconds"), "p95": quantile(0.95, "node_look_up_seconds")},
        links_to_traces=True,
    ),
    Panel(
        "HTTP lookups",
        "`late` is a timeout, `refused` an HTTP error or a rejected OAuth client, `unreachable` a DNS, connection or "
        "certificate error, and `forbidden` an egress rule.",
        "cpm",
        {"{{outcome}}": per_minute("node_look_ups_total", "outcome")},
        links_to_traces=True,
    ),
    Panel(
        "E-mails",
        "Attempts to send a voicemail or a report. `later` is a failure that is retried, and `refused` a permanent "
        "one. If none is sent, check the SMTP server's address and password.",
        "cpm",
        {"{{outcome}}": per_minute("node_mails_total", "outcome")},
    ),
    Panel(
        "Service latency",
        "95th percentile of the time that workers wait for each kind of service, including timeouts.",
        "s",
        {"{{kind}}": quantile(0.95, "worker_task_seconds", "le, kind", SERVICE_TASKS)},
        links_to_traces=True,
    ),
    Panel(
        "Database latency",
        "95th percentile of the duration of tasks that use only the history database. A slow `history_export` means "
        "slow writes, and a slow `history_query` slow searches or reports.",
        "s",
        {"{{kind}}": quantile(0.95, "worker_task_seconds", "le, kind", SQL_TASKS)},
        links_to_traces=True,
    ),
    Panel(
        "Database writes",
        "Call detail records (CDRs) and events that were written to the history database.",
        "cpm",
        {"records": per_minute("node_history_records_total")},
    ),
    Panel(
        "Worker tasks",
        "Tasks that embedded and separate workers have started, by kind.",
        "cpm",
        {"{{kind}}": per_minute("worker_tasks_total", "kind")},
    ),
    Panel(
        "Tenants over their share",
        "Requests that were refused because a tenant had too many in progress, which a slow service can cause. The "
        "log names the tenant.",
        "cpm",
        {"{{resource}}": per_minute("node_fair_share_refusals_total", "resource")},
    ),
    Panel(
        "Unsent reports",
        "Recipients whose latest scheduled report could not be sent. `cordctl report list` shows why.",
        "short",
        {"recipients": "max(cordboard_node_reports_unsent)"},
    ),
]
DASHBOARD = Dashboard("dependencies", STATS, [HEALTH, *PANELS], CLUSTER_VARIABLES)
