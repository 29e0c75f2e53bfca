"""schema_registry.py CAIRN DIRECTORY — see schema_registry_test.
The registry is a stand-in on loopback that requires TLS and a password."""

import base64
import datetime
import decimal
import http.server
import json
import ssl
import subprocess
import sys
import threading
import urllib.parse
import urllib.request
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import (
    descriptor_pb2,
    descriptor_pool,
    message_factory,
    timestamp_pb2,
)
from harness import Cairn, Lab

CAIRN, WORK = sys.argv[1], Path(sys.argv[2])
schemas = []  # the ID is the index plus 1, and so is the version
lookups = []
release = threading.Event()
HANGS = 999


class Registry(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def reply(self, status, body):
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def do_POST(self):
        schema = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if schema not in schemas:
            schemas.append(schema)
        number = schemas.index(schema) + 1
        self.reply(
            200,
            {
                **schema,
                "id": number,
                "version": number,
                "subject": urllib.parse.unquote(self.path.split("?")[0].split("/")[2]),
            },
        )

    def do_GET(self):
        if self.headers["Authorization"] not in (
            "Basic " + base64.b64encode(b"reader:secret").decode(),
            "Bearer token",
        ):
            return self.reply(401, {"error_code": 401})
        if self.path.startswith("/associations"):  # the serializers ask first
            return self.reply(404, {"error_code": 404, "message": "not found"})
        number = int(self.path.split("?")[0].split("/")[-1])
        lookups.append(self.path)
        if number == HANGS:
            return release.wait()
        return (
            self.reply(200, schemas[number - 1]) if number <= len(schemas) else self.reply(404, {"error_code": 40403})
        )


def cairn(*words, check=True):
    return subprocess.run([CAIRN, *words], capture_output=True, text=True, errors="replace", check=check)


def protobuf_order():
    (WORK / "shop").mkdir()
    (WORK / "shop/customer.proto").write_text('syntax = "proto3"; package shop; message Customer { string name = 1; }')
    (WORK / "order.proto").write_text("""syntax = "proto3"; package shop; import "shop/customer.proto";
        import "google/protobuf/timestamp.proto";
        message Refund {}
        message Order { int32 id = 1; Customer customer = 2; google.protobuf.Timestamp at = 3; bool gift = 4; }""")
    subprocess.run(["protoc", "-I.", "-oall.desc", "shop/customer.proto", "order.proto"], cwd=WORK, check=True)
    pool = descriptor_pool.Default()
    for file in descriptor_pb2.FileDescriptorSet.FromString((WORK / "all.desc").read_bytes()).file:
        pool.AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def check(address, url, flags):
    client = SchemaRegistryClient(
        {"url": url, "basic.auth.user.info": "reader:secret", "ssl.ca.location": str(WORK / "ca.pem")}
    )
    order = protobuf_order()
    avro = {
        "type": "record",
        "name": "Order",
        "fields": [
            {"name": "id", "type": "int"},
            {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
            {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
        ],
    }
    at = datetime.datetime(2026, 11, 22, 10, tzinfo=datetime.UTC)
    written = [
        (AvroSerializer(client, json.dumps(avro)), {"id": 1, "at": at, "price": decimal.Decimal("-12.30")}),
        (
            ProtobufSerializer(order, client),
            order(id=2, customer={"name": "Ann"}, at=timestamp_pb2.Timestamp(seconds=int(at.timestamp()))),
        ),
        (JSONSerializer('{"title":"Order","type":"object"}', client), {"id": 3}),
    ]
    expected = [
        {"id": 1, "at": "2026-11-22T10:00:00Z", "price": "-12.30"},
        {"id": 2, "customer": {"name": "Ann"}, "at": "2026-11-22T10:00:00Z", "gift": False},
        {"id": 3},
    ] * 3
    keys = AvroSerializer(client, '"string"')
    producer = Producer({"bootstrap.servers": address})
    for number, (serializer, value) in enumerate(written * 3):
        producer.produce(
            "default",
            serializer(value, SerializationContext("default", MessageField.VALUE)),
            keys(f"order-{number}", SerializationContext("default", MessageField.KEY)),
        )
    for topic, number in (("unknown", 77), ("hangs", HANGS)):
        cairn("topic", "create", topic, "--addr", address)
        producer.produce(topic, number.to_bytes(5, "big") + b"x")
    assert producer.flush(60) == 0

    def consume(topic, *more):
        return cairn("consume", topic, "--addr", address, *more)

    def failure(topic, *more):
        done = cairn("consume", topic, "--addr", address, "--timeout", "2", *more, check=False)
        assert (done.returncode, done.stdout) == (1, ""), done
        return done.stderr

    def get(path):
        with urllib.request.urlopen(f"http://{address}{path}") as response:
            return json.load(response)

    lookups.clear()
    printed = consume("default", *flags)
    assert [json.loads(line) for line in printed.stdout.splitlines()] == expected and printed.stderr == "", printed
    assert len(lookups) == len(set(lookups)), lookups
    assert json.loads(consume("default", *flags, "--key", "order-4").stdout) == expected[4]

    lookups.clear()
    assert [json.loads(record["value_json"]) for record in get("/records.json?topic=default")["records"]] == expected
    assert [
        record["offset"]
        for record in get("/search.json?topic=default&field=customer.name&text=ann&order=newest")["records"]
    ] == [7, 4, 1]
    assert len(lookups) == len(set(lookups)), lookups

    assert "does not have /schemas/ids/77" in failure("unknown", *flags)
    assert "does not have /schemas/ids/77" in get("/search.json?topic=unknown&field=id")["note"]
    assert "timed out" in failure("hangs", *flags)
    assert "certificate" in failure("unknown", *flags[:4])
    for credentials, note in (("reader:wrong", "denied access (HTTP 401)"), ("token\r\n", "does not have")):
        (WORK / "credentials").write_text(credentials)
        assert note in failure("unknown", *flags), credentials


def main():
    cairn("certs", "init", "--dir", WORK)
    cairn("certs", "issue", "registry", "--node", "--dir", WORK)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(WORK / "registry.pem", WORK / "registry-key.pem")
    registry = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Registry)
    registry.socket = tls.wrap_socket(registry.socket, server_side=True)
    threading.Thread(target=registry.serve_forever, daemon=True).start()
    url = f"https://127.0.0.1:{registry.server_port}"
    (WORK / "credentials").write_text("reader:secret\n")
    flags = [
        "--schema-registry-url",
        url,
        "--schema-registry-credentials-file",
        WORK / "credentials",
        "--schema-registry-ca-file",
        WORK / "ca.pem",
    ]
    with Lab(CAIRN, WORK) as lab:
        node = Cairn(lab, "node", flags=tuple(map(str, flags)), without=["secured"])  # these clients do not log in
        try:
            check(node.address, url, flags)
        finally:
            release.set()


main()
