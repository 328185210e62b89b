"""The dashboard of webhook deliveries."""

from grafana.model import CLUSTER_VARIABLES, TENANT_VARIABLE, Dashboard, Panel, Stat, Timeline
from grafana.promql import dependency_states, per_minute, share

ATTEMPTS = "node_webhook_attempts_total"
BACKLOG = 'max by (tenant_name, webhook) (cordboard_node_webhook_backlog{tenant_name=~"$tenant"})'
DELAY = 'max by (tenant_name, webhook) (cordboard_node_webhook_delay_seconds{tenant_name=~"$tenant"})'
LEGEND = "{{tenant_name}}/{{webhook}}"

STATS = [
    Stat(
        "Success rate",
        "Share of all tenants' delivery attempts that succeeded in the last 5 minutes.",
        "percentunit",
        share(ATTEMPTS + '{outcome="succeeded"}', ATTEMPTS),
    ),
    Stat("Events waiting", "Events that the webhooks have yet to receive.", "short", f"sum({BACKLOG})"),
    Stat("Longest delay", "Age of the oldest undelivered event.", "s", f"max({DELAY})", red_from=600),
]
HEALTH = Timeline(
    "Endpoints",
    "A webhook appears after its first delivery. `cordctl status` prints the error.",
    dependency_states("webhook", "$tenant"),
)
PANELS = [
    Panel(
        "Delivery attempts",
        "Attempts of all tenants. A failed delivery is retried.",
        "cpm",
        {"{{outcome}}": per_minute(ATTEMPTS, "outcome")},
        links_to_traces=True,
    ),
    Panel(
        "Backlog",
        "Events that each webhook has yet to receive. If it grows without failed attempts, the endpoint is too slow.",
        "short",
        {LEGEND: BACKLOG},
    ),
    Panel("Delay", "Age of each webhook's oldest undelivered event.", "s", {LEGEND: DELAY}),
]
DASHBOARD = Dashboard("webhooks", STATS, [HEALTH, *PANELS], [*CLUSTER_VARIABLES, TENANT_VARIABLE])
