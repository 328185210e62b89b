"""Generates the Kustomize manifests from the Helm chart, and validates the chart and the manifests.

`python manifests.py` checks the files, and `python manifests.py --write` regenerates them. See requirements.txt.
"""

import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import dashboards
import helm_python as helm
import kubernetes_validate as schemas  # type: ignore[import-untyped]
import yaml
from chart_tests import (
    call_recording,
    history_database,
    large_centres,
    network_policies,
    platform_values,
    production,
    secrets_key,
    upgrades,
    worker_autoscaling,
)

HERE = Path(__file__).parent
CHART = HERE / "chart"
FOLDERS = [HERE / "base", *sorted(path for path in (HERE / "overlays").iterdir() if path.is_dir())]
RELEASE = NAMESPACE = "cordboard"
# The oldest and newest Kubernetes versions in use, and one in between.
VERSIONS = ["1.31", "1.34", "1.37"]
HEADER = "# Generated from the Helm chart by `make manifests`. Do not edit; change values.yaml in this folder.\n"
KUSTOMIZATION = "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nresources: [cordboard.yaml]\n"
# Separate workers, with settings that they must inherit, override or ignore.
WITH_WORKERS: dict[str, Any] = {
    "nodes": {
        "flags": ["--cores=2", "--mail-server=old:25", "--mail-from=a@example.com", "--message-store=s3://voicemail/"],
        "env": [{"name": "AWS_REGION", "value": "old"}, {"name": "AWS_ACCESS_KEY_ID", "value": "key"}],
    },
    "workers": {"replicas": 2, "flags": ["--smtp-server=new:25"], "env": [{"name": "AWS_REGION", "value": "new"}]},
    "monitoring": {"operator": True},
}
# Additional values that the chart must render, besides those in FOLDERS.
EXTRA_VALUES: list[dict[str, Any]] = [
    history_database.POSTGRES | worker_autoscaling.autoscaled(cpuRequest=2, recordingBacklog=200),
    {
        "certificates": {"issuer": {"name": "ours"}},
        "gateways": {"autoscaling": {"enabled": True}, "externalAddress": True},
        "backups": {"to": "s3://backups/cordboard/", "secret": "store"},
        "workers": {"replicas": 2, "nodeSelector": {"a": "b"}, "tolerations": [{"operator": "Exists"}]},
        "desk": {
            "host": "desk.example.com",
            "tls": {"secret": "desk"},
            "ingress": {"class": "nginx", "annotations": {"a": "b"}},
            "nodeSelector": {"a": "b"},
            "tolerations": [{"operator": "Exists"}],
        },
    },
    {
        "nodes": {"replicas": 1, "storage": {"class": "fast"}, "nodeSelector": {"a": "b"}},
        "gateways": {
            "network": "pod",
            "createNamespace": False,
            "namespace": "phones",
            "advertise": "203.0.113.1",
            "tls": {"secret": "sip", "webSocketPort": 8443},
            "loadBalancer": {"enabled": True, "annotations": {"a": "b"}, "sourceRanges": ["192.0.2.0/24"]},
        },
        "desk": {
            "host": "desk.example.com",
            "tls": {"secret": "desk"},
            "loadBalancer": {"enabled": True, "annotations": {"a": "b"}, "sourceRanges": ["192.0.2.0/24"]},
            "phones": ["wss://203.0.113.1:8443"],
        },
        "workers": {"replicas": 1, "annotations": {"a": "b"}},
        "traces": "http://tempo:4317",
        "ipFamily": "IPv6",
        "priorityClasses": {"create": True},
        "networkPolicy": {"enabled": False},
        "backups": {"to": "/backups/", "claim": "disk"},
        "monitoring": {"dashboards": True, "operator": True},
    },
    {"desk": {"replicas": 0, "host": "desk.example.com"}},
    {"desk": {"host": "desk.example.com", "ingress": {"enabled": False}}},
    WITH_WORKERS,
    history_database.SQLITE,
    history_database.POSTGRES,
    call_recording.WITH_SQLITE,
    platform_values.EVERYTHING,
    network_policies.EVERY_POD,
]
# API groups of operators, which the Kubernetes schemas do not cover.
OPERATOR_API_GROUPS = ("cert-manager.io/", "monitoring.coreos.com/")
# Invalid values, each with text that the error message must contain.
INVALID_VALUES: list[tuple[dict[str, Any], str]] = [
    ({"nodes": {"replicas": 2}}, "Set it to 3"),
    ({"nodes": {"replicas": 10}}, "Increase certificates.nodes"),
    ({"gateways": {"namespace": NAMESPACE}}, "Choose a separate namespace"),
    ({"gateways": {"replicas": 21}}, "Increase certificates.gateways"),
    ({"gateways": {"rtp": {"first": 20000}}}, "must not be greater than gateways.rtp.last"),
    ({"gateways": {"sipPort": 12000}}, "inside the RTP port range"),
    ({"gateways": {"loadBalancer": {"enabled": True}}}, "gateways.advertise"),
    ({"gateways": {"tls": {"webSocketPort": 8443}}}, "gateways.tls.secret"),
    ({"gateways": {"tls": {"webSocketPort": 10443, "secret": "sip"}}}, "inside the RTP port range"),
    ({"desk": {"phones": ["wss://g1.example.com:8443"]}}, "gateways.tls.webSocketPort"),
    ({"desk": {"phones": ["ws://g1.example.com:8080"]}}, "/desk/phones"),
    ({"desk": {"loadBalancer": {"enabled": True}}}, "desk.tls.secret"),
    ({"desk": {"tls": {"secret": "desk"}}}, "desk.host"),
    ({"desk": {"host": "https://desk.example.com"}}, "/desk/host"),
    ({"workers": {"replicas": -1}}, "/workers/replicas"),
    (worker_autoscaling.autoscaled(min=9), "workers.autoscaling.max"),
    (worker_autoscaling.autoscaled(cpuRequest="0"), "/workers/autoscaling/cpuRequest"),
    (history_database.SQLITE | worker_autoscaling.autoscaled(), "Turn workers.autoscaling off"),
    ({"nodes": {"flags": ["--embedded-worker=false"]}}, "workers.replicas"),
    ({"backups": {"to": "/backups/"}}, "backups.claim"),
    ({"backups": {"to": "s3://backups/monday"}}, "/backups/to"),
    ({"replicaCount": 3}, "replicaCount"),
    ({"nodes": {"replicas": "three"}}, "/nodes/replicas"),
    ({"traces": "tempo:4317"}, "/traces"),
    ({"image": {"digest": "9f86d0"}}, "/image/digest"),
    ({"image": {"tag": f"1@{platform_values.DIGEST}", "digest": platform_values.DIGEST}}, "Remove one"),
    ({"commonLabels": {"app.kubernetes.io/instance": "other"}}, "/commonLabels"),
    ({"nodes": {"serviceAccount": {"annotations": {"a": "b"}}}}, "serviceAccount.create"),
    ({"grpc": {"hosts": ["api.example.com:7000"]}}, "/grpc/hosts"),
    ({"certificates": {"users": [{"name": "a", "role": "node"}]}}, "/certificates/users"),
    ({"certificates": {"users": [{"name": "a", "role": "admin"}, {"name": "a", "role": "viewer"}]}}, "twice"),
    ({"certificates": {"issuer": {"kind": "Vault"}}}, "certificates.issuer.group"),
    ({"desk": {"turn": {"urls": ["turn:turn.example.com"]}}}, "desk.turn.secret.name"),
    ({"mail": {"server": "smtp:587"}}, "mail.from"),
    ({"mail": {"server": "smtp:587", "from": "a@example.com", "user": "a"}}, "mail.passwordSecret.name"),
    ({"mail": {"server": "smtp:587", "from": "a@example.com", "oauth": {"clientId": "a"}}}, "mail.oauth.tokenUrl"),
    ({"tts": {"model": "tts-1"}}, "tts.url"),
    ({"stt": {"fallback": {"url": "http://stt"}}}, "stt.url"),
    ({"stt": {"url": "http://stt", "fallback": {"model": "base"}}}, "stt.fallback.url"),
    (history_database.SQLITE | {"workers": {"replicas": 2}}, "SQLite allows only one worker"),
    ({"database": history_database.SQLITE["database"] | history_database.POSTGRES["database"]}, "one history database"),
    ({"database": {"postgres": {"caSecret": {"name": "ca"}}}}, "database.postgres.urlSecret.name"),
    ({"recording": call_recording.RECORDING}, "needs the history database"),
    (history_database.SQLITE | {"recording": {"store": call_recording.STORE}}, "recording.masterKeySecret.name"),
    ({"recording": {"masterKeySecret": {"name": "master"}}}, "Set recording.store"),
    ({"recording": {"store": "bucket"}}, "/recording/store"),
    (production.VALUES | {"secrets": {production.MASTER_KEY: {"master-key": "own"}}}, "masterKeySecret.create off"),
    ({"secrets": {"store": {"PORT": 9000}}}, "/secrets/store/PORT"),
    ({"gateways": {"secrets": {"Store": {"a": "b"}}}}, "Store"),
    ({"whisper": {"enabled": True}, "stt": {"url": "http://stt"}}, "stt.fallback.url"),
    ({"networkPolicy": {"egress": {"database": [{"port": 5432}]}}}, "/networkPolicy/egress/database"),
]


