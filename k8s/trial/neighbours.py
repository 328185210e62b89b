"""External services on the hub: an image registry, an object store and PostgreSQL."""

import json
import os
import shutil
import urllib.request
from pathlib import Path

from lan import HUB_ADDRESS, run, start, wait_for

REGISTRY = "registry.example.com"
STORE_URL = f"http://{HUB_ADDRESS}:9000"
CREDENTIALS = {"AWS_ACCESS_KEY_ID": "trial", "AWS_SECRET_ACCESS_KEY": "of-the-trial"}


def start_registry(folder: Path) -> None:
    """Start an image registry that the hub and all machines can resolve and trust."""
    hosts, key, certificate = folder / "hosts", folder / "registry.key", folder / "registry.crt"
    hosts.write_text(f"127.0.0.1 localhost\n{HUB_ADDRESS} {REGISTRY}\n")
    run("mount", "--bind", hosts, "/etc/hosts")
    names = ("-subj", f"/CN={REGISTRY}", "-addext", f"subjectAltName=DNS:{REGISTRY}")
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", certificate, *names)
    os.environ["SSL_CERT_FILE"] = str(certificate)
    config = {
        "version": 0.1,
        "storage": {"filesystem": {"rootdirectory": str(folder / "registry")}},
        "http": {"addr": f"{HUB_ADDRESS}:443", "tls": {"certificate": str(certificate), "key": str(key)}},
    }
    (folder / "registry.json").write_text(json.dumps(config))
    start(folder / "registry.log", "docker-registry", "serve", folder / "registry.json")


def start_object_store(folder: Path) -> dict[str, str]:
    """Start an S3-compatible store with the manual's buckets, and return the environment variables for clients."""
    for bucket in ("backups", "example-backups", "example-recordings"):
        (folder / "store" / bucket).mkdir(parents=True)
    login = {
        "MINIO_ROOT_USER": CREDENTIALS["AWS_ACCESS_KEY_ID"],
        "MINIO_ROOT_PASSWORD": CREDENTIALS["AWS_SECRET_ACCESS_KEY"],
    }
    os.environ |= login
    address = STORE_URL.removeprefix("http://")
    start(folder / "store.log", "minio", "server", "--address", address, folder / "store")
    wait_for("the store", lambda: urllib.request.urlopen(f"{STORE_URL}/minio/health/live", timeout=2))
    return {**CREDENTIALS, "AWS_ENDPOINT": STORE_URL, "AWS_ALLOW_HTTP": "true"}


def start_postgres(folder: Path) -> dict[str, str]:
    """Start a PostgreSQL server that requires TLS, and return its URL and its CA as the entries of a Secret."""
    home = folder / "postgres"
    home.mkdir()
    new_certificate = ("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes")
    run(*new_certificate, "-keyout", home / "ca.key", "-out", home / "ca.crt", "-subj", "/CN=database-ca")
    issuer = ("-CA", home / "ca.crt", "-CAkey", home / "ca.key", "-addext", "basicConstraints=CA:FALSE")
    names = ("-subj", "/CN=database", "-addext", f"subjectAltName=IP:{HUB_ADDRESS}")
    run(*new_certificate, "-keyout", home / "server.key", "-out", home / "server.crt", *issuer, *names)
    (home / "pg_hba.conf").write_text("local all all trust\nhostssl all all all scram-sha-256\n")

    # PostgreSQL refuses to run as root.
    folder.chmod(0o711)
    for path in (home, *home.iterdir()):
        shutil.chown(path, "postgres")
    programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
    as_postgres = ("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups")
    run(*as_postgres, programs / "initdb", "--no-sync", "--encoding=UTF8", "--locale=C.UTF-8", home / "data")

    settings = [f"--listen_addresses={HUB_ADDRESS}", f"--unix_socket_directories={home}", "--ssl=on", "--fsync=off"]
    settings += [f"--ssl_cert_file={home}/server.crt", f"--ssl_key_file={home}/server.key"]
    settings += [f"--hba_file={home}/pg_hba.conf"]
    start(folder / "postgres.log", *as_postgres, programs / "postgres", "-D", home / "data", *settings)
    psql = (programs / "psql", f"--host={home}", "--username=postgres", "--command")
    wait_for("PostgreSQL", lambda: run(*psql, "SELECT 1"))

    run(*psql, "CREATE ROLE cordboard LOGIN PASSWORD 'of-the-trial'")
    run(*psql, "CREATE DATABASE cordboard OWNER cordboard")
    url = f"postgres://cordboard:of-the-trial@{HUB_ADDRESS}/cordboard"
    return {"url": url, "ca.crt": (home / "ca.crt").read_text()}
