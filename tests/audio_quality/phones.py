"""The RTP side of phones, whose jitter buffers are unlimited."""

import re
import selectors
import socket
import struct
import time
from dataclasses import dataclass, field
from random import Random
from statistics import median

from networks import CLEAN, Network
from phone_codecs import PACKET_MS, Codec, decode
from voices import Audio

HEADER = struct.Struct("!BBHII")
# The time for the last packets to arrive.
LAST_ARRIVAL_SECONDS = 0.4


def loopback_socket() -> socket.socket:
    """Return a UDP socket on a free port."""
    udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    udp.bind(("127.0.0.1", 0))
    return udp


@dataclass(frozen=True)
class Arrival:
    """A received packet."""

    seconds: float
    timestamp: int
    payload: bytes


@dataclass
class Phone:
    """One party of a call."""

    codec: Codec
    payloads: list[bytes]
    network: Network = CLEAN
    udp: socket.socket = field(default_factory=loopback_socket)
    arrivals: list[Arrival] = field(default_factory=list)
    started_seconds: float = 0

    def sdp(self) -> str:
        """Return the offer or answer."""
        return (
            "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\n"
            f"m=audio {self.udp.getsockname()[1]} RTP/AVP {self.codec.payload_type} 101\r\n"
            f"a=rtpmap:{self.codec.payload_type} {self.codec.rtpmap}\r\n"
            "a=rtpmap:101 telephone-event/8000\r\na=ptime:20\r\na=sendrecv\r\n"
        )

    def connect(self, message: str) -> None:
        """Apply the server's SDP."""
        self.udp.connect(("127.0.0.1", int(re.findall(r"m=audio (\d+)", message)[0])))

    def packet(self, number: int) -> bytes:
        """Return one RTP packet."""
        timestamp = number * PACKET_MS * self.codec.clock_rate // 1_000
        ssrc = self.udp.getsockname()[1]
        return HEADER.pack(0x80, self.codec.payload_type, number, timestamp, ssrc) + self.payloads[number]

    def schedule(self, seed: int, index: int) -> dict[int, float]:
        """Return the second at which each packet leaves the network, by its number. Lost ones are left out."""
        random = Random(f"{seed} {index}")
        self.started_seconds = random.uniform(0, PACKET_MS) / 1_000
        delays = ((number, self.network.delay(random, number * PACKET_MS)) for number in range(len(self.payloads)))
        return {
            number: self.started_seconds + (number * PACKET_MS + delay_ms) / 1_000
            for number, delay_ms in delays
            if delay_ms is not None
        }

    def heard(self) -> tuple[Audio, float]:
        """Return the audio, and when its start would be played without a jitter buffer, in seconds."""
        origin = self.arrivals[0].timestamp - self.codec.clock_rate
        offsets = [((arrival.timestamp - origin) % 2**32) / self.codec.clock_rate for arrival in self.arrivals]
        # The server's first packets can belong to another source, so the last one gives the frames' phase.
        phase = offsets[-1] % (PACKET_MS / 1_000)

        numbers = [round((offset - phase) * 1_000 / PACKET_MS) for offset in offsets]
        payloads = {number: arrival.payload for number, arrival in zip(numbers, self.arrivals, strict=True)}
        audio = decode(self.codec, [payloads.get(number) for number in range(max(numbers) + 1)])
        starts = (arrival.seconds - offset + phase for arrival, offset in zip(self.arrivals, offsets, strict=True))
        return audio, median(starts)


def talk(phones: list[Phone], seed: int) -> None:
    """Send all phones' audio in real time, and keep what they receive."""
    schedules = [phone.schedule(seed, index) for index, phone in enumerate(phones)]
    sends = sorted((due, index, number) for index, it in enumerate(schedules) for number, due in it.items())

    with selectors.DefaultSelector() as selector:
        for phone in phones:
            selector.register(phone.udp, selectors.EVENT_READ, phone)
        receive_until(selector, time.monotonic(), PACKET_MS / 1_000)
        for phone in phones:
            phone.arrivals.clear()

        origin = time.monotonic()
        for due, index, number in sends:
            receive_until(selector, origin, due)
            phones[index].udp.send(phones[index].packet(number))
        receive_until(selector, origin, sends[-1][0] + LAST_ARRIVAL_SECONDS)


def receive_until(selector: selectors.BaseSelector, origin: float, seconds: float) -> None:
    """Receive until a time after `origin`, and then whatever is still waiting."""
    while True:
        ready = selector.select(max(origin + seconds - time.monotonic(), 0))
        now = time.monotonic() - origin
        for key, _ in ready:
            datagram = key.data.udp.recv(2_048)
            _, payload_type, _, timestamp, _ = HEADER.unpack_from(datagram.ljust(HEADER.size))
            if payload_type & 0x7F == key.data.codec.payload_type:
                key.data.arrivals.append(Arrival(now, timestamp, datagram[HEADER.size :]))
        if now >= seconds and not ready:
            return
