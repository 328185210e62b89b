"""Tests of values-production.yaml with the files of the production guide: the Secrets, the master key and Whisper."""

import ast
import base64
import re
from collections.abc import Iterator

import yaml

from .history_database import POSTGRES, variables
from .rendering import CHART, Object, Values, arguments, merged, notes, of_kind, pods, refusal, render
from .upgrades import PREVIOUS_VALUES

PAGE = (CHART.parents[1] / "docs/guides/sres/production.md").read_text()
ENGINE_VOICES = CHART.parents[1] / "nodes" / "whisper" / "voices.py"
COMMANDS_MAX = 6
MASTER_KEY = "cordboard-master-key"


def page_file(name: str) -> Values:
    """Return the values in one of the page's files."""
    [text] = re.findall(rf"^```yaml\n# {re.escape(name)}\n(.*?)^```$", PAGE, re.MULTILINE | re.DOTALL)
    return dict(yaml.safe_load(text))


WITHOUT_SECRETS = merged(yaml.safe_load((CHART / "values-production.yaml").read_text()), page_file("site.yaml"))
VALUES = merged(WITHOUT_SECRETS, page_file("secrets.yaml"))


def secrets(objects: list[Object]) -> dict[tuple[str, str], Object]:
    """Return the Secrets by namespace and name."""
    return {(it["metadata"]["namespace"], it["metadata"]["name"]): it for it in objects if it["kind"] == "Secret"}


def secret_references(pod: Object) -> Iterator[tuple[str, str | None]]:
    """Yield each Secret that a pod needs, with the entry if it names one."""
    for container in pod["spec"]["containers"]:
        yield from ((source["secretRef"]["name"], None) for source in container.get("envFrom", []))
        for variable in container.get("env", []):
            if reference := variable.get("valueFrom", {}).get("secretKeyRef"):
                yield reference["name"], reference["key"]
    for volume in pod["spec"].get("volumes", []):
        if secret := volume.get("secret"):
            yield from ((secret["secretName"], item.get("key")) for item in secret.get("items", [{}]))


def page_problems(objects: list[Object]) -> Iterator[str]:
    """Check that the page is short, pushes every image, and leaves no Secret for the user to create."""
    commands = re.findall(r"^\$ (.*)", PAGE, re.MULTILINE)
    if len(commands) > COMMANDS_MAX or any(re.search(r"&&|;|\|", command) for command in commands):
        yield f"docs/guides/sres/production.md may have at most {COMMANDS_MAX} simple commands"

    from_jobs = {MASTER_KEY, *(f"cordboard-{part}" for part in ("nodes", "gateways", "desks", "workers"))}
    for name, pod in pods(objects).items():
        repository = pod["spec"]["containers"][0]["image"].rpartition(":")[0]
        if f"pushed {repository}:" not in PAGE:
            yield f"{name}: the page does not push {repository}"
        namespace = "cordboard-gateways" if name == "gateway" else "cordboard"
        for secret, key in secret_references(pod):
            entries = secrets(objects).get((namespace, secret), {}).get("data", {})
            if secret not in from_jobs and not (key in entries if key else entries):
                yield f"{name}: nothing creates the Secret {secret} with the entry {key}"

    [backup] = [command for command in commands if "get secret" in command]
    for text in (backup, "s3://example-recordings/cordboard", "s3://example-backups/cordboard/", "PostgreSQL"):
        if text not in notes(VALUES):
            yield f"the notes must say what to back up, but lack {text!r}"


