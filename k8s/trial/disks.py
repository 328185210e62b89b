"""Local PersistentVolumes for the machines of the test cluster."""

import json
from typing import Any

from kubernetes import Kubernetes
from lan import Machine

# Volumes per machine, enough to replace all that the test destroys.
VOLUMES_PER_MACHINE = 7
STORAGE_CLASS: dict[str, Any] = {
    "apiVersion": "storage.k8s.io/v1",
    "kind": "StorageClass",
    "metadata": {"name": "disks", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
    "provisioner": "kubernetes.io/no-provisioner",
    # The pod is scheduled first, and then a volume on its machine is bound.
    "volumeBindingMode": "WaitForFirstConsumer",
    # Kubernetes then accepts larger claims, although nothing resizes a local volume.
    "allowVolumeExpansion": True,
}


def create_volumes(cluster: Kubernetes) -> None:
    """Create the StorageClass and the volumes of each machine."""
    objects = [
        STORAGE_CLASS,
        *(
            create_volume(machine, number)
            for machine in cluster.machines
            for number in range(1, VOLUMES_PER_MACHINE + 1)
        ),
    ]
    cluster.kubectl("apply", "-f", "-", text="\n---\n".join(map(json.dumps, objects)))


def create_volume(machine: Machine, number: int) -> dict[str, Any]:
    """Create a volume's folder and return its PersistentVolume manifest."""
    folder = machine.folder / f"disk{number}"
    folder.mkdir()
    on_machine = {"key": "kubernetes.io/hostname", "operator": "In", "values": [machine.name]}
    return {
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": f"{machine.name}-{number}"},
        "spec": {
            "storageClassName": "disks",
            # A cluster that is restored after "Grow the disks" claims this size.
            "capacity": {"storage": "50Gi"},
            "accessModes": ["ReadWriteOnce"],
            "local": {"path": str(folder)},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [on_machine]}]}},
        },
    }
