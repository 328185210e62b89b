"""The dashboard of queues and agents."""

from grafana.model import CLUSTER_VARIABLES, TENANT_VARIABLE, Dashboard, Panel, Stat, multi_variable

TENANT_NAMES = 'group by (tenant, tenant_name) (cordboard_node_tenant_info{tenant_name=~"$tenant"})'
QUEUE_LEGEND = "{{tenant_name}}/{{queue}}"


def by_tenant(series: str, labels: str = "tenant") -> str:
    """Return the selected tenants' series with their `tenant_name`, regardless of which replica reports them."""
    return f"max by ({labels}) ({series}) * on (tenant) group_left (tenant_name) {TENANT_NAMES}"


def queue_metric(metric: str) -> str:
    """Return a query for a gauge of the selected queues."""
    return by_tenant(f'cordboard_node_queue_{metric}{{queue=~"$queue"}}', "tenant, queue")


def queue_calls_per_minute(outcome: str) -> str:
    """Return a query for the rate of answered or abandoned calls in the selected queues."""
    return by_tenant(f'60 * rate(cordboard_node_queue_{outcome}_calls_total{{queue=~"$queue"}}[5m])', "tenant, queue")


STATS = [
    Stat("Calls waiting", "Calls in the selected queues.", "short", f"sum({queue_metric('calls_waiting')})"),
    Stat(
        "Calls talking",
        "Calls that are connected to an agent, in all queues of the selected tenants.",
        "short",
        f"sum({by_tenant('cordboard_node_calls_talking')})",
    ),
    Stat(
        "Agents ready",
        "Agents of the selected tenants who are available to take a call.",
        "short",
        f"sum({by_tenant('cordboard_node_agents_ready')})",
    ),
    Stat(
        "Longest wait",
        "Waiting time of the oldest call in the selected queues.",
        "s",
        f"max({queue_metric('longest_wait_seconds')})",
    ),
    Stat(
        "Lowest service level",
        "Service level of the worst selected queue in the current 15-minute interval.",
        "percentunit",
        f"min({queue_metric('service_level_ratio')})",
    ),
]
PANELS = [
    Panel(
        "Calls in queue",
        "Calls waiting in each queue, including calls that are ringing an agent.",
        "short",
        {QUEUE_LEGEND: queue_metric("calls_waiting")},
    ),
    Panel(
        "Longest wait",
        "Waiting time of the oldest call in each queue.",
        "s",
        {QUEUE_LEGEND: queue_metric("longest_wait_seconds")},
    ),
    Panel(
        "Agents ready",
        "Agents who are available to take a call.",
        "short",
        {QUEUE_LEGEND: queue_metric("agents_ready")},
    ),
    Panel(
        "Service level",
        "Share of calls answered within the queue's service level threshold, in the current 15-minute interval.",
        "percentunit",
        {QUEUE_LEGEND: queue_metric("service_level_ratio")},
    ),
    Panel(
        "Average speed of answer (ASA)",
        "Average wait of answered calls in the current 15-minute interval.",
        "s",
        {QUEUE_LEGEND: queue_metric("answer_seconds")},
    ),
    Panel(
        "Answered and abandoned",
        "Answered and abandoned calls per minute.",
        "short",
        {
            f"{QUEUE_LEGEND} answered": queue_calls_per_minute("answered"),
            f"{QUEUE_LEGEND} abandoned": queue_calls_per_minute("abandoned"),
        },
    ),
    Panel(
        "Calls talking",
        "Calls that are connected to an agent, by tenant.",
        "short",
        {"{{tenant_name}}": by_tenant("cordboard_node_calls_talking")},
    ),
]
QUEUE_VARIABLE = multi_variable("queue", "cordboard_node_queue_calls_waiting", "queue")
DASHBOARD = Dashboard("callers", STATS, PANELS, [*CLUSTER_VARIABLES, TENANT_VARIABLE, QUEUE_VARIABLE])