def secret_problems(objects: list[Object]) -> Iterator[str]:
    """Check that a Secret has its values, stays in its namespace, is never deleted, and restarts its pods."""
    wanted = {"cordboard": VALUES["secrets"], "cordboard-gateways": VALUES["gateways"]["secrets"]}
    for (namespace, name), secret in secrets(objects).items():
        entries = {key: base64.b64decode(value).decode() for key, value in secret["data"].items()}
        if entries != wanted[namespace].get(name):
            yield f"the Secret {namespace}/{name} has the entries {entries}"
        annotations = secret["metadata"]["annotations"]
        if annotations["helm.sh/resource-policy"] != "keep" or "Prune=false" not in str(annotations):
            yield f"an upgrade without secrets.yaml would delete the Secret {name}"
    if "PASSWORD@" in str([obj for obj in objects if obj["kind"] != "Secret"]) + notes(VALUES):
        yield "the database's password must appear only in its Secret"

    change = {"secrets": {"cordboard-store": {"AWS_ACCESS_KEY_ID": "new"}}}
    for values, expected in ((change, {"node", "worker", "desk", "master-key"}), ({"gateways": change}, {"gateway"})):
        before, after = pods(objects), pods(render(merged(VALUES, values)))
        if (restarted := {name for name in before if before[name] != after[name]}) != expected:
            yield f"{values} must replace the pods {expected}, not {restarted}"


def master_key_problems(objects: list[Object]) -> Iterator[str]:
    """Check that only the Job can create the key, and that nothing can change it."""
    if render(VALUES) != objects or secrets(render(WITHOUT_SECRETS)):
        yield "the chart must generate no secret while rendering, because each `helm template` would replace it"

    job, worker = pods(objects)["master-key"], pods(objects)["worker"]
    [volume] = [it["secret"] for it in worker["spec"]["volumes"] if it["name"] == "recording-master-keys"]
    flags = [f"--secret={volume['secretName']}", f"--key={volume['items'][0]['key']}"]
    if arguments(job) != ["recording-key", "kubernetes", *flags, f"--recording-store={VALUES['recording']['store']}"]:
        yield f"the Job must create the workers' key for their store, but runs {arguments(job)}"
    if job["spec"]["containers"][0]["envFrom"] != worker["spec"]["containers"][0]["envFrom"]:
        yield "the Job needs the workers' credentials to list the store"

    rules = [rule for obj in objects if obj["kind"] == "Role" for rule in obj["rules"]]
    verbs = {verb for rule in rules if MASTER_KEY in rule.get("resourceNames", [MASTER_KEY]) for verb in rule["verbs"]}
    if verbs != {"get", "create"}:
        yield f"the roles must allow only reading and creating the master key, not {verbs}"

    # The last is the first step of a restore in docs/guides/sres/backup.md.
    own_key: Values = POSTGRES | {"recording": {"store": "s3://a/", "masterKeySecret": {"name": "own"}}}
    no_store: Values = {"recording": {"store": "", "secret": "", "masterKeySecret": {"name": ""}}}
    for values in (own_key, merged(VALUES, no_store)):
        if "master-key" in pods(render(values)):
            yield f"{values['recording']} must not create a master key"


def store_access_problems() -> Iterator[str]:
    """Check that the master key's Job reaches the store as the workers do, whether they are embedded or not."""
    access: Values = {
        "flags": ["--http-ca-file=/ca/ca.pem", "--smtp-server=smtp:25"],
        "env": [{"name": "AWS_ENDPOINT", "value": "https://store"}],
        "volumes": [{"name": "ca", "configMap": {"name": "ca"}}],
        "volumeMounts": [{"name": "ca", "mountPath": "/ca"}],
    }
    cases: list[tuple[Values, str]] = [
        ({"workers": access}, "cordboard-master-keys"),
        ({"workers": access | {"serviceAccount": {"create": True}}}, "cordboard-workers"),
        ({"workers": {"replicas": 0}, "nodes": access | {"serviceAccount": {"name": "cloud"}}}, "cloud"),
    ]
    for values, account in cases:
        objects = render(merged(VALUES, values))
        job = pods(objects)["master-key"]
        spec, [container] = job["spec"], job["spec"]["containers"]
        found = {"flags": arguments(job)[5:], "volumes": spec["volumes"]}
        found |= {key: container[key] for key in ("env", "volumeMounts")}
        if found != access | {"flags": access["flags"][:1]}:
            yield f"the master key's Job must inherit the workers' access to the store, but has {found}"

        [subject] = of_kind(objects, "RoleBinding")["cordboard-master-key"]["subjects"]
        exists = account in {"cloud", *of_kind(objects, "ServiceAccount")}
        if not exists or {spec["serviceAccountName"], subject["name"]} != {account}:
            yield f"the master key's Job must run as {account}"


