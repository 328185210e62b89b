"""Tests of what the chart does on `helm upgrade`, when Kubernetes already has the objects of an earlier revision."""

from collections.abc import Iterator
from pathlib import Path

from .call_recording import WITH_SQLITE, persistent_spool
from .rendering import Object, Values, arguments, notes, of_kind, pods, refusal, render

PREVIOUS_VALUES = Path(__file__).parent / "previous-values.yaml"
AUTOSCALING: Values = {"gateways": {"autoscaling": {"enabled": True, "min": 2}}}


def storage(**settings: str) -> Values:
    """Return values with the given `nodes.storage` settings."""
    return {"nodes": {"storage": settings}}


def load_balancer(**settings: str) -> Values:
    """Return values that put the gateways behind load balancers."""
    return {"gateways": {"advertise": "sip.example.com", "loadBalancer": {"enabled": True, **settings}}}


# The installed values, the new values, and a part of the refusal; None if the upgrade is allowed.
UPGRADES: list[tuple[Values, Values, str | None]] = [
    ({}, {}, None),
    ({}, {"nodes": {"replicas": 5}}, None),
    ({"nodes": {"replicas": 5}}, {"nodes": {"replicas": 4}}, None),
    ({}, {"nodes": {"replicas": 1}}, "from 3 to 1"),
    ({"nodes": {"replicas": 5}}, {"nodes": {"replicas": 3}}, "from 5 to 3"),
    ({}, {"cluster": "other"}, "from cordboard to other"),
    ({}, storage(size="20G"), "cannot shrink"),
    ({}, {"nodes": {"storage": {"class": "fast"}}}, "nodes.storage.class"),
    (WITH_SQLITE, WITH_SQLITE, None),
    (persistent_spool(size="4Gi"), persistent_spool(), None),
    (WITH_SQLITE, persistent_spool(), "--cascade=orphan"),
    (persistent_spool(), WITH_SQLITE, "--cascade=orphan"),
    (persistent_spool(), persistent_spool(size="8Gi"), "--cascade=orphan"),
    (load_balancer(), load_balancer(), None),
    (load_balancer(), load_balancer(layout="single"), "delete the Service cordboard-sip-udp"),
    (load_balancer(layout="single"), load_balancer(), "delete the Service cordboard-sip "),
    (load_balancer(), load_balancer(layout="both"), None),
    (load_balancer(layout="both"), load_balancer(layout="single"), None),
]


def deployed(values: Values) -> dict[str, Object]:
    """Return what the chart's lookups find after an installation, once the load balancers have their addresses."""
    objects = render(values)
    sets, services = of_kind(objects, "StatefulSet"), of_kind(objects, "Service")
    for service in services.values():
        service["status"] = {"loadBalancer": {"ingress": [{"ip": "203.0.113.1"}]}}
    return {
        "nodes": sets["cordboard-node"],
        "gateways": sets["cordboard-gateway"],
        "singleService": services.get("cordboard-sip", {}),
        "udpService": services.get("cordboard-sip-udp", {}),
    }


def refusal_problems() -> Iterator[str]:
    """Describe each upgrade that the chart wrongly allows or refuses."""
    for before, after, expected in UPGRADES:
        error = refusal(after, deployed(before))
        if expected and not error:
            yield f"the upgrade from {before} to {after} must be refused"
        elif error and (not expected or expected not in error):
            yield f"the upgrade from {before} to {after} is refused for the wrong reason: {error}"


def autoscaling_problems() -> Iterator[str]:
    """Check who decides the number of gateways, and by which metrics."""
    five_gateways = deployed({"gateways": {"replicas": 5}})
    if of_kind(render(AUTOSCALING, five_gateways), "StatefulSet")["cordboard-gateway"]["spec"].get("replicas") != 5:
        yield "turning autoscaling on must keep the running gateways"
    if "replicas" in deployed(AUTOSCALING)["gateways"]["spec"]:
        yield "a rendered manifest must leave the number of gateways to the autoscaler"
    for percent, expected in ((0, []), (55, ["550m"])):
        objects = render({"gateways": {"autoscaling": {"enabled": True, "mediaLoadPercent": percent}}})
        metrics = of_kind(objects, "HorizontalPodAutoscaler")["cordboard-gateway"]["spec"]["metrics"]
        targets = [metric["pods"]["target"]["averageValue"] for metric in metrics if metric["type"] == "Pods"]
        if targets != expected:
            yield f"mediaLoadPercent {percent} must give the media load targets {expected}, not {targets}"


