"""How a client reaches a node: in plain text, or with the TLS and login of the condition `secured`.

The functions find the cluster by its port, so a test that uses them runs unchanged on both kinds."""

import base64
import ssl
import urllib.request
from http.client import HTTPConnection, HTTPResponse, HTTPSConnection
from pathlib import Path

from processes import LIMIT_S

HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
# The CA certificate for each port of a secured cluster. The users' password files are beside it.
AUTHORITIES: dict[int, Path] = {}


def password_of(user: str) -> str:
    return f"password-of-{user}"


def authority_of(address: str) -> Path | None:
    port = address.partition(",")[0].rpartition(":")[2]
    return AUTHORITIES.get(int(port)) if port.isdecimal() else None


def tls_context(port: int) -> ssl.SSLContext | None:
    return ssl.create_default_context(cafile=AUTHORITIES[port]) if port in AUTHORITIES else None


def login_flags(address: str, user: str, prefix: str = "--") -> tuple[str, ...]:
    """For the `cairn` command."""
    if not (authority := authority_of(address)):
        return ()
    return (
        f"{prefix}user",
        user,
        f"{prefix}password-file",
        str(authority.with_name(f"{user}.password")),
        f"{prefix}tls-ca-file",
        str(authority),
    )


def kafka_settings(address: str, user: str) -> dict[str, str]:
    """For librdkafka."""
    settings = {"bootstrap.servers": address}
    if authority := authority_of(address):
        settings |= {
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": str(authority),
            "sasl.mechanism": "SCRAM-SHA-256",
            "sasl.username": user,
            "sasl.password": password_of(user),
        }
    return settings


def kcat_command(address: str, user: str) -> list[str]:
    return [
        "kcat",
        *(word for name, value in kafka_settings(address, user).items() for word in ("-X", f"{name}={value}")),
    ]


def registry_settings(address: str, user: str) -> dict[str, str]:
    """For Confluent's schema registry client."""
    authority = authority_of(address)
    settings = {"url": ",".join(f"{'https' if authority else 'http'}://{one}" for one in address.split(","))}
    return settings | (
        {"ssl.ca.location": str(authority), "basic.auth.user.info": f"{user}:{password_of(user)}"} if authority else {}
    )


def http_login(port: int, user: str) -> dict[str, str]:
    return (
        {"authorization": "Basic " + base64.b64encode(f"{user}:{password_of(user)}".encode()).decode()}
        if port in AUTHORITIES
        else {}
    )


def http_connection(port: int) -> HTTPConnection:
    context = tls_context(port)
    return HTTPSConnection("127.0.0.1", port, context=context) if context else HTTPConnection("127.0.0.1", port)


def open_http(
    port: int,
    path: str,
    user: str,
    body: bytes | None = None,
    *,
    headers: dict[str, str] | None = None,
    method: str | None = None,
) -> HTTPResponse:
    """Raises HTTPError for a status of 400 or more."""
    opener, scheme = HTTP, "http"
    if context := tls_context(port):
        opener, scheme = (
            urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)),
            "https",
        )
    request = urllib.request.Request(
        f"{scheme}://127.0.0.1:{port}{path}", body, http_login(port, user) | (headers or {}), method=method
    )
    response: HTTPResponse = opener.open(request, timeout=LIMIT_S)
    return response
