"""Runs the cases of the Python client: see `startProcess` in drivers.ts."""

import asyncio
import json
import logging
import sys
import traceback

from ringset import LogicClient, RingsetError

SESSION = "p2p/ann/bob"
RETRY_DELAY_S = 0.5


async def cancel_order(*_):
    return True


async def all_answered(batch):
    return dict(await batch)


async def run(case):
    logic = LogicClient([case["address"]], sys.argv[1], timeout_s=1)
    calls = {
        "ready": logic.ready,
        "append": lambda: logic.append("ann", SESSION, "hello"),
        "latest": lambda: all_answered(logic.latest([SESSION])),
        "lookup": lambda: all_answered(logic.lookup(["ann"])),
        "sequence": lambda: logic.sequence("orders", 100),
        "serve": lambda: logic.serve({"orders.cancel": cancel_order}),
        "close": logic.close,
    }
    for name, call in calls.items():
        while True:
            outcome = "ok"
            try:
                await call()
            except RingsetError as error:
                outcome = error.code
            except Exception:
                outcome = traceback.format_exc()
            print(json.dumps([case["seed"], name, outcome]), flush=True)
            if outcome == "ok" or not case["mustRecover"]:
                break
            await asyncio.sleep(RETRY_DELAY_S)


async def main():
    async with asyncio.TaskGroup() as cases:
        while line := await asyncio.to_thread(sys.stdin.readline):
            cases.create_task(run(json.loads(line)))


# asyncio logs the uncaught error of a task at this level.
logging.basicConfig(level=logging.ERROR)
asyncio.run(main())
