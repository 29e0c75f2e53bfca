"""An S3 bucket in memory on loopback, with an adjustable latency. It ignores signatures."""

import asyncio
import bisect
import contextlib
import socket
import threading
import time
from urllib.parse import parse_qsl, unquote, urlsplit

Response = tuple[int, bytes, str]  # status, body and further header lines


def failure(status: int, code: str) -> Response:
    return status, f"<Error><Code>{code}</Code></Error>".encode(), ""


class MemoryBucket:
    """Serves on a thread of its own. Other threads may change the objects only while it has no clients."""

    def __init__(self) -> None:
        self.objects: dict[str, bytes] = {}
        self.keys: list[str] = []  # sorted
        self.latency_s = 0.0
        self.requests: list[tuple[float, str, str]] = []  # time, method, and key or prefix
        listener = socket.create_server(("127.0.0.1", 0))
        self.endpoint = f"http://127.0.0.1:{listener.getsockname()[1]}"
        threading.Thread(target=asyncio.run, args=(self._listen(listener),), daemon=True).start()

    def put(self, key: str, content: bytes) -> None:
        if key not in self.objects:
            bisect.insort(self.keys, key)
        self.objects[key] = content

    async def _listen(self, listener: socket.socket) -> None:
        await (await asyncio.start_server(self._serve, sock=listener, backlog=512)).serve_forever()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(ConnectionError, asyncio.IncompleteReadError):
            writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                request, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().splitlines()
                headers = {name.lower(): value.strip() for name, value in (line.split(":", 1) for line in lines)}
                content = await reader.readexactly(int(headers.get("content-length", 0)))
                method, target, _ = request.split()
                await asyncio.sleep(self.latency_s)
                status, body, more = self._respond(method, target, headers, content)
                writer.write(f"HTTP/1.1 {status} -\r\nContent-Length: {len(body)}\r\n{more}\r\n".encode() + body)

    def _respond(self, method: str, target: str, headers: dict[str, str], content: bytes) -> Response:
        url = urlsplit(target)
        if query := dict(parse_qsl(url.query)):
            return self._list(query.get("prefix", ""), query.get("start-after", ""), int(query["max-keys"]))
        key = unquote(url.path).split("/", 2)[2]
        self.requests.append((time.monotonic(), method, key))
        match method, self.objects.get(key):
            case "PUT", bytes() if "if-none-match" in headers:
                return failure(412, "PreconditionFailed")
            case "PUT", _:
                self.put(key, content)
            case "DELETE", bytes():
                del self.objects[key], self.keys[bisect.bisect_left(self.keys, key)]
            case "GET", bytes(stored):
                return self._slice(stored, headers["range"]) if "range" in headers else (200, stored, "")
            case _:
                return failure(404, "NoSuchKey")
        return 200, b"", ""

    @staticmethod
    def _slice(stored: bytes, wanted: str) -> Response:
        first, last = (int(bound or len(stored)) for bound in wanted.removeprefix("bytes=").split("-"))
        if not (part := stored[first : last + 1]):
            return failure(416, "InvalidRange")
        return 206, part, f"Content-Range: bytes {first}-{first + len(part) - 1}/{len(stored)}\r\n"

    def _list(self, prefix: str, after: str, limit: int) -> Response:
        self.requests.append((time.monotonic(), "LIST", prefix))
        begin, end = (bisect.bisect_left(self.keys, bound) for bound in (max(prefix, after + "\0"), prefix + "\x7f"))
        page = [
            f"<Contents><Key>{key}</Key><Size>{len(self.objects[key])}</Size></Contents>"
            for key in self.keys[begin : min(end, begin + limit)]
        ]
        truncated = "true" if begin + limit < end else "false"
        return (
            200,
            f"<ListBucketResult><IsTruncated>{truncated}</IsTruncated>{''.join(page)}</ListBucketResult>".encode(),
            "",
        )
