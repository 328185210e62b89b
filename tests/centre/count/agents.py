"""Compares each agent's day with the SQL view `agent_states`."""

from collections import defaultdict
from collections.abc import Iterable
from itertools import pairwise

from calls import ringing_start, status_changes
from contacts import unix_ms
from facts import WRAP_UPS_MS, Activity, Contact
from findings import Findings
from ledger import TOLERANCE_MS, Day, Range

# Each agent's states with their periods.
Periods = dict[str, list[tuple[str, Range]]]

STATUSES = ("logged-out", "not-ready", "ready")
GATEWAY_STOPS = ("gateway-drain", "gateway-sigterm", "gateway-sigkill", "rolling-restart")


def confirm_states(day: Day, contacts: dict[str, Contact], findings: Findings) -> Periods:
    """Checks each period of the agents who have logged in themselves, and returns the periods of all agents."""
    activities = defaultdict(list)
    for contact in contacts.values():
        for activity in contact.activities:
            activities[activity.agent].append(activity)
    doubtful = set[str]().union(*(findings.doubts.get(contact.doubt, ()) for contact in contacts.values()))
    unknown = day.outages + [_extent(day, customer) for customer in doubtful if day.legs[customer]]

    periods = defaultdict(list)
    for row in day.reports["SQL agent_states"]:
        if row["ended_at"]:
            periods[row["agent"]].append((row["state"], Range(unix_ms(row["started_at"]), unix_ms(row["ended_at"]))))

    for agent in (who for who in day.by_person if day.events(who, "logged-in") and day.events(who, "logged-out")):
        statuses = _statuses(day, agent)
        shift = Range(statuses[0].start.accepted.high, statuses[-1].end.accepted.low)
        busy = activities[agent] + _missed_calls(day, agent) + _unanswered_calls(day, agent)
        stored = sorted(periods[agent], key=lambda it: it[1].low)
        findings.check(f"SQL views, {agent}", _gaps(shift, [time for _, time in stored]))
        # Without star codes, nobody knows exactly when the shift began.
        has_star_codes = any(leg.purpose == "star-code" for leg in day.legs[agent])
        unseen = unknown + _lost_connections(day, agent) + ([] if has_star_codes else [Range(0, shift.low)])
        for state, time in stored:
            parts = _without(time, unseen)
            if state != "logged-out" or shift.low < time.low < shift.high:
                findings.check(f"SQL views, {agent}", _contradictions(day, state, parts, statuses, busy))
    return periods


def _statuses(day: Day, agent: str) -> list[Activity]:
    changes = status_changes(day, agent)
    return [Activity(agent, status, start, end) for (status, start), (_, end) in pairwise(changes)]


def _missed_calls(day: Day, agent: str) -> list[Activity]:
    missed = [leg for leg in day.legs[agent] if not leg.purpose and not any(it.speaker for it in leg.heard)]
    return [Activity(agent, "reserved", ringing_start(day, leg, leg.peer), Range(leg.start, leg.end)) for leg in missed]


def _unanswered_calls(day: Day, agent: str) -> list[Activity]:
    """An agent is talking from the moment at which they dial, also if nobody answers."""
    legs = [leg for leg in day.legs[agent] if leg.purpose == "outbound" and leg.connected is None]
    calls = []
    for leg in legs:
        # A call that is dialled during a failover may never reach the centre.
        may_be_lost = any(it.low <= leg.start <= it.high for it in day.failovers)
        start = Range(leg.start, day.noticed(leg.end).high) if may_be_lost else day.noticed(leg.start)
        calls.append(Activity(agent, "talking", start, day.noticed(leg.end)))
    return calls


def _lost_connections(day: Day, agent: str) -> list[Range]:
    """Returns the offers and pauses of an agent whose phone could not ring, because its gateway had just stopped."""
    stops = [time for fault, time in day.faults if fault in GATEWAY_STOPS]
    rows = (it for it in day.reports["SQL agent_states"] if it["agent"] == agent and it.get("reason") == "unreachable")
    pauses = [Range(unix_ms(it["started_at"]) - TOLERANCE_MS, unix_ms(it["ended_at"])) for it in rows if it["ended_at"]]
    return [it for it in pauses if any(stop.low <= it.low + TOLERANCE_MS <= stop.high for stop in stops)]


def _extent(day: Day, customer: str) -> Range:
    """Returns the period of a customer's calls, with the wrap-up that may follow."""
    legs = [leg for legs in day.legs.values() for leg in legs if customer in (leg.who, leg.peer)]
    end = max(leg.end for leg in legs) + max(WRAP_UPS_MS.values()) + TOLERANCE_MS
    return Range(min(leg.start for leg in legs), end)


def _gaps(shift: Range, periods: list[Range]) -> list[str]:
    """The periods must follow each other through the whole shift, so that they add up to the logged-in time."""
    missing = _without(shift, periods)
    twice = [later for earlier, later in pairwise(periods) if later.low < earlier.high]
    return [f"no state from {it.low} to {it.high}" for it in missing] + [f"two states at {it.low}" for it in twice]


def _contradictions(
    day: Day, state: str, parts: list[Range], statuses: list[Activity], busy: list[Activity]
) -> list[str]:
    own = [it for it in (statuses if state in STATUSES else busy) if state == it.state]
    possible = [Range(it.start.accepted.low, it.end.accepted.high) for it in own]
    if state == "reserved":
        # An offer that is lost in a failover never makes a phone ring.
        possible += day.failovers
    problems = [f"{state} from {it.low} to {it.high}, which nobody saw" for it in _without_all(parts, possible)]

    for other in (it for it in busy if state != it.state):
        certain = Range(other.start.accepted.high, other.end.accepted.low)
        if certain.low < certain.high and any(part.overlaps(certain) for part in parts):
            problems.append(f"{state} instead of {other.state} between {certain.low} and {certain.high}")
    return problems


def _without(time: Range, cuts: Iterable[Range]) -> list[Range]:
    return _without_all([time], cuts)


def _without_all(parts: list[Range], cuts: Iterable[Range]) -> list[Range]:
    for cut in cuts:
        halves = (
            half
            for it in parts
            for half in (Range(it.low, min(it.high, cut.low)), Range(max(it.low, cut.high), it.high))
        )
        parts = [half for half in halves if half.low < half.high]
    return parts
