"""Tests of nodes.secretsKeySecret, which gives the nodes the files of --secrets-key."""

from collections.abc import Iterator

from .production import VALUES, WITHOUT_SECRETS, secret_references
from .rendering import Object, Values, merged, of_kind, pods, refusal, render
from .upgrades import PREVIOUS_VALUES

SECRET = "cordboard-secrets-key"


def key_entries(pod: Object) -> list[tuple[str, str]]:
    """Return the Secret and the entry behind each key file of a pod, in the order in which a node reads them."""
    [container] = pod["spec"]["containers"]
    volumes = {it["name"]: it.get("secret", {}) for it in pod["spec"].get("volumes", [])}
    files = {
        f"{mount['mountPath']}/{item['path']}": (volumes[mount["name"]]["secretName"], item["key"])
        for mount in container.get("volumeMounts", [])
        for item in volumes.get(mount["name"], {}).get("items", [])
    }
    lists = [it["value"] for it in container.get("env", []) if it["name"] == "CORDBOARD_SECRETS_KEY"]
    return [files[path] for paths in lists for path in paths.split(",")]


def mount_problems() -> Iterator[str]:
    """Check that only the nodes get the keys, and in the order of the values."""
    for part, pod in pods(render(VALUES)).items():
        has_secret = any(name == SECRET for name, _ in secret_references(pod))
        expected = (True, [(SECRET, "key-1")]) if part == "node" else (False, [])
        if (has_secret, key_entries(pod)) != expected:
            yield f"{part}: only the nodes must get the secrets key"

    rotating: Values = {"nodes": {"secretsKeySecret": {"name": "own", "keys": ["new", "a-retired"]}}}
    cases = [
        (render({}), []),
        (render(rotating), [("own", "new"), ("own", "a-retired")]),
        (render({"nodes": {"secretsKeySecret": {"name": "own"}}}, defaults=PREVIOUS_VALUES), [("own", "key-1")]),
    ]
    for objects, entries in cases:
        if (found := key_entries(pods(objects)["node"])) != entries:
            yield f"the nodes must get the secrets keys {entries}, not {found}"

    for keys in ([], ["a,b"], ["a", "a"]):
        if not refusal({"nodes": {"secretsKeySecret": {"name": "own", "keys": keys}}}):
            yield f"the chart accepts the secrets keys {keys}"


def upgrade_problems() -> Iterator[str]:
    """Check that an upgrade is refused if it would leave a node waiting for the Secret."""
    without_key = merged(WITHOUT_SECRETS, {"nodes": {"secretsKeySecret": {"name": ""}}})
    live = {"nodes": of_kind(render(without_key), "StatefulSet")["cordboard-node"]}
    if SECRET not in refusal(WITHOUT_SECRETS, live):
        yield "an upgrade must be refused if the secrets key does not exist"

    with_secret = live | {"secretsKey": {"kind": "Secret"}}
    for values, objects in ((VALUES, live), (without_key, live), (WITHOUT_SECRETS, with_secret)):
        if error := refusal(values, objects):
            yield f"an upgrade that has the secrets key or needs none is refused: {error}"


def problems() -> Iterator[str]:
    """Describe each way in which the chart mishandles the secrets key."""
    yield from mount_problems()
    yield from upgrade_problems()
