"""Opens TLS connections to the peer ports of nodes."""

import asyncio
import itertools
import os
import socket
import ssl
from contextlib import suppress
from typing import Any, NamedTuple
from weakref import WeakSet

from .errors import RingsetError
from .waiting import native, task_wait

HANDSHAKE_S = 2.0
_CLOSING_S = 1.0
_NEXT_ADDRESS_S = 0.25
"""The delay before a further address of a name is tried (RFC 8305, section 5)."""
_LOOKUP_S = 0.3
"""The timeout of a lookup when an older result is known."""
_CREDENTIAL_ADVICE = "pass the file that `ringset deploy pki issue backend NAME` wrote"

Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]
_Address = tuple[socket.AddressFamily, Any]


class Via(NamedTuple):
    """A node that forwards a connection to the node `target`."""

    node_id: str
    address: str
    target: str


def split_address(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    if not (host and port.isdecimal() and 0 < int(port) < 65536) or "/" in host or "@" in host:
        raise RingsetError("INVALID_ARGUMENT", f"{address!r} is not HOST:PORT")
    return host.strip("[]"), int(port)


class Credential:
    """The TLS context of a credential file, or with a `key` of a CA. Raises BAD_CREDENTIAL."""

    def __init__(self, path: str, key: str | None = None) -> None:
        self.path = path
        self.key = key
        self._changed_ns = 0
        try:
            self._read()
        except OSError as error:
            advice = _CREDENTIAL_ADVICE if key is None else "pass the file pki/ca.pem"
            raise RingsetError("BAD_CREDENTIAL", f"{path}: {error}; {advice}") from error

    def context(self, for_detour: bool = False) -> ssl.SSLContext:
        """Reads a changed file again. A worker that may not read it keeps the old content."""
        with suppress(OSError):
            if os.stat(self.path).st_mtime_ns != self._changed_ns:
                self._read()
        return self._detour_context if for_detour else self._context

    def _read(self) -> None:
        changed_ns = os.stat(self.path).st_mtime_ns
        self._context = self._create("ringset" if self.key is None else "ringset-key")
        self._detour_context = self._create("ringset-detour")
        self._changed_ns = changed_ns

    def _create(self, protocol: str) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        # `Link` compares the role and the name of the node instead.
        context.check_hostname = False
        context.set_alpn_protocols([protocol])
        if self.key is None:
            context.load_cert_chain(self.path)
        context.load_verify_locations(self.path)
        return context


class Dialer:
    def __init__(self, credential: Credential) -> None:
        self.key = credential.key
        self._credential = credential
        self._sockets = WeakSet[socket.socket]()
        self._known: dict[str, list[_Address]] = {}
        self._lookups: dict[str, asyncio.Future[None]] = {}
        self._failures: dict[str, Exception] = {}

    async def connect(self, address: str, via: Via | None = None) -> Streams:
        """A detour carries the TLS connection to the node inside one to the forwarding node."""
        if via is None:
            return await self._race(address, "")
        _, tunnel = await self._race(via.address, f"{via.target}.detour.ringset.internal")
        # A socket pair separates the two layers: Python 3.11 fails when it aborts nested TLS.
        inner, outer = native("socket", "socketpair")()
        self._sockets.update([inner, outer])
        try:
            loop = asyncio.get_running_loop()
            bridge, _ = await loop.create_connection(lambda: _Pipe(tunnel.transport), sock=outer)
            if tunnel.is_closing():
                raise ConnectionResetError
            tunnel.transport.set_protocol(_Pipe(bridge, tunnel))
        except BaseException:
            inner.close()
            tunnel.transport.abort()
            raise
        async with asyncio.timeout(2 * HANDSHAKE_S):
            tls = self._credential.context()
            return await asyncio.open_connection(sock=inner, ssl=tls, server_hostname="")

    async def _race(self, address: str, detour: str) -> Streams:
        """Returns the first connection to an address of the host whose handshake succeeds."""
        attempts: list[asyncio.Task[Streams]] = []
        winner = None
        try:
            untried = list(await self._resolve(address))
            while winner is None:
                if untried:
                    attempts.append(asyncio.create_task(self._attempt(*untried.pop(0), detour)))
                running = [attempt for attempt in attempts if not attempt.done()]
                if not running:
                    return attempts[-1].result()
                delay_s = _NEXT_ADDRESS_S if untried else None
                await asyncio.wait(running, timeout=delay_s, return_when=asyncio.FIRST_COMPLETED)
                winner = next(filter(_has_connected, attempts), None)
            return winner.result()
        finally:
            for attempt in attempts:
                if attempt is not winner:
                    attempt.add_done_callback(_discard)
                    attempt.cancel()

    async def closed(self) -> None:
        """Waits until all sockets are closed. The layers of a detour close one after another."""
        with suppress(TimeoutError):
            async with asyncio.timeout(_CLOSING_S):
                while any(each.fileno() >= 0 for each in self._sockets):
                    await asyncio.sleep(0.001)

    def close_inherited(self) -> None:
        """Closes a child's copies of the sockets. The connections of the parent stay open."""
        for each in list(self._sockets):
            with suppress(OSError):
                each.close()

    async def _attempt(self, family: socket.AddressFamily, address: Any, detour: str) -> Streams:
        plain = native("socket", "socket")(family, socket.SOCK_STREAM, socket.IPPROTO_TCP)
        self._sockets.add(plain)
        async with asyncio.timeout(HANDSHAKE_S):
            try:
                plain.setblocking(False)
                await asyncio.get_running_loop().sock_connect(plain, address)
            except BaseException:
                plain.close()
                raise
        async with asyncio.timeout(HANDSHAKE_S):
            tls = self._credential.context(for_detour=bool(detour))
            return await asyncio.open_connection(sock=plain, ssl=tls, server_hostname=detour)

    async def _resolve(self, address: str) -> list[_Address]:
        """An address has one lookup at a time. If it is slow or fails, the last result is used."""
        if address not in self._lookups or self._lookups[address].done():
            self._lookups[address] = self._look_up(address)
        limit_s = _LOOKUP_S if address in self._known else None
        await asyncio.wait([self._lookups[address]], timeout=limit_s)
        if address not in self._known:
            raise self._failures[address]
        return self._known[address]

    def _look_up(self, address: str) -> "asyncio.Future[None]":
        """The executor of asyncio would delay the exit, and stops when the main thread ends."""
        host, port = split_address(address)
        getaddrinfo = native("socket", "getaddrinfo")
        wake, woken = task_wait()

        def look_up(flags: int) -> None:
            try:
                found = getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=flags)
                self._known[address] = _interleaved([(each[0], each[4]) for each in found])
            except (OSError, UnicodeError) as error:
                self._failures[address] = error
            finally:
                wake()

        if _is_numeric(host):
            look_up(socket.AI_NUMERICHOST)
        else:
            native("_thread", "start_new_thread")(look_up, (0,))
        return woken


