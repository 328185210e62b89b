"""check_schemas.py DESK_URL: validates the OpenAPI document's examples, and the documents in documents.json."""

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
from jsonschema import Draft202012Validator
from jsonschema.exceptions import best_match
from ruamel.yaml import YAML

# Each of these has one mistake, which the schemas must find.
INVALID_DOCUMENTS = [
    {"kind": "Queue", "name": "a", "strategy": "fastest"},
    {"kind": "Queue", "name": "a", "wrap_up_secs": 5},
    {"kind": "Queue", "name": "a", "ring_seconds": 100_000},
    {"kind": "Queue", "name": "a", "closed": {"jump": "top"}},
    {"kind": "Queue", "name": "a", "keys": {"x": "hang-up"}},
    {"kind": "Number", "name": "1"},
    {"kind": "Flow", "name": "a", "steps": [{"say": "hello", "keys": {"1": "hang-up"}}]},
    {"kind": "Flow", "name": "a", "steps": [{"wait": "soon"}]},
    {"kind": "Flow", "name": "a", "steps": [{"ask": "a", "otherwise": {"queue": "a", "agent": "b"}}]},
    {"kind": "Webhook", "name": "a", "url": "https://example.com", "secret": "a", "events": ["call.lost"]},
]


def examples(node: Any, path: str) -> Iterator[tuple[str, Any, Any]]:
    """Yields the place, the schema and the value of every example."""
    if isinstance(node, dict):
        if "schema" in node and "example" in node:
            yield path, node["schema"], node["example"]
        for example in node.get("examples", []):
            yield path, node, example
    children = node.items() if isinstance(node, dict) else enumerate(node) if isinstance(node, list) else []
    for key, child in children:
        yield from examples(child, f"{path}/{key}")


def documents() -> Iterator[tuple[str, Any]]:
    """Yields each document of the manual and the demo, as it is written and as the REST API returns it."""
    for block in json.loads(Path("documents.json").read_text()):
        written = [it for it in YAML(typ="safe", pure=True).load_all(block["yaml"]) if it]
        # The keys of a JSON object are strings.
        for document in [*json.loads(json.dumps(written)), *map(json.loads, block["json"])]:
            yield block["file"], document


def main(desk: str) -> int:
    """Prints each mismatch, and returns the exit status."""
    description = httpx.get(f"{desk}/api/v1/openapi.json", timeout=60).json()
    root = Draft202012Validator(description, format_checker=Draft202012Validator.FORMAT_CHECKER)

    def mismatch(schema: Any, value: Any) -> str | None:
        error = best_match(root.evolve(schema=schema).iter_errors(value))
        return f"{error.json_path}: {error.message}" if error else None

    def schema_of(document: Any) -> Any:
        return description["components"]["schemas"][f"{document['kind']}Document"]

    cases = [*examples(description, "#"), *((file, schema_of(it), it) for file, it in documents())]
    problems = [f"{place}: {problem}" for place, schema, value in cases if (problem := mismatch(schema, value))]
    any_document = {"$ref": "#/components/schemas/Document"}
    problems += [f"{it} is accepted" for it in INVALID_DOCUMENTS if not mismatch(any_document, it)]

    kinds = set(description["components"]["schemas"]["Document"]["discriminator"]["mapping"])
    problems += [f"the manual has no {kind}" for kind in kinds - {it["kind"] for _, it in documents()}]
    print(*problems, f"{len(cases)} values were validated.", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
