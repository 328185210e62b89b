"""Writes a folder as an image with one layer, in an archive that follows the OCI image specification 1.1."""

import gzip
import hashlib
import json
import platform
import shutil
import tarfile
import tempfile
from pathlib import Path
from typing import Any

# OCI tools expect Go's names of the CPU architectures.
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def write_image(root: Path, name: str, settings: dict[str, Any], archive: Path) -> Path:
    """Write the files under `root` as an image. `settings` are its run-time defaults, such as `Entrypoint`."""
    with tempfile.TemporaryDirectory(dir=archive.parent) as temporary:
        layout, unpacked, blob = (Path(temporary, part) for part in ("layout", "layer.tar", "blob"))
        blobs = layout / "blobs" / "sha256"
        blobs.mkdir(parents=True)

        def store_blob(media_type: str) -> dict[str, Any]:
            checksum, size = sha256(blob), blob.stat().st_size
            blob.rename(blobs / checksum)
            return {
                "mediaType": f"application/vnd.oci.image.{media_type}",
                "digest": f"sha256:{checksum}",
                "size": size,
            }

        write_tar(root, unpacked)
        with unpacked.open("rb") as source, gzip.GzipFile(blob, "wb", compresslevel=1, mtime=0) as packed:
            shutil.copyfileobj(source, packed)
        layer = store_blob("layer.v1.tar+gzip")

        architecture = ARCHITECTURES.get(platform.machine(), platform.machine())
        rootfs = {"type": "layers", "diff_ids": [f"sha256:{sha256(unpacked)}"]}
        blob.write_text(json.dumps({"architecture": architecture, "os": "linux", "config": settings, "rootfs": rootfs}))
        config = store_blob("config.v1+json")

        media_type = "application/vnd.oci.image.manifest.v1+json"
        blob.write_text(json.dumps({"schemaVersion": 2, "mediaType": media_type, "config": config, "layers": [layer]}))
        # The annotation names the image when it is imported directly into containerd.
        manifest = store_blob("manifest.v1+json") | {"annotations": {"io.containerd.image.name": name}}

        (layout / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [manifest]}))
        (layout / "oci-layout").write_text(json.dumps({"imageLayoutVersion": "1.0.0"}))
        write_tar(layout, archive)
    return archive


def write_tar(folder: Path, archive: Path) -> None:
    """Archive a folder's contents without owners and times, so that equal files give an equal archive."""

    def normalise(member: tarfile.TarInfo) -> tarfile.TarInfo:
        member.uid = member.gid = member.mtime = 0
        member.uname = member.gname = ""
        # The container's user owns nothing, so everything must be readable by all.
        member.mode = 0o755 if member.mode & 0o100 else 0o644
        return member

    with tarfile.open(archive, "w") as tar:
        for path in sorted(folder.iterdir()):
            tar.add(path, path.name, filter=normalise)


def sha256(path: Path) -> str:
    """Return a file's SHA-256 hash in hexadecimal."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
