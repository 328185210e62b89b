"""Compares each contact of the ledger with its rows in the SQL views `visits` and `agent_work`.

A time that the ledger confirms replaces the ledger's own. All sums must then be exact, and a wait near a threshold or
an arrival near an interval's edge counts in the same way in every report.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import fields, replace
from datetime import datetime
from typing import TypeVar

from calls import count_calls
from facts import Contact, Visit, Work
from figures import INTERVAL_MS
from findings import Findings
from ledger import TOLERANCE_MS, Day, Json, Range
from messages import count_messages

Fact = TypeVar("Fact", Visit, Work)

EMERGENCY_NUMBER = "112"
# The ledger has only the results of this team's cases, and not their times.
SUPPORT_TEAM = "the support team"


def count_contacts(day: Day) -> dict[str, Contact]:
    """Returns each customer's facts, from the ledger alone."""
    customers = [who for who in day.by_person if who.startswith("+") or who == EMERGENCY_NUMBER]
    return {who: count_messages(day, who) if day.events(who, "sent") else count_calls(day, who) for who in customers}


def confirm(day: Day, contacts: dict[str, Contact], findings: Findings) -> Contact:
    """Checks each contact, and returns all facts of the day."""
    visit_rows, work_rows = _rows_by_customer(day, "visits"), _rows_by_customer(day, "agent_work")
    whole = Contact()
    for customer in sorted(contacts.keys() | visit_rows.keys() | work_rows.keys()):
        contact = contacts.get(customer, Contact())
        stored_visits = sorted(visit_rows[customer], key=lambda row: (row["contact_id"], row["position"]))
        stored_work = sorted(work_rows[customer], key=lambda row: (row["agent"], unix_ms(row["ended_at"])))
        if not (contact.visits or contact.work or stored_visits or stored_work):
            continue

        if customer == SUPPORT_TEAM:
            whole.visits += [_read(Visit, row) for row in stored_visits]
            whole.work += [_read(Work, row) for row in stored_work]
            continue

        differences: list[str] = []
        own_work = sorted(contact.work, key=lambda it: it.agent)
        visits = _confirm_all(contact.visits, stored_visits, differences)
        work = _confirm_all(own_work, stored_work, differences)
        if differences and contact.doubt:
            findings.doubts[contact.doubt].add(customer)
            findings.excused.append(f"not judged because of {contact.doubt}, {customer}: {'; '.join(differences)}")
            visits = [_read(Visit, row) for row in stored_visits]
            work = [_read(Work, row) for row in stored_work]
            differences = []
        elif not differences:
            _note_doubts(customer, contact.visits, visits, findings)
            _note_doubts(customer, own_work, work, findings)

        if len(visits) == len(stored_visits):
            differences += [
                f"the visit to {visit.queue} has {name} {row[name]} instead of {getattr(visit, name)}"
                for visit, row in zip(visits, stored_visits, strict=True)
                for name in ("service_level", "short_abandon")
                if row[name] != getattr(visit, name)
            ]
        findings.check(f"SQL views, {customer}", differences)
        whole.visits += visits
        whole.work += work
    return whole


def unix_ms(time: str) -> int:
    """Reads an RFC 3339 time."""
    return round(datetime.fromisoformat(time).timestamp() * 1_000)


def _rows_by_customer(day: Day, view: str) -> dict[str, list[Json]]:
    customers = {row["contact_id"]: row["customer"] for row in day.reports["SQL contacts"]}
    rows = defaultdict(list)
    for row in day.reports[f"SQL {view}"]:
        rows[customers.get(row["contact_id"]) or f"contact {row['contact_id']}"].append(row)
    return rows


def _read(kind: type[Fact], row: Json) -> Fact:
    """Turns a row into a fact, whose fields have the names of the columns."""
    values = {it.name: row[it.name] for it in fields(kind)}
    for name, value in values.items():
        if name.endswith(("_at", "_ms")) and value is not None:
            values[name] = Range.between(unix_ms(value) if name.endswith("_at") else value)
    return kind(**values)


def _confirm_all(facts: list[Fact], rows: list[Json], differences: list[str]) -> list[Fact]:
    if len(facts) != len(rows):
        stored = [_title(_read(Visit, row) if "outcome" in row else _read(Work, row)) for row in rows]
        differences.append(f"{stored} instead of {[_title(fact) for fact in facts]}")
        return facts
    return [_confirm(fact, _read(type(fact), row), differences) for fact, row in zip(facts, rows, strict=True)]


def _confirm(own: Fact, stored: Fact, differences: list[str]) -> Fact:
    confirmed: Json = {}
    for name in (it.name for it in fields(own)):
        expected, found = getattr(own, name), getattr(stored, name)
        if isinstance(expected, Range) and isinstance(found, Range) and expected.accepted.overlaps(found):
            confirmed[name] = found
        elif expected != found:
            differences.append(f"{_title(own)} has {name} {_text(found)} instead of {_text(expected)}")
    return replace(own, **confirmed)


def _note_doubts(customer: str, facts: list[Fact], confirmed: list[Fact], findings: Findings) -> None:
    for own, stored in zip(facts, confirmed, strict=True):
        for reason in _doubts(own):
            findings.doubts[reason].add(customer)
        for name, value in vars(own).items():
            if not isinstance(value, Range):
                continue
            error_ms = abs(getattr(stored, name).middle - value.middle)
            if not value.is_vague:
                findings.largest_error_ms = max(findings.largest_error_ms, error_ms)
            elif error_ms > TOLERANCE_MS and own.channel == "voice":
                findings.doubts["a call's time that nobody saw, and that is over 1 s from the likeliest"].add(customer)


def _doubts(fact: Visit | Work) -> Iterator[str]:
    if any(isinstance(value, Range) and value.is_vague for value in vars(fact).values()):
        yield "a call's time that nobody saw" if fact.channel == "voice" else "a message's time that nobody saw"

    time = (fact.started_at if isinstance(fact, Visit) else fact.ended_at).accepted
    if time.low // INTERVAL_MS != time.high // INTERVAL_MS:
        yield "an interval's edge"
    if isinstance(fact, Visit):
        wait = fact.wait_ms.accepted
        if len({replace(fact, wait_ms=Range(ms, ms)).service_level for ms in (wait.low, wait.high)}) > 1:
            yield "a wait near a threshold"


def _title(fact: Visit | Work) -> str:
    if isinstance(fact, Visit):
        return f"the {fact.outcome} visit to {fact.queue}"
    return f"the {fact.kind} work of {fact.agent}"


def _text(value: object) -> str:
    if isinstance(value, Range):
        return str(value.low) if value.low == value.high else f"{value.low} to {value.high}"
    return str(value)
