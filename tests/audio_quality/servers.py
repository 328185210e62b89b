"""Starts Cordboard or rtpengine, and connects phones through it."""

import json
import queue
import re
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, TypeVar

from phone_codecs import PCMU
from phones import Phone, loopback_socket
from voices import RATE, Audio, read_wav

T = TypeVar("T")

TIMEOUT_SECONDS = 120
# Below the ports that the kernel hands out by itself.
RTP_FIRST, RTP_COUNT = 16_000, 1_000

CENTRE = """\
kind: Centre
name: main
recording_dtmf_masking: true
---
kind: Trunk
name: carrier
addresses: [127.0.0.1]
codecs: [pcmu, g722, opus]
---
kind: Number
name: "5000"
route: {{ queue: support }}
---
kind: Queue
name: support
answer: on-agent
recording: {recording}
---
kind: Agent
name: anna
password: anna-secret
queues: [support]
"""
AGENTS = """\
---
kind: Agent
name: agent{number}
contact: sip:agent{number}@127.0.0.1:{port}
queues: [support]
start: ready
---
kind: Agent
name: colleague{number}
contact: sip:colleague{number}@127.0.0.1:{port}
role: supervisor
start: ready
"""


def wait_for(what: str, find: Callable[[], T | None]) -> T:
    """Return the first true result."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        if found := find():
            return found
        time.sleep(0.1)
    raise TimeoutError(f"timed out waiting for {what}")


def free_port() -> int:
    """Return a port that was free a moment ago."""
    with loopback_socket() as udp:
        return int(udp.getsockname()[1])


@contextmanager
def running(command: list[str], log: Path) -> Iterator[None]:
    """Run a server until the block ends."""
    with log.open("w") as out, subprocess.Popen(command, stdout=out, stderr=out) as process:
        try:
            yield
        finally:
            process.send_signal(signal.SIGINT)


def headers(message: str, *names: str) -> str:
    """Return the lines of some SIP headers."""
    lines = message.split("\r\n\r\n")[0].split("\r\n")
    return "".join(f"{line}\r\n" for line in lines if line.split(":")[0] in names)


def with_body(head: str, sdp: str = "") -> bytes:
    """Complete a SIP message."""
    content_type = "Content-Type: application/sdp\r\n" if sdp else ""
    return f"{head}{content_type}Content-Length: {len(sdp)}\r\n\r\n{sdp}".encode()


class SipPort:
    """The signalling of many phones. It accepts all requests within their dialogs."""

    def __init__(self, gateway_port: int) -> None:
        """Start listening."""
        self.udp = loopback_socket()
        self.udp.connect(("127.0.0.1", gateway_port))
        self.port = self.udp.getsockname()[1]
        self.inbox: queue.Queue[str] = queue.Queue()
        self.answered: set[str] = set()
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        """Answer probes, and pass on the rest."""
        while True:
            message = self.udp.recv(65_535).decode()
            if message.startswith(("OPTIONS", "UPDATE", "BYE")):
                copied = headers(message, "Via", "From", "To", "Call-ID", "CSeq")
                self.udp.send(with_body(f"SIP/2.0 200 OK\r\n{copied}"))
            else:
                self.inbox.put(message)

    def next_message(self, is_wanted: Callable[[str], bool]) -> str:
        """Skip the messages before a wanted one."""
        while not is_wanted(message := self.inbox.get(timeout=TIMEOUT_SECONDS)):
            pass
        return message

    def answer(self, phone: Phone) -> str:
        """Answer the next call with a phone, and return the name of its user."""
        invite = self.next_message(lambda it: it.startswith("INVITE") and headers(it, "Call-ID") not in self.answered)
        self.answered.add(headers(invite, "Call-ID"))
        phone.connect(invite)
        head = f"SIP/2.0 200 OK\r\n{headers(invite, 'Via', 'From', 'Call-ID', 'CSeq')}"
        head += f"{headers(invite, 'To').rstrip()};tag=agent\r\nContact: <sip:agent@127.0.0.1:{self.port}>\r\n"
        self.udp.send(with_body(head, phone.sdp()))
        return str(re.findall(r"sip:(\w+)@", invite)[0])

    def request(self, method: str, target: str, number: int, to: str) -> str:
        """Return the head of a caller's request."""
        address = f"127.0.0.1:{self.port}"
        return (
            f"{method} {target} SIP/2.0\r\nVia: SIP/2.0/UDP {address};branch=z9hG4bK{method}{number}\r\n"
            f"Max-Forwards: 70\r\nFrom: <sip:{number}@{address}>;tag=caller\r\n{to}Call-ID: {number}\r\n"
            f"CSeq: 1 {method}\r\nContact: <sip:{number}@{address}>\r\n"
        )