def whisper_problems(objects: list[Object]) -> Iterator[str]:
    """Check that the workers get the engine's URL, and which image it runs."""
    [port] = of_kind(objects, "Service")["cordboard-whisper"]["spec"]["ports"]
    flag = f"--stt-url=http://cordboard-whisper.cordboard.svc.cluster.local:{port['port']}"
    if flag not in arguments(pods(objects)["worker"]):
        yield "the workers must send speech to the Whisper Service"

    digest = "sha256:" + "ab" * 32
    cases: list[tuple[Values, str]] = [
        ({}, "localhost/cordboard-whisper:9.8.7"),
        ({"repository": "other/engine", "tag": f"1@{digest}"}, f"other/engine:1@{digest}"),
    ]
    for image, expected in cases:
        # Cordboard's own digest must not reach the engine's image.
        values = {"image": {"tag": f"9.8.7@{digest}"}, "whisper": {"enabled": True, "image": image}}
        rendered = pods(render(values | {"stt": {"fallback": {"url": "http://second"}}}))
        if rendered["whisper"]["spec"]["containers"][0]["image"] != expected:
            yield f"whisper.image={image} must run {expected}"
        if not {flag, "--stt-fallback-url=http://second"} <= set(arguments(rendered["node"])):
            yield "embedded workers must get Whisper and its fallback"


def voice_problems() -> Iterator[str]:
    """Check that the local engine speaks the prompts with its default voices, unless another engine is named."""
    url = "--tts-url=http://cordboard-whisper.cordboard.svc.cluster.local:8178"
    [default_voices] = re.findall(r"^DEFAULT_VOICES = (\([^)]*\))", ENGINE_VOICES.read_text(), re.MULTILINE)
    voices = ",".join(sorted({f"{name[:2]}={name[:2]}" for name in ast.literal_eval(default_voices).split(",")}))
    cases: list[tuple[Values, set[str]]] = [
        ({}, {url, f"--tts-voices={voices}"}),
        ({"tts": {"voices": {"es": "es"}}}, {url, "--tts-voices=es=es"}),
        ({"tts": {"url": "http://tts"}}, {"--tts-url=http://tts"}),
        ({"nodes": {"flags": ["--speech-command=piper"]}}, set()),
        ({"workers": {"env": [{"name": "CORDBOARD_TTS_URL", "value": "http://tts"}]}}, set()),
    ]
    for values, expected in cases:
        worker = pods(render(merged(VALUES, values)))["worker"]
        if {flag for flag in arguments(worker) if flag.startswith("--tts-")} != expected:
            yield f"with {values}, the workers' text-to-speech flags must be {sorted(expected)}"


def tracing_problems() -> Iterator[str]:
    """Check that every role gets the collector's address."""
    url = "http://tempo:4317"
    rendered = pods(render(VALUES | {"traces": url}))
    for name in ("node", "gateway", "worker", "desk"):
        variable = variables(rendered[name]).get("CORDBOARD_OTLP", {})
        if f"--otlp={url}" not in arguments(rendered[name]) and variable.get("value") != url:
            yield f"{name}: the pod sends no traces"


def reused_values_problems() -> Iterator[str]:
    """Check that a feature whose defaults `--reuse-values` omits is refused with the remedy."""
    features: list[Values] = [{"whisper": {"enabled": True}}, {"networkPolicy": {"egress": {"enabled": True}}}]
    for values in features:
        if "--reset-then-reuse-values" not in refusal(values, defaults=PREVIOUS_VALUES):
            yield f"{values} must be refused without its default values"


def problems() -> Iterator[str]:
    """Describe each way in which the production values break the page's promises."""
    objects = render(VALUES)
    yield from page_problems(objects)
    yield from secret_problems(objects)
    yield from master_key_problems(objects)
    yield from store_access_problems()
    yield from whisper_problems(objects)
    yield from voice_problems()
    yield from tracing_problems()
    yield from reused_values_problems()
