"""fuzz.py DESK_URL TOKEN: validates the OpenAPI document, then fuzzes every operation with Schemathesis.

The requests change the cluster, so use a disposable one. Set SEED to try other requests.
"""

import os
import subprocess
import sys
from pathlib import Path

from openapi_spec_validator import validate_url


def main(desk: str, token: str) -> int:
    """Returns the exit status of Schemathesis."""
    document = f"{desk}/api/v1/openapi.json"
    validate_url(document)
    command = [
        str(Path(sys.executable).with_name("schemathesis")),
        "run",
        document,
        f"--header=Authorization: Bearer {token}",
        "--checks=all",
        # A request that matches the schema can still be refused, for example for an invented page token.
        "--exclude-checks=positive_data_acceptance",
        "--max-examples=25",
        "--suppress-health-check=all",
        f"--seed={os.environ.get('SEED') or 1}",
    ]
    hooks = {"SCHEMATHESIS_HOOKS": str(Path(__file__).with_name("hooks.py")), "PYTHONDONTWRITEBYTECODE": "1"}
    return subprocess.run(command, env=os.environ | hooks, check=False).returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