class Cordboard:
    """A development cluster with one node and one gateway."""

    def __init__(self, binaries: Path, folder: Path) -> None:
        """Choose the ports."""
        self.binaries, self.folder, self.sip_port = binaries, folder, free_port()
        self.callers, self.agents = SipPort(self.sip_port), SipPort(self.sip_port)

    @classmethod
    @contextmanager
    def start(cls, binaries: Path, calls: int, is_recorded: bool, flags: Sequence[str] = ()) -> Iterator["Cordboard"]:
        """Run a cluster with an agent and a colleague for each call."""
        with TemporaryDirectory() as name:
            cluster = cls(binaries, Path(name))
            config, log = Path(name, "centre.yaml"), Path(name, "log")
            agents = "".join(AGENTS.format(number=number, port=cluster.agents.port) for number in range(calls))
            config.write_text(CENTRE.format(recording="always" if is_recorded else "never") + agents)

            command = [str(binaries / "cordboard"), "dev", f"--dir={name}/cluster", f"--config={config}", "--nodes=1"]
            command += ["--gateways=1", f"--sip-port={cluster.sip_port}", *flags]
            with running([*command, f"--rtp-port={RTP_FIRST}", f"--rtp-ports={RTP_COUNT}"], log):
                wait_for("Cordboard", lambda: "\nready" in log.read_text())
                yield cluster

    def cordctl(self, *arguments: str) -> Any:
        """Run a command, and return its JSON."""
        command = [str(self.binaries / "cordctl"), f"--dev={self.folder}/cluster", "--output=json", *arguments]
        return json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)

    def connect(self, number: int, caller: Phone, agent: Phone) -> str:
        """Call the queue from a number, and return the name of the agent."""
        self.dial(number, caller)
        name = self.agents.answer(agent)
        self.await_answer(number, caller)
        return name

    def dial(self, number: int, caller: Phone) -> None:
        """Call the queue from a number."""
        target = "sip:5000@127.0.0.1"
        invite = self.callers.request("INVITE", target, number, f"To: <{target}>\r\n")
        self.callers.udp.send(with_body(invite, caller.sdp()))

    def await_answer(self, number: int, caller: Phone) -> None:
        """Complete a call that an agent answers."""
        call_id = f"Call-ID: {number}\r\n"
        response = self.callers.next_message(lambda it: call_id in it and not it.startswith("SIP/2.0 1"))
        assert response.startswith("SIP/2.0 200"), response
        caller.connect(response)
        contact = re.findall(r"<([^>]+)>", headers(response, "Contact"))[0]
        self.callers.udp.send(with_body(self.callers.request("ACK", contact, number, headers(response, "To"))))

    def desk(self) -> str:
        """Return the address of the web application."""
        processes = json.loads((self.folder / "cluster" / "dev.json").read_text())
        return next(f"http://{process['web']}" for process in processes if process["web"])

    def call_ids(self) -> dict[int, str]:
        """Return the active calls by their caller."""
        return {int(call["caller"]): call["call"] for call in self.cordctl("call", "list")}

    def recording(self, call: str) -> tuple[Audio, int]:
        """Return the caller's audio and the file's size. FFmpeg decodes it with libopus."""
        listed = ["recording", "list", f"--call={call}"]
        found = wait_for("a recording", lambda: [it for it in self.cordctl(*listed) if it["state"] == "ready"])
        stored, decoded = self.folder / f"{call}.ogg", self.folder / f"{call}.wav"
        self.cordctl("recording", "get", found[0]["id"], f"--to={stored}")
        subprocess.run(["ffmpeg", "-loglevel", "error", "-c:a", "libopus", "-i", stored, decoded], check=True)
        return read_wav(str(decoded)).at(RATE), stored.stat().st_size


class Rtpengine:
    """rtpengine in user space, with its default settings."""

    def __init__(self, port: int) -> None:
        """Connect to its control port."""
        self.control = loopback_socket()
        self.control.connect(("127.0.0.1", port))
        self.control.settimeout(5)

    @classmethod
    @contextmanager
    def start(cls) -> Iterator["Rtpengine"]:
        """Run it until the block ends."""
        port = free_port()
        command = ["rtpengine", "--config-file=none", "--table=-1", "--interface=127.0.0.1", "--foreground"]
        command += ["--log-stderr", f"--listen-ng=127.0.0.1:{port}"]
        command += [f"--port-min={RTP_FIRST}", f"--port-max={RTP_FIRST + RTP_COUNT - 1}"]
        with TemporaryDirectory() as folder, running(command, Path(folder, "log")):
            wait_for("rtpengine", lambda: "Startup complete" in Path(folder, "log").read_text())
            yield cls(port)

    def connect(self, number: int, caller: Phone, agent: Phone) -> None:
        """Connect a caller to an agent who has only G.711."""
        name = caller.codec.rtpmap.split("/")[0]
        transcoding = "" if caller.codec == PCMU else f"5:codecd4:maskl{len(name)}:{name}e9:transcodel4:PCMUee"
        dialog = {"call-id": str(number), "from-tag": "caller"}
        agent.connect(self.request({**dialog, "command": "offer", "sdp": caller.sdp()}, transcoding))
        caller.connect(self.request({**dialog, "command": "answer", "to-tag": "agent", "sdp": agent.sdp()}, ""))

    def request(self, fields: dict[str, str], options: str) -> str:
        """Send a bencoded command of the ng protocol."""
        encoded = "".join(f"{len(key)}:{key}{len(value)}:{value}" for key, value in fields.items())
        self.control.send(f"{fields['command']}{fields['call-id']} d{options}{encoded}e".encode())
        return self.control.recv(65_535).decode()
