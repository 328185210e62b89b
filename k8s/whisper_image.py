"""Implements `make whisper-image`: packs the local speech engine, its models and its voices into an OCI image archive.

The image has Debian's Python, the packages in nodes/whisper/requirements.txt and their shared libraries, but no shell.
The build needs no container daemon and no root.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import oci_archive
from release import ROOT, ReleaseError, run, workspace_version

ENGINE = ROOT / "nodes" / "whisper"
# Debian's interpreter, whatever Python runs this script.
PYTHON = Path("/usr/bin/python3")
# The folders of the engine, its packages and its models in the image.
CODE, PACKAGES, MODELS = (Path("/opt/whisper") / name for name in ("engine", "packages", "models"))
SETTINGS = {
    "User": "65532:65532",
    "Env": ["PATH=/usr/bin", "HOME=/tmp", f"PYTHONPATH={PACKAGES}", "HF_HUB_OFFLINE=1"],
    "Entrypoint": [
        str(PYTHON),
        "-B",
        f"{CODE}/main.py",
        "--host=0.0.0.0",
        f"--model={MODELS}/speech",
        f"--embeddings-model={MODELS}/embeddings",
        f"--voices={MODELS}/voices",
        "--cache=/tmp",
    ],
    "ExposedPorts": {"8178/tcp": {}},
    "Labels": {"org.opencontainers.image.title": "Cordboard's local speech engine"},
}


def inside(root: Path, path: Path) -> Path:
    """Return where a path of the image is during the build, and create its parent folder."""
    target = root / path.relative_to("/")
    target.parent.mkdir(parents=True, exist_ok=True)
    return target


def add_python(root: Path) -> None:
    """Copy the interpreter and its standard library."""
    shutil.copy(PYTHON, inside(root, PYTHON))
    library = Path(run(PYTHON, "-c", "import sysconfig; print(sysconfig.get_path('stdlib'))").decode().strip())
    unused = shutil.ignore_patterns("__pycache__", "config-*", "sitecustomize.py", "test", "tkinter", "_tkinter*")
    shutil.copytree(library, inside(root, library), ignore=unused)


def add_engine(root: Path) -> None:
    """Copy the engine, and install its packages."""
    unused = shutil.ignore_patterns("__pycache__", "*_test.py", "*.sh")
    shutil.copytree(ENGINE, inside(root, CODE), ignore=unused)

    pip = (sys.executable, "-m", "pip", "--python", PYTHON, "--disable-pip-version-check")
    options = ("--no-compile", "--only-binary=:all:", "--target", inside(root, PACKAGES))
    run(*pip, "install", *options, "--requirement", ENGINE / "requirements.txt")


def add_models(root: Path, model_flags: list[str], cache: Path) -> None:
    """Let the engine download, convert and export its models. Its progress and errors go to the terminal."""
    command = [PYTHON, "-B", ENGINE / "main.py", f"--cache={cache}", f"--export={inside(root, MODELS)}", *model_flags]
    environment = os.environ | {"PYTHONPATH": str(inside(root, PACKAGES))}
    if subprocess.run([str(part) for part in command], env=environment, check=False).returncode:
        raise ReleaseError("the engine could not export its models")


def add_shared_libraries(root: Path) -> None:
    """Copy the system's libraries that Python and the packages link to, with their copyright files."""
    programs = [inside(root, PYTHON), *(path for path in root.rglob("*.so*") if path.is_file())]
    # ldd fails for a file that is no library. It reports a wheel's own libraries as inside `root`, or as missing.
    listing = subprocess.run(["ldd", *map(str, programs)], capture_output=True, text=True, check=False).stdout
    linked = {Path(path) for path in re.findall(r"(/\S+) \(0x", listing)}
    libraries = sorted(path for path in linked if not path.is_relative_to(root))
    for library in libraries:
        shutil.copy(library, inside(root, library))

    for path in [PYTHON, *libraries]:
        # If /lib is a link to /usr/lib, dpkg may know the file under either path.
        pattern = "*/" + str(path.resolve()).removeprefix("/usr").removeprefix("/")
        package = run("dpkg-query", "--search", pattern).decode().partition(":")[0]
        notice = Path("/usr/share/doc", package, "copyright")
        shutil.copy(notice, inside(root, notice))


def build(output: Path, model_flags: list[str]) -> Path:
    """Build the image in the folder `output`, and return the archive."""
    output.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=output) as temporary:
        root = Path(temporary, "root")
        add_python(root)
        add_engine(root)
        add_models(root, model_flags, cache=Path(temporary, "converted"))
        add_shared_libraries(root)

        inside(root, Path("/etc/passwd")).write_text("cordboard:x:65532:65532::/tmp:/none\n")
        (root / "tmp").mkdir()
        shutil.copy(ROOT / "LICENSE", inside(root, Path("/usr/share/doc/cordboard/LICENSE")))
        # The file system is read-only, so without this every process would compile its modules again.
        run(PYTHON, "-m", "compileall", "-q", "--invalidation-mode=unchecked-hash", "-s", root, "-p", "/", root)

        name = f"localhost/cordboard-whisper:{workspace_version()}"
        return oci_archive.write_image(root, name, SETTINGS, output / "cordboard-whisper.tar")


def main() -> int:
    """Parse the command line and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--output", type=Path, required=True, help="folder for cordboard-whisper.tar")
    parser.add_argument("--model", default="", help="Whisper model on the Hugging Face Hub, or a folder with one")
    parser.add_argument("--voices", default="", help="comma-separated Piper voices instead of the default ones")
    args = parser.parse_args()
    model_flags = [f"--{name}={value}" for name, value in (("model", args.model), ("voices", args.voices)) if value]
    try:
        archive = build(args.output.resolve(), model_flags)
    except (ReleaseError, OSError) as error:
        print(f"whisper-image: {error}", file=sys.stderr)
        return 1
    print(f"{archive}: {archive.stat().st_size / 1e6:.0f} MB compressed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
