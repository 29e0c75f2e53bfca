"""keycloak_test.py CAIRN CLIENTS — Java and librdkafka use Keycloak's tokens for 20 lifetimes, through a key rotation.

Then the node restarts while Keycloak is down. CLIENTS is the directory that tests/tenants/run fills.
"""

import base64
import copy
import json
import re
import signal
import sys
import tempfile
import time
import urllib.parse
import urllib.request
from pathlib import Path

from harness import ENVIRONMENT, HTTP, LIMIT_S, Cairn, Lab, free_ports, wait_until

HERE = Path(__file__).resolve().parent
LIFETIME_S = 10
ROLE = "sellers"


def service(name, lifetime_s):
    audience = {
        "name": "cairn",
        "protocol": "openid-connect",
        "protocolMapper": "oidc-audience-mapper",
        "config": {"included.custom.audience": "cairn", "access.token.claim": "true"},
    }
    return {
        "clientId": name,
        "secret": "secret",
        "serviceAccountsEnabled": True,
        "directAccessGrantsEnabled": True,
        "protocolMappers": [audience],
        "attributes": {"access.token.lifespan": str(lifetime_s)},
    }


class Keycloak:
    def __init__(self, lab, home):
        port = free_ports(1)
        self.url = f"http://127.0.0.1:{port}"
        self.issuer = f"{self.url}/realms/company"
        self.token_url = f"{self.issuer}/protocol/openid-connect/token"
        self.process = lab.start(
            "keycloak",
            [f"{home}/bin/kc.sh", "start-dev", "--db=dev-mem", "--http-host=127.0.0.1", f"--http-port={port}"],
            {**ENVIRONMENT, "KC_BOOTSTRAP_ADMIN_USERNAME": "admin", "KC_BOOTSTRAP_ADMIN_PASSWORD": "admin"},
        )
        for line in ("Initializing database", "Listening on"):
            self.process.await_output(line)
        self.manage(
            "",
            {
                "realm": "company",
                "enabled": True,
                "roles": {"realm": [{"name": ROLE}]},
                "clients": [service("shop", LIFETIME_S), service("operator", 3600)],
                "users": [
                    {
                        "username": "service-account-shop",
                        "enabled": True,
                        "serviceAccountClientId": "shop",
                        "realmRoles": [ROLE],
                    },
                    {
                        "username": "ann",
                        "enabled": True,
                        "email": "ann@company.example",
                        "firstName": "Ann",
                        "lastName": "Lee",
                        "credentials": [{"type": "password", "value": "secret"}],
                    },
                ],
            },
        )

    @staticmethod
    def obtain(url, **grant):
        return json.load(HTTP.open(url, urllib.parse.urlencode(grant).encode(), LIMIT_S))["access_token"]

    def token(self, client):
        return self.obtain(self.token_url, grant_type="client_credentials", client_id=client, client_secret="secret")

    def manage(self, path, body):
        token = self.obtain(
            self.token_url.replace("company", "master"),
            grant_type="password",
            client_id="admin-cli",
            username="admin",
            password="admin",
        )
        headers = {"authorization": f"Bearer {token}", "content-type": "application/json"}
        HTTP.open(
            urllib.request.Request(f"{self.url}/admin/realms{path}", json.dumps(body).encode(), headers),
            timeout=LIMIT_S,
        ).close()

    def rotate_key(self):
        self.manage(
            "/company/components",
            {
                "name": "next",
                "providerId": "rsa-generated",
                "providerType": "org.keycloak.keys.KeyProvider",
                "config": {"priority": ["1000"]},
            },
        )


def numbers_read(client):
    assert client.is_running(), client.output()[-3000:]
    return [int(number) for number in re.findall(r"^read (\d+)\n", client.output(), re.MULTILINE)]


def await_lifetimes(keycloak, clients, count):
    for _ in range(count):
        token = keycloak.token("shop")
        before = [len(numbers_read(client)) for client in clients]
        wait_until(lambda token=token: time.time() > part_of(token, 1)["exp"], "a token has expired")
        for client, earlier in zip(clients, before, strict=True):
            wait_until(
                lambda client=client, earlier=earlier: len(numbers_read(client)) > earlier,
                f"{client.log.name} reads on",
            )


def part_of(token, index):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[index] + "=="))


def check_that_a_person_is_not_the_client(keycloak, lab, node):
    token = keycloak.obtain(
        keycloak.token_url,
        grant_type="password",
        client_id="operator",
        client_secret="secret",
        username="ann",
        password="secret",
    )
    person = copy.copy(node)
    person.login = ("--token-file", lab.write("person", token))
    person.fails("topic", "create", "payments", saying=f"kc-{part_of(token, 1)['sub']} not permitted")
    print("a person who logs in through a super user's client has a name of their own")


def main(cairn, installed):
    installed = Path(installed).resolve()
    with tempfile.TemporaryDirectory() as scratch, Lab(cairn, scratch) as lab:
        keycloak = Keycloak(lab, next(installed.glob("keycloak/keycloak-*/")))
        issuers = lab.write(
            "oidc.yaml",
            f"issuers:\n  - issuer: {keycloak.issuer}\n    audience: cairn\n    subject_claim: azp\n"
            "    groups_claim: realm_access.roles\n    prefix: kc-\n",
        )
        node = Cairn(
            lab,
            "node",
            flags=("--oidc-file", issuers, "--acl-rules", "--super-users", "kc-operator"),
            login=("--token-file", lab.write("token", keycloak.token("operator"))),
        )
        wait_until(
            lambda: (
                node.attempt(
                    "acl", "allow", f"Group:kc-{ROLE}", "all", "--topics", "shop-*", "--groups", "shop-*"
                ).returncode
                == 0
            ),
            "the rule is set",
        )
        check_that_a_person_is_not_the_client(keycloak, lab, node)
        programs = {
            "java": ["java", "-cp", f"{installed}/mvn/*", str(HERE / "TokenClient.java")],
            "librdkafka": [f"{installed}/python3/bin/python", str(HERE / "token_client.py")],
        }
        clients = [
            lab.start(name, [*program, node.address, f"shop-{name}", keycloak.token_url])
            for name, program in programs.items()
        ]
        for client in clients:
            client.await_output("read 0")
        await_lifetimes(keycloak, clients, 10)
        old_key = part_of(keycloak.token("shop"), 0)["kid"]
        keycloak.rotate_key()
        token = keycloak.token("operator")
        assert part_of(token, 0)["kid"] != old_key
        await_lifetimes(keycloak, clients, 10)
        for name, client in zip(programs, clients, strict=True):
            numbers = numbers_read(client)
            assert numbers == list(range(len(numbers))) and client.output().count("assigned") == 1, client.output()[
                -3000:
            ]
            print(
                f"{name}: {len(numbers)} records in order over 20 token lifetimes and a key rotation, "
                "without a rebalance"
            )
            client.stop()
        keycloak.process.stop()
        node.nodes[0].stop(signal.SIGTERM)
        node.nodes[0].start()
        lab.write("token", token)
        wait_until(
            lambda: "shop-java" in node.attempt("topic", "list").stdout, "the node accepts a token without Keycloak"
        )
        print("the node accepts tokens of the new key after a restart without Keycloak")


if __name__ == "__main__":
    main(*sys.argv[1:])
