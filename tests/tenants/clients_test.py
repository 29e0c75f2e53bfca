"""tests/tenants/clients_test.py CAIRN: `cairn client list` shows the connections of all protocols and nodes."""

import http.client
import json
import resource
import socket
import struct
import sys
import time

from harness import Cairn
from kafka_client import sized
from nodes import Lab
from processes import wait_until

MANY = 10_000


def listed(cairn, *flags):
    return cairn.json("client", "list", *flags)["clients"]


def await_one(cairn, *flags):
    wait_until(lambda: listed(cairn, *flags), f"a client matches {flags}")
    return listed(cairn, *flags)[0]


def connect_as(port, client_id):
    """A Kafka connection that has asked for the API versions."""
    connection = socket.create_connection(("127.0.0.1", port))
    connection.sendall(sized(struct.pack(">hhih", 18, 0, 1, len(client_id)) + client_id))
    assert connection.recv(4096)
    return connection


def all_protocols_and_nodes_are_listed(lab):
    def place(node):
        node.flags += ["--rack", f"zone-{node.name[-1]}", "--rack-networks", "zone-0=127.0.0.0/8"]

    cairn = Cairn(lab, "open", 3, prepare=place, without=["secured"])
    cairn.await_settled()
    cairn.run("topic", "create", "orders", "--partitions", "3")
    kcat = ["kcat", "-b", cairn.address, "-X", "client.id=billing-7", "-X", "client.rack=zone-1"]
    lab.start("kcat", [*kcat, "-G", "billing", "orders"])
    lab.start("follower", cairn.command("consume", "orders", "--follow"))
    web = http.client.HTTPConnection(cairn.nodes[2].address)
    body = json.dumps({"topic": "orders", "record": {"value": "eA=="}})
    web.request("POST", "/log.v1.Log/Produce", body, {"content-type": "application/json", "user-agent": "shop/1.2 (x)"})
    assert web.getresponse().read()

    assert await_one(cairn, "--group", "billing")["software"] == "librdkafka"
    wait_until(lambda: any(one["rack"] for one in listed(cairn, "--client-id", "billing")), "kcat fetches")
    assert {one["zone"] for one in listed(cairn, "--client-id", "billing") if one["rack"]} == {"zone-1"}
    assert await_one(cairn, "--protocol", "grpc", "--topic", "orders")["software"] == "cairn"
    shop = await_one(cairn, "--software", "shop/1.2", "--cross-zone")
    assert (shop["protocol"], shop["zone"], shop["produces_to"]) == ("http", "zone-0", ["orders"]), shop
    [billing] = listed(cairn, "--by-application", "--client-id", "billing")
    assert (billing["client_id"], billing["groups"]) == ("billing", ["billing"]), billing
    assert billing["connections"] > 1, billing
    assert "APPLICATION" in cairn.run("top", "--interval", "100ms")
    series = 'cairn_zone_bytes_total{kind="producer",from_zone="zone-0",to_zone="zone-2",path="cross"}'
    assert series in cairn.nodes[2].get("/metrics")
    web.close()
    wait_until(lambda: not listed(cairn, "--software", "shop"), "a closed connection is forgotten")

    assert listed(cairn, "--software", "RdKafka")
    misspelt = cairn.attempt("topic", "alter", "orders", "--config", "cairn.leader.racks=zone-1,zone-x")
    assert (misspelt.returncode, misspelt.stderr.count('no node is in the rack "zone-x"')) == (2, 1), misspelt

    print("== a client's texts stay text")
    with connect_as(cairn.ports[1], b"evil\x1b[2J\n\xff"):
        assert await_one(cairn, "--client-id", "evil")["client_id"] == "evil\\x1b[2J\\n\\xff"
        assert len(cairn.run("client", "list", "--client-id", "evil").splitlines()) == 2
        assert "evil" not in cairn.nodes[1].get("/metrics")

    print("== a node that does not answer is named")
    cairn.nodes[2].stop()
    done = cairn.attempt("client", "list", "--output", "json")
    assert done.returncode == 1, done
    assert [node["name"] for node in json.loads(done.stdout)["silent_nodes"]] == ["open-2"], done
    lab.stop_all()


def a_user_sees_only_its_own_connections_and_its_throttling(lab):
    secret = lab.write("secret", "a long password")
    flags = ("--passwords", "--admin-password-file", secret, "--acl-rules", "--super-users", "admin")
    cairn = Cairn(lab, "guarded", flags=flags, login=("--user", "admin", "--password-file", secret))
    cairn.run("topic", "create", "orders")
    cairn.run("user", "set", "alice", "--new-password-file", secret)
    cairn.run("acl", "allow", "alice", "all", "--topics", "orders")
    cairn.run("quota", "set", "--user", "alice", "--produce-rate", "10kB")
    lab.start("follower", cairn.command("consume", "orders", "--follow"))
    login = "-X security.protocol=sasl_plaintext -X sasl.mechanism=PLAIN -X sasl.username=alice"
    lines = lab.write("lines", ("x" * 1000 + "\n") * 20_000)
    kcat = ["kcat", "-b", cairn.address, *login.split(), "-X", "sasl.password=a long password"]
    lab.start("kcat", [*kcat, "-P", "-t", "orders", "-X", "batch.size=20000", "-l", lines])

    wait_until(lambda: any(one["throttled_share"] > 0 for one in listed(cairn, "--of-user", "alice")), "a pause")
    await_one(cairn, "--of-user", "admin", "--topic", "orders")
    cairn.run("quota", "set", "--user", "alice", "--consume-rate", "1kB")
    lab.start(
        "reader",
        [lab.cairn, "consume", "orders", "-f", "--addr", cairn.address, "--user", "alice", "--password-file", secret],
    )
    wait_until(lambda: any(one["throttled_share"] > 0 for one in listed(cairn, "--protocol", "grpc")), "a paused read")
    cairn.login = ("--user", "alice", "--password-file", secret)
    own = cairn.json("client", "list")
    assert own["only_own"], own
    assert {one["user"] for one in own["clients"]} == {"alice"}, own
    assert not listed(cairn, "--of-user", "admin")
    lab.stop_all()


def many_connections_fit_into_one_list(lab):
    limits = ("--max-connections", str(MANY + 100), "--max-connections-per-address", str(MANY + 100))
    cairn = Cairn(lab, "crowded", flags=limits, without=["secured"])
    connections = [connect_as(cairn.ports[0], b"worker-%d" % number) for number in range(MANY)]
    began = time.monotonic()
    assert len(listed(cairn, "--client-id", "worker", "--limit", "0")) == MANY
    print(f"a list of {MANY} connections takes {time.monotonic() - began:.2f} s")
    assert cairn.json("client", "list", "--client-id", "worker")["omitted_connections"] == MANY - 100
    assert [one["connections"] for one in listed(cairn, "--client-id", "worker", "--by-application")] == [MANY]
    for connection in connections:
        connection.close()


resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
with Lab(sys.argv[1]) as the_lab:
    all_protocols_and_nodes_are_listed(the_lab)
    a_user_sees_only_its_own_connections_and_its_throttling(the_lab)
    many_connections_fit_into_one_list(the_lab)
