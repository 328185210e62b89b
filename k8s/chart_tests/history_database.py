"""Tests of the `database` values."""

from collections.abc import Iterator

from .rendering import Object, Values, arguments, of_kind, pods, render

SQLITE: Values = {"database": {"sqlite": {"enabled": True, "size": "50Gi", "class": "fast"}}}
POSTGRES: Values = {"database": {"postgres": {"urlSecret": {"name": "db", "key": "uri"}, "caSecret": {"name": "ca"}}}}


def variables(pod: Object) -> dict[str, Object]:
    """Return the environment variables of a pod's only container by name."""
    return {variable["name"]: variable for variable in pod["spec"]["containers"][0]["env"]}


def mounted_volume(pod: Object, path: str) -> Object:
    """Return the volume that contains a file, or nothing if the file is on none."""
    mounts = pod["spec"]["containers"][0]["volumeMounts"]
    names = [mount["name"] for mount in mounts if path.startswith(mount["mountPath"] + "/")]
    return next((volume for volume in pod["spec"]["volumes"] if volume["name"] in names), {})


def sqlite_problems(replicas: int) -> Iterator[str]:
    """Check that exactly one worker at a time has the file, on a persistent volume."""
    objects = render(SQLITE | {"workers": {"replicas": replicas}})
    deployment = of_kind(objects, "Deployment")["cordboard-worker"]["spec"]
    if (deployment["replicas"], deployment["strategy"]) != (1, {"type": "Recreate"}):
        yield "SQLite needs one worker, which must stop before its replacement starts"
    worker, node = pods(objects)["worker"], pods(objects)["node"]
    [path] = [flag.removeprefix("--database=") for flag in arguments(worker) if flag.startswith("--database=")]
    claim_name = mounted_volume(worker, path)["persistentVolumeClaim"]["claimName"]
    claim = of_kind(objects, "PersistentVolumeClaim")[claim_name]
    if (claim["spec"]["resources"]["requests"]["storage"], claim["spec"]["storageClassName"]) != ("50Gi", "fast"):
        yield "database.sqlite.size and class must reach the volume"
    if claim["metadata"]["annotations"]["helm.sh/resource-policy"] != "keep":
        yield "uninstalling the release must keep the history"
    if ("--embedded-worker=false" in arguments(node)) != bool(replicas):
        yield "only workers.replicas may turn the embedded workers off"


def postgres_problems(replicas: int) -> Iterator[str]:
    """Check that the URL and the CA reach the pods that run workers, and no others."""
    user = "worker" if replicas else "node"
    for name, pod in pods(render(POSTGRES | {"workers": {"replicas": replicas}})).items():
        if name not in ("node", "worker"):
            continue
        env = variables(pod)
        if name != user:
            if "CORDBOARD_DATABASE" in env:
                yield f"{name}: the pod runs no worker, so it must not get the database's password"
        elif env["CORDBOARD_DATABASE"]["valueFrom"] != {"secretKeyRef": {"name": "db", "key": "uri"}}:
            yield f"{name}: the URL must come from the Secret"
        elif mounted_volume(pod, env["PGSSLROOTCERT"]["value"])["secret"]["secretName"] != "ca":
            yield f"{name}: the CA must come from the Secret"


def problems() -> Iterator[str]:
    """Describe each `database` value that does not have its effect."""
    for replicas in (0, 1):
        yield from sqlite_problems(replicas)
        yield from postgres_problems(2 * replicas)
