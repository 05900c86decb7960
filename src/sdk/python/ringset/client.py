"""The public clients. Both pass their calls to a thread that belongs to the calling process."""

import asyncio
import os
import weakref
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from os import PathLike
from typing import Any, Self

from .batch import Batch
from .calls import Calls, Sent, Settings, checked_timeout
from .dialer import Credential, split_address
from .errors import RingsetError
from .handlers import Handler, Handlers
from .instance import Options
from .io_thread import IoThread, process_key
from .packets import Device
from .routing import Counters, Route
from .sessions import checked


class _Client:
    def __init__(
        self,
        addresses: Sequence[str],
        credential_file: str | PathLike[str] | None = None,
        *,
        key: str | None = None,
        ca_file: str | PathLike[str] | None = None,
        name: str = "python",
        timeout_s: float = 10,
        wait_for_set: bool = True,
    ) -> None:
        if isinstance(addresses, str) or not addresses:
            raise RingsetError("INVALID_ARGUMENT", "addresses must be a list of HOST:PORT")
        checked_timeout(timeout_s)
        for address in addresses:
            split_address(address)
        path = credential_file if key is None else ca_file
        if path is None or (credential_file is None) == (ca_file is None):
            raise RingsetError("INVALID_ARGUMENT", "pass credential_file, or key and ca_file")
        credential = Credential(os.path.abspath(path), None if key is None else checked(key, 1024))
        name = checked(name, 120)
        self._settings = Settings(tuple(addresses), credential, name, timeout_s, wait_for_set)
        self._threads: dict[tuple[int, int], IoThread] = {}
        self._is_closed = False

    def __reduce__(self) -> tuple[Any, ...]:
        """`pickle` and `copy` make a new client with the same arguments, and so with other ids."""
        settings = self._settings
        arguments = settings.addresses, settings.credential.path, settings.name, settings.timeout_s
        return _rebuild, (type(self), *arguments, settings.credential.key, settings.wait_for_set)

    @property
    def counters(self) -> Counters:
        """The cost of the calls of this process."""
        thread = self._threads.get(process_key())
        return replace(thread.calls.counters) if thread else Counters()

    @property
    def _is_serving(self) -> bool:
        thread = self._threads.get(process_key())
        return not self._is_closed and thread is not None and thread.calls.instance is not None

    def _thread(self) -> IoThread:
        key = process_key()
        if key not in self._threads:
            made = IoThread(Calls(self._settings))
            # `setdefault` is atomic. A lock could be inherited by a child while it is held.
            if self._threads.setdefault(key, made) is made:
                weakref.finalize(self, made.stop).atexit = False
        if self._is_closed:
            self._threads[key].stop()
        return self._threads[key]


def _rebuild(
    kind: type[_Client],
    addresses: Sequence[str],
    path: str,
    name: str,
    timeout_s: float,
    key: str | None = None,
    wait_for_set: bool = True,
) -> _Client:
    if key is not None:
        return kind(addresses, key=key, ca_file=path, name=name, timeout_s=timeout_s)
    return kind(addresses, path, name=name, timeout_s=timeout_s, wait_for_set=wait_for_set)


class LogicClient(_Client):
    """A client for back ends. It holds the routing table, and sends directly to the routers.

    Any number of threads, event loops and forked processes may share one client. Each process
    connects at its first call, and has its own message ids. All methods raise `RingsetError`.

    `addresses` are the peer ports of some nodes, as HOST:PORT. `credential_file` is written by
    `ringset deploy pki issue backend NAME`. `timeout_s` limits each call, with all its retries. Each method
    also takes a `timeout_s` of its own. Cancelling a call's task stops its retries. While a
    set is down, its calls wait until their timeout, or fail fast if `wait_for_set` is false.
    A call's own `wait_for_set` overrides that. If it is true, the call's default timeout is a day.

    A client that only serves handlers needs no credential: give it an API `key`, and the public
    file pki/ca.pem as `ca_file`. Its other calls raise FORBIDDEN.
    """

    async def __aenter__(self) -> Self:
        try:
            await self.ready()
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def ready(self, *, timeout_s: float | None = None) -> None:
        """Waits for the first routing table. The other methods do that too."""
        await self._thread().run(Calls.ready, timeout_s)

    async def serve(
        self,
        handlers: Mapping[str, Handler],
        *,
        key: str | None = None,
        version: str = "0",
        sets: Sequence[str] | None = None,
        concurrency: int = 100,
        affinity: bool = True,
        timeout_s: float | None = None,
    ) -> None:
        """Runs handlers for the requests of users until `close`: see docs/build/handlers.md.

        Returns when the gateways have accepted them. An `async def` runs in the present event
        loop, any other function in a thread of its own.
        """
        key = key or self._settings.credential.key
        options = Options(key, version, sets, concurrency, affinity)
        served = Handlers(handlers, asyncio.get_running_loop())
        await self._thread().run(Calls.serve, served, options, timeout_s)

    async def close(self, *, timeout_s: float | None = None) -> None:
        """Waits up to 60 s for running handlers, and ends this process's calls: CLIENT_CLOSED."""
        if self._is_serving:
            await self._thread().run(Calls.drain, timeout_s and checked_timeout(timeout_s))
        self._is_closed = True
        await self._thread().closed()

    async def route(self, uid: str, *, timeout_s: float | None = None) -> Route:
        """The slot, set and leader of a user in the client's table. Sends no request."""
        return await self._thread().run(Calls.route, uid, timeout_s)

    async def append(
        self,
        uid: str,
        session: str,
        body: str | bytes,
        *,
        key: str | None = None,
        timeout_s: float | None = None,
        wait_for_set: bool | None = None,
    ) -> Sent:
        """Adds a message to a session on behalf of the user `uid`.

        Calls with the same `key`, from any process, store one message. The messages of a session
        are stored in the order of the calls in this process.
        """
        return await self._thread().run(
            Calls.append, uid, session, body, key, timeout_s, wait_for_set
        )

    async def latest(
        self,
        sessions: Iterable[str],
        *,
        timeout_s: float | None = None,
        wait_for_set: bool | None = None,
    ) -> Batch[int]:
        """The newest msgid of each session; 0 for a session without messages."""
        return await self._thread().run(Calls.latest, _listed(sessions), timeout_s, wait_for_set)

    async def lookup(
        self,
        uids: Iterable[str],
        *,
        timeout_s: float | None = None,
        wait_for_set: bool | None = None,
    ) -> Batch[list[Device]]:
        """The connected devices of each user. A user without any is offline."""
        return await self._thread().run(Calls.lookup, _listed(uids), timeout_s, wait_for_set)

    async def sequence(
        self,
        name: str,
        count: int = 1,
        *,
        timeout_s: float | None = None,
        wait_for_set: bool | None = None,
    ) -> range:
        """Reserves up to 1,000,000 numbers of a sequence. They are never reused, but have gaps."""
        return await self._thread().run(Calls.sequence, name, count, timeout_s, wait_for_set)


