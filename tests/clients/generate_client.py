"""generate_client.py DESK_URL: generates the Python client in the current folder, and checks its models."""

import importlib
import json
import subprocess
import sys
from pathlib import Path

import httpx


def generate(url: str) -> None:
    """Runs the generator. It warns of each operation or schema that it leaves out, which fails the test."""
    # Formatting the generated code would only take time.
    Path("generator.yaml").write_text("post_hooks: []")
    generator = str(Path(sys.executable).with_name("openapi-python-client"))
    options = ["--meta=none", "--output-path=cordboard", "--config=generator.yaml", "--fail-on-warning"]
    subprocess.run([generator, "generate", f"--url={url}", *options], check=True)


def main(desk: str) -> None:
    """Checks that the client loses nothing of a document, and that it accepts what a later release adds."""
    url = f"{desk}/api/v1/openapi.json"
    generate(url)
    sys.path.insert(0, ".")
    models = importlib.import_module("cordboard.models")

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
