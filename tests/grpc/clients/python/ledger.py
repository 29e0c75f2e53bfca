"""Makes the calls of a plan with grpcio at its default settings; ../README.md has the formats."""

import hashlib
import itertools
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

messages, services = grpc.protos_and_services("log/v1/log.proto")


class Call:
    def __init__(self, log, line):
        self.log = log
        self.kind, self.id, self.topic, *numbers = line.split()
        self.partition, self.count, self.bytes, self.bad, pause_ms, self.cancel_ms, deadline_ms = map(int, numbers)
        self.pause_s, self.timeout_s = pause_ms / 1000, deadline_ms / 1000

    def request(self, index):
        return messages.ProduceRequest(
            topic=self.topic,
            partition=self.partition,
            record=messages.Record(key=f"{self.id}:{index}".encode(), value=bytes(self.bytes)),
            expected_offset=1 << 50 if index == self.bad else None,
        )

    def after_pause(self, stream):
        if self.cancel_ms >= 0:
            threading.Timer(self.cancel_ms / 1000, stream.cancel).start()
        time.sleep(self.pause_s)
        return stream

    def unary(self):
        for index in range(self.count):
            response = self.log.Produce(self.request(index), timeout=self.timeout_s)
            yield f"{response.offset} {self.id}:{index} {self.bytes}"

    def write(self):
        def requests():
            yield from map(self.request, range(self.count))
            time.sleep(self.pause_s / 2)

        for index, response in enumerate(self.after_pause(self.log.ProduceStream(requests(), timeout=self.timeout_s))):
            yield f"{response.offset} {self.id}:{index} {self.bytes}"

    def read(self):
        request = messages.ConsumeRequest(topic=self.topic, partition=self.partition, stop_at_end=True)
        stream = self.after_pause(self.log.ConsumeStream(request, timeout=self.timeout_s))
        for response in itertools.islice(stream, self.count):
            yield f"{response.record.offset} {response.record.key.decode()} {len(response.record.value)}"
        stream.cancel()

    def run(self):
        digest, seen, code, details, message = hashlib.sha256(), 0, 0, b"", ""
        try:
            for line in getattr(self, self.kind)():
                digest.update(f"{line}\n".encode())
                seen += 1
        except grpc.RpcError as error:
            code, message = error.code().value[0], error.details()
            details = dict(error.trailing_metadata() or ()).get("grpc-status-details-bin", b"")
            time.sleep(0.05)
        sys.stdout.write(f"call {self.id} {seen} {digest.hexdigest()} {code} x{details.hex()} {message!r}\n")
        sys.stdout.flush()


def main():
    address, plan_file, workers, stop_file = sys.argv[1:]
    log = services.LogStub(grpc.insecure_channel(address))
    plan = iter(Path(plan_file).read_text().splitlines())

    def work(_):
        for line in plan:
            if Path(stop_file).exists():
                return
            Call(log, line).run()

    with ThreadPoolExecutor(int(workers)) as pool:
        list(pool.map(work, range(int(workers))))


if __name__ == "__main__":
    main()
