"""Finds the visits and the work in what callers and agents did and heard."""

from dataclasses import dataclass

from facts import WRAP_UPS_MS, Activity, Contact, Visit, Work
from ledger import TOLERANCE_MS, ZERO, Day, Leg, Range

# The queue that a caller enters, by the purpose of the call, or else by the dialled number.
QUEUES = {
    **dict.fromkeys(("support", "callback"), "support"),
    **dict.fromkeys(("transfer", "warm-transfer", "cancelled-transfer", "consultation"), "reception"),
    **dict.fromkeys(("abandon", "short-abandon"), "unstaffed"),
    "billing": "billing",
    "overflow": "returns",
    "hand-over": "accounts",
    "conference": "advice",
    "closed-queue": "night",
    "forward": "direct",
    "+4930555011": "field-ida",
    "+4930555012": "field-jonas",
    "+4930555013": "field-karla",
}
OVERFLOW_MS = 6_000
MEDIA_TIMEOUT_MS = 15_000


@dataclass
class Conversation:
    """An agent's leg, and the time from the first to the last moment in which the other party heard it."""

    agent: Leg
    heard: Range


def count_calls(day: Day, customer: str) -> Contact:
    """Returns the facts of all calls from and to one number."""
    count = _Count(day, customer)
    legs = day.legs[customer]
    for leg in legs:
        if leg.purpose:
            count.inbound(leg)
        else:
            count.called(leg)
    count.contact.doubt = _doubt(day, customer)
    return count.contact


def _doubt(day: Day, customer: str) -> str:
    offers = [leg for legs in day.legs.values() for leg in legs if not leg.purpose and customer in (leg.who, leg.peer)]
    silent = [leg for leg in offers if leg.connected and not any(sound.speaker for sound in leg.heard)]
    if any(leg.time.overlaps(failover) for leg in silent for failover in day.failovers):
        return "an answer that nobody heard in a failover"
    keys = [Range.between(it["at_ms"]) for it in day.events(customer, "pressed")]
    if any(key.overlaps(outage) for key in keys for outage in day.outages):
        return "a key that was pressed in an outage"
    return ""