def rendered(chart: helm.Chart, values: dict[str, Any]) -> str:
    """Render the chart with the given values and return all objects but the test hook, ordered by template file."""
    files = chart.render(values, name=RELEASE, namespace=NAMESPACE)
    del files["cordboard/templates/tests/status.yaml"]
    texts = [text.strip("\n") for path, text in sorted(files.items()) if path.endswith(".yaml") and text.strip()]
    text = "\n---\n".join(text.removeprefix("---\n") for text in texts) + "\n"
    return text.replace("managed-by: Helm", "managed-by: kustomize")


def problems(text: str) -> Iterator[str]:
    """Yield the manifests' violations of the Kubernetes schemas and of our own rules."""
    objects = [obj for obj in yaml.safe_load_all(text) if obj]
    names = Counter(f"{obj['kind']} {obj['metadata'].get('namespace')}/{obj['metadata']['name']}" for obj in objects)
    yield from (f"{name} is defined {count} times" for name, count in names.items() if count > 1)
    for obj in objects:
        kind, name = obj["kind"], obj["metadata"]["name"]
        if not obj["apiVersion"].startswith(OPERATOR_API_GROUPS):
            for version in VERSIONS:
                try:
                    schemas.validate(obj, version, strict=True)
                except schemas.ValidationError as error:
                    yield f"{kind} {name} in Kubernetes {version}: {error.message}"
        if kind == "Service":
            protocols = {port.get("protocol", "TCP") for port in obj["spec"]["ports"]}
            if len(protocols) > 1 and name != f"{RELEASE}-sip":
                yield f"Service {name}: some load balancers cannot mix protocols, so only layout=single may do that"
            is_external = obj["spec"].get("type") in ("LoadBalancer", "NodePort")
            if is_external and obj["spec"].get("externalTrafficPolicy") != "Local":
                yield f"Service {name}: externalTrafficPolicy must be Local to preserve client IP addresses"
        if kind in ("StatefulSet", "Deployment"):
            yield from pod_problems(obj, objects)
        if kind == "Ingress":
            yield from ingress_problems(obj, objects)


