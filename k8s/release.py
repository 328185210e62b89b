"""Implements `make release`: builds the image, the Helm chart and the Debian package, and can push the first two.

To log in to the registry, set REGISTRY_USER and REGISTRY_PASSWORD in the environment, or run `docker login` first.
"""

import argparse
import hashlib
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

import helm_python as helm

ROOT = Path(__file__).resolve().parents[1]
# A host with a dot or a port, or localhost, and an optional path. Tools send any other name to Docker Hub.
REGISTRY_PATTERN = r"(localhost|[a-z0-9-]+(\.[a-z0-9-]+)+|[a-z0-9-]+(?=:))(:[0-9]+)?(/[a-z0-9]+([._-]+[a-z0-9]+)*)*"
# A Semantic Versioning pre-release suffix that is also valid in an image tag and in a Debian version.
SUFFIX_PATTERN = r"(-[A-Za-z][0-9A-Za-z]*(\.(0|[1-9][0-9]*|[A-Za-z][0-9A-Za-z]*))*)?"


class ReleaseError(Exception):
    """A failure that the user can correct."""


def run(*command: str | Path, stdin: str = "") -> bytes:
    """Run a command in the repository and return its output."""
    result = subprocess.run(command, input=stdin.encode(), capture_output=True, cwd=ROOT, check=False)
    if result.returncode:
        raise ReleaseError(f"{shlex.join(map(str, command))} failed: {result.stderr.decode(errors='replace').strip()}")
    return result.stdout


class Registry:
    """The OCI registry that the user named. The image is PATH/cordboard, and the chart is PATH/charts/cordboard."""

    def __init__(self, path: str, plain_http: bool, scratch: Path) -> None:
        """Check the name and log in. A login from the environment is stored only in `scratch`."""
        if not re.fullmatch(REGISTRY_PATTERN, path):
            raise ReleaseError(f"REGISTRY must be HOST[:PORT][/PATH], such as registry.example.com/voice, not {path!r}")
        self.image, self.charts, self.plain_http = f"{path}/cordboard", f"{path}/charts", plain_http
        self.auth_file: Path | None = None
        user, password = os.environ.get("REGISTRY_USER"), os.environ.get("REGISTRY_PASSWORD")
        if user and password:
            self.auth_file = scratch / "auth.json"
            self.skopeo("login", f"--username={user}", "--password-stdin", path.partition("/")[0], stdin=password)
        elif user or password:
            raise ReleaseError("to log in to the registry, set both REGISTRY_USER and REGISTRY_PASSWORD")

    def skopeo(self, command: str, *arguments: str, stdin: str = "") -> bytes:
        """Run a skopeo command with this registry's login and transport."""
        flags = [f"--authfile={self.auth_file}"] if self.auth_file else []
        if self.plain_http:
            flags.append("--dest-tls-verify=false" if command == "copy" else "--tls-verify=false")
        return run("skopeo", command, *flags, *arguments, stdin=stdin)

    def manifest(self, reference: str) -> bytes | None:
        """Return a manifest, or None if there is none. Some registries report a missing repository as forbidden."""
        try:
            return self.skopeo("inspect", "--raw", f"docker://{reference}")
        except ReleaseError:
            return None

    def check_unreleased(self, version: str) -> None:
        """Refuse to replace a release. The chart is pushed last, so an interrupted release can be repeated."""
        if self.manifest(f"{self.charts}/cordboard:{version}"):
            raise ReleaseError(f"{self.charts}/cordboard:{version} is already released; choose another VERSION")

    def push_image(self, image: Path, reference: str) -> None:
        """Push an image and print its reference. A tag is never moved, because machines cache images by tag."""
        manifest = run("skopeo", "inspect", "--raw", f"oci-archive:{image}")
        if self.manifest(reference) not in (None, manifest):
            raise ReleaseError(f"{reference} already holds another image; choose another VERSION")
        self.skopeo("copy", "--preserve-digests", f"oci-archive:{image}", f"docker://{reference}")
        print(f"pushed {reference}@sha256:{hashlib.sha256(manifest).hexdigest()}")

    def push(self, image: Path, chart: Path, version: str) -> None:
        """Push the image and then the chart, and print their references."""
        self.push_image(image, f"{self.image}:{version}")
        with helm.RegistryClient(plain_http=self.plain_http, credentials_file=self.auth_file) as client:
            client.push(chart, f"oci://{self.charts}", plain_http=self.plain_http)
        print(f"pushed oci://{self.charts}/cordboard --version {version}")


