"""The dashboard of outbound voice campaigns."""

from grafana.model import CLUSTER_VARIABLES, TENANT_VARIABLE, Dashboard, Panel, Stat, Timeline
from grafana.promql import dependency_states, per_minute, share

ATTEMPTS = "node_campaign_attempts_total"
REACHED = ATTEMPTS + '{outcome=~"answered|abandoned"}'
LEGEND = "{{tenant_name}}/{{campaign}}"


def by_campaign(gauge: str) -> str:
    """Return a query for a gauge of each campaign of the selected tenants."""
    return f'max by (tenant_name, campaign) (cordboard_node_campaign_{gauge}{{tenant_name=~"$tenant"}})'


STATS = [
    Stat("Running", "Campaigns that are running.", "short", f"sum({by_campaign('running')})"),
    Stat(
        "Paused automatically",
        "Campaigns that stopped dialling by themselves, for example after carrier failures.",
        "short",
        f"sum({by_campaign('paused_automatically')})",
        red_from=1,
    ),
    Stat(
        "Suspended tenants",
        "Tenants whose campaigns and SMS wait for `cordctl database resume`.",
        "short",
        "max(cordboard_node_history_suspended_tenants)",
        red_from=1,
    ),
    Stat(
        "Answer rate",
        "Share of all tenants' attempts in the last 5 minutes that a person answered.",
        "percentunit",
        share(REACHED, ATTEMPTS),
    ),
    Stat(
        "Abandon rate",
        "Share of those answered calls that got no agent. Regulations count it per campaign and over longer periods.",
        "percentunit",
        share(ATTEMPTS + '{outcome="abandoned"}', REACHED),
    ),
]
HEALTH = Timeline(
    "Trunks and database",
    "Campaigns dial only while both are up. `cordctl status` prints the error.",
    dependency_states("trunk|database"),
)
PANELS = [
    Panel("Calls in progress", "Each campaign's ringing and answered calls.", "short", {LEGEND: by_campaign("calls")}),
    Panel(
        "Attempts",
        "Ended attempts of all tenants. `carrier-failure` points to a trunk, and `invalid-number` to a list.",
        "cpm",
        {"{{outcome}}": per_minute(ATTEMPTS, "outcome") + " > 0"},
        links_to_traces=True,
    ),
    Panel(
        "Automatic pauses",
        "1 while a campaign is paused automatically. `cordctl campaign get` says why.",
        "short",
        {LEGEND: by_campaign("paused_automatically")},
    ),
    Panel(
        "Dial permits",
        "Permits that the database issued, and failed requests for them. A running campaign gets none while it has no "
        "free agent or no contact within calling hours.",
        "cpm",
        {
            "issued": per_minute("node_campaign_permits_total"),
            "failed requests": per_minute("node_campaign_lease_failures_total"),
        },
    ),
    Panel(
        "Calls not dialled",
        "Calls for which a gateway sent no INVITE. `late` can mean a wrong clock, and `gateway` that it was draining "
        "or full.",
        "cpm",
        {"{{reason}}": per_minute("gateway_campaign_calls_not_dialled_total", "reason")},
    ),
    Panel(
        "Answering machine detection",
        "Each `machine` is followed by `beep` or `no-beep`, unless the call ends first.",
        "cpm",
        {"{{result}}": per_minute("gateway_machine_detections_total", "result")},
    ),
]
DASHBOARD = Dashboard("campaigns", STATS, [HEALTH, *PANELS], [*CLUSTER_VARIABLES, TENANT_VARIABLE])