class _Count:
    def __init__(self, day: Day, customer: str) -> None:
        self.day = day
        self.customer = customer
        self.contact = Contact()

    def inbound(self, leg: Leg) -> None:
        """Follows a caller from queue to queue."""
        entered = self._entry(leg)
        if entered is None:
            return
        queue = QUEUES.get(leg.purpose) or QUEUES[leg.peer]
        visits, talks = self.contact.visits, self._conversations(leg)

        if leg.purpose == "closed-queue":
            visits.append(Visit(queue, "closed", entered, ZERO))
        elif leg.purpose == "callback":
            visits.append(Visit(queue, "callback", entered, ZERO, self._callback_wait(entered)))
        elif leg.purpose == "forward" and talks:
            visits.append(Visit(queue, "forwarded", entered, ZERO))
        elif leg.purpose == "overflow" and leg.end > entered.low + OVERFLOW_MS:
            wait = self._timer(entered, OVERFLOW_MS)
            visits.append(Visit(queue, "moved", entered, wait))
            self._wait_and_talk(leg, talks, "support", entered + wait, entered)
        else:
            self._wait_and_talk(leg, talks, queue, entered, entered)

    def called(self, leg: Leg) -> None:
        """Counts a callback, a campaign's call or an agent's own call, none of which is a visit."""
        for talk in self._conversations(leg):
            start, end = self._answer(leg, talk), self._end(leg, talk)
            agent = talk.agent
            if agent.purpose:
                wrap_up_ms = max((WRAP_UPS_MS.get(it, 0) for it in self._queues(agent.who)), default=0)
                self._be(agent.who, "talking", Range.between(agent.start, leg.start), end)
                wrap_up = self._wrap_up(agent.who, end, wrap_up_ms)
                self.contact.work.append(Work(agent.who, "outbound", None, end, end - start, wrap_up_ms=wrap_up))
                continue

            listed = self.day.events(self.customer, "listed")
            reserved = Range.between(ringing_start(self.day, agent, self.customer).low, min(leg.start, agent.start))
            self._be(agent.who, "reserved", reserved, start)
            self._be(agent.who, "talking", start, end)
            wrap_up = self._wrap_up(agent.who, end, WRAP_UPS_MS["renewals" if listed else "support"])
            # A campaign's call has the wrap-up time of its queue, but counts for no queue.
            queue = None if listed else "support"
            self.contact.work.append(Work(agent.who, "customer", queue, end, end - start, wrap_up_ms=wrap_up))

    def _entry(self, leg: Leg) -> Range | None:
        """Returns when a call entered its first queue, if it did."""
        has_menu = leg.purpose not in ("forward", "field")
        cause = leg.pressed if has_menu else leg.start
        effect = leg.next_sound(cause, "music", "voice", "other", "closed") if cause else None
        if leg.purpose == "callback" and leg.reason == "remote":
            effect = effect or leg.end
        if cause is None or effect is None:
            return None
        offers = (it for legs in self.day.legs.values() for it in legs if it.peer == self.customer)
        return Range(cause, min([effect, *(it.start for it in offers if it.start > cause)]))

    def _wait_and_talk(self, leg: Leg, talks: list[Conversation], queue: str, entered: Range, since: Range) -> None:
        """`since` is the start of the wait, which is before `entered` for a call that was moved."""
        briefed: tuple[Range, Range] | None = None
        for talk in talks:
            agent = talk.agent.who
            if briefed:
                queue, (briefing, start) = "billing", briefed
            else:
                briefing, start = ZERO, self._answer(leg, talk)
                self.contact.visits.append(Visit(queue, "answered", entered, start - since))
                self._ring(talk.agent, start, entered)

            end = self._end(leg, talk)
            hold, briefed = self._consult(leg, talk, start, end)
            end = briefed[1] if briefed else end
            # A media timeout makes the agent not ready at once.
            is_timed_out = talk.agent.hears(leg.who)[-1].high > talk.heard.high + MEDIA_TIMEOUT_MS - TOLERANCE_MS
            wrap_up = ZERO if is_timed_out else self._wrap_up(agent, end, WRAP_UPS_MS.get(queue, 0))
            self.contact.work.append(Work(agent, "customer", queue, end, end - start - hold, hold, briefing, wrap_up))

            queue = "billing" if talk.agent.transferred else queue
            entered = since = end

        # The old system's callers hear some music while they are handed back.
        is_waiting = talks and leg.next_sound(talks[-1].heard.high, "music") and not talks[-1].agent.transferred
        if not talks or is_waiting or (talks[-1].agent.transferred and leg.purpose == "transfer"):
            outcome = "failed" if leg.reason == "remote" else "abandoned"
            self.contact.visits.append(Visit(queue, outcome, entered, self.day.noticed(leg.end) - since))

    def _consult(
        self, leg: Leg, talk: Conversation, start: Range, end: Range
    ) -> tuple[Range, tuple[Range, Range] | None]:
        """Counts the consultation in a conversation, if it has one.

        Returns the hold time, and for a warm transfer the length of the briefing and the time of the completion.
        """
        agent = talk.agent.who
        # A phone can take a broken voice for music, so only the music after a click counts.
        starts = (it.time.low for it in leg.heard if it.kind == "music" and it.time.low >= talk.heard.low)
        clicks = ((it, self.day.click(agent, self.customer, ("consult",), Range(talk.heard.low, it))) for it in starts)
        music, consult = next((it for it in clicks if it[1]), (None, None))
        if not music or not consult:
            self._be(agent, "talking", start, end)
            return ZERO, None

        held = consult[1]
        resumed = leg.next_sound(music, "voice", "conference") or end.high
        actions = ("complete", "take-back", "conference")
        action, released = self.day.click(agent, self.customer, actions, Range(music, resumed)) or ("", end)
        self._be(agent, "talking", start, held)
        self._be(agent, "consulting", held, released)
        if action != "complete":
            self._be(agent, "talking", released, end)
        if leg.purpose == "conference":
            return released - held, None

        queue = "unstaffed" if leg.purpose == "cancelled-transfer" else "billing"
        colleague = next((it for it in self._conversations(talk.agent) if it.agent.who != self.customer), None)
        if colleague is None:
            self.contact.visits.append(Visit(queue, "cancelled" if action else "abandoned", held, released - held))
            return released - held, None

        answer = self._answer(talk.agent, colleague)
        outcome = "answered" if action == "complete" else "consulted"
        self.contact.visits.append(Visit(queue, outcome, held, answer - held))
        self._ring(colleague.agent, answer, held)
        self._be(colleague.agent.who, "consulting", answer, released)
        if action == "complete":
            return released - held, (released - answer, released)
        # Nobody gets a wrap-up after talking only to a colleague.
        advice = Work(colleague.agent.who, "consultation", queue, released, consult_ms=released - answer)
        self.contact.work.append(advice)
        return released - held, None

    def _conversations(self, leg: Leg) -> list[Conversation]:
        """Returns whom a person has talked to. A voice counts only if its owner has heard that person too."""
        talks: list[Conversation] = []
        for sound in leg.heard:
            if sound.kind == "conference" and talks:
                talks[-1].heard = Range(talks[-1].heard.low, sound.time.high)
            others = self.day.legs.get(sound.speaker, [])
            other = next((it for it in others if it.time.overlaps(sound.time) and it.hears(leg.who)), None)
            if other is None:
                continue
            if talks and talks[-1].agent is other:
                talks[-1].heard = Range(talks[-1].heard.low, sound.time.high)
            else:
                talks.append(Conversation(other, sound.time))
        return talks

    def _answer(self, leg: Leg, talk: Conversation) -> Range:
        """Returns the time between the last party's picking up and the first word."""
        causes = [leg.connected or leg.start, talk.agent.connected or talk.agent.start]
        if self._has_open_line(talk.agent.who):
            causes += [it.time.high for it in leg.heard if it.kind != "other" and it.time.high <= talk.heard.low]
        effect = min(talk.heard.low, talk.agent.hears(leg.who)[0].low)
        return Range(min(max(causes), effect), effect)

    def _end(self, leg: Leg, talk: Conversation) -> Range:
        """Returns when the agent left the conversation."""
        agent = talk.agent
        if agent.transferred:
            return Range.between(agent.transferred, agent.end)
        if music := leg.next_sound(talk.heard.high, "music"):
            last_word = max(talk.heard.high, agent.hears(leg.who)[-1].high)
            return Range(min(last_word, music), music)
        if self._has_open_line(agent.who) or agent.reason != "remote":
            return Range(min(leg.end, agent.end), self.day.noticed(leg.end).high)
        return Range.between(leg.end, agent.end)

    def _callback_wait(self, requested: Range) -> Range | None:
        calls = (leg for leg in self.day.legs[self.customer] if not leg.purpose)
        return next((self._answer(leg, talk) - requested for leg in calls for talk in self._conversations(leg)), None)

    def _wrap_up(self, agent: str, end: Range, length_ms: int) -> Range:
        """Returns the length of a wrap-up, which the agent's next change of status ends early."""
        length = self._timer(end, length_ms)
        changes = (time for _, time in status_changes(self.day, agent) if time.high > end.low)
        if change := next(changes, None):
            left = change - end
            length = Range(min(length.low, left.low), min(length.high, left.high))
        self._be(agent, "wrap-up", end, end + length)
        return length

    def _timer(self, start: Range, length_ms: int) -> Range:
        """Returns how long a timer has run, which fires late if it is due in a failover."""
        due = start + Range(length_ms, length_ms)
        ends = [it.high - start.low for it in self.day.failovers if it.overlaps(due)]
        return Range(length_ms, max([length_ms, *ends]))

    def _ring(self, agent: Leg, answer: Range, entered: Range) -> None:
        is_silent = self._has_open_line(agent.who)
        start = Range(entered.low, answer.high) if is_silent else ringing_start(self.day, agent, self.customer)
        self._be(agent.who, "reserved", start, answer)

    def _be(self, agent: str, state: str, start: Range, end: Range) -> None:
        self.contact.activities.append(Activity(agent, state, start, end))

    def _queues(self, agent: str) -> list[str]:
        return [queue for entry in self.day.events(agent, "logged-in") for queue in entry["queues"]]

    def _has_open_line(self, agent: str) -> bool:
        return any(entry["phone"] == "mobile" for entry in self.day.events(agent, "logged-in"))


