"""Tests of what a large installation needs: the sized values, priorities, deadlines, separate keys and IPv6."""

import re
from collections.abc import Iterator

import yaml

from .production import VALUES, secret_references
from .rendering import CHART, Object, arguments, merged, notes, of_kind, pods, render

SIZING = (CHART.parents[1] / "docs/guides/sres/sizing.md").read_text()


def size(objects: list[Object], part: str) -> tuple[int, int]:
    """Return a component's replicas, and the cores that each requests."""
    workloads = of_kind(objects, "StatefulSet") | of_kind(objects, "Deployment")
    [container] = pods(objects)[part]["spec"]["containers"]
    return workloads[f"cordboard-{part}"]["spec"]["replicas"], int(container["resources"]["requests"]["cpu"])


def sizing_problems() -> Iterator[str]:
    """Compare the values for each number of seats with its row of the sizing page."""
    for seats in (500, 5_000):
        values = yaml.safe_load((CHART / f"values-{seats}-seats.yaml").read_text())
        objects = render(merged(VALUES, values))
        [row] = re.findall(rf"^\| {seats:,} \|(.*)", SIZING, re.MULTILINE)
        _, gateways, nodes, desks, worker_cores = (
            tuple(map(int, re.findall(r"\d+", cell))) for cell in row.split("|")[:5]
        )
        workers, cores = size(objects, "worker")
        found = [size(objects, "gateway"), size(objects, "node"), size(objects, "desk"), (workers * cores,)]
        if found != [(*gateways, 2), nodes, desks, worker_cores]:
            yield f"the values for {seats} seats give {found}, but the sizing page says {row}"


def scheduling_problems(objects: list[Object]) -> Iterator[str]:
    """Check that calls have the highest priority, and that no Job can block its successors for good."""
    classes = {name: obj["value"] for name, obj in of_kind(objects, "PriorityClass").items()}
    priority = {part: classes.get(pod["spec"].get("priorityClassName"), 0) for part, pod in pods(objects).items()}
    if not priority["gateway"] == priority["node"] > priority["worker"] == priority["desk"] > priority["backups"]:
        yield f"the pods have the priorities {priority}"
    own = pods(render(merged(VALUES, {"nodes": {"priorityClassName": "own"}})))
    if own["node"]["spec"]["priorityClassName"] != "own":
        yield "nodes.priorityClassName must take precedence"

    for name, job in of_kind(objects, "CronJob").items():
        if "activeDeadlineSeconds" not in job["spec"]["jobTemplate"]["spec"]:
            yield f"the CronJob {name} has no deadline"


def key_problems(objects: list[Object]) -> Iterator[str]:
    """Check that only the pods that handle recordings get their key."""
    holders = {part for part, pod in pods(objects).items() if ("cordboard-store", None) in secret_references(pod)}
    if holders != {"worker", "gateway", "master-key"}:
        yield f"the pods {holders} get the recordings' key"
    shared = merged(VALUES, {"backups": {"secret": "cordboard-store"}})
    if ["of their own" in notes(values) for values in (VALUES, shared)] != [False, True]:
        yield "the notes must warn if the backups share the recordings' key"


def address_problems() -> Iterator[str]:
    """Check the listening addresses with IPv6, and the port of each kind of URL for traces."""
    values = merged(VALUES, {"ipFamily": "IPv6", "gateways": {"tls": {"secret": "sip", "webSocketPort": 8443}}})
    for part, pod in pods(render(values)).items():
        yield from (f"{part}: {it} is for IPv4" for it in arguments(pod) if re.search(r"(0\.0|IP\)):\d", it))

    urls = {"http://tempo:4318/v1/traces": 4318, "https://tempo/v1/traces": 443, "http://[fd00::1]:4317": 4317}
    for url, port in urls.items():
        policy = of_kind(render(merged(VALUES, {"traces": url})), "NetworkPolicy")["cordboard-egress-traces"]
        if {it["port"] for rule in policy["spec"]["egress"] for it in rule["ports"]} != {4317, port}:
            yield f"traces to {url} get the rules {policy['spec']['egress']}"


def problems() -> Iterator[str]:
    """Describe each way in which the chart fails a large installation."""
    objects = render(VALUES)
    yield from sizing_problems()
    yield from scheduling_problems(objects)
    yield from key_problems(objects)
    yield from address_problems()