def workspace_version() -> str:
    """Return the version in Cargo.toml."""
    return str(tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"])


def release_version(requested: str, binaries: Path) -> str:
    """Return the version of the release, after checking that the sources and the binaries agree with it."""
    base = workspace_version()
    if requested and not re.fullmatch(re.escape(base) + SUFFIX_PATTERN, requested):
        raise ReleaseError(
            f"VERSION must be {base} or a pre-release such as {base}-rc.1, not {requested!r}; "
            "to release another version, change it in Cargo.toml"
        )
    for program in ("cordboard", "cordctl"):
        if not (binaries / program).is_file():
            raise ReleaseError(f"{binaries / program} does not exist; run `make build` or correct BINARIES")
        if (found := run(binaries / program, "--version").decode().strip()).split()[:2] != [program, base]:
            raise ReleaseError(f"{binaries / program} is {found}, but the sources are version {base}; rebuild it")
    return requested or base


def package_chart(version: str, repository: str | None, scratch: Path) -> Path:
    """Package the chart, with the pushed image as its default if there is one."""
    chart = Path(shutil.copytree(ROOT / "k8s" / "chart", scratch / "chart"))
    if repository:
        values = chart / "values.yaml"
        values.write_text(values.read_text().replace("repository: localhost/cordboard", f"repository: {repository}"))
    return Path(helm.package(chart, destination=scratch, version=version, app_version=version))


def release(args: argparse.Namespace, scratch: Path) -> None:
    """Check everything that can be checked early, build the files, and push them."""
    binaries = args.binaries.resolve()
    version = release_version(args.version, binaries)
    registry = Registry(args.registry, args.plain_http, scratch) if args.registry else None
    if registry:
        registry.check_unreleased(version)
    if run("git", "status", "--porcelain"):
        print("warning: the image names the last commit, but there are uncommitted changes", file=sys.stderr)

    run(*shlex.split(args.image_builder), binaries, scratch, version)
    # In a Debian version, a tilde sorts before the release.
    run("nodes/programs/cordboard/package/build.sh", binaries, scratch, version.replace("-", "~"))
    [package] = scratch.glob("*.deb")
    chart = package_chart(version, registry.image if registry else None, scratch)
    image = (scratch / "cordboard.tar").rename(scratch / f"cordboard-{version}.oci.tar")
    sbom = (scratch / "cordboard.cdx.json").rename(scratch / f"cordboard-{version}.cdx.json")

    folder = args.output / version
    folder.mkdir(parents=True, exist_ok=True)
    checksums = ""
    for path in (image, sbom, chart, package):
        checksums += f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n"
        print(shutil.copy(path, folder))
    (folder / "SHA256SUMS").write_text(checksums)
    print(folder / "SHA256SUMS")
    if registry:
        registry.push(image, chart, version)


def main() -> int:
    """Parse the command line and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", type=Path, required=True, help="folder with cordboard and cordctl")
    parser.add_argument("--image-builder", required=True, help="command that runs the program in k8s/image")
    parser.add_argument("--output", type=Path, required=True, help="folder in which each version gets a subfolder")
    parser.add_argument("--version", default="", help="the version in Cargo.toml, optionally with a pre-release suffix")
    parser.add_argument("--registry", default="", help="HOST[:PORT][/PATH] to push to; if unset, nothing is pushed")
    parser.add_argument("--plain-http", action="store_true", help="reach the registry without TLS")
    args = parser.parse_args()
    try:
        with tempfile.TemporaryDirectory() as scratch:
            release(args, Path(scratch))
    except (ReleaseError, helm.HelmError, OSError) as error:
        print(f"release: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
