"""Decoding and encoding again gives the same value, or an error. SEEDS=FIRST-LAST selects other random schemas."""

import base64
import io
import json
import math
import os
import random
import struct
import subprocess
import threading
import unittest
import uuid
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, HTTPServer

import fastavro
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.protobuf.descriptor import FieldDescriptor
from harness import LIMIT_S, Cairn, wait_until
from lab_case import LabCase
from schema_api import avro, line_with, register, value_with

SEEDS = range(*map(int, os.environ.get("SEEDS", "0-12").split("-")))
VALUES_PER_SCHEMA = 60
TEXTS = ["", "a", "NaN", "AA==", "1", "2026-11-22", 'ä\n"\\\0\u202e😀', "a/b~c", "string", "bytes", "double", "map"]
REALS = [0.0, -0.0, 1.0, 0.1, 97.242877, 1.1e10, 7.038531e-26, 3.4028234e38, 1e-45, math.nan, math.inf, -math.inf]
EVENTS = 'syntax = "proto3"; package shop; message Paid { string order = 1; } message Refunded { string order = 1; }'


def random_integer(chance, bits, signed=True):
    low, high = (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1) if signed else (0, 2**bits - 1)
    return chance.choice(
        [0, 1, low, high, chance.randint(0, 99), chance.randint(low, high), chance.randint(low, high) >> 20]
    )


def random_real(chance, form):
    any_bits = struct.unpack(form, chance.randbytes(struct.calcsize(form)))[0]
    return (
        chance.choice([*REALS, float(chance.randint(-(2**60), 2**60))])
        if math.isnan(any_bits) or chance.random() < 0.7
        else any_bits
    )


def random_avro_type(chance, name, kind=None):
    kinds = ["null", "boolean", "int", "long", "float", "double", "bytes", "string", "fixed", "enum"]
    kinds += ["array", "map", "record"] if len(name) < 4 else []
    kind = kind or chance.choice(kinds + ["union"] * 10)
    if kind == "union":
        return [
            random_avro_type(chance, f"{name}{index}", one)
            for index, one in enumerate(chance.sample(kinds, chance.randint(2, 6)))
        ]
    if kind == "record":
        names = chance.sample(["a", "b", "string", "double"], chance.randint(1, 2))
        return {
            "type": kind,
            "name": name,
            "fields": [{"name": one, "type": random_avro_type(chance, name + one[0])} for one in names],
        }
    if kind in ("array", "map"):
        return {"type": kind, "items" if kind == "array" else "values": random_avro_type(chance, name + "i")}
    decimal = {"logicalType": "decimal", "precision": 38, "scale": chance.choice([0, 18])}
    meanings = {
        "int": [{"logicalType": "date"}, {"logicalType": "time-millis"}],
        "bytes": [decimal],
        "fixed": [decimal, {"logicalType": "uuid"}],
        "long": [{"logicalType": one} for one in ("timestamp-millis", "local-timestamp-micros", "time-micros")],
    }
    members = {"fixed": {"name": name, "size": 16}, "enum": {"name": name, "symbols": ["A", "NaN"]}}
    return {"type": kind} | members.get(kind, {}) | chance.choice([{}, {}, *meanings.get(kind, [])])


