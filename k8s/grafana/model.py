"""The kinds of panels and variables, and their JSON models in Grafana."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from grafana.promql import in_cluster

GRID_WIDTH = 24
PANEL_WIDTH, PANEL_HEIGHT = 8, 8
STAT_HEIGHT = 4
PROMETHEUS = {"type": "prometheus", "uid": "${datasource}"}
TEMPO = {"type": "tempo", "uid": "${traces}"}
# Grafana replaces the variable with the time range that is on screen.
TRACES_LINK = {"title": "Find the traces", "url": "/d/cordboard-traces?${__url_time_range}"}
# A menu of the other dashboards, which keeps the time range and the selected cluster.
DASHBOARD_MENU = {
    "type": "dashboards",
    "title": "Cordboard",
    "tags": ["cordboard"],
    "asDropdown": True,
    "keepTime": True,
    "includeVars": True,
}

Json = dict[str, Any]


class Stat(NamedTuple):
    """A single figure in a dashboard's top row. It turns red when it reaches `red_from`."""

    title: str
    description: str
    unit: str
    query: str
    red_from: float | None = None

    def model(self) -> Json:
        """Return the part of the JSON model that is specific to this kind of panel."""
        defaults: Json = {"unit": self.unit}
        if self.red_from is not None:
            steps = [{"color": "green", "value": None}, {"color": "red", "value": self.red_from}]
            defaults["thresholds"] = {"mode": "absolute", "steps": steps}

        color_mode = "none" if self.red_from is None else "value"
        return {
            "type": "stat",
            "datasource": PROMETHEUS,
            "fieldConfig": {"defaults": defaults, "overrides": []},
            "options": {"colorMode": color_mode, "graphMode": "none", "reduceOptions": {"calcs": ["lastNotNull"]}},
            "targets": [{"refId": "A", "datasource": PROMETHEUS, "expr": in_cluster(self.query), "instant": True}],
        }


class Panel(NamedTuple):
    """A time series panel with its PromQL queries by legend. It can link to the dashboard of traces."""

    title: str
    description: str
    unit: str
    queries: dict[str, str]
    links_to_traces: bool = False
    has_exemplars: bool = False

    def model(self) -> Json:
        """Return the part of the JSON model that is specific to this kind of panel."""
        defaults: Json = {"unit": self.unit, "min": 0}
        if self.links_to_traces:
            defaults["links"] = [TRACES_LINK]

        return {
            "type": "timeseries",
            "datasource": PROMETHEUS,
            "fieldConfig": {"defaults": defaults, "overrides": []},
            "targets": [target | {"exemplar": self.has_exemplars} for target in range_targets(self.queries)],
        }


class Timeline(NamedTuple):
    """A state timeline with one row for each series, whose value is 1 for up, 0.5 for degraded and 0 for down."""

    title: str
    description: str
    queries: dict[str, str]

    def model(self) -> Json:
        """Return the part of the JSON model that is specific to this kind of panel."""
        states = {
            "0": {"text": "down", "color": "red"},
            "0.5": {"text": "degraded", "color": "orange"},
            "1": {"text": "up", "color": "green"},
        }
        # With the default colour mode, Grafana would show ranges of thresholds instead of the mapped states.
        defaults = {
            "color": {"mode": "fixed", "fixedColor": "gray"},
            "mappings": [{"type": "value", "options": states}],
        }
        return {
            "type": "state-timeline",
            "datasource": PROMETHEUS,
            "fieldConfig": {"defaults": defaults, "overrides": []},
            "options": {"mergeValues": True, "showValue": "auto", "legend": {"showLegend": False}},
            "targets": range_targets(self.queries),
        }


class TraceTable(NamedTuple):
    """A table of the `traces` or the `spans` that match a TraceQL query. Each row links to its trace."""

    title: str
    description: str
    query: str
    rows: str = "spans"

    def model(self) -> Json:
        """Return the part of the JSON model that is specific to this kind of panel."""
        target = {"refId": "A", "datasource": TEMPO, "queryType": "traceql", "query": self.query}
        return {"type": "table", "datasource": TEMPO, "targets": [target | {"tableType": self.rows, "limit": 50}]}


