"""Simulates a cloud load balancer for a LoadBalancer Service: one address that routes to a machine with a gateway."""

import json
import urllib.request

from desk import GATEWAYS
from kubernetes import Kubernetes
from lan import Machine, run, wait_for

ADDRESS = "203.0.113.10"
SERVICE = "cordboard-sip"


def assign_address(cluster: Kubernetes) -> None:
    """Assign the load balancer's address to the Service."""
    status = json.dumps({"status": {"loadBalancer": {"ingress": [{"ip": ADDRESS}]}}})
    flags = ("--subresource=status", "--type=merge", "--patch", status)
    cluster.kubectl("-n", GATEWAYS, "patch", "service", SERVICE, *flags)


def route(cluster: Kubernetes) -> Machine:
    """Route the address to a machine whose health check reports a gateway, and return that machine."""
    port = cluster.get("-n", GATEWAYS, "service", SERVICE)["spec"]["healthCheckNodePort"]

    def healthy_machine() -> Machine | None:
        for machine in cluster.machines:
            try:
                urllib.request.urlopen(f"http://{machine.address}:{port}/healthz", timeout=1)
            except OSError:
                continue
            # Wait for the NAT rule. Otherwise the first packet is misrouted, and later packets follow it.
            if ADDRESS in machine.run("iptables-save", "-t", "nat"):
                return machine
        return None

    machine = wait_for("a machine with a gateway", healthy_machine)
    run("ip", "route", "replace", ADDRESS, "via", machine.address)
    return machine
