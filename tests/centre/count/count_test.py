"""Each test spells out a small ledger and Cordboard's figures for it. Times are in seconds."""

import unittest
from datetime import UTC, datetime
from typing import Any

from findings import Findings
from ledger import Day, Json
from main import judge

# An interval begins at second 900.
NOON_MS = 1_800_014_400_000


def ms(second: float) -> int:
    """Returns a Unix time."""
    return NOON_MS + round(second * 1_000)


def text(second: float) -> str:
    """Returns a time as SQL prints it."""
    return datetime.fromtimestamp(ms(second) / 1_000, UTC).isoformat()


class Script:
    """A ledger, and what Cordboard has reported."""

    def __init__(self) -> None:
        """Starts with an empty day."""
        self.entries: list[Json] = []
        self.visits: list[Json] = []
        self.work: list[Json] = []
        self.states: list[Json] = []
        self.reports: dict[str, Any] = {}

    def add(self, second: float, who: str, event: str, **fields: Any) -> None:
        """Adds an entry. Each person has one call."""
        self.entries.append({"at_ms": ms(second), "who": who, "event": event, "call": who, **fields})

    def hear(self, who: str, sound: str, since: float, until: float) -> None:
        """Adds a prompt, or else a person's voice."""
        heard = sound if sound in ("menu", "music", "closed") else {"voice": sound}
        self.add(until, who, "heard", sound=heard, since_ms=ms(since), until_ms=ms(until))

    def call(self, who: str, purpose: str, entered: float, music_end: float, end: float) -> None:
        """Adds a caller who chooses in the menu, and waits."""
        self.add(entered - 2, who, "dialled", number="+4930555000", purpose=purpose)
        self.add(entered, who, "pressed", key=1)
        self.hear(who, "music", entered, music_end)
        self.add(end, who, "ended", reason="done")

    def answer(self, agent: str, customer: str, since: float, end: float) -> None:
        """Adds an agent's call that has rung for a second."""
        self.add(since - 1, agent, "rang", **{"from": customer})
        self.add(since, agent, "connected")
        self.add(end, agent, "ended", reason="remote")

    def talk(self, one: str, other: str, since: float, until: float) -> None:
        """Lets two people hear each other."""
        self.hear(one, other, since, until)
        self.hear(other, one, since, until)

    def click(self, second: float, agent: str, action: str) -> None:
        """Adds a request about the customer +1."""
        self.add(second, agent, "clicked", customer="+1", action=action, since_ms=ms(second), is_confirmed=True)

    def fault(self, fault: str, since: float, until: float) -> None:
        """Adds a fault."""
        self.add(since, "operator", "fault-began", fault=fault)
        self.add(until, "operator", "fault-ended", fault=fault)

    def visit(self, queue: str, outcome: str, start: float, wait: float, level: str, **more: Any) -> None:
        """Adds a row of `visits`, by default of the customer +1."""
        row = {"contact_id": "+1", "position": len(self.visits), "channel": "voice", "queue": queue}
        row |= {"outcome": outcome, "started_at": text(start), "wait_ms": round(wait * 1_000), "service_level": level}
        self.visits.append(row | {"short_abandon": False, "callback_wait_ms": None} | more)

    def piece(self, agent: str, kind: str, queue: str | None, end: float, **more: Any) -> None:
        """Adds a row of `agent_work`."""
        row = {"contact_id": "+1", "channel": "voice", "agent": agent, "kind": kind, "queue": queue}
        times = {"talk_ms": 0, "hold_ms": 0, "consult_ms": 0, "wrap_up_ms": 2_000}
        self.work.append({**row, "ended_at": text(end), **times, **more})

    def judge(self) -> Findings:
        """Runs the count."""
        contacts = [{"contact_id": it, "customer": it} for it in ("+1", "+2")]
        views = {"contacts": contacts, "visits": self.visits, "agent_work": self.work, "agent_states": self.states}
        reports = {f"SQL {name}": rows for name, rows in views.items()} | self.reports
        for source, report in reports.items():
            self.add(9_000, "operator", "reported", source=source, report=report)
        # At the same time, a call ends after everything else.
        return judge(Day(sorted(self.entries, key=lambda it: (it["at_ms"], it["event"] == "ended"))))[0]


