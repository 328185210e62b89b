"""Builds the pause image, which holds a pod's network namespace and contains one static program."""

import shutil
import tempfile
from pathlib import Path

import oci_archive


def write_pause_image(program: Path, archive: Path) -> Path:
    """Write the pause image as an OCI archive."""
    with tempfile.TemporaryDirectory() as root:
        shutil.copy(program, Path(root, "pause"))
        settings = {"Entrypoint": ["/pause"], "User": "65535:65535"}
        return oci_archive.write_image(Path(root), "localhost/pause:1", settings, archive)