def random_avro_value(chance, schema):
    """For the schema without logical types. Maps are sorted, as cairn writes them."""
    if isinstance(schema, list):
        branch = chance.choice(schema)
        return branch.get("name", branch["type"]), random_avro_value(chance, branch)
    if schema.get("logicalType") == "decimal":
        number = random_integer(chance, 120)
        return number.to_bytes(schema.get("size", (number + (number < 0)).bit_length() // 8 + 1), "big", signed=True)
    return {
        "null": lambda: None,
        "boolean": lambda: chance.random() < 0.5,
        "int": lambda: random_integer(chance, 32),
        "long": lambda: random_integer(chance, 64),
        "float": lambda: random_real(chance, "<f"),
        "double": lambda: random_real(chance, "<d"),
        "bytes": lambda: chance.randbytes(chance.randint(0, 4)),
        "string": lambda: chance.choice(TEXTS),
        "fixed": lambda: chance.randbytes(16),
        "enum": lambda: chance.choice(schema["symbols"]),
        "array": lambda: [random_avro_value(chance, schema["items"]) for _ in range(chance.randint(0, 3))],
        "map": lambda: {
            key: random_avro_value(chance, schema["values"])
            for key in sorted(chance.sample(TEXTS, chance.randint(0, 2)))
        },
        "record": lambda: {field["name"]: random_avro_value(chance, field["type"]) for field in schema["fields"]},
    }[schema["type"]]()


def random_proto(chance):
    """All messages have the same fields."""
    is_old = chance.random() < 0.3
    types = ["int32", "sint64", "uint64", "fixed32", "float", "double", "bool", "string", "bytes", "Kind", "A", "A.B"]
    types += [
        f"google.protobuf.{one}"
        for one in (
            "NullValue",
            "Value",
            "Struct",
            "Timestamp",
            "Duration",
            "Int64Value",
            "FloatValue",
            "DoubleValue",
            "FieldMask",
        )
    ]
    forms = [
        "optional {} f{n} = {n};",
        "repeated {} f{n} = {n};",
        "map<string, {}> f{n} = {n};",
        "map<sint64, {}> f{n} = {n};",
        "oneof o{n} {{ {} f{n} = {n}; }}",
    ]
    forms += [] if is_old else ["{} f{n} = {n};"]
    fields = " ".join(chance.choice(forms).format(chance.choice(types), n=number) for number in range(1, 16))
    imports = " ".join(
        f'import "google/protobuf/{one}.proto";'
        for one in ("struct", "timestamp", "duration", "wrappers", "field_mask")
    )
    return (
        f'syntax = "proto{2 if is_old else 3}"; {imports} enum Kind {{ X = 0; Y = 5; '
        f"}} message A {{ message B {{ {fields} }} {fields} }} message C {{ {fields} }}"
    )


def random_scalar(chance, field):
    if field.type == FieldDescriptor.TYPE_BYTES:
        return chance.randbytes(chance.randint(0, 4))
    return {
        field.CPPTYPE_INT32: lambda: random_integer(chance, 32),
        field.CPPTYPE_UINT32: lambda: random_integer(chance, 32, signed=False),
        field.CPPTYPE_INT64: lambda: random_integer(chance, 64),
        field.CPPTYPE_UINT64: lambda: random_integer(chance, 64, signed=False),
        field.CPPTYPE_FLOAT: lambda: random_real(chance, "<f"),
        field.CPPTYPE_DOUBLE: lambda: random_real(chance, "<d"),
        field.CPPTYPE_BOOL: lambda: chance.random() < 0.5,
        field.CPPTYPE_STRING: lambda: chance.choice(TEXTS),
        field.CPPTYPE_ENUM: lambda: chance.choice(field.enum_type.values).number,
    }[field.cpp_type]()


def fill_message(chance, message, depth=2):
    """A well-known type gets only values that have a canonical JSON form."""
    message.SetInParent()
    name = message.DESCRIPTOR.name
    if name in ("Timestamp", "Duration"):
        message.FromNanoseconds(random_integer(chance, 64))
    elif name == "FieldMask":
        message.paths.extend(chance.sample(["a", "a.b_c"], chance.randint(0, 2)))
    elif name == "Value" and (depth < 0 or chance.random() < 0.8):
        setattr(
            message,
            *chance.choice(
                [("null_value", 0), ("string_value", chance.choice(TEXTS)), ("number_value", chance.choice(REALS[:-3]))]
            ),
        )
    elif name == "Value":
        fill_message(chance, chance.choice([message.struct_value, message.list_value]), depth - 1)
    elif depth >= 0:
        for field in message.DESCRIPTOR.fields:
            if chance.random() < 0.6:
                fill_field(chance, message, field, depth - 1)


def fill_field(chance, message, field, depth):
    place = getattr(message, field.name)
    if field.message_type and field.message_type.GetOptions().map_entry:
        key, value = field.message_type.fields
        if value.message_type:
            fill_message(chance, place[random_scalar(chance, key)], depth)
        else:
            place[random_scalar(chance, key)] = random_scalar(chance, value)
    elif field.message_type:
        fill_message(chance, place.add() if field.is_repeated else place, depth)
    elif field.is_repeated:
        place.extend(random_scalar(chance, field) for _ in range(2))
    else:
        setattr(message, field.name, random_scalar(chance, field))


def random_json(chance, depth=3):
    """As text, because the digits matter."""
    kind = chance.randrange(5 if depth else 3)
    if kind == 3:
        return "[" + ", ".join(random_json(chance, depth - 1) for _ in range(chance.randint(0, 3))) + "]"
    if kind == 4:
        return (
            "{"
            + ",".join(
                f"{json.dumps(key)}: {random_json(chance, depth - 1)}"
                for key in chance.sample(TEXTS, chance.randint(0, 3))
            )
            + "}"
        )
    if kind == 2:
        return json.dumps(chance.choice([None, True, *TEXTS]))
    fraction = chance.choice(["", ".10", f".{chance.getrandbits(70)}", f"e{chance.randint(-30, 30)}"])
    return f"{random_integer(chance, chance.choice([16, 80]))}{fraction}"


def bytes_of(line, part):
    if f"{part}_base64" in line:
        return base64.b64decode(line[f"{part}_base64"])
    return None if line.get(part) is None else line[part].encode()


def without_bytes(line, part="value"):
    return {name: field for name, field in line.items() if name not in (part, f"{part}_base64")}


def jsonl(lines):
    return "".join(json.dumps(line) + "\n" for line in lines)


def stored(**parts):
    return {f"{part}_base64": base64.b64encode(data).decode() for part, data in parts.items()}


class ValuesCase(LabCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cairn = Cairn(cls.lab, "node")

    def register(self, subject, text, kind="AVRO"):
        """Returns the prefix of its records."""
        return register(self.cairn.ports[0], subject, text, schemaType=kind).to_bytes(5, "big")

    def topic(self, name, *lines):
        self.cairn.run("topic", "create", name)
        self.cairn.run("produce", name, "--jsonl", stdin=jsonl(lines))
        return name

    def dump(self, topic, *flags):
        return [
            json.loads(line)
            for line in self.cairn.run("consume", topic, "--decode", "--format", "json", *flags).split("\n")[:-1]
        ]

    def produce(self, topic, text, *flags, part="value"):
        """Returns that part of the new records."""
        (end,) = self.cairn.ends(topic)
        self.cairn.run("produce", topic, *flags, stdin=text)
        return [bytes_of(line, part) for line in self.dump(topic, "--from", str(end))]


class RandomTest(ValuesCase):
    def round_trips(self, name, values):
        """The values after each way back: with the stored bytes, with only the decoded fields, and as plain JSON."""
        topic = self.topic(name, *(stored(value=value) for value in values))
        lines, plain = self.dump(topic), self.cairn.run("consume", topic, "--decode")
        self.assertEqual(self.produce(topic, jsonl(lines), "--jsonl", "--encode"), values)
        return (
            lines,
            self.produce(topic, jsonl(map(without_bytes, lines)), "--jsonl", "--encode"),
            self.produce(topic, plain, "--encode"),
        )

    def test_avro_is_what_fastavro_wrote(self):
        for seed in SEEDS:
            chance = random.Random(seed)
            schema = {
                "type": "record",
                "name": "R",
                "fields": [{"name": name, "type": random_avro_type(chance, name)} for name in "ABCDEFGHIJ"],
            }
            prefix = self.register(f"avro-{seed}-value", json.dumps(schema))
            physical = fastavro.parse_schema(json.loads(json.dumps(schema).replace("logicalType", "ignored")))
            values = []
            for _ in range(VALUES_PER_SCHEMA):
                fastavro.schemaless_writer(out := io.BytesIO(), physical, random_avro_value(chance, schema))
                values.append(prefix + out.getvalue())

            for value, line, exact, plain in zip(values, *self.round_trips(f"avro-{seed}", values), strict=True):
                self.assertEqual(exact, value, (seed, line))
                self.assertEqual(plain, value, (seed, line))

    def test_an_integer_goes_to_a_branch_that_does_not_round_it(self):
        prefix = self.register("exact-value", '["double", {"type": "long", "logicalType": "timestamp-millis"}]')
        self.assertEqual(
            self.produce(self.topic("exact"), f"{2**63 - 1}\n", "--encode"), [prefix + b"\2\xfe" + b"\xff" * 8 + b"\1"]
        )

    def compile_proto(self, text):
        self.lab.write("random.proto", text)
        subprocess.run(
            ["protoc", "-I.", "--include_imports", "-orandom.desc", "random.proto"],
            cwd=self.lab.directory,
            check=True,
            capture_output=True,
        )
        pool = descriptor_pool.DescriptorPool()
        for file in descriptor_pb2.FileDescriptorSet.FromString((self.lab.directory / "random.desc").read_bytes()).file:
            pool.Add(file)
        return pool

    def test_protobuf_is_what_googles_library_wrote(self):
        for seed in SEEDS:
            chance = random.Random(seed)
            text = random_proto(chance)
            prefix, pool = self.register(f"proto-{seed}-value", text, "PROTOBUF"), self.compile_proto(text)
            messages = []
            for _ in range(VALUES_PER_SCHEMA):
                name, indexes = chance.choice([("A", b"\0"), ("A.B", b"\4\0\0"), ("C", b"\2\2")])
                fill_message(chance, message := message_factory.GetMessageClass(pool.FindMessageTypeByName(name))())
                messages.append((prefix + indexes, message))

            values = [head + message.SerializeToString(deterministic=True) for head, message in messages]
            for (head, message), value, line, exact, plain in zip(
                messages, values, *self.round_trips(f"proto-{seed}", values), strict=True
            ):
                for read in (exact, plain):
                    body = type(message).FromString(read[len(head) :]).SerializeToString(deterministic=True)
                    self.assertEqual((read[: len(head)], body), (head, value[len(head) :]), (seed, line))

    def test_json_keeps_all_digits(self):
        def read(value):
            return json.loads(value[5:], parse_float=Decimal)

        prefix = self.register("json-value", "{}", "JSON")
        texts = [
            f"[{random_json(random.Random(f'{seed} {number}'))}]"
            for seed in SEEDS
            for number in range(VALUES_PER_SCHEMA)
        ]
        values = [prefix + text.encode() for text in texts]
        _, exact, plain = self.round_trips("json", values)
        inline = self.produce("json", "".join(f'{{"value": {text}}}\n' for text in texts), "--jsonl", "--encode")
        for results in (exact, plain, inline):
            self.assertEqual(list(map(read, results)), list(map(read, values)))


class EncodingTest(ValuesCase):
    def test_a_protobuf_message_keeps_its_type(self):
        refund = self.register("events-value", EVENTS, "PROTOBUF") + b"\2\2\n\1a"
        (line,) = self.dump(self.topic("events", stored(value=refund)))
        self.assertEqual(line["value_message"], "shop.Refunded")
        edited = stored(value=refund) | {"value_json": '{"order": "b"}'}
        self.assertEqual(
            self.produce("events", jsonl([without_bytes(line), edited]), "--jsonl", "--encode"),
            [refund, refund[:-1] + b"b"],
        )
        self.cairn.fails(
            "produce",
            "events",
            "--jsonl",
            "--value-message",
            "Paid",
            stdin=jsonl([line]),
            saying="is a 'shop.Refunded'",
        )

    def test_plain_output_names_a_message_that_could_pass_for_the_first(self):
        prefix = self.register("plain-value", EVENTS + " message Sent { string parcel = 1; }", "PROTOBUF")
        paid, refund, empty, sent = (prefix + body for body in (b"\0\n\1a", b"\2\2\n\1a", b"\2\2", b"\2\4\n\1a"))
        self.topic("plain", *(stored(value=value) for value in (paid, refund, empty, sent)))
        *lines, other = self.cairn.run("consume", "plain", "--decode").splitlines(keepends=True)
        self.assertEqual([json.loads(line).get("@message") for line in lines], [None, *["shop.Refunded"] * 2])
        self.assertEqual(self.produce("plain", "".join(lines), "--encode"), [paid, refund, empty])
        self.cairn.fails("produce", "plain", "--value-message", "Paid", stdin=lines[1], saying="is a 'shop.Refunded'")
        self.assertEqual(json.loads(other), {"parcel": "a"})
        self.cairn.fails("produce", "plain", "--encode", stdin=other, saying="parcel")

    def test_what_the_json_lacks_is_not_dropped(self):
        prefix = self.register(
            "partial-value",
            'syntax = "proto3"; import "google/protobuf/struct.proto"; message M { google.protobuf.Value v = 1; }',
            "PROTOBUF",
        )
        values = [
            prefix + b"\0\n\2\x08\0\x10\7",
            prefix + b"\0\n\t\x11" + struct.pack("<d", math.nan),
        ]  # an unknown field; a NaN
        lines = self.dump(self.topic("partial", *(stored(value=value) for value in values)))
        for plain in self.cairn.run("consume", "partial", "--decode").splitlines():
            self.cairn.fails("produce", "partial", "--encode", stdin=plain, saying="lacks a part")
        self.assertEqual(self.produce("partial", jsonl(lines), "--jsonl", "--encode"), values)
        for line in lines:
            self.cairn.fails(
                "produce",
                "partial",
                "--jsonl",
                "--encode",
                stdin=jsonl([line | {"value_json": "{}"}]),
                saying="lacks a part",
            )

    def test_a_change_between_bytes_and_string_is_refused(self):
        schemas = {
            "AVRO": ('{"type": "record", "name": "R", "fields": [{"name": "a", "type": "KIND"}]}', b"\x08abcd"),
            "PROTOBUF": ('syntax = "proto3"; message M { KIND a = 1; }', b"\0\n\4abcd"),
        }
        for kind, (text, body) in schemas.items():
            values = [
                self.register(f"{kind}-value", text.replace("KIND", one), kind) + body for one in ("bytes", "string")
            ]
            for version, line in enumerate(self.dump(self.topic(kind, *(stored(value=value) for value in values))), 1):
                self.cairn.fails(
                    "produce",
                    kind,
                    "--jsonl",
                    "--value-schema",
                    f"{kind}-value:{3 - version}",
                    stdin=jsonl([line]),
                    saying="would change the value",
                )
                self.assertEqual(
                    self.produce(kind, jsonl([line]), "--jsonl", "--value-schema", f"{kind}-value:{version}"),
                    [values[version - 1]],
                )

    def test_null_sets_a_protobuf_null_value(self):
        prefix = self.register(
            "cells-value",
            'syntax = "proto3"; import "google/protobuf/struct.proto"; '
            "message Cell { oneof kind { google.protobuf.NullValue none = 1; string text = 2; } }",
            "PROTOBUF",
        )
        self.assertEqual(
            self.produce(self.topic("cells"), '{"none": null}\n{"text": null}\n', "--encode"),
            [prefix + b"\0\x08\0", prefix + b"\0"],
        )

    def test_numbers_are_exact_or_refused(self):
        amount = {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 18}
        schema = {
            "type": "record",
            "name": "R",
            "fields": [{"name": "amount", "type": amount}, {"name": "n", "type": "long", "default": 0}],
        }
        self.register("amounts-value", json.dumps(schema))
        amounts = ["0.999999999999999999", "20000000000000000001", "97.242877"]
        values = self.produce(
            self.topic("amounts"),
            "".join(f'{{"value": {{"amount": {one}, "n": 9007199254740993.0}}}}\n' for one in amounts),
            "--jsonl",
            "--encode",
        )
        self.assertEqual(
            [fastavro.schemaless_reader(io.BytesIO(value[5:]), schema) for value in values],
            [{"amount": Decimal(one), "n": 9007199254740993} for one in amounts],
        )
        for text, error in (
            ('{"amount": 0.9999999999999999999}', "scale 18"),
            ('{"amount": 1, "n": 1.00000000000000000001}', "expected an integer"),
            ('{"amount": 1, "amount": 2}', "twice"),
        ):
            self.cairn.fails("produce", "amounts", "--encode", stdin=text, saying=error)

    def test_a_key_keeps_its_bytes_unless_it_is_edited(self):
        old, new = (self.register("keyed-key", avro(version)) for version in ("old key", "new key"))
        lines = self.dump(self.topic("keyed", stored(key=old + b"*", value=b"v"), stored(key=b"", value=b"v")))
        lines += [stored(key=old + b"*"), lines[0] | {"key_json": {"n": 21}}, lines[0] | {"key_json": {"n": 1}}]
        self.assertEqual(
            self.produce("keyed", jsonl(lines), "--jsonl", "--key-schema", "keyed-key", part="key"),
            [old + b"*", b"", old + b"*", old + b"*", new + b"\2"],
        )

    def test_an_edit_that_would_be_ignored_is_refused(self):
        key, value = (self.register(f"edited-{part}", avro(f"edited {part}")) + b"*" for part in ("key", "value"))
        (line,) = self.dump(self.topic("edited", stored(key=key, value=value)))
        by_key = ("--key-schema", "edited-key")
        for edit, flags, saying in (
            ({"key_json": '{"n":1}'}, ("--encode",), "pass --key-schema"),
            ({"value_json": '{"n":1}'}, by_key, "pass --encode"),
            ({"value": '{"n":1}'}, ("--encode",), "remove one of them"),
            ({"key": '{"n":1}'}, by_key, "remove one of them"),
        ):
            self.cairn.fails("produce", "edited", "--jsonl", *flags, stdin=jsonl([line | edit]), saying=saying)
        for flags in (("--encode",), by_key):
            self.assertEqual(self.produce("edited", jsonl([line]), "--jsonl", *flags), [value])

    def test_plain_output_keeps_the_branch_of_a_union(self):
        for name, schema, bodies in (
            ("wide", '["int", "long"]', [b"\0\2", b"\2\2"]),
            (
                "wide-map",
                '{"type": "map", "values": ["int", "long"]}',
                [b"\2\x0c@value\2\2\0", b"\2\x12@branches\0\2\0"],
            ),
        ):
            values = [self.register(f"{name}-value", schema) + body for body in bodies]
            plain = self.cairn.run("consume", self.topic(name, *(stored(value=one) for one in values)), "--decode")
            self.assertEqual(self.produce(name, plain, "--encode"), values)

    def test_a_tombstone_has_the_stored_key(self):
        key = self.register("deleted-key", avro("deleted")) + b"*"
        self.register("deleted-value", '"string"')
        words = (self.topic("deleted"), '{"n": 21}|\n', "--key-separator", "|", "--key-schema", "deleted-key")
        self.assertEqual(
            (self.produce(*words, part="key"), self.produce(*words), self.produce(*words, "--encode")),
            ([key], [None], [None]),
        )
        self.cairn.fails(
            "produce",
            "deleted",
            "--key-separator",
            "|",
            "--encode",
            stdin='{"n": 21}|\n',
            saying="--key-schema deleted-key",
        )
        self.assertEqual(
            self.produce("deleted", jsonl(self.dump("deleted", "-n", "1")), "--jsonl", "--encode", part="key"), [key]
        )

    def test_only_null_is_a_tombstone(self):
        self.register("prices-value", avro("prices"))
        self.topic("prices")
        for line, flags in (
            ({"value_json": '{"n":1}'}, ()),
            ({"value": None, "value_json": '{"n":1}'}, ("--encode",)),
            ({"value": ""}, ("--encode",)),
            ({"value_note": "it ends too early"}, ()),
            ({"value_json": None}, ("--encode",)),
        ):
            self.cairn.fails(
                "produce", "prices", "--jsonl", *flags, stdin=jsonl([line | {"key": "k"}]), saying="line 1"
            )
        self.cairn.fails(
            "produce", "prices", "--jsonl", stdin=jsonl([{"key_json": "1", "value": "v"}]), saying="--key-schema"
        )
        self.assertEqual(
            self.produce("prices", jsonl([{"key": "k", "value": None}, {"key": "k"}]), "--jsonl", "--encode"),
            [None, None],
        )


class Registry(BaseHTTPRequestHandler):
    """Has one schema under all IDs, unless its server is down."""

    def do_GET(self):
        self.send_response(self.server.outage if self.server.is_down else 200)
        self.end_headers()
        self.wfile.write(json.dumps({"schema": avro("any")}).encode())

    def log_message(self, *_):
        pass


class OutageTest(ValuesCase):
    def registry(self, outage=503):
        server = self.enterContext(HTTPServer(("127.0.0.1", 0), Registry))
        server.is_down, server.outage = True, outage
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        return server, ("--schema-registry-url", f"http://127.0.0.1:{server.server_port}", "--timeout", "1")

    def start(self, command):
        process = self.enterContext(
            subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=self.lab.environment)
        )
        self.addCleanup(process.kill)
        return process

    def test_binary_keys_keep_no_value_from_being_decoded(self):
        prefixes = [self.register("orders-value", avro(f"orders {version}")) for version in range(2)]
        keys = [
            bytes([0, number % 2 * 7]) + uuid.uuid5(uuid.NAMESPACE_OID, str(number)).bytes[2:] for number in range(600)
        ]
        self.topic(
            "orders", *(stored(key=key, value=prefixes[number // 599] + b"*") for number, key in enumerate(keys))
        )
        self.assertEqual(
            self.cairn.run("consume", "orders", "--decode", "--field", "n", "--find", "21"), '{"n":21}\n' * 600
        )

    def test_a_filter_fails_instead_of_skipping_records(self):
        server, flags = self.registry()
        self.topic("filtered", stored(value=value_with(7)))
        for words in (("--decode",), ("--field", "n"), ("--field", "n", "--group", "readers")):
            self.cairn.fails("consume", "filtered", *flags, *words, saying="cannot fetch the registry schema 7")
        server.is_down = False
        self.assertEqual(
            self.cairn.run("consume", "filtered", *flags, "--field", "n", "--group", "readers"), '{"n":21}\n'
        )

    def test_a_denied_schema_may_be_allowed_but_not_an_outage(self):
        self.topic("denied", stored(value=value_with(7)))
        search = ("consume", "denied", "--field", "n")
        _, denying = self.registry(outage=403)
        self.cairn.fails(*search, *denying, saying="cannot fetch the registry schema 7")
        self.assertEqual(self.cairn.run(*search, *denying, "--allow-undecoded"), "")
        _, down = self.registry()
        self.cairn.fails(*search, *down, "--allow-undecoded", saying="cannot fetch the registry schema 7")

    def test_the_404_of_a_proxy_is_an_outage(self):
        _, flags = self.registry(outage=404)
        self.topic("proxied", stored(value=value_with(7)))
        self.cairn.fails("consume", "proxied", *flags, "--field", "n", saying="cannot fetch the registry schema 7")

    def test_a_worker_waits_for_the_registry_and_uses_up_no_delivery(self):
        server, flags = self.registry()
        self.topic("jobs", stored(value=value_with(7)))
        self.cairn.run_until_ok("queue", "create", "workers", "--topics", "jobs")
        words = ("consume", "jobs", "--queue", "workers", *flags, "--exec", "cat; echo $CAIRN_JOB_DELIVERY_COUNT")
        self.cairn.fails(*words, saying="cannot fetch the registry schema 7")
        worker = self.start(self.cairn.command(*words, "-f", "-n", "1"))
        self.assertIn(b"cannot fetch", worker.stderr.readline())
        server.is_down = False
        self.assertEqual(worker.communicate(timeout=LIMIT_S)[0], b'{"n":21}\n1\n')

    def test_a_worker_gets_no_job_that_cannot_be_decoded(self):
        known = register(self.cairn.ports[0], "tasks-value", avro(0))
        self.topic("tasks", stored(value=value_with(999_999)))
        self.cairn.run("produce", "tasks", "--jsonl", stdin=line_with(known))
        self.cairn.run_until_ok(
            "queue", "create", "tasks", "--topics", "tasks", "--deliveries", "2", "--retry-delay", "0"
        )
        done = self.cairn.attempt("consume", "tasks", "--queue", "tasks", "--decode", "-f", "-n", "3", "--exec", "cat")
        self.assertEqual(done.stdout, '{"n":21}\n')
        self.cairn.run_until_ok("queue", "redrive", "tasks", "--dry-run", saying="offset 0 .*cannot be decoded")

    def test_a_worker_fetches_schemas_from_the_nodes_that_it_has_found(self):
        cluster = Cairn(self.lab, "three", 3)
        cluster.run("topic", "create", "jobs")
        cluster.run_until_ok("queue", "create", "workers", "--topics", "jobs")
        first, second = (register(cluster.ports[0], "jobs-value", avro(version)) for version in range(2))
        cluster.await_settled()
        cluster.run("produce", "jobs", "--jsonl", stdin=line_with(first))
        command = cluster.command("consume", "jobs", "--queue", "workers", "-f", "-n", "2", "--decode", "--exec", "cat")
        worker = self.start([cluster.nodes[0].address if word == cluster.address else word for word in command])
        wait_until(lambda: cluster.json("queue", "describe", "workers")["lag"] == 0, "the first job is done")
        cluster.nodes[0].stop()
        cluster.run("produce", "jobs", "--jsonl", stdin=line_with(second))
        self.assertEqual(worker.communicate(timeout=LIMIT_S)[0], b'{"n":21}\n' * 2)


unittest.main()
