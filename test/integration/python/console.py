"""Evaluates each line of its input with a connected client, and prints the result as JSON."""

import asyncio
import json
import sys
from dataclasses import asdict

import ringset
from ringset import LogicClient, RingsetError


def plain(value):
    return dict(value) if isinstance(value, ringset.Batch) else asdict(value)


async def main() -> None:
    async with LogicClient(sys.argv[2:], sys.argv[1], timeout_s=60) as logic:
        names = {**vars(ringset), "logic": logic, "asyncio": asyncio, "credential": sys.argv[1]}
        while line := await asyncio.to_thread(sys.stdin.readline):
            exec(f"async def run(): return {line}", names)
            try:
                result = await eval("run()", names)
            except RingsetError as error:
                result = {"code": error.code, "outcome": error.outcome}
            print(json.dumps(result, default=plain), flush=True)


asyncio.run(main())
