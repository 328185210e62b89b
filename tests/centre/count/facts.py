"""The two facts of docs/concepts/statistics.md, and the settings in ../config that they depend on."""

from dataclasses import dataclass, field

from ledger import ZERO, Range

SHORT_ABANDON_MS = 5_000
# The thresholds of the service level that are not the default for calls.
THRESHOLDS_MS = {"support": 5_000, "returns": 4_000, "chats": 60_000, "texts": 300_000, "mail": 4 * 3_600_000}
WRAP_UPS_MS = {
    **dict.fromkeys(("support", "billing", "reception", "accounts", "advice"), 2_000),
    **dict.fromkeys(("field-ida", "field-jonas", "field-karla"), 3_000),
    "renewals": 15_000,
}


@dataclass(frozen=True)
class Visit:
    """A visit to a queue."""

    queue: str
    outcome: str
    started_at: Range
    wait_ms: Range
    callback_wait_ms: Range | None = None
    channel: str = "voice"

    @property
    def short_abandon(self) -> bool:
        """True if the caller hung up at once."""
        return self.outcome == "abandoned" and self.wait_ms.middle <= SHORT_ABANDON_MS

    @property
    def service_level(self) -> str:
        """`met`, `missed` or `excluded`, with the Centre's default settings."""
        is_late = self.wait_ms.middle > THRESHOLDS_MS.get(self.queue, 20_000)
        match self.outcome:
            case "answered":
                return "missed" if is_late else "met"
            case "abandoned":
                return "excluded" if self.short_abandon else "missed"
            case "moved" | "overflowed" | "callback":
                return "missed" if is_late else "excluded"
            case "voicemail" | "refused" | "failed":
                return "missed"
            case _:
                return "excluded"


@dataclass(frozen=True)
class Work:
    """One agent's part in one contact."""

    agent: str
    kind: str
    queue: str | None
    ended_at: Range
    talk_ms: Range = ZERO
    hold_ms: Range = ZERO
    consult_ms: Range = ZERO
    wrap_up_ms: Range = ZERO
    channel: str = "voice"


@dataclass(frozen=True)
class Activity:
    """A period in which an agent was in a state."""

    agent: str
    state: str
    start: Range
    end: Range


@dataclass
class Contact:
    """Everything about one customer. `doubt` says why the ledger may not even know what became of them."""

    visits: list[Visit] = field(default_factory=list)
    work: list[Work] = field(default_factory=list)
    activities: list[Activity] = field(default_factory=list)
    doubt: str = ""
