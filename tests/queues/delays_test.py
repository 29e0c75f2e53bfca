"""A million delayed jobs in one queue. It prints the figures of docs/queues.md. See tests/queues/run."""

import os
import random
import re
import tempfile
import time
import unittest

from harness import LIMIT_S, Cairn, Lab, wait_until
from queue_client import Queue, get, value_of

JOBS = 1_000_000
HOUR_MS = 3_600_000


def now_ms():
    return int(time.time() * 1000)


class DelaysTest(unittest.TestCase):
    def resident_bytes(self):
        return float(
            re.search(r"^cairn_process_resident_memory_bytes (\S+)", get(self.node.ports[0], "/metrics"), re.MULTILINE)[
                1
            ]
        )

    def lateness_ms(self, queue, producer):
        due_ms = now_ms() + 500
        producer.produce(queue.name, "soon", headers={"cairn-deliver-at": str(due_ms)})
        (job,) = queue.take(1)
        late_ms = now_ms() - due_ms
        self.assertEqual((value_of(job), queue.acknowledge([job])), ("soon", []))
        return late_ms

    def test_a_million_delayed_jobs_block_no_due_one_and_survive_a_crash(self):
        lab = self.enterContext(Lab(os.environ["CAIRN"], self.enterContext(tempfile.TemporaryDirectory())))
        self.node = Cairn(lab, "node", flags=("--memory-limit-bytes", "1GiB"))
        queue, dice = Queue(self.node, "reminders"), random.Random(1)
        self.node.run("topic", "create", queue.name, "--partitions", "4")
        self.node.run("queue", "create", queue.name, "--topics", queue.name)
        producer = queue.producer(queue_buffering_max_messages=JOBS)
        for _ in range(JOBS):
            producer.produce(
                queue.name,
                "later",
                headers={"cairn-deliver-at": str(now_ms() + dice.randrange(HOUR_MS, 720 * HOUR_MS))},
            )
        self.assertEqual(producer.flush(LIMIT_S), 0)
        before, began_ms = self.resident_bytes(), now_ms()
        wait_until(
            lambda: self.assertEqual(queue.receive(1), []) or queue.total("delayed") == JOBS,
            "all jobs are delayed",
            300,
        )
        bytes_per_job = (self.resident_bytes() - before) / JOBS
        print(f"scheduled in {now_ms() - began_ms} ms, with {bytes_per_job:.0f} resident bytes each")
        print(f"due jobs came up to {max(self.lateness_ms(queue, producer) for _ in range(10))} ms late")
        self.assertLessEqual(bytes_per_job, 64)
        self.node.nodes[0].stop()
        self.node.start_all()
        self.assertEqual((queue.total("delayed"), queue.total("lag")), (JOBS, JOBS))


if __name__ == "__main__":
    unittest.main()