def answered(entered: float = 10, wait: float = 3) -> Script:
    """Returns a day on which Anna talks for ten seconds to a caller of support, whose threshold is 5 s."""
    script, start = Script(), entered + wait
    script.call("+1", "support", entered, start, start + 10)
    script.answer("anna", "+1", start, start + 10)
    script.talk("anna", "+1", start, start + 10)
    script.visit("support", "answered", entered, wait, "met" if wait <= 5 else "missed")
    script.piece("anna", "customer", "support", start + 10, talk_ms=10_000)
    return script


def consulted(purpose: str, action: str) -> Script:
    """Returns a day on which Anna holds a caller from second 20 to 30, and Emil may answer her at 24."""
    script, is_completed = Script(), action == "complete"
    script.call("+1", purpose, 10, 13, 40)
    script.answer("anna", "+1", 13, 30 if is_completed else 40)
    script.talk("anna", "+1", 13, 20)
    script.click(20, "anna", "consult")
    script.hear("+1", "music", 20, 30)
    if purpose != "cancelled-transfer":
        script.answer("emil", "+1", 24, 40 if is_completed else 30)
        script.talk("anna", "emil", 24, 30)
    script.click(30, "anna", action)
    script.talk("emil" if is_completed else "anna", "+1", 30, 40)

    script.visit("reception", "answered", 10, 3, "met")
    end, talk_ms = (30, 7_000) if is_completed else (40, 17_000)
    script.piece("anna", "customer", "reception", end, talk_ms=talk_ms, hold_ms=10_000)
    return script


def row(name: str = "support", **changes: Any) -> Json:
    """Returns the row of a report for the day of `answered`."""
    visits = {"offered": 1, "answered": 1, "service_level_met": 1, "wait_ms": 3_000}
    work = {"handled": 1, "talk_ms": 10_000, "wrap_up_ms": 2_000}
    rates = {"service_level": 1.0, "abandonment_rate": 0.0, "asa_ms": 3_000, "aht_ms": 12_000}
    return {"name": name, "from_ms": ms(0), "visits": visits, "work": work, **rates, **changes}


