"""Threads of the operating system, and ways to wait for them from other threads and greenlets.

gevent and eventlet replace the threads of the standard library by greenlets. An event loop must not
run in one: asyncio would show it to all greenlets of the thread, and Django would then refuse their
queries.
"""

import asyncio
import importlib
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Any

Wake = Callable[[], object]
"""Ends a wait. It may be called once, from any thread."""


def _has_gevent() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_anything_patched())


def _has_eventlet() -> bool:
    patcher = sys.modules.get("eventlet.patcher")
    return patcher is not None and bool(patcher.is_monkey_patched("thread"))


def native(module: str, name: str) -> Any:
    """A member of a module of the standard library, without the patches of gevent or eventlet."""
    if _has_gevent():
        return sys.modules["gevent.monkey"].get_original(module, name)
    if _has_eventlet():
        return getattr(sys.modules["eventlet.patcher"].original(module), name)
    return getattr(importlib.import_module(module), name)


def held_lock() -> Any:
    """An acquired lock of the operating system, which any thread may release."""
    lock = native("_thread", "allocate_lock")()
    lock.acquire()
    return lock


def task_wait() -> tuple[Wake, "asyncio.Future[None]"]:
    """A wait of a task in the running event loop. The loop may be closed before the wake."""
    loop = asyncio.get_running_loop()
    woken = loop.create_future()

    def finish() -> None:
        if not woken.done():
            woken.set_result(None)

    def wake() -> None:
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(finish)

    return wake, woken


def blocking_wait() -> tuple[Wake, Callable[[], object]]:
    """A wait of the calling thread or greenlet. Signal handlers can interrupt it."""
    if _has_gevent():
        return _gevent_wait()
    lock = held_lock()
    if _has_eventlet():
        return lock.release, lambda: importlib.import_module("eventlet.tpool").execute(lock.acquire)
    return lock.release, lock.acquire


def _gevent_wait() -> tuple[Wake, Callable[[], object]]:
    loop = importlib.import_module("gevent").get_hub().loop
    woken = importlib.import_module("gevent.event").Event()

    def wait() -> None:
        # Without a timer, a hub that has no other work would report a deadlock.
        while not woken.wait(1):
            pass

    return lambda: loop.run_callback_threadsafe(woken.set), wait
