"""Tests of the workers' HorizontalPodAutoscaler."""

from collections.abc import Iterator

from .rendering import Values, arguments, of_kind, pods, render
from .upgrades import PREVIOUS_VALUES

NAME = "cordboard-worker"


def autoscaled(**settings: object) -> Values:
    """Return values that turn the autoscaler on."""
    return {"workers": {"autoscaling": {"enabled": True, **settings}}}


def replica_problems() -> Iterator[str]:
    """Check who decides the number of workers."""
    fixed = render({"workers": {"replicas": 5}})
    if of_kind(fixed, "HorizontalPodAutoscaler"):
        yield "the workers' autoscaler must be off by default"
    if pods(fixed)["worker"]["spec"]["containers"][0]["resources"]["requests"]["cpu"] != "100m":
        yield "without autoscaling, workers must keep their CPU request"

    objects = render(autoscaled())
    if "replicas" in of_kind(objects, "Deployment")[NAME]["spec"]:
        yield "a rendered manifest must leave the number of workers to the autoscaler"
    if "--embedded-worker=false" not in arguments(pods(objects)["node"]):
        yield "autoscaled workers must turn the embedded workers off"

    upgraded = render(autoscaled(), {"workers": of_kind(fixed, "Deployment")[NAME]})
    if of_kind(upgraded, "Deployment")[NAME]["spec"].get("replicas") != 5:
        yield "turning autoscaling on must keep the running workers"


def metric_problems() -> Iterator[str]:
    """Check the metrics, and the CPU request that the target refers to."""
    own = {"type": "Pods", "pods": {"metric": {"name": "ours"}}}
    objects = render(autoscaled(cpuRequest="500m", cpuPercent=50, recordingBacklog=200, metrics=[own]))
    cpu, backlog, *others = of_kind(objects, "HorizontalPodAutoscaler")[NAME]["spec"]["metrics"]
    targets = (cpu["resource"]["target"]["averageUtilization"], backlog["external"]["target"]["averageValue"], others)
    if targets != (50, "200", [own]):
        yield f"the workers' autoscaler has the wrong targets: {targets}"
    requests = pods(objects)["worker"]["spec"]["containers"][0]["resources"]["requests"]
    if requests != {"cpu": "500m", "memory": "128Mi"}:
        yield f"cpuRequest must replace only the CPU request, but gives {requests}"

    new, reused = (render(autoscaled(), defaults=defaults) for defaults in (None, PREVIOUS_VALUES))
    if of_kind(new, "HorizontalPodAutoscaler") != of_kind(reused, "HorizontalPodAutoscaler"):
        yield "--reuse-values from the previous chart must give the workers' autoscaler its defaults"
    if len(of_kind(new, "HorizontalPodAutoscaler")[NAME]["spec"]["metrics"]) != 1:
        yield "by default, workers must scale only by CPU, which needs no metrics adapter"


def problems() -> Iterator[str]:
    """Describe each fault of the workers' autoscaler."""
    yield from replica_problems()
    yield from metric_problems()