class _Pipe(asyncio.Protocol):
    """Copies the data of a connection to another one, with backpressure."""

    def __init__(self, other: Any, writer: asyncio.StreamWriter | None = None) -> None:
        self._other = other
        self._writer = writer
        """It would close this connection if it were collected."""

    def data_received(self, data: bytes) -> None:
        if not self._other.is_closing():
            self._other.write(data)

    def pause_writing(self) -> None:
        self._other.pause_reading()

    def resume_writing(self) -> None:
        if not self._other.is_closing():
            self._other.resume_reading()

    def connection_lost(self, _: Exception | None) -> None:
        if not self._other.is_closing():
            self._other.abort()


def _is_numeric(host: str) -> bool:
    return ":" in host or host.replace(".", "").isdecimal()


def _interleaved(addresses: list[_Address]) -> list[_Address]:
    """Alternates between IPv6 and IPv4 (RFC 8305, section 4)."""
    first = [each for each in addresses if each[0] == addresses[0][0]]
    others = [each for each in addresses if each[0] != addresses[0][0]]
    return [each for pair in itertools.zip_longest(first, others) for each in pair if each]


def _has_connected(attempt: "asyncio.Task[Streams]") -> bool:
    return attempt.done() and not attempt.cancelled() and attempt.exception() is None


def _discard(attempt: "asyncio.Task[Streams]") -> None:
    if _has_connected(attempt):
        attempt.result()[1].transport.abort()
