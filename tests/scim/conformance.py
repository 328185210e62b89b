"""Runs scim2-tester against the SCIM endpoint in the first argument, with the token in SCIM_TOKEN."""

import os
import sys
from collections import Counter

from httpx2 import Client
from scim2_client.engines.httpx2 import SyncSCIMClient
from scim2_tester import Status, check_server

# Fewer results would mean that discovery has hidden a resource type or its attributes.
CHECKS_MIN = 200
PASSED = {Status.SUCCESS, Status.COMPLIANT}

headers = {"Authorization": f"Bearer {os.environ['SCIM_TOKEN']}"}
with Client(base_url=sys.argv[1], headers=headers, timeout=30, trust_env=False) as http:
    results = check_server(SyncSCIMClient(http), seed=int(os.environ.get("SEED", "1")))

failures = [result for result in results if result.status not in PASSED]
for result in failures:
    print(f"{result.status.name} {result.resource_type} {result.title}: {result.reason}")
print("scim2-tester:", dict(Counter(result.status.name for result in results)))
sys.exit(1 if failures or len(results) < CHECKS_MIN else 0)
