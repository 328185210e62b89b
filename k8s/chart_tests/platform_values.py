"""Tests of the values that a platform team sets: labels, identities, volumes, certificates and configuration."""

import json
import shutil
import tempfile
from collections.abc import Iterator
from fnmatch import fnmatch
from pathlib import Path

import helm_python as helm
import yaml

from . import production
from .rendering import CHART, Object, Values, arguments, merged, of_kind, pods, render, render_chart

DIGEST = "sha256:" + "ab" * 32
SCHEDULING: Values = {
    "labels": {"tier": "voice"},
    "annotations": {"sidecar": "off"},
    "priorityClassName": "critical",
    "nodeSelector": {"pool": "voice"},
    "tolerations": [{"key": "voice", "operator": "Exists"}],
}
FILES: Values = {
    "serviceAccount": {"create": True, "annotations": {"identity": "cloud"}},
    "volumes": [{"name": "extra", "configMap": {"name": "extra"}}],
    "volumeMounts": [{"name": "extra", "mountPath": "/extra"}],
}
AZURE_KEY: Values = {"apiKeySecret": {"name": "azure"}, "apiKeyHeader": "api-key"}
DOCUMENTS = "kind: Queue\nname: support\n---\nkind: Prompt\nname: hello\ntext: '{{ not a template }}'\n"
# Values that make the chart render every kind of pod, with every setting.
EVERYTHING: Values = {
    "commonLabels": {"team": "telephony"},
    "image": {"tag": "9.8.7", "digest": DIGEST},
    "nodes": SCHEDULING | FILES | {"storage": {"size": "50Gi", "initialSize": "20Gi"}},
    "gateways": SCHEDULING
    | FILES
    | {
        "externalAddress": True,
        "advertise": "sip.example.com",
        "tls": {"secret": "sip", "webSocketPort": 8443},
        "loadBalancer": {"enabled": True, "layout": "single", "class": "example.com/lb"},
    },
    "desk": SCHEDULING | FILES | {"turn": {"urls": ["turn:a", "turns:b:443?transport=tcp"], "secret": {"name": "t"}}},
    # The workers inherit the nodes' volumes.
    "workers": SCHEDULING | {"replicas": 2, "serviceAccount": FILES["serviceAccount"]},
    "backups": FILES | {"to": "s3://backups/"},
    "jobs": SCHEDULING,
    "grpc": {"hosts": ["api.example.com", "203.0.113.7", "2001:db8::7"], "loadBalancer": {"enabled": True}},
    "certificates": {"users": [{"name": "reports", "role": "supervisor"}]},
    "configuration": {"documents": DOCUMENTS, "configMaps": ["centre"], "secrets": ["centre"]},
    "mail": {"server": "smtp:587", "from": "a@example.com", "user": "a", "passwordSecret": {"name": "smtp"}},
    "tts": {"url": "http://tts", "voices": {"en": "alloy", "de": "nova"}, **AZURE_KEY},
    "stt": {
        "url": "http://stt",
        "apiKeyHeader": "x-api-key",
        "fallback": {"url": "http://second", **AZURE_KEY},
        "embeddings": {"url": "http://embeddings", **AZURE_KEY},
    },
    "llm": {"url": "http://llm", "model": "small", **AZURE_KEY},
    "monitoring": {
        "operator": True,
        "dashboards": True,
        "labels": {"release": "prometheus"},
        "runbookUrl": "https://wiki.example.com/alerts",
    },
}
SERVICES = ("node", "gateway", "desk", "worker")
JOBS = ("certificates", "configuration", "volumes", "backups", "test")


