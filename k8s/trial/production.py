"""Follows the production guide from an empty cluster to a transcribed call, and then tries to lose the master key."""

import base64
import json
import os
from typing import Any
from uuid import uuid4

import yaml
from crowd import CARRIER
from desk import GATEWAYS, NODES, ROOT, Workstation
from lan import wait_for
from page import Command, ManualPage
from softphones import softphone

MASTER_KEY = "cordboard-master-key"
VALUES = "--namespace cordboard --values k8s/chart/values-production.yaml --values site.yaml --values secrets.yaml"
KEY_JOB = ("-n", NODES, "--selector=app.kubernetes.io/component=master-key")


def test_production_guide(workstation: Workstation, database: dict[str, str], store: dict[str, str]) -> None:
    """Run the page with the given contents for its two Secrets, and leave the cluster empty again."""
    page = ManualPage(ROOT / "docs/guides/sres/production.md", workstation.folder)
    workstation.check_out(ROOT)
    write_files(page, database, store)

    for section in (
        "1. Push the images",
        "2. Install",
        "3. Back up the keys",
        "4. Configure a queue",
        "5. Make a call",
    ):
        page.run_section(section)
    place_call(workstation, page.files["centre.yaml"])
    wait_for("the transcript", lambda: json.loads(workstation.cordctl("-o", "json", "transcript", "search")), 300)
    page.run_section("6. Read the transcript")
    if page.remaining_blocks:
        raise RuntimeError(f"these blocks of docs/guides/sres/production.md were not run:\n{page.remaining_blocks}")
    workstation.cordctl("doctor")
    print("a call was recorded in the object store and transcribed", flush=True)

    test_master_key(workstation, page)
    workstation.cluster.kubectl("delete", "namespace", NODES, GATEWAYS)
    test_existing_namespace(workstation, page)


def write_files(page: ManualPage, database: dict[str, str], store: dict[str, str]) -> None:
    """Save the page's files, with our credentials in place of its placeholders."""
    for name, text in page.files.items():
        (page.folder / name).write_text(text)

    values = yaml.safe_load(page.files["secrets.yaml"])
    values["secrets"]["cordboard-database"] |= database
    for secrets in (values["secrets"], values["gateways"]["secrets"]):
        secrets["cordboard-store"] |= store
    values["secrets"]["cordboard-backups"] |= store
    values["secrets"]["cordboard-secrets-key"]["key-1"] = base64.b64encode(os.urandom(32)).decode()
    (page.folder / "secrets.yaml").write_text(yaml.dump(values))


def place_call(workstation: Workstation, centre: str) -> None:
    """Register the page's agent with one gateway, and call the page's number through the other."""
    documents = list(yaml.safe_load_all(centre))
    [(name, password)] = [(it["name"], it["password"]) for it in documents if "queues" in it]
    [number] = [it["name"] for it in documents if it["kind"] == "Number"]
    first, second = workstation.gateways()

    def agent_field(field: str) -> Any:
        return json.loads(workstation.cordctl("-o", "json", "agent", "show", name))[field]

    agent = f"<sip:{name}@{first}>;auth_pass={password};answermode=auto"
    with softphone(workstation.folder / "agent", CARRIER, 5100, agent, "Good morning."):
        wait_for("the agent's registration", lambda: agent_field("contacts"))
        caller = f"<sip:+442079460042@{CARRIER}>;regint=0"
        sentence = "Hello. I have a question about my order. Can you help me with my order, please?"
        with softphone(workstation.folder / "caller", CARRIER, 5200, caller, sentence, dial=f"sip:{number}@{second}"):
            wait_for("the agent's answer", lambda: agent_field("state") == "talking")
            wait_for("the end of the call", lambda: agent_field("state") != "talking")


def test_master_key(workstation: Workstation, page: ManualPage) -> None:
    """Check that nothing replaces a Secret, and that a deleted master key must come from its backup."""
    cluster = workstation.cluster
    names = (MASTER_KEY, "cordboard-authority", "cordboard-database", "cordboard-store")

    def secrets() -> list[Any]:
        return [secret["data"] for secret in cluster.get("-n", NODES, "secret", *names)["items"]]

    def check(step: str, *commands: str) -> None:
        for command in commands:
            page.run_command(Command(command))
        wait_for("all pods", workstation.is_rolled_out, 300)
        if secrets() != original:
            raise RuntimeError(f"{step} changed a Secret")
        download = ("recording", "get", recording["id"], f"--to=/tmp/{uuid4()}.ogg")
        wait_for("playback", lambda: workstation.cordctl(*download) is not None)
        print(f"after {step}, the Secrets are unchanged and the recording plays", flush=True)

    original = secrets()
    [recording] = json.loads(workstation.cordctl("-o", "json", "recording", "list"))
    uninstall = "helm uninstall cordboard --namespace cordboard --wait --cascade=foreground"
    template = f"helm template cordboard k8s/chart {VALUES} --skip-tests"
    wait_for_job = f"kubectl wait job {' '.join(KEY_JOB)} --for=condition=complete --timeout=5m"

    # The annotation changes the Job's pod, so that the Job runs again.
    upgrade = f"helm upgrade cordboard k8s/chart {VALUES} --set jobs.annotations.again=yes --wait --wait-for-jobs"
    check("an upgrade", upgrade)
    check("a reinstall", uninstall, f"helm install cordboard k8s/chart {VALUES} --wait --wait-for-jobs")
    check("helm template", uninstall, f"{template} | kubectl apply -f -", wait_for_job)

    cluster.kubectl("-n", NODES, "delete", "secret", MASTER_KEY)
    cluster.kubectl("delete", "job", *KEY_JOB)
    page.run_command(Command(f"{template} | kubectl apply -f -"))
    wait_for("the Job's refusal", lambda: "restore that key" in cluster.kubectl("logs", *KEY_JOB))
    if cluster.kubectl("-n", NODES, "get", "secret", MASTER_KEY, "--ignore-not-found"):
        raise RuntimeError("the Job replaced a deleted master key")

    # The file also has the CA and the secrets key, which still exist, so kubectl reports a failure.
    restart = "kubectl -n cordboard rollout restart deployment/cordboard-worker"
    check("restoring the master key", "kubectl create -f cordboard-keys.yaml || true", wait_for_job, restart)


def test_existing_namespace(workstation: Workstation, page: ManualPage) -> None:
    """Check that Helm refuses a namespace whose Pod Security level may forbid gateways, and that its remedy works."""
    for namespace in (NODES, GATEWAYS):
        workstation.cluster.kubectl("create", "namespace", namespace)
    install = f"helm install cordboard k8s/chart {VALUES} --dry-run=server"

    refusal = page.run_command(Command(f"! {install}"))
    page.run_command(Command(refusal.split("`")[1]))
    page.run_command(Command(install))

    workstation.cluster.kubectl("delete", "namespace", NODES, GATEWAYS)
    print("an unlabelled namespace for the gateways was refused with a remedy", flush=True)