def pod_problems(workload: dict[str, Any], objects: list[dict[str, Any]]) -> Iterator[str]:
    """Yield the problems in the pod template of a StatefulSet or Deployment."""
    name, template = workload["metadata"]["name"], workload["spec"]["template"]
    labels, namespace = template["metadata"]["labels"], workload["metadata"]["namespace"]
    spec = template["spec"]
    [container] = spec["containers"]

    def selects(selector: dict[str, str], obj: dict[str, Any]) -> bool:
        return bool(obj["metadata"].get("namespace") == namespace and selector.items() <= labels.items())

    budgets = [obj for obj in objects if obj["kind"] == "PodDisruptionBudget"]
    if sum(selects(obj["spec"]["selector"]["matchLabels"], obj) for obj in budgets) != 1:
        yield f"{name}: exactly one PodDisruptionBudget must select its pods"
    services = [obj for obj in objects if obj["kind"] == "Service" and selects(obj["spec"]["selector"], obj)]
    service_names = [obj["metadata"]["name"] for obj in services]
    # Workers only make outbound connections, so they have no Service.
    service = workload["spec"].get("serviceName", name if container["name"] == "whisper" else f"{name}s")
    if container["name"] != "worker" and service not in service_names:
        yield f"{name}: its Service does not select its pods"
    ports = {port["name"] for port in container["ports"]}
    target_ports = {port["targetPort"] for obj in services for port in obj["spec"]["ports"]}
    if missing := sorted(target_ports - ports):
        yield f"{name}: its Services target the ports {missing}, which the container does not declare"
    drain_times_ms = [
        int(flag.removeprefix("--drain-ms=")) for flag in container["args"] if flag.startswith("--drain-ms=")
    ]
    # Allow 1 s to find other gateways, 2 s for the shards to notice, and time for the shutdown itself.
    if spec["terminationGracePeriodSeconds"] < sum(drain_times_ms) / 1000 + 10:
        yield f"{name}: terminationGracePeriodSeconds is too short for --drain-ms"
    needs_api_access = any(flag.startswith("--machine=") for flag in container["args"])
    if (
        spec["automountServiceAccountToken"] != needs_api_access
        or not container["securityContext"]["readOnlyRootFilesystem"]
    ):
        yield f"{name}: the root file system must be read-only, and only --machine needs a service account token"
    if "memory" not in container["resources"]["limits"] or "cpu" in container["resources"]["limits"]:
        yield f"{name}: set a memory limit but no CPU limit; CPU throttling pauses Raft and audio for up to 100 ms"


