"""Adds up visits and work, and applies the formulas of docs/concepts/statistics.md."""

from collections.abc import Mapping, Sequence

from facts import Visit, Work

Figures = dict[str, float | None]

INTERVAL_MS = 15 * 60_000
OUTCOMES = "answered abandoned moved overflowed voicemail callback forwarded consulted cancelled refused failed"
BUSY_STATES = ("talking", "held", "consulting", "wrap-up")


def visit_figures(visits: Sequence[Visit]) -> Figures:
    """Returns the counts under their names in the API, and the rates."""
    offered = [it for it in visits if it.outcome != "closed"]
    counts = {outcome: sum(it.outcome == outcome for it in offered) for outcome in OUTCOMES.split()}
    counts["callbacks"] = counts.pop("callback")
    callback_waits = [it.callback_wait_ms.middle for it in offered if it.callback_wait_ms]
    counts |= {
        "offered": len(offered),
        "waiting": 0,
        "closed": len(visits) - len(offered),
        "abandoned_short": sum(it.short_abandon for it in offered),
        "service_level_met": sum(it.service_level == "met" for it in offered),
        "service_level_excluded": sum(it.service_level == "excluded" for it in offered),
        "moved_missed": sum(it.outcome == "moved" and it.service_level == "missed" for it in offered),
        "wait_ms": sum(it.wait_ms.middle for it in offered if it.outcome == "answered"),
        "callbacks_answered": len(callback_waits),
        "callback_wait_ms": sum(callback_waits),
    }

    left_out = sum(counts[name] for name in ("abandoned_short", "forwarded", "consulted", "cancelled"))
    return {
        **{f"visits.{name}": count for name, count in counts.items()},
        "service_level": _ratio(counts["service_level_met"], len(offered) - counts["service_level_excluded"]),
        "abandonment_rate": _ratio(counts["abandoned"] - counts["abandoned_short"], len(offered) - left_out),
        "asa_ms": _ratio(counts["wait_ms"], counts["answered"]),
    }


def work_figures(work: Sequence[Work]) -> Figures:
    """Returns the sums under their names in the API, and the average handle time."""
    handled = [it for it in work if it.kind in ("customer", "consultation")]
    outbound = [it for it in work if it.kind == "outbound"]
    internal = [it for it in work if it.kind == "internal"]
    times = {name: _total(handled, name) for name in ("talk_ms", "hold_ms", "consult_ms", "wrap_up_ms")}
    counts = times | {
        "handled": len(handled),
        "consultations": sum(it.kind == "consultation" for it in handled),
        "outbound": len(outbound),
        "outbound_ms": _total(outbound, "talk_ms") + _total(outbound, "hold_ms"),
        "outbound_wrap_up_ms": _total(outbound, "wrap_up_ms"),
        "internal": len(internal),
        "internal_ms": _total(internal, "talk_ms") + _total(internal, "hold_ms"),
    }
    return {
        **{f"work.{name}": count for name, count in counts.items()},
        "aht_ms": _ratio(sum(times.values()), len(handled)),
    }


def state_figures(times_ms: Mapping[str, int]) -> Figures:
    """Returns an agent's time in each state, and the occupancy."""
    times = {state: times_ms.get(state, 0) for state in ("not-ready", "ready", "reserved", *BUSY_STATES)}
    busy_ms = sum(times[state] for state in BUSY_STATES)
    return {
        **{f"state.{state}": time for state, time in times.items()},
        "occupancy": _ratio(busy_ms, busy_ms + times["ready"] + times["reserved"]),
    }


def _total(work: Sequence[Work], name: str) -> int:
    return sum(getattr(it, name).middle for it in work)


def _ratio(above: int, below: int) -> float | None:
    return above / below if below else None
