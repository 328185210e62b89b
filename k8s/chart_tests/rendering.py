"""Renders the chart into Kubernetes objects, optionally as if some objects were already deployed."""

import json
import re
import shutil
import tempfile
from pathlib import Path
from typing import Any

import helm_python as helm
import yaml

Values = dict[str, Any]
Object = dict[str, Any]

CHART = Path(__file__).parents[1] / "chart"


def chart_files(chart: Path, values: Values, release: str = "cordboard") -> dict[str, str]:
    """Validate the values and return the text of each template of a chart in the namespace `cordboard`."""
    with helm.Chart.load(chart) as loaded:
        loaded.validate_schema(values)
        return loaded.render(values, name=release, namespace="cordboard")


def objects_in(files: dict[str, str]) -> list[Object]:
    """Parse the rendered manifests."""
    texts = [text for path, text in sorted(files.items()) if path.endswith(".yaml")]
    return [obj for text in texts for obj in yaml.load_all(text, yaml.CSafeLoader) if obj]


def render_chart(chart: Path, values: Values, release: str = "cordboard") -> list[Object]:
    """Return the objects of any chart."""
    return objects_in(chart_files(chart, values, release))


def our_files(values: Values, live: dict[str, Object] | None, defaults: Path | None) -> dict[str, str]:
    """Render our chart. `live` has the result of each lookup in _live.tpl, and `defaults` replaces values.yaml."""
    if not live and not defaults:
        return chart_files(CHART, values)
    with tempfile.TemporaryDirectory() as folder:
        copy = Path(shutil.copytree(CHART, Path(folder) / "chart"))
        lookups = copy / "templates" / "_live.tpl"
        templates = [
            f'{{{{ define "cordboard.live.{name}" }}}}{json.dumps((live or {}).get(name, {}))}{{{{ end }}}}'
            for name in re.findall(r'define "cordboard\.live\.(\w+)"', lookups.read_text())
        ]
        lookups.write_text("\n".join(templates))
        if defaults:
            shutil.copy(defaults, copy / "values.yaml")
        return chart_files(copy, values)


def render(values: Values, live: dict[str, Object] | None = None, defaults: Path | None = None) -> list[Object]:
    """Return our chart's objects."""
    return objects_in(our_files(values, live, defaults))


def notes(values: Values, live: dict[str, Object] | None = None) -> str:
    """Return the notes that Helm prints for our chart."""
    return our_files(values, live, None)["cordboard/templates/NOTES.txt"]


def refusal(values: Values, live: dict[str, Object] | None = None, defaults: Path | None = None) -> str:
    """Return the error with which our chart refuses the values, or nothing if it accepts them."""
    try:
        our_files(values, live, defaults)
    except helm.HelmError as error:
        return str(error)
    return ""


def merged(base: Values, overrides: Values) -> Values:
    """Combine values as a second `--values` file does."""
    combined = base | overrides
    for key in base.keys() & overrides.keys():
        if isinstance(base[key], dict) and isinstance(overrides[key], dict):
            combined[key] = merged(base[key], overrides[key])
    return combined


def of_kind(objects: list[Object], kind: str) -> dict[str, Object]:
    """Return the objects of one kind by name."""
    return {obj["metadata"]["name"]: obj for obj in objects if obj["kind"] == kind}


def pods(objects: list[Object]) -> dict[str, Object]:
    """Return the pod or pod template of each component, such as `node` or `backups`."""
    found = {}
    for obj in objects:
        spec = obj.get("spec", {})
        pod = obj if obj["kind"] == "Pod" else spec.get("jobTemplate", obj).get("spec", {}).get("template")
        if pod:
            found[pod["metadata"]["labels"]["app.kubernetes.io/component"]] = pod
    return found


def arguments(pod: Object) -> list[str]:
    """Return the command line of a pod's only container."""
    [container] = pod["spec"]["containers"]
    return [*container.get("command", []), *container.get("args", [])]
