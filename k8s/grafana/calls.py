"""The dashboard of SIP signalling and audio quality."""

from grafana.model import CLUSTER_VARIABLES, Dashboard, Panel, Stat
from grafana.promql import quantile

STATS = [
    Stat("Call legs", "Current call legs with media.", "short", "sum(cordboard_gateway_media_legs)"),
    Stat(
        "New calls",
        "Calls per minute that gateways offered for routing.",
        "short",
        "60 * sum(rate(cordboard_gateway_calls_offered_total[5m]))",
    ),
    Stat(
        "Refused calls",
        "Calls per minute that were turned away, without those from unknown sources such as SIP scanners.",
        "short",
        '60 * sum(rate(cordboard_gateway_calls_rejected_total{cause!="unknown-source"}[5m]))',
    ),
    Stat(
        "Call setup time", "99th percentile over the last 5 minutes.", "s", quantile(0.99, "gateway_call_setup_seconds")
    ),
]
PANELS = [
    Panel(
        "Call setup time",
        "Time from the INVITE to the routing decision. Each dot (exemplar) links to the trace of a call.",
        "s",
        {"p50": quantile(0.5, "gateway_call_setup_seconds"), "p99": quantile(0.99, "gateway_call_setup_seconds")},
        links_to_traces=True,
        has_exemplars=True,
    ),
    Panel(
        "New calls",
        "Calls per second that gateways offered for routing, or refused because no shard was available.",
        "reqps",
        {
            "offered": "sum(rate(cordboard_gateway_calls_offered_total[5m]))",
            "refused": "sum(rate(cordboard_gateway_calls_refused_total[5m]))",
        },
    ),
    Panel(
        "Rejected calls",
        "Calls per minute that were turned away, by cause. `cordctl call list --refused` has the dialled numbers.",
        "short",
        {"{{cause}}": "60 * sum by (cause) (rate(cordboard_gateway_calls_rejected_total[5m]))"},
    ),
    Panel(
        "Call legs", "Current call legs by phase.", "short", {"{{phase}}": "sum by (phase) (cordboard_gateway_legs)"}
    ),
    Panel(
        "SIP errors",
        "SIP 4xx, 5xx and 6xx responses per second, sent and received by the gateways.",
        "reqps",
        {
            "sent {{kind}}": 'sum by (kind) (rate(cordboard_gateway_sip_out_total{kind=~"[456]xx"}[5m]))',
            "received {{kind}}": 'sum by (kind) (rate(cordboard_gateway_sip_in_total{kind=~"[456]xx"}[5m]))',
        },
    ),
    Panel(
        "Rejected SIP messages",
        "SIP messages per second that admission control rejected or dropped, by reason.",
        "reqps",
        {"{{verdict}}": 'sum by (verdict) (rate(cordboard_gateway_admission_total{verdict!~"passed.*"}[5m]))'},
    ),
    Panel(
        "SIP trunks",
        "Active calls and unreachable hosts of each trunk.",
        "short",
        {
            "{{trunk}}": "sum by (trunk) (cordboard_gateway_trunk_calls)",
            "{{trunk}} down": 'max by (trunk) (cordboard_gateway_trunk_addresses{state="down"})',
        },
    ),
    Panel(
        "RTP packet loss",
        "95th percentile of packet loss over completed call legs, by direction.",
        "percentunit",
        {"{{way}}": quantile(0.95, "gateway_sound_loss_ratio", "le, way")},
    ),
    Panel(
        "RTP jitter",
        "95th percentile of jitter over completed call legs, by direction.",
        "s",
        {"{{way}}": quantile(0.95, "gateway_sound_jitter_seconds", "le, way")},
    ),
    Panel(
        "Gateway failovers",
        "Call legs per minute that a gateway took over from another gateway.",
        "short",
        {"taken over": "60 * sum(rate(cordboard_gateway_take_overs_total[5m]))"},
    ),
]
DASHBOARD = Dashboard("calls", STATS, PANELS, CLUSTER_VARIABLES)