def ringing_start(day: Day, agent: Leg, customer: str) -> Range:
    """Returns when an agent was reserved: between the ring and the customer's arrival or the last call."""
    arrival = [entry["at_ms"] for entry in day.events(customer, "dialled", "listed")[:1]]
    # A phone has one RTP port, so the end of a star code can have the first audio of the next call.
    earlier = (leg for leg in day.legs[agent.who] if leg.end <= agent.start and leg.purpose != "star-code")
    last_words = [sound.time.high for leg in earlier for sound in leg.heard if sound.speaker]
    return Range.between(max(arrival + last_words, default=agent.start), agent.start)


def status_changes(day: Day, agent: str) -> list[tuple[str, Range]]:
    """Returns each status that an agent has chosen, and when. A star code acts between dialling and its prompt."""
    states = {"logged-in": "not-ready", "break": "not-ready", "ready": "ready", "logged-out": "logged-out"}
    changes, dialled = [], None
    for entry in day.by_person.get(agent, []):
        if entry.get("purpose") == "star-code":
            dialled = dialled or entry["at_ms"]
        elif entry["event"] in states:
            status = "ready" if entry.get("phone") == "mobile" else states[entry["event"]]
            changes.append((status, Range(dialled or entry["at_ms"], entry["at_ms"])))
            dialled = None
    return changes
