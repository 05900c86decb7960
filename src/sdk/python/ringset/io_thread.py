"""The thread in which a client does all its I/O.

Python servers create clients before they fork, and call them from many threads and event loops.
Each process therefore starts its own thread, with its own connections and message ids.
"""

import asyncio
import os
from collections.abc import Callable, Coroutine
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar

from .calls import Calls
from .errors import RingsetError
from .event_loop import new_event_loop
from .waiting import Wake, blocking_wait, held_lock, native, task_wait

T = TypeVar("T")
P = ParamSpec("P")

_PAUSE_S = 1.0
"""The longest time that a fork waits for a thread."""

_forks = 0
_running: set["IoThread"] = set()
"""A child keeps those of its parent here: their finalizers must not run."""
_resumptions: dict[int, list[Wake]] = {}
"""By the thread that forks."""


def process_key() -> tuple[int, int]:
    """Differs between a process and each of its ancestors.

    A pid can be used again, and a server that forks in C, such as uWSGI, runs no fork handlers.
    """
    return os.getpid(), _forks


class _Job(Generic[T]):
    """One call. Only the I/O thread uses `task` before the wake."""

    task: "asyncio.Task[T]"

    def __init__(self, begin: Callable[[], Coroutine[Any, Any, T]], wake: Wake) -> None:
        self._begin = begin
        self._wake = wake

    def start(self) -> None:
        self.task = asyncio.create_task(self._begin())
        self.task.add_done_callback(self._end)

    def cancel(self) -> None:
        self.task.cancel()

    def _end(self, task: "asyncio.Task[T]") -> None:
        # asyncio would log the error of a call whose caller no longer waits.
        if not task.cancelled():
            task.exception()
        self._wake()


class IoThread:
    """Runs the calls of one client in one process, in the order of their arrival.

    It starts with the first call. Its methods may be called from any thread of that process.
    """

    def __init__(self, calls: Calls) -> None:
        self.calls = calls
        self._process = process_key()
        # A signal handler may close the client while its thread holds the lock.
        self._lock = native("_thread", "RLock")()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._is_stopped = False
        self._stopping = asyncio.Event()
        self._joiners: list[Wake] = []

    async def run(
        self,
        call: Callable[Concatenate[Calls, P], Coroutine[Any, Any, T]],
        *arguments: P.args,
        **keywords: P.kwargs,
    ) -> T:
        wake, woken = task_wait()
        job = _Job(lambda: call(self.calls, *arguments, **keywords), wake)
        self._submit(job)
        try:
            await woken
        except BaseException:
            self._post(job.cancel)
            raise
        return job.task.result()

    def run_blocking(
        self,
        call: Callable[Concatenate[Calls, P], Coroutine[Any, Any, T]],
        *arguments: P.args,
        **keywords: P.kwargs,
    ) -> T:
        wake, wait = blocking_wait()
        job = _Job(lambda: call(self.calls, *arguments, **keywords), wake)
        self._submit(job)
        try:
            wait()
        except BaseException:
            self._post(job.cancel)
            raise
        return job.task.result()

    def stop(self) -> None:
        """Ends all calls with CLIENT_CLOSED, and then the thread. Does nothing in a child."""
        if self._process == process_key():
            with self._lock:
                self._is_stopped = True
                self._post(self._stopping.set)

    async def closed(self) -> None:
        """Waits for the end of the thread after `stop`."""
        wake, woken = task_wait()
        if self._add_joiner(wake):
            await woken

    def join(self) -> None:
        """Like `closed`, but it blocks."""
        wake, wait = blocking_wait()
        if self._add_joiner(wake):
            wait()

    def pause(self) -> Wake:
        """Holds the thread between two callbacks, until the result is called."""
        paused, resumed = held_lock(), held_lock()

        def hold() -> None:
            paused.release()
            resumed.acquire()

        if self._post(hold):
            paused.acquire(timeout=_PAUSE_S)
        return lambda: resumed.release()

    def _add_joiner(self, wake: Wake) -> bool:
        with self._lock:
            if self._loop:
                self._joiners.append(wake)
            return self._loop is not None

    def _submit(self, job: _Job[T]) -> None:
        with self._lock:
            if self._is_stopped:
                raise RingsetError("CLIENT_CLOSED")
            if self._loop is None:
                self._start()
            self._post(job.start)

    def _post(self, callback: Callable[[], object]) -> bool:
        """False if the thread does not run in this process."""
        if self._process != process_key():
            return False
        with self._lock:
            if self._loop:
                self._loop.call_soon_threadsafe(callback)
            return self._loop is not None

    def _start(self) -> None:
        try:
            loop = new_event_loop()
            native("_thread", "start_new_thread")(self._main, (loop,))
        except (OSError, RuntimeError) as error:
            raise RingsetError("OVERLOADED", f"cannot start a thread: {error}") from error
        self._loop = loop
        _running.add(self)

    def _main(self, loop: asyncio.AbstractEventLoop) -> None:
        try:
            loop.run_until_complete(self._serve())
        finally:
            with self._lock:
                self._is_stopped = True
                self._loop = None
                _running.discard(self)
            loop.close()
            for wake in self._joiners:
                wake()

    async def _serve(self) -> None:
        await self._stopping.wait()
        await self.calls.close()
        while others := asyncio.all_tasks() - {asyncio.current_task()}:
            await asyncio.wait(others)
        await self.calls.dialer.closed()


def _before_fork() -> None:
    """A thread that was inside OpenSSL during the fork could leave a lock held in the child."""
    resumptions = [thread.pause() for thread in list(_running)]
    _resumptions[native("_thread", "get_ident")()] = resumptions


def _in_parent() -> None:
    for resume in _resumptions.pop(native("_thread", "get_ident")(), []):
        resume()


def _in_child() -> None:
    global _forks
    _forks += 1
    _resumptions.clear()
    for thread in _running:
        thread.calls.dialer.close_inherited()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_in_parent, after_in_child=_in_child)
