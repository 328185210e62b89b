"""The dashboard that finds a call's trace by the call's ID."""

from grafana.model import TEMPO_VARIABLE, Dashboard, TraceTable, text_variable

TRACE = TraceTable(
    "Call trace", "The trace appears when the call has ended.", '{ span.cordboard.call = "$call" }', rows="traces"
)
CALL_VARIABLE = text_variable("call", "Call ID (from cordctl call list)")
DASHBOARD = Dashboard("one call", [], [TRACE], [TEMPO_VARIABLE, CALL_VARIABLE])
