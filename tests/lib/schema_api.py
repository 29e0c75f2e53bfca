"""Plain requests to the schema registry of a cluster of harness.py."""

import base64
import json
import urllib.error

from access import open_http
from harness import wait_until
from secured import user_for


def ask(port, method, path, body=None, headers=None):
    """The status and the decoded body."""
    data = None if body is None else json.dumps(body).encode()
    headers = {"content-type": "application/vnd.schemaregistry.v1+json", **(headers or {})}
    try:
        response = open_http(port, path, user_for(f"{method} {path}"), data, headers=headers, method=method)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status, json.load(response)


def succeed(port, method, path, body=None, headers=None):
    """The body. Repeats the request while the registry is unavailable."""
    answers = []
    wait_until(
        lambda: answers.append(ask(port, method, path, body, headers)) or answers[-1][0] != 503, f"{path} is available"
    )
    assert answers[-1][0] == 200, f"{method} {path}: {answers[-1]}"
    return answers[-1][1]


def avro(doc, name="Order"):
    """One of many compatible schemas, in the stored form."""
    return json.dumps(
        {"type": "record", "name": name, "doc": str(doc), "fields": [{"name": "n", "type": "int"}]},
        separators=(",", ":"),
    )


def register(port, subject, text, headers=None, **more):
    return succeed(port, "POST", f"/subjects/{subject}/versions", {"schema": text, **more}, headers)["id"]


def value_with(schema_id):
    """The record {"n": 21}."""
    return schema_id.to_bytes(5, "big") + b"*"


def line_with(schema_id):
    """That record for `cairn produce --jsonl`."""
    return json.dumps({"value_base64": base64.b64encode(value_with(schema_id)).decode()}) + "\n"
