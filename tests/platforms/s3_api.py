"""Prints the subresources and headers of botocore's model of S3 that the gateway neither reads nor refuses.

Usage: s3_api.py SERVICE-2.JSON
"""

import gzip
import json
import re
import sys
from pathlib import Path

GATEWAY = Path(__file__).parents[2] / "xlators/protocol/s3"
# A request means the same without these.
HARMLESS = {"x-amz-bucket-namespace", "x-amz-confirm-remove-self-bucket-access", "x-amz-object-annotation-directive",
            "x-amz-optional-object-attributes", "x-amz-request-payer", "x-amz-sdk-checksum-algorithm"}
# The gateway joins this prefix with the name of a conditional header.
JOINED = ("x-amz-copy-source-if-",)


def table(source, name):
    """The strings of each row of a table in unsupported.cc."""
    body = source.split(f" {name}[] = {{")[1].split("};")[0]
    return [re.findall(r'"([^"]*)"', row) for row in re.findall(r"\{(.*?)\}", body, re.DOTALL)]


def unknown_parts(model):
    source = (GATEWAY / "operations/unsupported.cc").read_text()
    is_refused = {row[0]: len(row) > 1 for row in table(source, "subresources")}
    prefixes = (*(row[0] for row in table(source, "feature_headers")), *JOINED)
    read = {name for path in GATEWAY.rglob("*.[ch]*") for name in re.findall(r'"(x-amz-[a-z0-9-]*)"', path.read_text())}
    for name, operation in model["operations"].items():
        path, _, query = operation["http"]["requestUri"].partition("?")
        subresources = [parameter.partition("=")[0] for parameter in query.split("&") if parameter]
        yield from (f"{name}: ?{one}" for one in subresources if one not in is_refused)
        if path == "/WriteGetObjectResponse" or any(is_refused.get(one, True) for one in subresources):
            continue
        for member in model["shapes"].get(operation.get("input", {}).get("shape"), {}).get("members", {}).values():
            header = member.get("locationName", "").lower()
            if header.startswith("x-amz-") and not header.startswith(prefixes) and header not in read | HARMLESS:
                yield f"{name}: {header}"


if __name__ == "__main__":
    with (gzip.open if sys.argv[1].endswith(".gz") else open)(sys.argv[1], "rb") as file:
        unknown = list(unknown_parts(json.load(file)))
    print("\n".join(unknown))
    sys.exit(1 if unknown else 0)
