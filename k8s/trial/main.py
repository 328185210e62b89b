"""Runs the commands of production.md and kubernetes.md in docs/guides/sres on a real cluster, with simulated calls.

`make k8s` runs this test. It needs root, the tools from `programs.sh` and the images. kubernetes.md also needs the
image of an earlier release and the `crowd` program, and is left out without them.
"""

import argparse
import time
import traceback
from collections.abc import Callable
from functools import partial
from pathlib import Path

import balancer
import browser
import disks
import images
import lan
import neighbours
import production
import watch
from crowd import CARRIER, CallGenerator, centre_config
from desk import GATEWAYS, NODES, ROOT, Workstation
from kubernetes import Kubernetes
from lan import Machine, run, wait_for

MACHINES = 5
# The longest audio gap that counts as unnoticed, in milliseconds, and the time limit of each step, in seconds.
SILENCE_MAX_MS, STEP_MAX_SECONDS = 1000, 180
ALL_GROUPS = ("talking", "waiting")


class CallMonitor:
    """Checks that maintenance does not affect connected or waiting calls."""

    def __init__(
        self,
        workstation: Workstation,
        generator: CallGenerator,
        gateways: list[str],
        audio_groups: tuple[str, ...] = ALL_GROUPS,
    ) -> None:
        """Place calls through the given gateways. `audio_groups` selects the groups whose audio is checked."""
        self.workstation, self.generator, self.audio_groups = workstation, generator, audio_groups
        generator.place_calls(gateways)
        self.waiting_callers = workstation.waiting_callers()
        print(
            f"{generator.talking} calls connected, {len(self.waiting_callers)} queued; the trunk was identified by IP",
            flush=True,
        )

    def check_step(self, name: str, step: Callable[[], None]) -> None:
        """Run a maintenance step, then check for lost calls, queue reordering and audio gaps."""
        started = time.monotonic()
        step()
        wait_for("all pods", self.workstation.is_rolled_out)
        elapsed = time.monotonic() - started
        report = self.generator.request_report()
        same_order = self.waiting_callers == self.workstation.waiting_callers()
        silence = max(report[f"silence_{group}_ms"] for group in self.audio_groups)
        order = "unchanged" if same_order else "CHANGED"
        print(
            f"{name}: {elapsed:.0f} s, {report['lost']} calls lost, order {order}, {silence} ms of silence", flush=True
        )
        if report["lost"] or not same_order or silence > SILENCE_MAX_MS or elapsed > STEP_MAX_SECONDS:
            raise RuntimeError(f"{name}: calls were lost, reordered or silent for too long, or the step was too slow")


def test_helm_lifecycle(workstation: Workstation, previous_release: Path, generator: CallGenerator) -> None:
    """Install the previous release, place calls, and run the manual's procedures in order."""
    page = workstation.page
    workstation.check_out(previous_release)
    page.run_section("Install")
    workstation.cordctl("apply", "-f", "-", text=centre_config(generator.talking))
    monitor = CallMonitor(workstation, generator, workstation.gateways())
    monitor.check_step("add a third gateway", lambda: page.run_section("Scale", 0))
    monitor.check_step("add two nodes", lambda: page.run_section("Scale", 1))
    monitor.check_step("remove a node", lambda: page.run_section("Scale", 2))
    workstation.check_out(ROOT)
    page.run_section("Upgrade", 0)
    monitor.check_step("upgrade to the current release", lambda: page.run_section("Upgrade", 1))
    monitor.check_step("roll back to the previous release", lambda: page.run_section("Upgrade", 2))
    monitor.check_step("upgrade again", lambda: page.run_section("Upgrade", 1))
    monitor.check_step("finish the upgrade", lambda: page.run_section("Upgrade", 3))
    monitor.check_step("expose the desk", lambda: page.run_section("Expose the desk"))
    browser.log_in(browser.route_to_desk(workstation.cluster), "petra", "a-secret")
    print("logging in to the desk succeeded", flush=True)
    monitor.check_step("enable backups and take one", lambda: page.run_section("Back up"))
    for row in ("Drain a machine", "A node's volume is lost", "A node keeps exiting", "A node is not ready"):
        monitor.check_step(row, partial(page.run_row, row))
    check_monitoring(workstation)
    generator.stop()


def test_platform_values(workstation: Workstation) -> None:
    """Apply the configuration with a Job, issue a user's certificate and grow the disks."""
    for section in ("Keep the configuration in Git", "Connect programs", "Grow the disks"):
        workstation.page.run_section(section)
    for number in (1, 2, 3):
        claim = workstation.cluster.get("-n", NODES, "pvc", f"data-cordboard-node-{number}")
        if claim["spec"]["resources"]["requests"]["storage"] != "50Gi":
            raise RuntimeError(f"the claim of node {number} was not expanded")
    print("the configuration, certificate and volume Jobs succeeded", flush=True)


def check_monitoring(workstation: Workstation) -> None:
    """Check that Prometheus scrapes all pods and that no critical alert fired."""
    pods = workstation.cluster.get("pods", "--all-namespaces", "--field-selector=status.phase=Running")["items"]
    names = {pod["metadata"]["name"] for pod in pods}
    wait_for("metrics from all pods", lambda: watch.scraped_pods() == names)
    alerts = watch.fired_alerts()
    print(f"alerts: {', '.join(alerts) or 'none'}", flush=True)
    if any("critical" in alert for alert in alerts):
        raise RuntimeError("a critical alert fired during routine maintenance")
    peak_mib = watch.peak_memory_mib()
    for pod in pods:
        name = pod["metadata"]["name"]
        limit = sum(mib(container["resources"]["limits"]["memory"]) for container in pod["spec"]["containers"])
        print(f"{name} used at most {peak_mib[name]:.0f} of {limit} MiB", flush=True)


