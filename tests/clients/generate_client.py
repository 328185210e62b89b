"""generate_client.py DESK_URL ADMIN_TOKEN: generates the Python client in the current folder, and checks it."""

import importlib
import json
import re
import subprocess
import sys
from pathlib import Path

import httpx

# The settings of docs/guides/integrators/http-api.md. Formatting the generated code would only take time.
# An unoptimised desk builds the document at the first request, and a busy machine can need longer than the default
# timeout of 5 seconds.
GENERATOR_CONFIG = """
content_type_overrides: {audio/ogg: application/octet-stream, audio/wav: application/octet-stream}
post_hooks: []
http_timeout: 60
"""


def generate(url: str) -> None:
    """Runs the generator, which warns of everything that it leaves out."""
    Path("generator.yaml").write_text(GENERATOR_CONFIG)
    generator = str(Path(sys.executable).with_name("openapi-python-client"))
    command = [generator, "generate", f"--url={url}", "--meta=none", "--output-path=cordboard"]
    result = subprocess.run([*command, "--config=generator.yaml"], capture_output=True, text=True, check=False)
    output = result.stdout + result.stderr
    assert result.returncode == 0, output
    # The generator cannot send YAML, so `apply_documents` takes only JSON.
    warnings = re.findall(r"^(?:WARNING|Unable|Error).*", output, re.MULTILINE)
    assert warnings == ["WARNING parsing POST /api/v1/config within config."], output


def change_a_queue(desk: str, token: str) -> None:
    """Writes and reads a typed document."""
    client = importlib.import_module("cordboard").AuthenticatedClient(desk, token)
    models = importlib.import_module("cordboard.models")
    apply, put, patch, get = (
        importlib.import_module(f"cordboard.api.config.{name}").sync
        for name in ["apply_documents", "put_document", "patch_document", "get_document"]
    )
    overflow = models.ConfigOverflowRule(after="1m", do=models.ConfigQueueRuleAction(add_queue="support"))
    queue = models.QueueDocument(kind="Queue", name="sales", overflow=[overflow])
    assert apply(client=client, body=[queue], dry_run=True).changes[0].action == "created"
    assert put("queues", "sales", client=client, body=queue).changes[0].action == "created"
    patch("queues", "sales", client=client, body=models.DocumentPatch.from_dict({"strategy": "ring-all"}))
    stored = get("queues", "sales", client=client)
    assert (stored.strategy, stored.overflow) == (models.QueueDocumentStrategy.RING_ALL, [overflow]), stored


def main(desk: str, token: str) -> None:
    """Checks that the client loses nothing of a document, and that it accepts what a later release adds."""
    url = f"{desk}/api/v1/openapi.json"
    generate(url)
    sys.path.insert(0, ".")
    models = importlib.import_module("cordboard.models")
    change_a_queue(desk, token)

    for block in json.loads(Path("documents.json").read_text()):
        for document in map(json.loads, block["json"]):
            document["later_setting"] = 1
            model = getattr(models, f"{document['kind']}Document").from_dict(document)
            assert model.to_dict() == document, document
            assert model.additional_keys == ["later_setting"], model

    get_agent = httpx.get(url, timeout=60).json()["paths"]["/api/v1/agents/{name}"]["get"]
    agent = get_agent["responses"]["200"]["content"]["application/json"]["example"]
    assert models.AgentInfo.from_dict(agent).state is models.AgentState.READY
    assert models.AgentInfo.from_dict({**agent, "state": "training", "later_field": 1}).state == "training"


if __name__ == "__main__":
    main(*sys.argv[1:])
