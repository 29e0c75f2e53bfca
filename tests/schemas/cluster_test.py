"""The registry with failing nodes, with teams, with TLS, and beside another registry."""

import base64
import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import Cairn, is_listening, wait_until
from lab_case import VALIDATED, LabCase, send
from schema_api import ask, avro, line_with, register, succeed, value_with
from teams import Teams, password_of


def login(user):
    return {"authorization": "Basic " + base64.b64encode(f"{user}:{password_of(user)}".encode()).decode()}


class ClusterTest(LabCase):
    def test_ids_survive_failovers_and_stay_readable_without_a_quorum(self):
        cairn, named = Cairn(self.lab, "failing", 3), {}

        def register_at(ports):
            texts = [avro(len(named) + index) for index in range(12)]
            with ThreadPoolExecutor(6) as pool:
                for text, number in zip(
                    texts,
                    pool.map(lambda port, text: register(port, "orders-value", text), ports * 6, texts),
                    strict=True,
                ):
                    self.assertEqual(named.setdefault(number, text), text)

        def is_well():
            return (
                all(map(is_listening, cairn.ports))
                and "all is as it should be" in cairn.attempt("cluster", "why").stdout
            )

        register_at(cairn.ports)
        for node, port in zip(cairn.nodes, cairn.ports, strict=True):
            wait_until(is_well, "all replicas are in sync")
            node.stop()
            register_at([other for other in cairn.ports if other != port])
            node.start()
        wait_until(is_well, "all nodes are back")
        for port in cairn.ports:
            self.assertEqual({one["id"]: one["schema"] for one in succeed(port, "GET", "/schemas")}, named)
        for node in cairn.nodes[1:]:
            node.stop()
        self.assertEqual(ask(cairn.ports[0], "GET", "/schemas/ids/999")[0], 503)
        self.assertEqual(ask(cairn.ports[0], "GET", "/schemas/ids/48")[1]["schema"], named[48])

    def test_teams_have_their_own_subjects_and_quotas(self):
        audit = self.lab.directory / "audit.log"
        teams = Teams(self.lab, "teams", flags=("--audit-log", str(audit)))
        port, shop, bulk = teams.admin.ports[0], login("shop"), login("bulk")
        number = register(port, "shop-orders-value", avro("shop"), shop)
        self.assertEqual([ask(port, "GET", "/subjects", None, who)[0] for who in ({}, login("nobody"))], [401, 401])
        self.assertEqual((teams.bulk.run("schema", "list"), succeed(port, "GET", "/schemas", None, bulk)), ("", []))
        status, denial = ask(port, "GET", f"/schemas/ids/{number}", None, bulk)
        self.assertEqual((status, "shop" in denial["message"]), (403, False))
        borrowed = {
            "schema": '["Order"]',
            "references": [{"name": "Order", "subject": "shop-orders-value", "version": 1}],
        }
        for request in (
            ("POST", "/subjects/bulk-a/versions", borrowed),
            ("PUT", "/mode/bulk-a", {"mode": "IMPORT"}),
            ("DELETE", "/subjects/bulk-a?permanent=true", None),
        ):
            self.assertEqual(ask(port, *request, bulk)[0], 403, request)

        teams.bulk.run("produce", f"bulk-on-{port}", "--jsonl", stdin=line_with(number))
        self.assertEqual(
            ["value_json" in teams.http(user, f"records.json?topic=bulk-on-{port}")[1] for user in ("admin", "bulk")],
            [True, False],
        )

        teams.manage("quota", "set", "--topics", "bulk-*", "--schema-bytes", "2KiB")
        for doc in (1, 2, 2):
            register(port, "bulk-a", avro(doc), bulk)
        teams.bulk.fails("schema", "register", "bulk-b", "-", stdin=avro(3), saying="quota reached: schema_bytes")
        self.assertRegex(teams.manage("quota", "list", "--output", "json"), r'"used":2048')
        register(port, "shop-orders-value", avro(3), shop)
        teams.shop.run("topic", "create", "shop-orders", *VALIDATED)
        teams.shop.fails("produce", "shop-orders", stdin="text\n", saying="has no schema ID")
        metrics = {
            "cairn_schema_subjects": 2,
            "cairn_schema_versions": 4,
            "cairn_schema_rejected_batches_total": 1,
            "cairn_schema_bytes": sum(len(avro(doc)) for doc in ("shop", 1, 2, 3)),
        }
        wait_until(lambda: {name: teams.metric(name) for name in metrics} == metrics, "the metrics have moved")

        teams.manage("acl", "allow", "bulk", "all", "--topics", "*")
        teams.bulk.fails(
            "topic",
            "alter",
            "_schemas",
            "--config",
            "cairn.schema.registry=false",
            saying="ReplaceSchemas|not permitted",
        )
        append = {"topic": "_schemas", "expectedOffset": 4, "record": {"key": "eA==", "value": "eA=="}}
        self.assertEqual(teams.http("bulk", "log.v1.Log/Produce", append)[0], 403)
        teams.admin.run("topic", "alter", "_schemas", "--config", "cairn.schema.registry=false")
        teams.bulk.fails("topic", "delete", "_schemas", "--yes", saying="ReplaceSchemas|not permitted")
        expected = {
            "subject": "shop",
            "operation": "RegisterSchema",
            "user": "shop-orders-value",
            "allowed": True,
        }.items()
        wait_until(
            lambda: any(expected <= json.loads(line).items() for line in audit.read_text().split("\n")[:-1]),
            "the change is audited",
        )

    def test_the_gateway_validates(self):
        cairn = Cairn(
            self.lab, "gateway", prepare=lambda node: node.flags.extend(["--kafka-gateway-addr", node.gateway_address])
        )
        gateway = cairn.nodes[0].gateway_address
        cairn.run("topic", "create", "orders", *VALIDATED)
        number = register(cairn.ports[0], "orders-value", avro(1))
        self.assertEqual(
            [send(gateway, "orders", value_with(one)) for one in (number, number + 1)], [None, "INVALID_RECORD"]
        )

    def test_the_topic_is_protected(self):
        cairn = Cairn(self.lab, "protected")
        self.assertEqual((cairn.run("schema", "list"), cairn.ends("_schemas")), ("", []))
        register(cairn.ports[0], "a", avro(1))
        self.assertEqual(send(cairn.address, "_schemas", b"x", key=b"x"), "TOPIC_EXCEPTION")
        cairn.fails("produce", "_schemas", "--jsonl", stdin='{"key":"x"}', saying="stores the schema registry")
        for words in (
            ("delete", "--yes"),
            ("alter", "--partitions", "2", "--move-keys"),
            ("alter", "--config", "cleanup.policy=compact,delete"),
        ):
            cairn.fails("topic", words[0], "_schemas", *words[1:], saying="stores the schema registry")
        cairn.run("apply", self.lab.write("state.yaml", "topics: {}\n"), "--delete-topics", "--yes")
        self.assertEqual(cairn.ends("_schemas"), [1])

    def test_another_registry_stays_the_writer_until_the_config_is_set(self):
        cairn = Cairn(self.lab, "beside")
        port = cairn.ports[0]
        cairn.run("topic", "create", "_schemas", "--config", "cleanup.policy=compact")
        cairn.run("topic", "create", "orders", *VALIDATED)
        for version in (1, 2):
            key = {"subject": "orders-value", "version": version, "magic": 1, "keytype": "SCHEMA"}
            value = {
                "subject": "orders-value",
                "version": version,
                "id": 40 + version,
                "schema": avro(version),
                "deleted": False,
            }
            self.assertIsNone(
                send(cairn.address, "_schemas", json.dumps(value), {"compression.type": "gzip"}, key=json.dumps(key))
            )
            cairn.run("produce", "orders", "--jsonl", stdin=line_with(40 + version))
        cairn.fails("schema", "register", "orders-value", "-", stdin=avro(3), saying="another registry")
        self.assertIsNone(send(cairn.address, "_schemas", b"{}", key=b"junk"))

        cairn.run("topic", "alter", "_schemas", "--config", "cairn.schema.registry=true")
        cairn.fails("schema", "register", "orders-value", "-", stdin=avro(3), saying="offset 2 of _schemas is invalid")
        wait_until(lambda: "offset 2 of _schemas" in cairn.attempt("cluster", "why").stdout, "the record is reported")
        cairn.run("topic", "alter", "_schemas", "--config", "cairn.schema.registry=false")
        self.assertIsNone(send(cairn.address, "_schemas", None, key=b"junk"))
        cairn.run("topic", "alter", "_schemas", "--config", "cairn.schema.registry=true")
        self.assertEqual([register(port, "orders-value", avro(doc)) for doc in (1, 3)], [41, 43])

    def test_the_command_presents_its_certificate(self):
        folder = self.lab.directory / "certs"
        for words in (("init",), ("issue", "node", "--node"), ("issue", "ann")):
            self.assertEqual(
                self.lab.start("certs", [self.lab.cairn, "certs", *words, "--dir", str(folder)]).popen.wait(), 0
            )

        def files(prefix, name):
            return (
                f"{prefix}-ca-file={folder}/ca.pem",
                f"{prefix}-cert-file={folder}/{name}.pem",
                f"{prefix}-key-file={folder}/{name}-key.pem",
            )

        cairn = Cairn(
            self.lab,
            "secure",
            flags=(*files("--server-tls", "node"), *files("--peer-tls", "node")),
            login=files("--tls", "ann"),
        )
        self.assertEqual(cairn.run("schema", "register", "a", "-", stdin=avro(1)), "a: version 1, ID 1\n")
        self.assertEqual(cairn.run("schema", "compatibility", "a", "--set", "full"), "FULL\n")
        self.assertEqual(cairn.json("schema", "delete", "a", "latest", "--yes"), {"deleted": [1]})
        source = ("schema", "import", f"https://{cairn.address}")
        self.assertEqual(cairn.run(*source, f"--schema-registry-ca-file={folder}/ca.pem"), "imported 1 version\n")
        self.assertEqual(
            Cairn(self.lab, "importer").run(*source, *files("--schema-registry", "ann")), "imported 1 version\n"
        )


unittest.main()
