"""The dashboard that lists slow and failed spans, and leads from each to its trace."""

from grafana.model import TEMPO_VARIABLE, Dashboard, TraceTable, text_variable


def slow_spans(condition: str, columns: str) -> str:
    """Return a TraceQL query for the slow spans that meet a condition, with these attributes as columns."""
    return f"{{ {condition} && duration > $slow }} | select({columns})"


TABLES = [
    TraceTable(
        "Failed operations",
        "Spans with an error, in any role. A healthy call has none.",
        "{ status = error } | select(span.error.type, statusMessage)",
    ),
    TraceTable(
        "Slow call setup",
        "Calls that waited for their routing decision. A slow `commit` span in the trace means slow node disks.",
        slow_spans('name = "submit offer_call"', "resource.service.instance.id"),
    ),
    TraceTable(
        "Slow lookups",
        "Calls that waited for a CRM or another HTTP service in an IVR flow.",
        slow_spans('name = "lookup"', "span.cordboard.tenant, span.server.address, span.cordboard.call"),
    ),
    TraceTable(
        "Slow speech recognition",
        "Calls that waited for a speech-to-text engine.",
        slow_spans('name = "speech recognition"', "span.cordboard.outcome, span.cordboard.call"),
    ),
    TraceTable(
        "Slow outgoing HTTP requests",
        "Requests to CRMs, speech engines, webhooks, SMS providers and object stores.",
        slow_spans(
            "kind = client && span.http.request.method != nil", "span.server.address, span.http.response.status_code"
        ),
    ),
    TraceTable(
        "Slow SQL statements",
        "Statements on the history database. Their text has placeholders instead of values.",
        slow_spans("span.db.system.name != nil", "span.db.query.text"),
    ),
    TraceTable(
        "Slow API requests",
        "Requests of the web application and the REST API.",
        slow_spans("span.http.route != nil", "span.http.response.status_code"),
    ),
]
THRESHOLD_VARIABLE = text_variable("slow", "Slower than", "250ms")
# Searching traces is expensive, so this dashboard does not refresh by itself.
DASHBOARD = Dashboard("traces", [], TABLES, [TEMPO_VARIABLE, THRESHOLD_VARIABLE], refresh="")
