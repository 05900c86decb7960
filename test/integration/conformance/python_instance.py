"""An instance in Python, for handlers.ts: see node-instance.mjs.

Version 0.9 has a plain function in place of the coroutine.
"""

import asyncio
import ctypes
import json
import logging
import os
import signal
import sys
from typing import Any

from ringset import HandlerError, HandlerRequest, LogicClient, RingsetError, TryAgain, p2p_session

given = json.loads(sys.argv[1])
name, version = given["name"], given["version"]
proof = {"credential_file": given["credentialFile"]}
if "caFile" in given:
    proof = {"key": given["key"], "ca_file": given["caFile"]}
logic = LogicClient(given["addresses"], **proof, name=name, timeout_s=60)
tried: set[str] = set()
released = asyncio.Event()
logging.disable()


def report(**facts: Any) -> None:
    sys.stdout.write(json.dumps(facts) + "\n")
    sys.stdout.flush()


def result_of(request: HandlerRequest) -> Any:
    data = request.data
    if "refuse" in data:
        raise HandlerError(data["refuse"], data.get("text", "Über the limit"))
    if "exits" in data:
        raise SystemExit() if data["exits"] == "system" else BaseException()
    if "fail" in data:
        raise ValueError("a secret")
    who = {"uid": request.uid, "deviceId": request.device_id, "tenant": request.tenant}
    return data.get("echo", {**who, "name": name, "version": version})


async def run(request: HandlerRequest) -> Any:
    data = request.data
    report(ran=data["id"])
    await asyncio.sleep(60 if data.get("hangsAt") == name else data.get("delayMs", 0) / 1000)
    if "waits" in data:
        await released.wait()
        report(ran="released")
    if "crashes" in data:
        os._exit(1)
    if "blocksMs" in data:
        # This call keeps the interpreter lock, so it stops all threads.
        ctypes.PyDLL(None).usleep(data["blocksMs"] * 1000)
    if "declines" in data and data["id"] not in tried:
        tried.add(data["id"])
        raise TryAgain(0)
    if "inexact" in data:
        return 1234567890123456789
    if "wraps" in data:
        return [[data["echo"]]]
    if "send" in data:
        await logic.append("shop", p2p_session("shop", request.uid), data["send"])
    return result_of(request)


def run_in_thread(request: HandlerRequest) -> Any:
    report(ran=request.data["id"])
    return result_of(request)


async def main() -> None:
    stop = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR2, released.set)
    concurrency = given.get("concurrency", 100)
    handlers = {f"{given['prefix']}.run": run_in_thread if version == "0.9" else run}
    async with logic:
        try:
            await logic.serve(
                handlers, key=given.get("key"), version=version, concurrency=concurrency
            )
        except RingsetError as error:
            return report(start=error.code)
        report(start="ok")
        await stop.wait()


asyncio.run(main())
