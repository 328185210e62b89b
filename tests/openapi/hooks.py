"""Tells Schemathesis where the API accepts more than its OpenAPI document does."""

from schemathesis import Case, HookContext, Response, hook
from schemathesis.core.failures import AcceptedNegativeData, Failure


@hook
def filter_failure(_context: HookContext, failure: Failure, case: Case, _response: Response) -> bool:
    """Drops type errors in configuration documents, which read a number or a boolean as text where text is expected."""
    is_type_error = isinstance(failure, AcceptedNegativeData) and "Incorrect type" in failure.message
    return not (is_type_error and "in body" in failure.message and case.operation.path == "/api/v1/config")
