"""Evaluates the rendered NetworkPolicies as Kubernetes specifies them, and compares who can connect to what."""

import re
from collections.abc import Iterator
from ipaddress import ip_address, ip_network

import yaml

from .history_database import SQLITE
from .production import PAGE, VALUES
from .rendering import Object, Values, merged, of_kind, pods, render

# A destination is an IP address or one of our components, with a port and a protocol.
Destination = tuple[str, int, str]
DESTINATIONS: dict[str, Destination] = {
    "nodes": ("node", 7000, "TCP"),
    "whisper": ("whisper", 8178, "TCP"),
    "desks": ("desk", 8080, "TCP"),
    "dns": ("10.96.0.10", 53, "UDP"),
    "api": ("10.0.0.1", 6443, "TCP"),
    "database": ("10.20.0.5", 5432, "TCP"),
    "private https": ("10.20.1.5", 443, "TCP"),
    "private store": ("10.20.1.5", 9000, "TCP"),
    "traces": ("10.0.0.9", 4317, "TCP"),
    "public smtp": ("203.0.113.1", 587, "TCP"),
    "public IPv6": ("2001:db8::1", 587, "TCP"),
    "link-local": ("169.254.0.1", 80, "TCP"),
}
API_JOBS = {"certificates", "master-key", "volumes"}
CLIENTS = {"node", "worker", "desk", "backups", "configuration", "test"}
EVERY_POD = merged(
    VALUES,
    {
        "nodes": {"storage": {"size": "50Gi", "initialSize": "20Gi"}},
        "configuration": {"configMaps": ["centre"]},
        "traces": "http://tempo:4317",
    },
)
# The pods that reach each destination with the default rules. No pod reaches the others.
DEFAULTS = {
    "nodes": CLIENTS,
    "whisper": {"worker"},
    "dns": CLIENTS | {"master-key"},
    "api": API_JOBS,
    "database": {"worker"},
    "private https": API_JOBS | {"worker", "backups", "node"},
    "traces": {"node", "worker", "desk"},
    "public smtp": {"worker"},
    "public IPv6": {"worker"},
}


def selects(selector: Object, pod: Object) -> bool:
    """Return whether a label selector matches a pod. The chart uses only the operator In."""
    labels = pod["metadata"]["labels"]
    expressions = selector.get("matchExpressions", [])
    assert all(it["operator"] == "In" for it in expressions)
    has_labels = selector.get("matchLabels", {}).items() <= labels.items()
    return has_labels and all(labels.get(it["key"]) in it["values"] for it in expressions)


def matches_peer(peer: Object, other: Object | str) -> bool:
    """Return whether an entry of `to` or `from` matches one of our pods or an IP address."""
    if not isinstance(other, str):
        return "podSelector" in peer and selects(peer["podSelector"], other)
    block = peer.get("ipBlock", {})
    is_excepted = any(ip_address(other) in ip_network(cidr) for cidr in block.get("except", []))
    return bool(block) and ip_address(other) in ip_network(block["cidr"]) and not is_excepted


def allows(objects: list[Object], direction: str, pod: Object, other: Object | str, ports: set[object]) -> bool:
    """Return whether a pod's policies allow a connection. `ports` has each (port, protocol) that names its port."""
    policies = [policy["spec"] for policy in of_kind(objects, "NetworkPolicy").values()]
    policies = [it for it in policies if direction in it["policyTypes"] and selects(it["podSelector"], pod)]
    for rule in (rule for policy in policies for rule in policy.get(direction.lower(), [])):
        peers = rule.get("to" if direction == "Egress" else "from")
        listed = {(port["port"], port.get("protocol", "TCP")) for port in rule.get("ports", [])}
        if (not peers or any(matches_peer(peer, other) for peer in peers)) and (not listed or listed & ports):
            return True
    return not policies


def sources(objects: list[Object], destination: Destination) -> set[str]:
    """Return the components in the release's namespace that can connect to a destination."""
    host, port, protocol = destination
    components = {name: pod for name, pod in pods(objects).items() if name != "gateway"}
    target = components.get(host, host)
    found = {name for name, pod in components.items() if allows(objects, "Egress", pod, target, {(port, protocol)})}
    if isinstance(target, str):
        return found

    [port_name] = [it["name"] for it in target["spec"]["containers"][0]["ports"] if it["containerPort"] == port]
    ports: set[object] = {(port, protocol), (port_name, protocol)}
    return {name for name in found if allows(objects, "Ingress", target, components[name], ports)}


def differences(case: str, values: Values, expected: dict[str, set[str]]) -> Iterator[str]:
    """Describe each destination that other pods reach than expected."""
    objects = render(merged(EVERY_POD, values))
    for name, destination in DESTINATIONS.items():
        if (found := sources(objects, destination)) != expected.get(name, set()):
            yield f"{case}: {name} is reachable from {sorted(found)}, not from {sorted(expected.get(name, set()))}"


def problems() -> Iterator[str]:
    """Describe each connection that is wrongly allowed or denied."""
    yield from differences("production", {}, DEFAULTS)

    embedded = {name: {"node" if it == "worker" else it for it in parts} for name, parts in DEFAULTS.items()}
    yield from differences("embedded workers", {"workers": {"replicas": 0}}, embedded)

    # With SQLite, one separate worker runs beside the embedded ones.
    postgres = {"postgres": {"urlSecret": {"name": ""}, "caSecret": {"name": ""}}}
    sqlite = {"workers": {"replicas": 0}, "database": SQLITE["database"] | postgres}
    both = {name: parts | embedded[name] for name, parts in DEFAULTS.items() if name != "database"}
    yield from differences("SQLite", sqlite, both)

    unused = {"traces": "", "backups": {"to": "/backups/", "claim": "disk"}}
    fewer = DEFAULTS | {"traces": set(), "private https": DEFAULTS["private https"] - {"node"}}
    yield from differences("no traces, and backups on a volume", unused, fewer)

    [example] = re.findall(r"^```yaml\n(networkPolicy:.*?)^```$", PAGE, re.MULTILINE | re.DOTALL)
    narrowed = {name: parts for name, parts in DEFAULTS.items() if not name.startswith("public")}
    narrowed |= {"private https": API_JOBS, "private store": {"worker", "backups", "master-key", "node"}}
    yield from differences("the page's example", yaml.safe_load(example), narrowed)

    nothing: Values = {"networkPolicy": {"egress": {"database": []}}}
    yield from differences("an empty list", nothing, DEFAULTS | {"database": set()})

    unrestricted = render(merged(EVERY_POD, {"networkPolicy": {"egress": {"enabled": False}}}))
    if "desk" not in sources(unrestricted, DESTINATIONS["public smtp"]):
        yield "outgoing connections must be unrestricted unless networkPolicy.egress is enabled"
    if sources(unrestricted, DESTINATIONS["whisper"]) != {"worker"}:
        yield "only workers may connect to Whisper, also without egress policies"
