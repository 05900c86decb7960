# A back end in a drill (docs/operate/your-program.md). It sends the drill's messages by the line
# protocol, and writes a history of the sequence numbers that it takes:
#
#   npx ringset chaos run set-down --client "python3 docs/examples/drill-backend.py"
import asyncio
import json
import sys
import time
from os import environ
from typing import TextIO

from ringset import LogicClient, RingsetError, p2p_session


async def send(logic: LogicClient, key: str, sender: str, recipient: str) -> None:
    try:
        sent = await logic.append(sender, p2p_session(sender, recipient), key, key=key)
        print("sent", key, sent.msgid, flush=True)
    except RingsetError as error:
        print("failed", key, error, flush=True)


async def take_numbers(logic: LogicClient, name: str, history: TextIO, end: asyncio.Event) -> None:
    def record(kind: str, value: object = None) -> None:
        line = {"process": name, "type": kind, "f": "sequence.next", "key": name, "value": value}
        print(json.dumps({"time": time.monotonic_ns() - start_ns, **line}), file=history)

    while not end.is_set():
        record("invoke")
        try:
            numbers = await logic.sequence(name, 10)
            record("ok", {"first": numbers.start, "count": len(numbers)})
        except RingsetError as error:
            record("fail" if error.outcome == "not-done" else "info")
        await asyncio.sleep(0.2)


async def main(history: TextIO) -> None:
    addresses = environ["RINGSET_ROUTERS"].split(",")
    end = asyncio.Event()
    async with LogicClient(addresses, environ["RINGSET_CREDENTIAL"]) as logic:
        async with asyncio.TaskGroup() as tasks:
            for name in "orders", "invoices", "tickets":
                sequence = environ["RINGSET_PREFIX"] + name
                tasks.create_task(take_numbers(logic, sequence, history, end))
            print("ready send", flush=True)
            while line := await asyncio.to_thread(sys.stdin.readline):
                tasks.create_task(send(logic, *line.split()[1:]))
            end.set()
        print(logic.counters)


start_ns = time.monotonic_ns()
with open(environ["RINGSET_HISTORY"], "w") as file:
    asyncio.run(main(file))