def pod_problems(objects: list[Object]) -> Iterator[str]:
    """Check that each setting reaches every pod."""
    if pods(objects).keys() != {*SERVICES, *JOBS}:
        yield f"EVERYTHING must render every kind of pod, but renders {list(pods(objects))}"
    accounts = of_kind(objects, "ServiceAccount")
    for name, pod in pods(objects).items():
        metadata, spec = pod["metadata"], pod["spec"]
        if not {"team", "tier"} <= metadata["labels"].keys() or metadata["annotations"]["sidecar"] != "off":
            yield f"{name}: the pod lacks a label or an annotation"
        for setting in ("priorityClassName", "nodeSelector", "tolerations"):
            if spec.get(setting) != SCHEDULING[setting]:
                yield f"{name}: the pod lacks its {setting}"
        for container in spec["containers"] + spec.get("initContainers", []):
            if container["image"] != f"localhost/cordboard:9.8.7@{DIGEST}":
                yield f"{name}: the image {container['image']} is not pinned"
        if name in (*SERVICES, "backups"):
            if accounts[spec["serviceAccountName"]]["metadata"]["annotations"] != {"identity": "cloud"}:
                yield f"{name}: the pod lacks its service account"
            if FILES["volumeMounts"][0] not in spec["containers"][0]["volumeMounts"]:
                yield f"{name}: the pod lacks its extra volume"
        # With separate workers, the nodes ignore their SMTP and TTS flags.
        if name != "node":
            yield from file_problems(name, pod)


def optional_pod_problems() -> Iterator[str]:
    """Check that the settings also reach the pods of the production values."""
    rendered = pods(render(merged(production.VALUES, {"whisper": SCHEDULING, "jobs": SCHEDULING})))
    for name in ("whisper", "master-key"):
        metadata, spec = rendered[name]["metadata"], rendered[name]["spec"]
        found = spec | {"labels": {"tier": metadata["labels"].get("tier")}}
        found |= {"annotations": {"sidecar": metadata["annotations"].get("sidecar")}}
        yield from (f"{name}: the pod lacks its {key}" for key in SCHEDULING if found.get(key) != SCHEDULING[key])


def file_problems(name: str, pod: Object) -> Iterator[str]:
    """Check that each mount has a volume, and that each file in a flag is on a mount."""
    mounts = pod["spec"]["containers"][0].get("volumeMounts", [])
    volumes = {volume["name"] for volume in pod["spec"].get("volumes", [])} | {"data"}
    yield from (f"{name}: there is no volume {mount['name']}" for mount in mounts if mount["name"] not in volumes)
    for flag in arguments(pod):
        path = flag.partition("=")[2]
        if path.startswith("/") and not any(Path(path).is_relative_to(mount["mountPath"]) for mount in mounts):
            yield f"{name}: no volume is mounted for {flag}"


def object_problems(objects: list[Object]) -> Iterator[str]:
    """Check the labels of all objects, the subjects of all role bindings, and the load balancer."""
    accounts = {(obj["metadata"]["namespace"], name) for name, obj in of_kind(objects, "ServiceAccount").items()}
    for obj in objects:
        kind, name, labels = obj["kind"], obj["metadata"]["name"], obj["metadata"]["labels"]
        if labels.get("team") != "telephony" or labels["app.kubernetes.io/version"] != "9.8.7":
            yield f"{kind} {name} has the labels {labels}"
        if kind in ("PodMonitor", "PrometheusRule") and labels.get("release") != "prometheus":
            yield f"{kind} {name} lacks monitoring.labels"
        for rule in obj["spec"]["groups"][0]["rules"] if kind == "PrometheusRule" else []:
            if not rule["annotations"]["runbook_url"].startswith("https://wiki.example.com/alerts#cordboard"):
                yield f"{rule['alert']} ignores monitoring.runbookUrl"
        if any((subject["namespace"], subject["name"]) not in accounts for subject in obj.get("subjects", [])):
            yield f"{kind} {name} names a service account that does not exist"
    services = of_kind(objects, "Service")
    ports = [(port["port"], port["protocol"]) for port in services["cordboard-sip"]["spec"]["ports"]]
    if ports != [(5060, "UDP"), (5060, "TCP"), (5061, "TCP"), (8443, "TCP")] or "cordboard-sip-udp" in services:
        yield f"one Service must have all SIP ports, but cordboard-sip has {ports}"