def ingress_problems(ingress: dict[str, Any], objects: list[dict[str, Any]]) -> Iterator[str]:
    """Yield an error for each Ingress backend that has no matching Service port."""
    name, namespace = ingress["metadata"]["name"], ingress["metadata"]["namespace"]
    services = [obj for obj in objects if obj["kind"] == "Service" and obj["metadata"]["namespace"] == namespace]
    service_ports = {(obj["metadata"]["name"], port["name"]) for obj in services for port in obj["spec"]["ports"]}
    for rule in ingress["spec"]["rules"]:
        for path in rule["http"]["paths"]:
            service = path["backend"]["service"]
            if (service["name"], service["port"]["name"]) not in service_ports:
                yield f"Ingress {name}: there is no Service {service['name']} with the port {service['port']['name']}"


def worker_problems(chart: helm.Chart) -> Iterator[str]:
    """Yield the problems in how `workers.replicas` switches between embedded and separate workers."""
    # `"workers": None` removes the section, as `helm upgrade --reuse-values` from an older chart does.
    embedded: list[dict[str, Any]] = [{}, {"workers": None}, {"certificates": {"issuer": {"name": "ours"}}}]
    for values in embedded:
        text = rendered(chart, values)
        if any(fragment in text for fragment in ("--embedded-worker", "--workers", "component: worker", "worker/w1")):
            yield f"{values}: separate workers must be off by default"
    text = rendered(chart, WITH_WORKERS)
    objects = {(obj["kind"], obj["metadata"]["name"]): obj for obj in yaml.safe_load_all(text) if obj}
    [node] = objects["StatefulSet", "cordboard-node"]["spec"]["template"]["spec"]["containers"]
    [worker] = objects["Deployment", "cordboard-worker"]["spec"]["template"]["spec"]["containers"]
    if "--embedded-worker=false" not in node["args"]:
        yield "separate workers must turn the embedded workers off"
    flags = worker["args"][worker["args"].index("--log-format=json") + 1 :]
    if flags != ["--smtp-server=new:25", "--mail-from=a@example.com", "--message-store=s3://voicemail/"]:
        yield f"workers must inherit only the SMTP, TTS and store flags that they do not override, but get {flags}"
    variables = [(obj["name"], obj["value"]) for obj in worker["env"] if obj["name"].startswith("AWS_")]
    if variables != [("AWS_ACCESS_KEY_ID", "key"), ("AWS_REGION", "new")]:
        yield f"workers must inherit the variables that they do not override, but get {variables}"
    for kind in ("NetworkPolicy", "PodMonitor"):
        if (kind, "cordboard-workers") not in objects:
            yield f"workers have no {kind}"
    if "--workers=1" not in text:
        yield "the certificate Job must issue the workers' certificate"
    if "/worker/w1" not in rendered(chart, WITH_WORKERS | {"certificates": {"issuer": {"name": "ours"}}}):
        yield "cert-manager must issue the workers' certificate"