class CountTest(unittest.TestCase):
    """The count accepts the right figures, and no others."""

    def expect(self, script: Script, *violations: str, doubts: tuple[str, ...] = ()) -> None:
        """Expects one violation with each text, and these reasons for doubt."""
        findings = script.judge()
        self.assertGreater(findings.cases, 0)
        self.assertEqual(len(findings.violations), len(violations), findings.violations)
        for found, expected in zip(findings.violations, violations, strict=True):
            self.assertIn(expected, found)
        self.assertEqual(tuple(findings.doubts), doubts)

    def test_each_time_may_differ_by_one_second(self) -> None:
        """No time escapes the comparison."""
        for name in ("wait_ms", "talk_ms", "hold_ms", "consult_ms", "wrap_up_ms"):
            for error_ms, violations in ((1_000, ()), (1_001, (name,))):
                script = answered()
                (script.visits if name == "wait_ms" else script.work)[0][name] += error_ms
                self.expect(script, *violations)

    def test_lost_doubled_and_invented_rows_fail(self) -> None:
        """Each fact has exactly one row."""
        lost, doubled, invented = answered(), answered(), answered()
        lost.work.clear()
        doubled.visits *= 2
        invented.visit("support", "abandoned", 50, 9, "missed", contact_id="+2")
        self.expect(lost, "[] instead of ['the customer work of anna']")
        self.expect(doubled, "instead of ['the answered visit to support']")
        self.expect(invented, "+2: ['the abandoned visit to support'] instead of []")

    def test_wait_near_the_threshold_counts_as_it_is_stored(self) -> None:
        """Either side is right, but the result must fit the stored wait."""
        for level, violations in (("missed", ()), ("met", ("service_level met instead of missed",))):
            script = answered(wait=4.9)
            script.visits[0] |= {"wait_ms": 5_100, "service_level": level}
            self.expect(script, *violations, doubts=("a wait near a threshold",))

    def test_arrival_at_an_edge_counts_in_one_interval_everywhere(self) -> None:
        """The reports must follow the stored time."""
        for start, violations in ((900.1, ()), (899.9, ("has no row", "visits.offered is 1 instead of 0"))):
            script = answered(entered=899.9)
            script.visits[0]["started_at"] = text(start)
            script.reports["cordctl stats queue --interval 15m"] = {"rows": [row(from_ms=ms(900))]}
            self.expect(script, *violations, doubts=("an interval's edge",))

    def test_closed_queue_is_not_offered(self) -> None:
        """A call at night leaves the total's service level alone."""
        for level, violations in ((1.0, ()), (0.5, ("service_level is 0.5 instead of 1.0",))):
            script = answered()
            script.add(50, "+2", "dialled", number="+4930555000", purpose="closed-queue")
            script.add(52, "+2", "pressed", key=9)
            script.hear("+2", "closed", 52, 53)
            script.visit("night", "closed", 52, 0, "excluded", contact_id="+2")
            total = row("", service_level=level)
            total["visits"]["closed"] = 1
            script.reports["GET /reports/performance"] = {"group_by": "", "rows": [total]}
            self.expect(script, *violations)

    def test_short_abandon_is_left_out(self) -> None:
        """A longer wait is missed."""
        for wait, violations in ((2, ()), (8, ("service_level excluded instead of missed",))):
            script = Script()
            script.call("+1", "abandon", 10, 10 + wait, 10 + wait)
            script.visit("unstaffed", "abandoned", 10, wait, "excluded", short_abandon=True)
            self.expect(script, *violations)

    def test_moved_call_keeps_its_wait_and_counts_once_in_a_total(self) -> None:
        """It makes two visits."""
        for offered, violations in ((1, ()), (2, ("visits.offered is 2 instead of 1",))):
            script = answered(wait=8)
            script.entries[0]["purpose"] = "overflow"
            script.visits.clear()
            script.visit("returns", "moved", 10, 6, "missed")
            script.visit("support", "answered", 16, 8, "missed")
            visits = {"offered": offered, "answered": 1, "wait_ms": 8_000}
            total = row("", visits=visits, service_level=0.0, asa_ms=8_000)
            script.reports["GET /reports/performance"] = {"group_by": "", "rows": [total]}
            self.expect(script, *violations)

    def test_warm_transfer_waits_until_the_colleague_answers(self) -> None:
        """The briefing is the colleague's work."""
        for wait, violations in ((4, ()), (10, ("wait_ms 10000 instead of 4000",))):
            script = consulted("warm-transfer", "complete")
            script.visit("billing", "answered", 20, wait, "met")
            script.piece("emil", "customer", "billing", 40, talk_ms=10_000, consult_ms=6_000)
            self.expect(script, *violations)

    def test_consultation_is_no_answer(self) -> None:
        """It is handled work all the same."""
        for outcome, violations in (("consulted", ()), ("answered", ("outcome answered instead of consulted",))):
            script = consulted("consultation", "take-back")
            script.visit("billing", outcome, 20, 4, "excluded")
            script.piece("emil", "consultation", "billing", 30, consult_ms=6_000, wrap_up_ms=0)
            self.expect(script, *violations)

    def test_misheard_music_hides_no_consultation(self) -> None:
        """A phone on a busy machine can take a moment of a voice for music."""
        script = consulted("consultation", "take-back")
        script.hear("+1", "music", 15, 15)
        script.visit("billing", "consulted", 20, 4, "excluded")
        script.piece("emil", "consultation", "billing", 30, consult_ms=6_000, wrap_up_ms=0)
        self.expect(script)

    def test_cancelled_transfer_is_left_out(self) -> None:
        """It does not lower the service level."""
        for level, violations in (("excluded", ()), ("missed", ("service_level missed instead of excluded",))):
            script = consulted("cancelled-transfer", "take-back")
            script.visit("unstaffed", "cancelled", 20, 10, level)
            self.expect(script, *violations)

    def test_forwarded_call_is_nobodys_work(self) -> None:
        """The queue does not count it as answered either."""
        script = Script()
        script.add(10, "+1", "dialled", number="+4930555003", purpose="forward")
        script.hear("+1", "music", 10, 12)
        script.answer("vera", "+1", 12, 20)
        script.talk("vera", "+1", 12, 20)
        script.visit("direct", "forwarded", 10, 0, "excluded")
        script.piece("vera", "customer", "direct", 20, talk_ms=8_000)
        self.expect(script, "['the customer work of vera'] instead of []")

    def test_outbound_call_stays_out_of_the_handle_time(self) -> None:
        """It has sums of its own."""
        work = {"outbound": 1, "outbound_ms": 8_000, "outbound_wrap_up_ms": 2_000}
        for aht_ms, violations in ((None, ()), (10_000, ("aht_ms is 10000 instead of None",))):
            script = Script()
            script.add(0, "emil", "logged-in", phone="scripted", queues=["billing"])
            script.add(10, "emil", "dialled", number="+1", purpose="outbound")
            script.answer("+1", "+4930555000", 12, 20)
            script.talk("emil", "+1", 12, 20)
            script.add(20, "emil", "ended", reason="remote")
            script.piece("emil", "outbound", None, 20, talk_ms=8_000)
            own = row("emil", visits=None, work=work, aht_ms=aht_ms, asa_ms=None)
            own |= {"service_level": None, "abandonment_rate": None}
            script.reports["performance by agent"] = {"rows": [own], "total": own | {"aht_ms": None}}
            self.expect(script, *violations)

    def test_fault_excuses_only_the_calls_that_it_meets(self) -> None:
        """The hang-up at second 20 is stored three seconds late."""
        for start, violations, doubts in ((19, (), ("a call's time that nobody saw",)), (12, ("wait_ms",), ())):
            script = Script()
            script.fault("gateway-sigkill", start, start + 15)
            script.call("+1", "abandon", 10, 20, 20)
            script.visit("unstaffed", "abandoned", 10, 13, "missed")
            self.expect(script, *violations, doubts=doubts)

    def test_outage_excuses_no_talk_time(self) -> None:
        """The gateway knows when the conversation ended."""
        script = answered()
        script.fault("gateways-cut-off", 15, 90)
        script.work[0] |= {"talk_ms": 2_000}
        self.expect(script, "talk_ms")

    def test_callback_is_one_visit_and_one_piece_of_work(self) -> None:
        """Its wait lasts until the agent is connected."""
        for wait_ms, violations in ((6_000, ()), (None, ("callback_wait_ms None instead of 6000",))):
            script = Script()
            script.add(8, "+1", "dialled", call="request", number="+4930555000", purpose="callback")
            script.add(10, "+1", "pressed", call="request", key=4)
            script.add(10, "+1", "ended", call="request", reason="remote")
            script.answer("+1", "+4930555000", 13, 26)
            script.answer("anna", "+1", 16, 26)
            script.talk("anna", "+1", 16, 26)
            script.visit("support", "callback", 10, 0, "excluded", callback_wait_ms=wait_ms)
            script.piece("anna", "customer", "support", 26, talk_ms=10_000)
            self.expect(script, *violations)

    def test_chat_is_handled_from_accepting_to_closing(self) -> None:
        """Its wait begins when the centre takes the message."""
        for talk_ms, violations in ((5_000, ()), (9_000, ("talk_ms 9000 instead of 5000",))):
            script = Script()
            script.add(10, "+1", "sent", channel="chat")
            script.add(10, "+1", "delivered", since_ms=ms(10))
            script.click(14, "tara", "accept")
            script.click(19, "tara", "close")
            script.visit("chats", "answered", 10, 4, "met", channel="chat")
            script.piece("tara", "customer", "chats", 19, talk_ms=talk_ms, wrap_up_ms=0, channel="chat")
            self.expect(script, *violations)

    def test_states_follow_the_agents_day(self) -> None:
        """They leave no gap, and their sums are those of the statistics."""
        day = [("ready", 0, 12), ("reserved", 12, 13), ("talking", 13, 23), ("wrap-up", 23, 25), ("ready", 25, 60)]
        late = [*day[:3], ("wrap-up", 23, 27), ("ready", 27, 60)]
        cases = (
            (day, 0.2, ()),
            (day, 0.25, ("occupancy is 0.25 instead of 0.2",)),
            (late, 0.2, ("wrap-up from", "state.wrap-up is 2000 instead of 4000")),
            (day[:-1], 0.2, ("no state from", "state.ready is 47000 instead of 12000")),
        )
        for states, occupancy, violations in cases:
            script = answered()
            script.add(0, "anna", "logged-in", phone="baresip", queues=["support"])
            script.add(0, "anna", "ready")
            script.add(60, "anna", "logged-out")
            script.states = [
                {"agent": "anna", "state": state, "started_at": text(since), "ended_at": text(until)}
                for state, since, until in states
            ]
            times = {"ready": 47_000, "reserved": 1_000, "talking": 10_000, "wrap-up": 2_000}
            own = row("anna", visits=None, asa_ms=None, service_level=None, abandonment_rate=None)
            script.reports["cordctl stats agent"] = {"rows": [own | {"state_ms": times, "occupancy": occupancy}]}
            self.expect(script, *violations)

    def test_unanswered_call_in_a_failover_may_count_as_talking(self) -> None:
        """It may also be lost, but it cannot outlast the hang-up at second 45."""
        for talking_until, violations in ((None, ()), (45, ()), (50, ("talking from",))):
            script = answered()
            script.add(0, "boris", "logged-in", phone="baresip", queues=["sales"])
            script.add(0, "boris", "ready")
            script.fault("gateway-sigkill", 30, 31)
            script.add(30, "boris", "dialled", number="+2", purpose="outbound")
            script.add(45, "boris", "ended", reason="gave-up")
            script.add(60, "boris", "logged-out")
            states = [("ready", 0, 60)]
            if talking_until:
                states = [("ready", 0, 30), ("talking", 30, talking_until), ("ready", talking_until, 60)]
            script.states = [
                {"agent": "boris", "state": state, "started_at": text(since), "ended_at": text(until)}
                for state, since, until in states
            ]
            self.expect(script, *violations)

    def test_page_may_only_round(self) -> None:
        """It needs each row and each main column."""
        titles = ["Queue", "Offered", "Answered", "Service level", "ASA", "AHT"]
        cells = ["1", "1", "100%", "0:03", "0:12"]
        cases = (
            ([titles, ["support", *cells], ["All", *cells]], ()),
            ([titles, ["support", *cells[:4], "0:13"], ["All", *cells]], ("aht_ms is 13000 instead of 12000",)),
            ([titles, ["All", *cells]], ("support has no row",)),
            ([titles[:5], ["support", *cells[:4]], ["All", *cells[:4]]], ("AHT has no column",)),
        )
        for table, violations in cases:
            script = answered()
            script.reports["page by queue"] = table
            self.expect(script, *violations)


if __name__ == "__main__":
    unittest.main()