def storage_problems() -> Iterator[str]:
    """Check that a larger size expands the claims and leaves the immutable template alone."""
    live = deployed({})
    claims = [f"data-cordboard-node-{number}" for number in (1, 2, 3)]
    for objects in (render(storage(size="0.5Ti"), live), render(storage(size="0.5Ti", initialSize="20Gi"))):
        templates = of_kind(objects, "StatefulSet")["cordboard-node"]["spec"]["volumeClaimTemplates"]
        if templates != live["nodes"]["spec"]["volumeClaimTemplates"]:
            yield "a larger size must not change the volume claim template"
        if arguments(pods(objects)["volumes"]) != ["expand-volumes", "--size=0.5Ti", *claims]:
            yield "a larger size must expand every node's claim"
        if of_kind(objects, "Role")["cordboard-volumes"]["rules"][0]["resourceNames"] != claims:
            yield "the Job must have access to the nodes' claims and to no others"
    if "volumes" in pods(render(storage(size="20480Mi"), live)):
        yield "the same size in another unit must not start a Job"


def namespace_problems() -> Iterator[str]:
    """Check that the chart neither deletes the gateways' namespace nor claims one that it did not create."""
    for owner, is_managed in (({"meta.helm.sh/release-name": "cordboard"}, True), ({}, False)):
        live = deployed({}) | {"gatewayNamespace": {"metadata": {"annotations": owner}}}
        namespaces = of_kind(render({}, live), "Namespace")
        policies = [obj["metadata"]["annotations"]["helm.sh/resource-policy"] for obj in namespaces.values()]
        if policies != (["keep"] if is_managed else []):
            yield f"a namespace with the annotations {owner} is rendered with the policies {policies}"


def pod_security_problems() -> Iterator[str]:
    """Check that a namespace which may forbid the gateways fails an installation, and is a warning in an upgrade."""
    enforce = "pod-security.kubernetes.io/enforce"
    remedy = f"kubectl label namespace cordboard-gateways {enforce}=privileged"
    # The values, the metadata of the existing namespace, and whether that is a problem.
    cases: list[tuple[Values, Object, bool]] = [
        ({}, {}, True),
        ({}, {"labels": {enforce: "baseline"}}, True),
        ({}, {"annotations": {"meta.helm.sh/release-name": "other"}}, True),
        ({}, {"labels": {enforce: "privileged"}}, False),
        ({}, {"annotations": {"meta.helm.sh/release-name": "cordboard"}}, False),
        ({"gateways": {"network": "pod"}}, {}, False),
        ({"gateways": {"createNamespace": False}}, {}, False),
    ]
    for values, metadata, is_problem in cases:
        live = {"gatewayNamespace": {"metadata": {"name": "cordboard-gateways", **metadata}}}
        error = refusal(values, live)
        if (bool(error), remedy in error) != (is_problem, is_problem):
            yield f"installing {values} with the namespace {metadata} gives the error {error!r}"
        if (remedy in notes(values, deployed(values) | live)) != is_problem:
            yield f"upgrading {values} with the namespace {metadata} must {'' if is_problem else 'not '}warn"


def reused_values_problems() -> Iterator[str]:
    """Check that values which the previous chart did not have behave like their defaults."""
    features: Values = {
        **load_balancer(),
        "backups": {"to": "s3://backups/"},
        "certificates": {"issuer": {"name": "ours"}},
        "monitoring": {"operator": True},
    }
    new_features: Values = {
        "configuration": {"configMaps": ["centre"]},
        "mail": {"server": "smtp:587", "from": "a@example.com", "user": "a", "passwordSecret": {"name": "smtp"}},
        "tts": {"url": "http://tts", "apiKeySecret": {"name": "tts"}},
        "desk": {"turn": {"urls": ["turn:turn.example.com"], "secret": {"name": "turn"}}},
    }
    for values in (features, new_features):
        # The desk's default memory limit has grown, and a reused value rightly keeps the old one.
        values.setdefault("desk", {})["resources"] = {"limits": {"memory": "512Mi"}}
        if render(values, defaults=PREVIOUS_VALUES) != render(values):
            yield f"--reuse-values from the previous chart renders other objects than a new installation of {values}"


def problems() -> Iterator[str]:
    """Describe each upgrade that the chart handles wrongly."""
    yield from refusal_problems()
    yield from autoscaling_problems()
    yield from storage_problems()
    yield from namespace_problems()
    yield from pod_security_problems()
    yield from reused_values_problems()
