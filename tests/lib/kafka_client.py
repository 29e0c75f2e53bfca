"""Single Kafka requests, for loads that no client library would send. The methods return the error code."""

import itertools
import socket
import ssl
import struct
from collections.abc import Iterator

from access import password_of, tls_context


def _crc_of_byte(value: int) -> int:
    for _ in range(8):
        value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
    return value


_CRC_TABLE = [_crc_of_byte(value) for value in range(256)]


def crc32c(data: bytes, before: int = 0) -> int:
    value = before ^ 0xFFFFFFFF
    for byte in data:
        value = _CRC_TABLE[(value ^ byte) & 255] ^ value >> 8
    return value ^ 0xFFFFFFFF


def names_of_one_coordinator(prefix: str) -> Iterator[str]:
    begun = crc32c(prefix.encode())
    return (f"{prefix}{i}" for i in itertools.count() if crc32c(b"%d" % i, begun) % 16 == 0)


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def sized(value: bytes) -> bytes:
    return struct.pack(">i", len(value)) + value


def array(*items: bytes) -> bytes:
    return struct.pack(">i", len(items)) + b"".join(items)


def _uvarint(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + _uvarint(value >> 7)


def batch_of(value: bytes, producer: int = -1, timestamp_ms: int = -1) -> bytes:
    """With a `producer`, it is the first batch of that producer."""
    first = min(producer, 0)
    record = b"\0\0\0\1" + _uvarint(2 * len(value)) + value + b"\0"
    checked = (
        struct.pack(">hiqqqhii", 0, 0, timestamp_ms, timestamp_ms, producer, first, first, 1)
        + _uvarint(2 * len(record))
        + record
    )
    return bytes(8) + sized(struct.pack(">ibI", -1, 2, crc32c(checked)) + checked)


class KafkaClient:
    """Raises ConnectionError when the node closes the connection."""

    def __init__(self, port: int, user: str | None, password: str = "", tls: ssl.SSLContext | None = None) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), 120)
        if context := tls or tls_context(port):
            self.socket = context.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.producers: dict[str, bytes] = {}
        try:
            if user:
                self.ask(17, 1, text("PLAIN"))
                assert self.ask(36, 0, sized(f"\0{user}\0{password or password_of(user)}".encode()))[:2] == b"\0\0"
            self.ask(3, 1, array())
        except ConnectionError:
            self.close()
            raise

    def close(self) -> None:
        self.socket.close()

    def send(self, api: int, version: int, body: bytes) -> None:
        self.socket.sendall(sized(struct.pack(">hhih", api, version, 1, -1) + body))

    def receive(self) -> bytes:
        with self.socket.makefile("rb") as response:
            if not (size := response.read(4)):
                raise ConnectionError
            return response.read(int.from_bytes(size))[4:]

    def ask(self, api: int, version: int, body: bytes) -> bytes:
        self.send(api, version, body)
        return self.receive()

    def init(self, name: str) -> int:
        self.ask(10, 1, text(name) + b"\1")
        response = self.ask(22, 1, text(name) + struct.pack(">i", 600_000))
        self.producers[name] = response[6:]
        return int.from_bytes(response[4:6])

    def add_group(self, name: str, group: str) -> int:
        return int.from_bytes(self.ask(25, 1, text(name) + self.producers[name] + text(group))[4:])

    def commit_transaction(self, name: str) -> int:
        return int.from_bytes(self.ask(26, 1, text(name) + self.producers[name] + b"\1")[4:])

    def commit(self, group: str, topic: str, metadata: str = "") -> int:
        self.ask(10, 0, text(group))
        offsets = array(text(topic) + array(bytes(12) + text(metadata)))
        return int.from_bytes(self.ask(8, 2, text(group) + struct.pack(">ihq", -1, 0, -1) + offsets)[-2:])

    def begin_join(self, group: str) -> int:
        protocols = array(text("range") + sized(b""))
        return int.from_bytes(
            self.ask(11, 4, text(group) + struct.pack(">iih", 600_000, 600_000, 0) + text("consumer") + protocols)[4:6]
        )

    def set_user(self, name: str) -> int:
        """With a salted password that costs the node no time."""

        def compact(value: bytes) -> bytes:
            return _uvarint(len(value) + 1) + value

        credential = compact(name.encode()) + struct.pack(">bi", 1, 4096) + compact(b"s" * 16) + compact(b"p" * 32)
        return int.from_bytes(self.ask(51, 0, b"\0\1\2" + credential + b"\0\0")[7 + len(name) :][:2])
