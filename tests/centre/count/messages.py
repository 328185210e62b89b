"""Finds the visits and the work in chat, SMS and e-mail."""

from facts import Contact, Visit, Work
from ledger import Day, Range

AGENT = "tara"
QUEUES = {"chat": "chats", "sms": "texts", "email": "mail"}


def count_messages(day: Day, customer: str) -> Contact:
    """Returns the facts of one customer's question."""
    sent = day.events(customer, "sent")
    channel, queue = sent[0]["channel"], QUEUES[sent[0]["channel"]]
    # An SMSC repeats a message that was not acknowledged, and the copy can open a second contact.
    contact = Contact(doubt="a repeated SMS" if len(sent) > 1 else "")

    whole_day = Range(0, day.entries[-1]["at_ms"])
    close = day.click(AGENT, customer, ("close",), whole_day)
    accept = close and day.click(AGENT, customer, ("accept",), Range(0, close[1].low))
    if not close or not accept:
        return contact
    accepted, closed = accept[1], close[1]

    # Nobody sees when the centre fetches an e-mail, or stores a message that it has not acknowledged.
    delivered = day.events(customer, "delivered")
    earliest = delivered[0]["since_ms"] if delivered else sent[0]["at_ms"]
    if channel == "email":
        earliest -= earliest % 1_000  # IMAP gives the time of arrival in whole seconds.
    latest = delivered[0]["at_ms"] if delivered and channel != "email" else accepted.high
    entered = Range(earliest, min(latest, accepted.high))

    contact.visits.append(Visit(queue, "answered", entered, accepted - entered, channel=channel))
    contact.work.append(Work(AGENT, "customer", queue, closed, closed - accepted, channel=channel))
    return contact