class Dashboard(NamedTuple):
    """A dashboard with a top row of figures, and panels below it."""

    name: str
    stats: Sequence[Stat]
    panels: Sequence[Panel | Timeline | TraceTable]
    variables: Sequence[Json]
    refresh: str = "10s"

    @property
    def slug(self) -> str:
        """The name in the dashboard's file name and UID."""
        return self.name.lower().replace(" ", "-")

    def model(self) -> Json:
        """Return the dashboard's JSON model."""
        return {
            "uid": f"cordboard-{self.slug}",
            "title": f"Cordboard: {self.name}",
            "tags": ["cordboard"],
            "timezone": "browser",
            "schemaVersion": 39,
            "refresh": self.refresh,
            "time": {"from": "now-1h", "to": "now"},
            "links": [DASHBOARD_MENU],
            "templating": {"list": self.variables},
            "panels": self.top_row() + self.grid(),
        }

    def top_row(self) -> list[Json]:
        """Return the JSON models of the figures, which share the width equally."""
        models = []
        for number, stat in enumerate(self.stats):
            left, right = (edge * GRID_WIDTH // len(self.stats) for edge in (number, number + 1))
            models.append(panel_model(101 + number, stat, {"x": left, "y": 0, "w": right - left, "h": STAT_HEIGHT}))
        return models

    def grid(self) -> list[Json]:
        """Return the JSON models of the panels. Graphs share a row, and other panels fill one."""
        models = []
        left, top = 0, STAT_HEIGHT if self.stats else 0
        for number, panel in enumerate(self.panels):
            width = PANEL_WIDTH if isinstance(panel, Panel) else GRID_WIDTH
            if left + width > GRID_WIDTH:
                left, top = 0, top + PANEL_HEIGHT

            models.append(panel_model(1 + number, panel, {"x": left, "y": top, "w": width, "h": PANEL_HEIGHT}))
            left += width
        return models


def panel_model(panel_id: int, panel: Stat | Panel | Timeline | TraceTable, position: dict[str, int]) -> Json:
    """Return the JSON model of a panel at this position."""
    return {"id": panel_id, "title": panel.title, "description": panel.description, "gridPos": position} | panel.model()


def range_targets(queries: dict[str, str]) -> list[Json]:
    """Return the JSON models of PromQL queries by legend."""
    return [
        {"refId": chr(ord("A") + index), "datasource": PROMETHEUS, "expr": in_cluster(query), "legendFormat": legend}
        for index, (legend, query) in enumerate(queries.items())
    ]


def datasource_variable(name: str, kind: str) -> Json:
    """Return a dashboard variable that selects a data source."""
    return {"name": name, "label": kind.capitalize(), "type": "datasource", "query": kind}


def label_variable(name: str, selector: str, label: str) -> Json:
    """Return a dashboard variable that selects one value of a label."""
    return {
        "name": name,
        "label": name.capitalize(),
        "type": "query",
        "datasource": PROMETHEUS,
        "query": f"label_values({selector}, {label})",
        "refresh": 2,
        "sort": 1,
    }


def multi_variable(name: str, metric: str, label: str) -> Json:
    """Return a dashboard variable that selects any values of a label in the selected cluster, by default all."""
    return label_variable(name, in_cluster(metric), label) | {
        "multi": True,
        "includeAll": True,
        "allValue": ".*",
        "current": {"text": "All", "value": "$__all"},
    }


def text_variable(name: str, label: str, default: str = "") -> Json:
    """Return a dashboard variable that the user types."""
    return {"name": name, "label": label, "type": "textbox", "query": default}


CLUSTER_VARIABLES = [
    datasource_variable("datasource", "prometheus"),
    label_variable("cluster", "cordboard_node_build_info", "cordboard_cluster"),
]
TENANT_VARIABLE = multi_variable("tenant", "cordboard_node_tenant_info", "tenant_name")
TEMPO_VARIABLE = datasource_variable("traces", "tempo")