def mib(text: str) -> int:
    """Convert a Kubernetes memory quantity to MiB."""
    number, unit = text[:-2], text[-2:]
    return int(number) * {"Mi": 1, "Gi": 1024}[unit]


def test_restore_and_load_balancer(workstation: Workstation, generator: CallGenerator) -> None:
    """Delete and restore the cluster, then put the gateways behind a load balancer and drain its active machine."""
    workstation.disaster_recovery.run_section("Back up on Kubernetes")
    workstation.cluster.kubectl("delete", "namespace", NODES, GATEWAYS)
    workstation.disaster_recovery.run_section("Restore on Kubernetes")
    print("the cluster was deleted and restored from a backup", flush=True)
    values = (
        f"gateways.loadBalancer.enabled=true,gateways.loadBalancer.layout=single,gateways.advertise={balancer.ADDRESS}"
    )
    chart = ("cordboard", ROOT / "k8s" / "chart", "--namespace", NODES)
    run("helm", "upgrade", *chart, "--reuse-values", "--set", values, "--wait")
    balancer.assign_address(workstation.cluster)
    machine = balancer.route(workstation.cluster)
    # Restored agents have a different order, and only the first callers and agents send audio.
    monitor = CallMonitor(workstation, generator, [f"{balancer.ADDRESS}:5060"], audio_groups=("waiting",))

    def drain_machine() -> None:
        workstation.cluster.kubectl("drain", machine.name, "--ignore-daemonsets", "--delete-emptydir-data")
        balancer.route(workstation.cluster)
        workstation.cluster.kubectl("uncordon", machine.name)

    monitor.check_step("move the load balancer to another gateway", drain_machine)
    generator.stop()


def test_kustomize_install(workstation: Workstation, generator: CallGenerator) -> None:
    """Install without Helm."""
    namespaces = (NODES, GATEWAYS)
    workstation.cluster.kubectl("delete", "namespace", *namespaces)
    for namespace in namespaces:
        workstation.cluster.kubectl("create", "namespace", namespace)
    for folder in ("base", "overlays/dev", "overlays/hostnetwork", "overlays/loadbalancer"):
        workstation.cluster.kubectl("apply", "-k", str(ROOT / "k8s" / folder), "--dry-run=server")
    workstation.page.run_section("Install with Kustomize")
    workstation.cordctl("apply", "-f", "-", text=(workstation.folder / "centre.yaml").read_text())
    workstation.cordctl("apply", "-f", "-", text=centre_config(generator.talking))
    CallMonitor(workstation, generator, workstation.gateways())
    generator.stop()
    print("the Kustomize installation succeeded", flush=True)


def test_quorum_recovery(workstation: Workstation) -> None:
    """Recover the three nodes from the volume of the first."""
    workstation.disaster_recovery.run_section("Recover from quorum loss on Kubernetes")
    workstation.cordctl("get", "queue", "support")
    print("the cluster was recovered from one node's volume", flush=True)


def test_kubernetes_page(workstation: Workstation, previous_release: Path, generator: CallGenerator) -> None:
    """Run every block of docs/guides/sres/kubernetes.md, starting from an empty cluster."""
    cluster = workstation.cluster
    watch.start_prometheus(cluster.folder, cluster.config, ROOT / "k8s" / "alerts.yaml")
    test_helm_lifecycle(workstation, previous_release, generator)
    test_platform_values(workstation)
    test_restore_and_load_balancer(workstation, generator)
    test_kustomize_install(workstation, generator)
    test_quorum_recovery(workstation)
    if workstation.page.remaining_blocks:
        raise RuntimeError(f"these blocks of kubernetes.md were not run:\n{workstation.page.remaining_blocks}")


def main() -> None:
    """Start the test environment and run all scenarios."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=Path, required=True, help="folder in which programs.sh installed Kubernetes")
    parser.add_argument("--former", type=Path, help="checkout of the previous release, after make image")
    parser.add_argument("--crowd", type=Path, help="path of the crowd call generator from the tests package")
    parser.add_argument("--talking", type=int, default=50)
    parser.add_argument("--waiting", type=int, default=300)
    parser.add_argument("--keep", action="store_true", help="after a failure, keep the cluster until you press Enter")
    args = parser.parse_args()
    if bool(args.former) != bool(args.crowd):
        parser.error("--former and --crowd must be used together")
    programs = args.programs.resolve()

    folder = lan.enter_hub(programs / "bin")
    run("ip", "address", "add", CARRIER, "dev", "lo")
    neighbours.start_registry(folder)
    store = neighbours.start_object_store(folder)
    database = neighbours.start_postgres(folder)
    machines = [Machine(number, folder) for number in range(1, MACHINES + 1)]
    cluster = Kubernetes(
        programs, folder, machines, images.write_pause_image(programs / "bin" / "pause", folder / "pause.tar")
    )
    disks.create_volumes(cluster)
    print(f"Kubernetes is up; KUBECONFIG={cluster.config}", flush=True)
    workstation = Workstation(folder / "desk", cluster)
    (workstation.folder / "store.env").write_text("".join(f"{name}={value}\n" for name, value in store.items()))
    browser.create_certificate(workstation.folder)
    try:
        production.test_production_guide(workstation, database, store)
        if args.former:
            generator = CallGenerator(args.crowd.resolve(), args.talking, args.waiting)
            test_kubernetes_page(workstation, args.former.resolve(), generator)
    except Exception:
        if args.keep:
            traceback.print_exc()
            input("Press Enter to delete the cluster: ")
        raise


if __name__ == "__main__":
    main()
