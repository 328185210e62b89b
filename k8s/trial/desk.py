"""The operator's workstation, which runs the manual's commands and inspects the cluster."""

import json
from pathlib import Path

from kubernetes import Kubernetes
from page import ManualPage

ROOT = Path(__file__).resolve().parents[2]
NODES, GATEWAYS = "cordboard", "cordboard-gateways"


class Workstation:
    """A working folder with a Cordboard release, in which the manual's commands run."""

    def __init__(self, folder: Path, cluster: Kubernetes) -> None:
        """Create the working folder and load the manual."""
        self.folder, self.cluster = folder, cluster
        folder.mkdir()
        # `make k8s` has already built the images, which would need the internet.
        targets = [
            "image:\n\ttest -f target/image/cordboard.tar\n",
            f"push:\n\t$(MAKE) -C '{ROOT}' --assume-old=image --assume-old=whisper-image push\n",
        ]
        (folder / "Makefile").write_text("".join(targets))
        self.page = ManualPage(ROOT / "docs/guides/sres/kubernetes.md", folder)
        self.disaster_recovery = ManualPage(ROOT / "docs/guides/sres/backup.md", folder)

    def check_out(self, release: Path) -> None:
        """Link a release's files and its built image into the working folder."""
        for name in ("k8s", "target"):
            (self.folder / name).unlink(missing_ok=True)
            (self.folder / name).symlink_to(release / name)

    def cordctl(self, *args: str, text: str | None = None) -> str:
        """Run cordctl in a node pod and return its output."""
        pod = ("-n", NODES, "exec", "statefulset/cordboard-node", "-c", "node", "-i", "--")
        return self.cluster.kubectl(*pod, "cordctl", *args, text=text)

    def gateways(self) -> list[str]:
        """Return the SIP addresses of the gateway pods."""
        pods = self.cluster.get("-n", GATEWAYS, "pods")["items"]
        return [f"{pod['status']['podIP']}:5060" for pod in pods]

    def waiting_callers(self) -> list[str]:
        """Return the waiting callers in queue order."""
        queue = json.loads(self.cordctl("-o", "json", "queue", "show", "support"))
        return [call["caller"] for call in queue["waiting"]]

    def is_rolled_out(self) -> bool:
        """Return whether all pods are ready and up to date."""
        for workload in self.cluster.get("statefulsets,deployments", "--all-namespaces")["items"]:
            status, desired = workload["status"], workload["spec"]["replicas"]
            counts = [status.get(name, 0) for name in ("replicas", "readyReplicas", "updatedReplicas")]
            if status.get("observedGeneration") != workload["metadata"]["generation"] or counts != [desired] * 3:
                return False
        return True