def flag_problems(objects: list[Object]) -> Iterator[str]:
    """Check the flags that the values for e-mail, TTS, STT, TURN, users and configuration become."""
    service_flags = {
        "--smtp-server=smtp:587",
        "--mail-from=a@example.com",
        "--mail-user=a",
        "--mail-password-file=/mail-password/value",
        "--tts-url=http://tts",
        "--tts-voices=de=nova,en=alloy",
        "--tts-key-file=/tts-key/value",
        "--tts-key-header=api-key",
        "--stt-url=http://stt",
        "--stt-key-header=x-api-key",
        "--stt-fallback-url=http://second",
        "--stt-fallback-key-file=/stt-fallback-key/value",
        "--stt-fallback-key-header=api-key",
        "--stt-embeddings-url=http://embeddings",
        "--stt-embeddings-key-file=/stt-embeddings-key/value",
        "--stt-embeddings-key-header=api-key",
        "--llm-url=http://llm",
        "--llm-model=small",
        "--llm-key-file=/llm-key/value",
        "--llm-key-header=api-key",
    }
    sources = {f"--file=/configuration/{path}" for path in ("values", "configmaps/centre", "secrets/centre")}
    expected = {
        "worker": service_flags,
        "gateway": {"--advertise=sip.example.com", "--machine=$(MACHINE)", "--machine-rtp"},
        "desk": {"--turn-url=turn:a,turns:b:443?transport=tcp", "--turn-secret-file=/turn-secret/value"},
        "certificates": {"--user=reports=supervisor"},
        "configuration": {"--prune", "--yes", *sources},
    }
    for name, flags in expected.items():
        if missing := flags - set(arguments(pods(objects)[name])):
            yield f"{name}: the pod lacks {sorted(missing)}"
    if of_kind(objects, "ConfigMap")["cordboard-configuration"]["data"] != {"documents.yaml": DOCUMENTS}:
        yield "the ConfigMap must hold configuration.documents unchanged"

    # The embedded workers, with one value that a flag overrides under its old name.
    embedded = pods(
        render(
            {key: EVERYTHING[key] for key in ("mail", "tts", "stt", "llm")}
            | {"nodes": {"flags": ["--mail-server=other:25"], "serviceAccount": {"name": "existing"}}}
            | {"image": {"tag": f"9.8.7@{DIGEST}"}, "configuration": {"configMaps": ["centre"], "prune": False}}
        )
    )
    node = embedded["node"]
    yield from file_problems("node", node)
    if service_flags - set(arguments(node)) != {"--smtp-server=smtp:587"}:
        yield f"an embedded worker must get the service values that no flag overrides: {arguments(node)}"
    if node["spec"]["serviceAccountName"] != "existing":
        yield "the nodes must use an existing service account"
    if node["metadata"]["labels"]["app.kubernetes.io/version"] != "9.8.7" or DIGEST not in json.dumps(node):
        yield "a digest in image.tag must pin the image and stay out of the labels"
    if "--prune" in arguments(embedded["configuration"]):
        yield "configuration.prune=false must turn pruning off"


def runbook_problems() -> Iterator[str]:
    """Check that alerts link to the desk's manual, unless the desk has no host name."""
    for host, prefix in (("desk.example.com", "https://desk.example.com/"), ("", "")):
        [rules] = of_kind(render({"desk": {"host": host}, "monitoring": {"operator": True}}), "PrometheusRule").values()
        for rule in rules["spec"]["groups"][0]["rules"]:
            if rule["annotations"]["runbook_url"] != f"{prefix}docs/alerts.md#{rule['alert'].lower()}":
                yield f"with desk.host={host}, {rule['alert']} links to {rule['annotations']['runbook_url']}"


def oauth_problems() -> Iterator[str]:
    """Check the flags and files for SMTP authentication with OAuth."""
    secrets = {"clientSecret": {"name": "smtp"}, "refreshTokenSecret": {"name": "smtp"}}
    oauth = {"tokenUrl": "https://login/token", "clientId": "id", "scope": "mail", **secrets}
    node = pods(render({"mail": {"server": "smtp:587", "from": "a@example.com", "oauth": oauth}}))["node"]
    yield from file_problems("node", node)
    flags = [flag.removeprefix("--smtp-oauth-") for flag in arguments(node) if flag.startswith("--smtp-oauth-")]
    files = [f"{name}-file=/smtp-oauth-{name}/value" for name in ("client-secret", "refresh-token")]
    if flags != ["client-id=id", *files, "scope=mail", "token-url=https://login/token"]:
        yield f"mail.oauth becomes the flags {flags}"