class BlockingLogicClient(_Client):
    """`LogicClient` for code without asyncio, with the same arguments and guarantees.

    A call blocks the calling thread. Under gevent and eventlet it blocks only the greenlet.
    """

    def __enter__(self) -> Self:
        try:
            self.ready()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def ready(self, *, timeout_s: float | None = None) -> None:
        """Waits for the first routing table. The other methods do that too."""
        self._thread().run_blocking(Calls.ready, timeout_s)

    def serve(
        self,
        handlers: Mapping[str, Handler],
        *,
        key: str | None = None,
        version: str = "0",
        sets: Sequence[str] | None = None,
        concurrency: int = 100,
        affinity: bool = True,
        timeout_s: float | None = None,
    ) -> None:
        """Runs handlers for the requests of users until `close`: see docs/build/handlers.md.

        Returns when the gateways have accepted them. Each request gets a thread of its own.
        """
        key = key or self._settings.credential.key
        options = Options(key, version, sets, concurrency, affinity)
        self._thread().run_blocking(Calls.serve, Handlers(handlers, None), options, timeout_s)

    def close(self, *, timeout_s: float | None = None) -> None:
        """Waits up to 60 s for running handlers, and ends this process's calls: CLIENT_CLOSED."""
        if self._is_serving:
            self._thread().run_blocking(Calls.drain, timeout_s and checked_timeout(timeout_s))
        self._is_closed = True
        self._thread().join()

    def route(self, uid: str, *, timeout_s: float | None = None) -> Route:
        """The slot, set and leader of a user in the client's table. Sends no request."""
        return self._thread().run_blocking(Calls.route, uid, timeout_s)

    def append(
        self,
        uid: str,
        session: str,
        body: str | bytes,
        *,
        key: str | None = None,
        timeout_s: float | None = None,
        wait_for_set: bool | None = None,
    ) -> Sent:
        """Adds a message to a session on behalf of the user `uid`.

        Calls with the same `key`, from any process, store one message. The messages of a session
        are stored in the order of the calls in this process.
        """
        return self._thread().run_blocking(
            Calls.append, uid, session, body, key, timeout_s, wait_for_set
        )

    def latest(
        self,
        sessions: Iterable[str],
        *,
        timeout_s: float | None = None,
        wait_for_set: bool | None = None,
    ) -> Batch[int]:
        """The newest msgid of each session; 0 for a session without messages."""
        return self._thread().run_blocking(Calls.latest, _listed(sessions), timeout_s, wait_for_set)

    def lookup(
        self,
        uids: Iterable[str],
        *,
        timeout_s: float | None = None,
        wait_for_set: bool | None = None,
    ) -> Batch[list[Device]]:
        """The connected devices of each user. A user without any is offline."""
        return self._thread().run_blocking(Calls.lookup, _listed(uids), timeout_s, wait_for_set)

    def sequence(
        self,
        name: str,
        count: int = 1,
        *,
        timeout_s: float | None = None,
        wait_for_set: bool | None = None,
    ) -> range:
        """Reserves up to 1,000,000 numbers of a sequence. They are never reused, but have gaps."""
        return self._thread().run_blocking(Calls.sequence, name, count, timeout_s, wait_for_set)


def _listed(names: Iterable[str]) -> list[str]:
    """Runs in the caller's thread, because an iterable such as a query set may depend on it."""
    if isinstance(names, str):
        raise RingsetError("INVALID_ARGUMENT", "pass a list, not a single string")
    return list(names)
