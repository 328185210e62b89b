"""The dashboard of text messages."""

from grafana.model import CLUSTER_VARIABLES, TENANT_VARIABLE, Dashboard, Panel, Stat, Timeline
from grafana.promql import dependency_states, per_minute, share

QUEUED = 'max by (tenant_name, provider) (cordboard_node_sms_queued{tenant_name=~"$tenant"})'
READY = 'max by (tenant_name, provider) (cordboard_node_sms_provider_ready{tenant_name=~"$tenant"})'


def messages(states: str) -> str:
    """Return the counter of the messages that have reached one of these states."""
    return f'node_sms_messages_total{{state=~"{states}"}}'


STATS = [
    Stat("Messages waiting", "Messages that wait for a provider.", "short", f"sum({QUEUED})"),
    Stat("Providers not ready", "Providers that accept no messages now.", "short", f"sum(1 - {READY})", red_from=1),
    Stat(
        "Delivery rate",
        "Share of all tenants' delivery receipts in the last 5 minutes that confirmed a delivery.",
        "percentunit",
        share(messages("delivered"), messages("delivered|undelivered")),
    ),
]
HEALTH = Timeline(
    "Providers",
    "`cordctl status` prints the error, such as a refused SMPP bind.",
    dependency_states("sms_provider", "$tenant"),
)
PANELS = [
    Panel(
        "Outgoing messages",
        "Messages of all tenants. `failed` means refused or expired, `blocked` that the recipient has opted "
        "out, and `unknown` that a failure hid the outcome.",
        "cpm",
        {"{{state}}": per_minute(messages("sent|delivered|undelivered|failed|blocked|unknown"), "state")},
        links_to_traces=True,
    ),
    Panel(
        "Queue",
        "Messages that wait for each provider. If it grows while the provider is up, its rate limit is too low.",
        "short",
        {"{{tenant_name}}/{{provider}}": QUEUED},
    ),
    Panel(
        "Replies and opt-outs",
        "Incoming messages of all tenants.",
        "cpm",
        {"{{state}}": per_minute(messages("received|opt-out"), "state")},
    ),
]
DASHBOARD = Dashboard("SMS", STATS, [HEALTH, *PANELS], [*CLUSTER_VARIABLES, TENANT_VARIABLE])