def zone_problems(chart: helm.Chart) -> Iterator[str]:
    """Yield the problems in how `nodes.zones` spreads the nodes across availability zones."""
    for zones, expected in [(None, ("ScheduleAnyway", None)), ("required", ("DoNotSchedule", 3))]:
        objects = yaml.safe_load_all(rendered(chart, {"nodes": {"zones": zones}}))
        [nodes] = [
            obj
            for obj in objects
            if obj and obj["metadata"]["name"] == "cordboard-node" and obj["kind"] == "StatefulSet"
        ]
        [spread] = nodes["spec"]["template"]["spec"]["topologySpreadConstraints"]
        if (spread["whenUnsatisfiable"], spread.get("minDomains")) != expected:
            yield f"nodes.zones={zones} gives the constraint {spread}"


def check(chart: helm.Chart, write: bool) -> Iterator[str]:
    """Yield all problems. With `write`, regenerate the files instead of comparing them."""
    for values in [{}, *EXTRA_VALUES]:
        report = helm.lint(CHART, values, strict=True, namespace=NAMESPACE)
        yield from (f"lint: {error}" for error in report["errors"])
    for values in EXTRA_VALUES:
        yield from problems(rendered(chart, values))
    yield from worker_problems(chart)
    yield from worker_autoscaling.problems()
    yield from zone_problems(chart)
    yield from upgrades.problems()
    yield from platform_values.problems()
    yield from history_database.problems()
    yield from call_recording.problems()
    yield from production.problems()
    yield from secrets_key.problems()
    yield from large_centres.problems()
    yield from network_policies.problems()
    expected_files = dashboards.files()
    for folder in FOLDERS:
        values = yaml.safe_load((folder / "values.yaml").read_text())
        text = rendered(chart, values)
        yield from (f"{folder.name}: {problem}" for problem in problems(text))
        jobs = [obj for obj in yaml.safe_load_all(text) if obj and obj["kind"] == "Job"]
        if any("ttlSecondsAfterFinished" not in job["spec"] for job in jobs):
            yield f"{folder.name}: a finished Job must be deleted, or applying another image fails"
        expected_files |= {folder / "cordboard.yaml": HEADER + text, folder / "kustomization.yaml": KUSTOMIZATION}
    for path, text in expected_files.items():
        if write:
            path.write_text(text)
        elif not path.exists() or path.read_text() != text:
            yield f"{path.relative_to(HERE)} is out of date: run `make manifests` to regenerate it"
    manual = (HERE.parent / "docs" / "alerts.md").read_text()
    for rule in yaml.safe_load((HERE / "alerts.yaml").read_text())["groups"][0]["rules"]:
        if f"## {rule['alert']}\n" not in manual:
            yield f"{rule['alert']} has no section in docs/alerts.md"
        if rule["annotations"].get("runbook_url") != f"docs/alerts.md#{rule['alert'].lower()}":
            yield f"the runbook_url of {rule['alert']} does not link to its section in docs/alerts.md"
    for values, fragment in INVALID_VALUES:
        try:
            chart.validate_schema(values)
            rendered(chart, values)
            yield f"the chart accepts the invalid values {values}"
        except helm.HelmError as error:
            if fragment not in str(error):
                yield f"{values}: the error message does not contain {fragment!r}: {error}"


def main() -> int:
    """Print each problem on its own line and return the exit code."""
    with helm.Chart.load(CHART) as chart:
        errors = list(check(chart, "--write" in sys.argv[1:]))
    print("\n".join(errors) or "manifests: all checks passed")
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
