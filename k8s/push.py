"""Implements `make push`: pushes the images of Cordboard and of its local speech-to-text engine.

To log in to the registry, set REGISTRY_USER and REGISTRY_PASSWORD in the environment, or run `docker login` first.
"""

import argparse
import sys
import tempfile
from pathlib import Path

from release import Registry, ReleaseError, workspace_version


def main() -> int:
    """Parse the command line and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--images", type=Path, required=True, help="folder with the archives of both images")
    parser.add_argument("--registry", required=True, help="HOST[:PORT][/PATH] to push to")
    parser.add_argument("--version", default="", help="the images' tag; if unset, the version in Cargo.toml")
    parser.add_argument("--plain-http", action="store_true", help="reach the registry without TLS")
    args = parser.parse_args()
    tag = args.version or workspace_version()
    try:
        with tempfile.TemporaryDirectory() as scratch:
            registry = Registry(args.registry, args.plain_http, Path(scratch))
            for suffix in ("", "-whisper"):
                archive = args.images.resolve() / f"cordboard{suffix}.tar"
                registry.push_image(archive, f"{registry.image}{suffix}:{tag}")
    except (ReleaseError, OSError) as error:
        print(f"push: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
