"""Builds the PromQL expressions that several dashboards use."""

import re

# If the targets have no `cordboard_cluster` label, the variable is empty and matches them all.
CLUSTER_MATCHER = 'cordboard_cluster="$cluster"'
# A metric name with its label matchers, if it has any.
SELECTOR = re.compile(r"\b(?!cordboard_cluster\b)((?:cordboard|process)_\w+)(?:\{([^}]*)\})?")


def in_cluster(query: str) -> str:
    """Restrict every metric in a query to the selected cluster."""
    return SELECTOR.sub(lambda match: f"{match[1]}{{{', '.join(filter(None, [CLUSTER_MATCHER, match[2]]))}}}", query)


def quantile(fraction: float, histogram: str, by: str = "le", matchers: str = "") -> str:
    """Return a query for a quantile of a histogram over all processes."""
    selector = f"cordboard_{histogram}_bucket" + (f"{{{matchers}}}" if matchers else "")
    return f"histogram_quantile({fraction}, sum by ({by}) (rate({selector}[5m])))"


def per_minute(counter: str, by: str = "") -> str:
    """Return a query for a counter's increase per minute over all processes. `counter` may have label matchers."""
    grouping = f" by ({by}) " if by else ""
    return f"60 * sum{grouping}(rate(cordboard_{counter}[5m]))"


def share(part: str, whole: str) -> str:
    """Return a query for the ratio of two counters' increases over all processes."""
    return f"sum(rate(cordboard_{part}[5m])) / sum(rate(cordboard_{whole}[5m]))"


def dependency_states(kinds: str = ".+", tenants: str = ".*") -> dict[str, str]:
    """Return the query of a timeline of these dependencies. It shows the worst state that any node reports."""
    matchers = f'{{kind=~"{kinds}", tenant_name=~"{tenants}"}}'
    state = f"cordboard_node_dependency_up{matchers} + cordboard_node_dependency_degraded{matchers} / 2"
    return {"{{kind}} {{tenant_name}} {{name}}": f"min by (kind, tenant_name, name) ({state})"}
