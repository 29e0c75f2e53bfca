"""Foreign clients, the cairn command and the console's endpoints use the registry of three nodes."""

import base64
import importlib
import itertools
import json
import os
import pkgutil
import pty
import random
import subprocess
import sysconfig
import unittest
from datetime import UTC, datetime
from decimal import Decimal

import google.type
from access import kafka_settings, registry_settings
from avro.compatibility import ReaderWriterCompatibilityChecker, SchemaCompatibilityType
from avro.schema import parse as parse_avro
from confluent_kafka import KafkaException, Producer
from confluent_kafka.schema_registry import (
    Schema,
    SchemaRegistryClient,
    ServerConfig,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.common.schema_registry_client import (
    ConfigCompatibilityLevel,
)
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import (
    ProtobufDeserializer,
    ProtobufSerializer,
)
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from harness import ENVIRONMENT, LIMIT_S, Cairn, wait_until
from lab_case import VALIDATED, LabCase, send
from schema_api import ask, avro, line_with, register, succeed, value_with

GOOGLE_TYPES = [
    importlib.import_module(f"google.type.{one.name}").DESCRIPTOR for one in pkgutil.iter_modules(google.type.__path__)
]


def random_avro(chance, path="T"):
    kind = chance.choice(
        ["int", "long", "string", "enum"] + (["record", "record", "union", "array"] if len(path) < 3 else [])
    )
    if kind == "record" or path == "T":
        fields = [{"name": name, "type": random_avro(chance, path + name)} for name in "ab" if chance.random() < 0.7]
        return {
            "type": "record",
            "name": path,
            "fields": [one | {"default": None} if isinstance(one["type"], list) else one for one in fields],
        }
    if kind == "enum":
        return {"type": kind, "name": path, "symbols": chance.sample("AB", chance.randint(1, 2))}
    if kind == "array":
        return {"type": kind, "items": random_avro(chance, path + "i")}
    return ["null", *chance.sample(["int", "double", "bytes"], chance.randint(1, 2))] if kind == "union" else kind


def bytes_of(record, part):
    return (
        base64.b64decode(record[f"{part}_base64"])
        if f"{part}_base64" in record
        else record[part] and record[part].encode()
    )


class ClientsTest(LabCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cairn = Cairn(cls.lab, "node", 3)
        cls.ports = itertools.cycle(cls.cairn.ports)

    def settings(self):
        return registry_settings(f"127.0.0.1:{next(self.ports)}", "operator")

    def client(self):
        return self.enterContext(SchemaRegistryClient(self.settings()))

    def records(self, topic):
        return [
            json.loads(line)
            for line in self.cairn.run("consume", topic, "--linearizable", "--format", "json").splitlines()
        ]

    def decoded(self, topic):
        printed = [one.get("value_json") for one in self.records(topic)]
        wait_until(
            lambda: (
                printed
                == [
                    one.get("value_json")
                    for one in succeed(next(self.ports), "GET", f"/records.json?topic={topic}")["records"]
                ]
            ),
            "the console shows the same",
        )
        return [json.loads(text or "null") for text in printed]

    def protobuf_line(self):
        self.lab.write("item.proto", 'syntax = "proto3"; package shop; message Item { string name = 1; }')
        self.lab.write(
            "cart.proto",
            'syntax = "proto3"; package shop; import "item.proto"; import "google/type/date.proto";'
            + (
                "message Cart { map<string, bool> tags = 1; message Line { Item item = 1; google.type.Date day = 2; "
                "} message Other {} }"
            ),
        )
        subprocess.run(
            ["protoc", "-I.", f"-I{sysconfig.get_path('purelib')}", "-oall.desc", "item.proto", "cart.proto"],
            cwd=self.lab.directory,
            check=True,
            capture_output=True,
        )
        for file in descriptor_pb2.FileDescriptorSet.FromString((self.lab.directory / "all.desc").read_bytes()).file:
            descriptor_pool.Default().AddSerializedFile(file.SerializeToString())
        return message_factory.GetMessageClass(descriptor_pool.Default().FindMessageTypeByName("shop.Cart.Line"))

    def test_python_serializers_with_the_id_as_a_prefix_and_in_a_header(self):
        line, plain, nested = (
            self.protobuf_line(),
            {"n": 2**50},
            {"item": {"name": "fig"}, "day": {"year": 2026, "month": 1, "day": 2}},
        )
        formats = {
            "avro": (
                lambda conf: AvroSerializer(self.client(), avro("python").replace("int", "long"), conf=conf),
                AvroDeserializer(self.client()),
                plain,
                plain,
            ),
            "json": (
                lambda conf: JSONSerializer('{"title":"Order"}', self.client(), conf=conf),
                JSONDeserializer(None, schema_registry_client=self.client()),
                plain,
                plain,
            ),
            "protobuf": (
                lambda conf: ProtobufSerializer(line, self.client(), conf),
                ProtobufDeserializer(line, {}, self.client()),
                line(**nested),
                nested,
            ),
        }
        for topic, (serializer, deserializer, value, shown) in formats.items():
            self.cairn.run("topic", "create", topic, *VALIDATED)
            for conf in ({}, {"schema.id.serializer": header_schema_id_serializer, "auto.register.schemas": False}):
                context = SerializationContext(topic, MessageField.VALUE, [])
                data = serializer(conf)(value, context)
                self.assertIsNone(send(self.cairn.address, topic, data, headers=context.headers))
                self.assertEqual(deserializer(data, context), value)
            self.assertEqual(self.decoded(topic), [shown] * 2)
            flags = ("--value-message", "Cart.Line") if topic == "protobuf" else ("--encode",)
            printed = [
                self.cairn.run("consume", topic, "--linearizable", "--decode", *form)
                for form in ((), ("--format", "json"))
            ]
            self.cairn.run("produce", topic, *flags, stdin=printed[0])
            self.cairn.run("produce", topic, *flags, "--jsonl", stdin=printed[1])
            self.assertEqual(
                [
                    (
                        deserializer(bytes_of(one, "value"), SerializationContext(topic, MessageField.VALUE)),
                        one.get("headers"),
                    )
                    for one in self.records(topic)[2:]
                ],
                [(value, None)] * 4,
            )

    def test_produced_avro_has_the_logical_types_keys_and_tombstones_of_the_serializers(self):
        types = {
            "sum": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
            "at": {"type": "long", "logicalType": "timestamp-micros"},
            "tags": {"type": "map", "values": ["null", "double", "bytes"]},
        }
        register(
            next(self.ports),
            "typed-value",
            json.dumps(
                {
                    "type": "record",
                    "name": "T",
                    "fields": [{"name": name, "type": kind} for name, kind in types.items()],
                }
            ),
        )
        register(next(self.ports), "typed-key", '"string"')
        self.cairn.run("topic", "create", "typed", *VALIDATED)
        words = (
            "produce",
            "typed",
            "--value-schema",
            "typed-value:1",
            "--key-schema",
            "typed-key",
            "--key-separator",
            "|",
        )
        lines = (
            'ä|{"sum": "-1.29", "at": "2026-11-22T11:00:00.000001+01:00", "tags": {"a": null, "b": 0.1, "c": '
            '"/w=="}}\r\n"ä"|\r\n'
        )
        self.cairn.fails(
            *words,
            stdin=lines + 'x|{"sum": true}\r\n',
            saying="line 3 of the input: the value does not fit typed-value version 1: field /sum: .*--skip 2",
        )
        value = {
            "sum": Decimal("-1.29"),
            "at": datetime(2026, 11, 22, 10, 0, 0, 1, UTC),
            "tags": {"a": None, "b": 0.1, "c": b"\xff"},
        }
        read = AvroDeserializer(self.client())
        self.assertEqual(
            [
                read(bytes_of(one, part), SerializationContext("typed", part))
                for one in self.records("typed")
                for part in ("key", "value")
            ],
            ["ä", value, "ä", None],
        )
        self.cairn.fails("produce", "default", "--encode", stdin="1\n", saying="'default-value' not found")

    def test_a_mistyped_or_empty_subject_is_noticed(self):
        done = self.cairn.attempt("schema", "check", "mistyped", "-", stdin=avro(1))
        self.assertEqual((done.returncode, "mistyped does not exist" in done.stderr), (1, True))
        self.cairn.run("schema", "check", "first", "-", "--allow-new", stdin=avro(1))
        for words in (("compatibility", "", "--set", "NONE"), ("mode", "", "--set", "READONLY")):
            self.assertEqual(self.cairn.attempt("schema", *words).returncode, 2)

    def test_all_of_googles_types_are_built_in(self):
        types = [
            one.full_name
            for file in GOOGLE_TYPES
            for one in (*file.message_types_by_name.values(), *file.enum_types_by_name.values())
        ]
        text = "".join(f'import "{file.name}";' for file in GOOGLE_TYPES)
        text += (
            "message All {"
            + "".join(f"optional {name} f{number} = {number};" for number, name in enumerate(types, 1))
            + "}"
        )
        self.assertGreater(register(next(self.ports), "google", text, schemaType="PROTOBUF"), 0)

    def test_python_administration(self):
        client = self.client()
        number = client.register_schema("managed", Schema(avro("managed"), "AVRO"))
        client.set_config("managed", ServerConfig(compatibility=ConfigCompatibilityLevel.FULL))
        self.assertEqual(self.client().get_compatibility("managed"), "FULL")
        self.assertFalse(client.test_compatibility("managed", Schema('"int"', "AVRO")))
        self.assertEqual(client.delete_subject("managed"), [1])
        self.assertNotIn("managed", self.client().get_subjects())
        self.assertEqual(self.client().get_schema(number).schema_str, avro("managed"))

    def test_kafkajs_registry_client(self):
        lines = subprocess.check_output(
            [
                "node",
                f"{os.environ['CLIENTS']}/npm/schemas.js",
                json.dumps(self.settings()),
                json.dumps(self.settings()),
            ],
            text=True,
        )
        self.cairn.run("topic", "create", "js")
        self.cairn.run("produce", "js", "--jsonl", stdin=lines)
        self.assertEqual(self.decoded("js"), [{"n": 21}] * 3)

    def verdicts(self, kind, schemas):
        for index, old in enumerate(schemas):
            register(next(self.ports), f"random-{kind}-{index}", json.dumps(old), schemaType=kind)
            for other, new in enumerate(schemas):
                body = {"schema": json.dumps(new), "schemaType": kind}
                yield (
                    index,
                    other,
                    succeed(
                        next(self.ports), "POST", f"/compatibility/subjects/random-{kind}-{index}/versions/1", body
                    )["is_compatible"],
                )

    def test_avro_verdicts_are_those_of_the_avro_library(self):
        schemas = [random_avro(random.Random(seed)) for seed in range(30)]
        parsed = [parse_avro(json.dumps(one)) for one in schemas]
        for old, new, verdict in self.verdicts("AVRO", schemas):
            expected = ReaderWriterCompatibilityChecker().get_compatibility(parsed[new], parsed[old]).compatibility
            self.assertEqual(verdict, expected == SchemaCompatibilityType.compatible, (schemas[old], schemas[new]))

    def test_a_quoted_json_key_keeps_its_spaces(self):
        self.cairn.run("topic", "create", "spaced")
        schema = {"schemaType": "JSON", "schema": '{"type": "object"}'}
        ask(next(self.ports), "POST", "/subjects/spaced-key/versions", schema)
        key = {"tenant": "acme", "id": 7}
        lines = "".join(json.dumps({"key": form, "value": None}) + "\n" for form in (json.dumps(key), key))
        self.cairn.run("produce", "spaced", "--jsonl", "--key-schema", "spaced-key", stdin=lines)
        printed = self.cairn.run("consume", "spaced", "--format", "json").splitlines()
        stored = [json.loads(line)["key"][5:] for line in printed]
        self.assertEqual(stored, ['{"tenant": "acme", "id": 7}', '{"tenant":"acme","id":7}'])

    def test_validation_covers_all_protocols_and_transactions(self):
        self.cairn.run("topic", "create", "checked", *VALIDATED)
        good, foreign = (
            register(next(self.ports), subject, avro(subject)) for subject in ("checked-value", "checked-key")
        )
        for bad in (b"", b"text" * 100, value_with(foreign), value_with(999_999)):
            self.assertEqual(send(self.cairn.address, "checked", bad, {"compression.type": "gzip"}), "INVALID_RECORD")
        self.cairn.fails(
            "produce",
            "checked",
            "--jsonl",
            stdin=line_with(foreign),
            saying="not a version of the subject checked-value",
        )
        for port in self.cairn.ports:  # two of them forward the record
            request = {"topic": "checked", "expectedOffset": 0, "record": {"value": base64.b64encode(b"text").decode()}}
            self.assertIn(
                "has no schema ID",
                ask(port, "POST", "/log.v1.Log/Produce", request, {"content-type": "application/json"})[1]["message"],
            )

        def commit(*values):
            producer = Producer(
                kafka_settings(self.cairn.address, "producer") | {"transactional.id": "checked", "log_level": 0}
            )
            producer.init_transactions(LIMIT_S)
            producer.begin_transaction()
            for value in values:
                producer.produce("checked", value)
            producer.commit_transaction(LIMIT_S)

        self.assertRaisesRegex(KafkaException, "INVALID_RECORD", commit, value_with(good), value_with(foreign))
        commit(value_with(good), None)
        wait_until(
            lambda: self.cairn.run("consume", "checked", "--decode") == '{"n":21}\n\n',
            "only the valid records are stored",
        )
        self.cairn.run("schema", "delete", "checked-value", "--yes")
        wait_until(
            lambda: send(self.cairn.address, "checked", value_with(good)) == "INVALID_RECORD",
            "a deleted version is rejected",
        )

    def test_keys_with_the_record_name_strategies(self):
        ids = {
            subject: register(next(self.ports), subject, avro(subject, "Key"))
            for subject in ("Key", "TopicRecordName-Key", "TopicRecordName-Other")
        }
        for topic, allowed in (("RecordName", "Key"), ("TopicRecordName", "TopicRecordName-Key")):
            self.cairn.run(
                "topic",
                "create",
                topic,
                "--config",
                "confluent.key.schema.validation=true",
                "--config",
                f"confluent.key.subject.name.strategy=io.confluent.kafka.serializers.subject.{topic}Strategy",
            )
            self.assertEqual(
                [
                    subject
                    for subject, number in ids.items()
                    if not send(self.cairn.address, topic, b"any", key=value_with(number))
                ],
                [allowed],
            )

    def test_a_pipe_gets_the_stored_bytes_and_a_terminal_json(self):
        number = register(next(self.ports), "piped-value", avro("piped"))
        self.cairn.run("topic", "create", "piped")
        self.cairn.run("produce", "piped", "--jsonl", stdin=line_with(number) + line_with(70_000))
        command = self.cairn.command("consume", "piped", "--linearizable")
        self.assertEqual(
            subprocess.check_output(command, env=ENVIRONMENT), value_with(number) + b"\n" + value_with(70_000) + b"\n"
        )
        self.assertNotIn("note", self.cairn.run("consume", "piped", "--format", "json"))
        ours, theirs = pty.openpty()
        subprocess.run([*command, "-n", "1"], stdout=theirs, env=ENVIRONMENT, check=True)
        self.assertIn(b'{"n":21}', os.read(ours, 1000))

    def test_the_command_reads_files_as_editors_save_them(self):
        file, text = self.lab.directory / "Saved.PROTO", 'syntax = "proto3"; // größe\nmessage Saved {}\n'
        for encoding, end in (("utf-8-sig", "\r\n"), ("utf-16", "\r"), ("utf-8", "\n")):
            file.write_bytes(text.replace("\n", end).encode(encoding))
            self.assertEqual(self.cairn.json("schema", "register", "saved/file", str(file))["version"], 1)
        self.assertEqual(self.cairn.run("schema", "get", "saved/file"), text)
        self.cairn.run(
            "schema",
            "register",
            "saved/user",
            "-",
            "--type",
            "Protobuf",
            "--reference",
            "s.proto=saved/file:latest",
            stdin='import "s.proto"; message User { optional Saved saved = 1; }',
        )
        for content, cause in (
            (text.encode("latin-1"), "line 1, column 25: this is not UTF-8"),
            (b"\r\nmessage {", "line 2, column 9"),
            (b" " * 600_000, "exceeds the limit"),
            (b"message Other {}", "lacks the message Saved"),
        ):
            file.write_bytes(content)
            for verb in ("check", "register"):
                self.cairn.fails("schema", verb, "saved/file", str(file), saying=cause)
        self.assertEqual(len(self.cairn.json("schema", "versions", "saved/file")["versions"]), 1)
        self.assertEqual(self.cairn.run("schema", "list", "saved/"), "saved/file\nsaved/user\n")

    def test_pages_of_other_sites_cannot_write(self):
        # With TLS, the certificate prevents DNS rebinding, so only a plain node checks the host name.
        plain = Cairn(self.lab, "plain", without=["secured"])
        for site, headers, status in (
            (self.cairn, {"content-type": "text/plain"}, 415),
            (plain, {"host": "other.test", "origin": "http://other.test"}, 403),
        ):
            self.assertEqual(
                ask(site.ports[0], "POST", "/subjects/page/versions", {"schema": "[]"}, headers)[0], status
            )


unittest.main()
