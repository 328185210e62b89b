"""Runs scim2-tester against the SCIM endpoint in the first argument, with the token in SCIM_TOKEN."""

import os
import sys
from collections import Counter

from httpx2 import Client, HTTPTransport, Request, Response
from scim2_client.engines.httpx2 import SyncSCIMClient
from scim2_tester import Status, check_server

# Fewer results would mean that discovery has hidden a resource type or its attributes.
CHECKS_MIN = 200
PASSED = {Status.SUCCESS, Status.COMPLIANT}


class RememberingTransport(HTTPTransport):
    """Repeats the server's answer to a DELETE request once that has been status 404.

    After each check, the tester deletes the resources of all earlier checks again, which would be three quarters of all
    requests.
    """

    def __init__(self) -> None:
        """Starts without any remembered answer."""
        super().__init__(trust_env=False)
        self.missing: dict[str, Response] = {}

    def handle_request(self, request: Request) -> Response:
        """Sends the request, unless its answer is known."""
        url = str(request.url)
        if request.method == "DELETE" and (known := self.missing.get(url)):
            return Response(known.status_code, headers=known.headers, content=known.content)
        response = super().handle_request(request)
        if request.method == "DELETE" and response.status_code == 404:
            response.read()
            self.missing[url] = response
        return response


headers = {"Authorization": f"Bearer {os.environ['SCIM_TOKEN']}"}
with Client(
    base_url=sys.argv[1], headers=headers, timeout=30, transport=RememberingTransport(), trust_env=False
) as http:
    results = check_server(SyncSCIMClient(http), seed=int(os.environ.get("SEED", "1")))

failures = [result for result in results if result.status not in PASSED]
for result in failures:
    print(f"{result.status.name} {result.resource_type} {result.title}: {result.reason}")
print("scim2-tester:", dict(Counter(result.status.name for result in results)))
sys.exit(1 if failures or len(results) < CHECKS_MIN else 0)
