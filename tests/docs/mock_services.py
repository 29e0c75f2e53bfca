"""tests/docs/mock_services.py — the services that the guides to single sign-on and to tracing require of a reader.

Port 8080 is an OpenID Connect provider with the paths and claims of Keycloak. Its one client is `shop`, whose secret is
in the variable CLIENT_SECRET. Port 4318 is an OpenTelemetry collector that accepts and discards every export.
tests/interop has the tests against a real provider, and those of the contents of an export.

Prints "ready" when both ports of 127.0.0.1 are open. Takes a directory for the signing key.
"""

import base64
import json
import os
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs

REALM = "/realms/company"
ISSUER = "http://127.0.0.1:8080" + REALM
KEY_FILE = Path(sys.argv[1]) / "provider-key.pem"
TOKEN_LIFETIME_S = 300


def openssl(*arguments, stdin=b""):
    return subprocess.run(["openssl", *arguments], input=stdin, capture_output=True, check=True).stdout


def base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def public_key():
    modulus = openssl("rsa", "-in", KEY_FILE, "-noout", "-modulus").decode().removeprefix("Modulus=")
    return {"kty": "RSA", "kid": "1", "n": base64url(bytes.fromhex(modulus)), "e": "AQAB"}


def new_token():
    header = {"alg": "RS256", "kid": "1"}
    claims = {
        "iss": ISSUER,
        "aud": "cairn",
        "sub": "5f0c9a52-3b1e-4d7a-9c64-2e8b7d1a0f33",
        "azp": "shop",
        "preferred_username": "service-account-shop",
        "exp": int(time.time()) + TOKEN_LIFETIME_S,
        "realm_access": {"roles": ["sellers"]},
    }
    text = ".".join(base64url(json.dumps(part).encode()) for part in (header, claims))
    signature = openssl("dgst", "-sha256", "-sign", KEY_FILE, stdin=text.encode())
    return f"{text}.{base64url(signature)}"


class Service(BaseHTTPRequestHandler):
    def read_body(self):
        return self.rfile.read(int(self.headers["Content-Length"]))

    def respond(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        """Keeps the requests out of the test's output."""


class Provider(Service):
    def do_GET(self):
        if self.path == f"{REALM}/.well-known/openid-configuration":
            self.respond(200, json.dumps({"issuer": ISSUER, "jwks_uri": f"{ISSUER}/certs"}).encode())
        elif self.path == f"{REALM}/certs":
            self.respond(200, json.dumps({"keys": [public_key()]}).encode())
        else:
            self.respond(404)

    def do_POST(self):
        form = parse_qs(self.read_body().decode())
        expected = {
            "grant_type": ["client_credentials"],
            "client_id": ["shop"],
            "client_secret": [os.environ["CLIENT_SECRET"]],
        }
        if self.path == f"{REALM}/protocol/openid-connect/token" and form == expected:
            self.respond(200, json.dumps({"access_token": new_token()}).encode())
        else:
            self.respond(401)


class Collector(Service):
    def do_POST(self):
        self.read_body()
        self.respond(200 if self.path in ("/v1/traces", "/v1/metrics") else 404)


if __name__ == "__main__":
    openssl("genrsa", "-out", KEY_FILE, "2048")
    provider = ThreadingHTTPServer(("127.0.0.1", 8080), Provider)
    collector = ThreadingHTTPServer(("127.0.0.1", 4318), Collector)
    print("ready", flush=True)
    threading.Thread(target=collector.serve_forever, daemon=True).start()
    provider.serve_forever()
