"""run_guide.py PORT: runs the Python code of docs/tutorials/crm.md, which is crm.py in the current folder."""

import importlib
import queue
import sys
import threading
import time
from collections.abc import Callable
from typing import Any, TypeVar

import httpx

T = TypeVar("T")
TIMEOUT_SECONDS = 60


def wait_for(description: str, poll: Callable[[], T | None]) -> T:
    """Polls until there is a result."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not (result := poll()):
        assert time.monotonic() < deadline, f"timed out until {description}"
        time.sleep(0.2)
    return result


def main(port: str) -> None:
    """Places a call, and follows it into the history."""
    sys.path.insert(0, ".")
    crm = importlib.import_module("crm")
    calls = importlib.import_module("cordboard.api.calls.get_call")
    hang_up = importlib.import_module("cordboard.api.calls.hang_up_call")
    pops: queue.Queue[tuple[str | None, ...]] = queue.Queue()
    server = crm.webhook_server(int(port), lambda *pop: pops.put(pop))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    unsigned = httpx.post(f"http://127.0.0.1:{port}/", json={"type": "call.ringing"})
    assert unsigned.status_code == httpx.codes.UNAUTHORIZED

    call_id = crm.click_to_call("anna", "+4930555123", "4711", "python-click")
    assert crm.click_to_call("anna", "+4930555123", "4711", "python-click") == call_id
    assert pops.get(timeout=TIMEOUT_SECONDS) == ("anna", "+4930555123", "4711")
    wait_for("the call is recorded", lambda: calls.sync(call_id, client=crm.client).recording_state == "recording")
    crm.attach_ticket(call_id, "T-9")
    crm.checked(hang_up.sync(call_id, client=crm.client))

    contacts = {}
    cursor = None

    def logged_contact() -> Any:
        nonlocal cursor
        cursor = crm.log_calls(cursor, lambda contact: contacts.update({contact.call_id: contact}))
        return contacts.get(call_id)

    contact = wait_for("the change feed has the call", logged_contact)
    assert contact.variables.to_dict() == {"lead": "4711", "ticket": "T-9"}, contact
    assert (contact.direction, contact.outcome) == ("outbound", "completed"), contact

    link = wait_for("the recording is ready", lambda: crm.recording_link(call_id))
    assert httpx.get(link, timeout=TIMEOUT_SECONDS).content.startswith(b"RIFF")


if __name__ == "__main__":
    main(*sys.argv[1:])