def certificate_problems(objects: list[Object]) -> Iterator[str]:
    """Check that the Job and cert-manager put every address of the nodes into the certificates."""
    job, node = (pods(objects)[name]["spec"]["containers"][0]["env"] for name in ("certificates", "node"))
    variables = {variable["name"]: variable.get("value", "") for variable in job + node}
    hosts = variables["CORDBOARD_NODE_HOSTS"].split(",")
    endpoints = [address.removesuffix(":7000") for address in variables["CORDCTL_ENDPOINT"].split(",")]
    for host in [*endpoints, "cordboard-grpc.cordboard.svc", "localhost", *EVERYTHING["grpc"]["hosts"]]:
        if not any(fnmatch(host, pattern) for pattern in hosts):
            yield f"the nodes' certificates do not cover {host}"
    roles = [obj for obj in objects if obj["kind"] == "Role"]
    if not any("cordboard-user-reports" in role["rules"][0]["resourceNames"] for role in roles):
        yield "the certificate Job cannot renew a user's Secret"

    issuer = {"name": "ours", "kind": "AWSPCAClusterIssuer", "group": "awspca.cert-manager.io"}
    values = EVERYTHING | {"certificates": EVERYTHING["certificates"] | {"issuer": issuer}}
    certificates = {name: obj["spec"] for name, obj in of_kind(render(values), "Certificate").items()}
    n2, addresses = certificates["cordboard-n2"], ["127.0.0.1", "203.0.113.7", "2001:db8::7"]
    if n2["ipAddresses"] != addresses or set(n2["dnsNames"]) != {"n2", *hosts} - set(addresses):
        yield f"cert-manager must request the same host names as the Job: {n2}"
    user = certificates["cordboard-user-reports"]
    if user["uris"] != ["cordboard://cordboard/user/reports?role=supervisor"] or user["issuerRef"] != issuer:
        yield f"cert-manager must issue a user's certificate: {user}"
    unnamed = render({"certificates": {"issuer": {"name": "ours", "hostNames": False}}})
    if "dnsNames" in of_kind(unnamed, "Certificate")["cordboard-n1"]["spec"]:
        yield "certificates.issuer.hostNames=false must request no host names"


def subchart_problems() -> Iterator[str]:
    """Check the chart as a dependency of a parent whose named templates have common names."""
    with tempfile.TemporaryDirectory() as folder:
        parent = Path(folder)
        shutil.copytree(CHART, parent / "charts" / "cordboard")
        dependency = {"name": "cordboard", "version": "*", "condition": "cordboard.enabled"}
        metadata = {"apiVersion": "v2", "name": "platform", "version": "1.0.0", "dependencies": [dependency]}
        (parent / "Chart.yaml").write_text(yaml.dump(metadata))
        (parent / "templates").mkdir()
        helpers = [f'{{{{ define "{name}" }}}}parent{{{{ end }}}}' for name in ("labels", "image", "selector")]
        (parent / "templates" / "_helpers.tpl").write_text("\n".join(helpers))
        values = EVERYTHING | {"enabled": True, "fullnameOverride": "cordboard"}
        objects = render_chart(parent, {"cordboard": values, "global": {"region": "eu"}}, release="platform")
    # The note in the configuration history names the Helm release.
    if json.loads(json.dumps(objects).replace("release platform", "release cordboard")) != render(EVERYTHING):
        yield "as a subchart with fullnameOverride, the chart must render the same objects as a release of that name"


def name_problems() -> Iterator[str]:
    """Check that a name is either refused or short enough for every Job and CronJob."""
    for length in (33, 39, 40, 53):
        try:
            objects = render(EVERYTHING | {"fullnameOverride": "a" * length})
        except helm.HelmError as error:
            if length == 33 or "fullnameOverride" not in str(error):
                yield f"a name of {length} characters is refused for the wrong reason: {error}"
            continue
        for kind, limit in (("CronJob", 52), ("Job", 63)):
            if any(len(name) > limit for name in of_kind(objects, kind)):
                yield f"a name of {length} characters gives a {kind} name that Kubernetes rejects"


def problems() -> Iterator[str]:
    """Describe each value that does not have its effect."""
    objects = render(EVERYTHING)
    yield from pod_problems(objects)
    yield from optional_pod_problems()
    yield from object_problems(objects)
    yield from flag_problems(objects)
    yield from runbook_problems()
    yield from oauth_problems()
    yield from certificate_problems(objects)
    yield from subchart_problems()
    yield from name_problems()
