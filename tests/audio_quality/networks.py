"""Seeded impairments of the speaker's network."""

from collections.abc import Callable
from dataclasses import dataclass
from random import Random


@dataclass(frozen=True)
class Network:
    """A network between the speaker and the server."""

    name: str
    # Returns the delay of the packet that is sent at a time, or None if it is lost. Both are in milliseconds.
    delay: Callable[[Random, int], float | None]
    loss_percent: int = 0


CLEAN = Network("Clean", lambda _random, _ms: 0)
NETWORKS = [
    CLEAN,
    Network("5 % loss", lambda random, _ms: None if random.random() < 0.05 else 0, 5),
    Network("5 % reordered", lambda random, _ms: 25 if random.random() < 0.05 else 0),
    Network("Jitter of 0 to 40 ms", lambda random, _ms: random.uniform(0, 40)),
    # One stall every 1.5 seconds.
    Network("Stalls of 150 ms", lambda _random, ms: max(150 - (ms + 200) % 1_500, 0)),
]
