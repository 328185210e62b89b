"""The dashboard of the web application and the REST API."""

from grafana.model import CLUSTER_VARIABLES, Dashboard, Panel, Stat
from grafana.promql import per_minute, quantile, share

STATS = [
    Stat("Browser tabs", "Tabs that receive live updates.", "short", "sum(cordboard_desk_pages)"),
    Stat(
        "Request duration",
        "95th percentile of all API requests in the last 5 minutes.",
        "s",
        quantile(0.95, "desk_request_seconds"),
    ),
    Stat(
        "Failed requests",
        "Share of the API requests in the last 5 minutes that the cluster could not process.",
        "percentunit",
        share('desk_requests_total{outcome="failed"}', "desk_requests_total"),
        red_from=0.01,
    ),
]
PANELS = [
    Panel(
        "Requests",
        "Requests of the web application and the REST API. `refused` is the client's fault, and `failed` the server's.",
        "cpm",
        {"{{outcome}}": per_minute("desk_requests_total", "outcome")},
    ),
    Panel(
        "Request duration",
        "Time until the response begins. If it is high, compare the database latency on the dashboard of dependencies.",
        "s",
        {
            "{{api}} p50": quantile(0.5, "desk_request_seconds", "le, api"),
            "{{api}} p95": quantile(0.95, "desk_request_seconds", "le, api"),
        },
        links_to_traces=True,
    ),
    Panel(
        "Logins",
        "`refused` means wrong credentials or a rate limit, and `failed` that no node could answer.",
        "cpm",
        {"{{outcome}}": per_minute("desk_log_ins_total", "outcome")},
    ),
    Panel(
        "REST requests",
        "The ten busiest operations of the REST API.",
        "cpm",
        {"{{operation}}": f"topk(10, {per_minute('desk_rest_requests_total', 'operation')})"},
    ),
    Panel(
        "REST errors",
        "Responses with an HTTP status of 400 or above.",
        "cpm",
        {"{{operation}} {{code}}": per_minute('desk_rest_requests_total{code=~"[45].."}', "operation, code")},
        links_to_traces=True,
    ),
    Panel(
        "Limits reached",
        "Requests and connections that a rate or concurrency limit rejected.",
        "cpm",
        {"{{limit}}": per_minute("desk_limit_reached_total", "limit")},
    ),
    Panel(
        "Browser tabs",
        "Connected tabs on each desk, and those that still wait for live data, as they do after a failover.",
        "short",
        {"{{instance}}": "cordboard_desk_pages", "waiting": "sum(cordboard_desk_tabs_waiting)"},
    ),
    Panel(
        "Live update traffic",
        "Live data that each desk sends to browsers.",
        "Bps",
        {"{{instance}}": "rate(cordboard_desk_live_sent_bytes_total[5m])"},
    ),
    Panel(
        "Interrupted live updates",
        "Streams from the nodes that were lost, and tabs that read too slowly and were sent the current state.",
        "cpm",
        {"lost streams": per_minute("desk_watches_lost_total"), "slow tabs": per_minute("desk_tab_resyncs_total")},
    ),
]
DASHBOARD = Dashboard("desk", STATS, PANELS, CLUSTER_VARIABLES)
