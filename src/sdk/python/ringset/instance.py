"""Offers handlers to each gateway of some sets, and answers their requests (ADR 288)."""

import asyncio
import hashlib
import json
import secrets
import time
from collections import Counter, deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any
from weakref import WeakKeyDictionary

from . import packets, values
from .errors import RingsetError
from .handlers import HandlerRequest, Handlers, log
from .link import Link
from .packets import Accepts, Cause, Handle, Kind, Mode, Outcome, Report, Result
from .routing import Routing
from .served_users import Kept, ServedUsers
from .sessions import checked
from .table import Gateway
from .wire import Frame, Reader

_OFFER_S = 0.5
_GATEWAY_WAIT_S = 2.0
"""A start and a stop wait this long for a gateway that does not answer."""
_DRAIN_S = 60.0
"""A stop waits this long for the running handlers, whatever their deadlines are."""
_USER_RUNS, _USER_SHARE = 32, 1 / 4
"""The handlers of one user that run at once: their number, and their share of the free places."""
_FULL_SHARE = 3 / 4
"""With this share of its places taken, an instance lets another one take a refused request."""
_GUESTS_S = 660
"""After this time, the result of a guest is forgotten."""
_GUEST_OFFER_S = 0.01
_BLOCKED_S = 1.0
"""An instance warns when an event loop was blocked for this time."""
_POLL_S = 0.01
_REPLIES = 32
_SERVING, _STOPPING = 1, 2
"""The sequences of offers. The answer repeats it, and so says which state the gateway knows."""

_Reply = Callable[[Result], None]
_State = int | RingsetError


@dataclass(frozen=True)
class Options:
    key: str | None
    version: str
    sets: Sequence[str] | None
    concurrency: int
    affinity: bool

    def __post_init__(self) -> None:
        checked(self.version, 32)
        if self.key is not None:
            checked(self.key, 1024)
        if self.sets is not None and (isinstance(self.sets, str) or not self.sets):
            raise RingsetError("INVALID_ARGUMENT", "sets must be a list of ids")
        if not isinstance(self.concurrency, int) or not 0 < self.concurrency <= 100_000:
            raise RingsetError("INVALID_ARGUMENT", "concurrency must be from 1 to 100,000")


@dataclass
class _Running:
    digest: bytes
    deadline: float
    replies: deque[_Reply] = field(default_factory=lambda: deque(maxlen=_REPLIES))
    task: asyncio.Task[None] | None = None
    has_failed: bool = False


class Instance:
    """Lives in the I/O thread of its client."""

    def __init__(self, routing: Routing, name: str, handlers: Handlers, options: Options) -> None:
        self._routing = routing
        self._handlers = handlers
        self._options = options
        self._id = secrets.randbits(48)
        identity = name, self._id, int(time.time() * 1000), options.version
        self._offer = packets.offer(*identity, handlers.names, options.key or "")
        self._sequence = _SERVING
        self._states = WeakKeyDictionary[Link, dict[int, _State]]()
        """The last answer of each gateway, by its link and its index there."""
        self._users = ServedUsers()
        self._running: dict[tuple[str, bool, str], _Running] = {}
        self._running_of_users = Counter[str]()
        self._requests = self._failures = self._guests = 0
        self._guest_at = 0.0
        self._has_new_guest = asyncio.Event()
        self._peers: dict[str, int] = {}
        """From the last answer of each node, also on an earlier link."""
        self._is_probing = False
        self._is_started = False
        self._offers = asyncio.create_task(self._repeat_offers())

    async def start(self, timeout_s: float) -> None:
        """Returns when the gateways have accepted the instance."""

        def states() -> list[_State | None]:
            return [self._state(gateway) for gateway in self._gateways()]

        def refusals() -> list[RingsetError]:
            return [state for state in states() if isinstance(state, RingsetError)]

        await _until(lambda: _SERVING in states() or any(not e.retry for e in refusals()), timeout_s)
        await _until(
            lambda: all(self._state(each) or not each.is_up for each in self._gateways()),
            _GATEWAY_WAIT_S,
        )
        if _SERVING not in states():
            raise next(iter(refusals()), RingsetError("UNREACHABLE", "no gateway responds"))
        self._is_started = True

    async def drain(self) -> None:
        """Returns when no gateway sends new requests, and the handlers have had time to return."""
        self._sequence = _STOPPING
        self.on_open()
        await _until(lambda: _SERVING not in map(self._state, self._gateways()), _GATEWAY_WAIT_S)
        await _until(lambda: not self._running, _DRAIN_S)
        if self._running:
            log.warning("%d handlers have not returned, and are abandoned", len(self._running))
        await _until(self._routing.is_flushed, _GATEWAY_WAIT_S)

    def close(self) -> None:
        self._offers.cancel()
        for running in self._running.values():
            if running.task:
                running.task.cancel()

    def on_open(self) -> None:
        """Offers the handlers to all gateways, and begins to connect to those without a link."""
        payload = self._offer + packets.offer_end(self._sequence == _STOPPING, self._report())
        for gateway in self._gateways():
            link = self._routing.link_to(gateway.node_id, gateway.address)
            to = link.endpoints.get(f"transfer/{gateway.id}")
            if link.is_open and to is not None:
                ids = self._id, self._sequence
                link.send(Frame(Kind.OFFER, payload, *ids, to=to, sender=packets.OWN_ENDPOINT))

    def on_frame(self, link: Link, frame: Frame) -> None:
        if frame.kind == Kind.HANDLE:

            def reply(result: Result) -> None:
                ids = frame.boot_id, frame.sequence
                payload = packets.handle_ok(result)
                link.send(Frame(Kind.HANDLE_OK, payload, *ids, to=frame.sender, sender=frame.to))

            self._take(packets.read_handle(Reader(frame.payload)), reply)
        elif frame.boot_id == self._id and frame.kind in (Kind.OFFER_OK, Kind.ERROR):
            states = self._states.setdefault(link, {})
            state: _State = frame.sequence if frame.kind == Kind.OFFER_OK else _refusal(frame)
            was_refused = isinstance(states.get(frame.sender), RingsetError)
            if self._is_started and isinstance(state, RingsetError) and not was_refused:
                log.warning("the gateway on %s refuses the handlers: %s", link.node_id, state)
            states[frame.sender] = state
            if frame.kind == Kind.OFFER_OK:
                self._peers[link.node_id] = packets.read_offer_ok(Reader(frame.payload))

    def _report(self) -> Report:
        now = time.monotonic()
        if now - self._guest_at > _GUESTS_S:
            self._guests = 0
        for running in self._running.values():
            if now >= running.deadline:
                self._count_failure(running)
        peers = max((self._peers.get(each.node_id, 0) for each in self._gateways()), default=0)
        counts = len(self._running), self._requests, self._failures, self._guests
        return Report(self._options.affinity, self._options.concurrency, *counts, peers)

    def _count_failure(self, running: _Running) -> None:
        self._failures += not running.has_failed
        running.has_failed = True

    def _gateways(self) -> list[Gateway]:
        """A gateway that is down in the table is included, because the arbiters may be down too."""
        sets = self._options.sets
        by_set = self._routing.table.gateways if self._routing.table else {}
        chosen = (gateways for set_id, gateways in by_set.items() if not sets or set_id in sets)
        return [gateway for gateways in chosen for gateway in gateways if gateway.address]

    def _state(self, gateway: Gateway) -> _State | None:
        link = self._routing.open_link(gateway.node_id)
        if link is None:
            return None
        return self._states.get(link, {}).get(link.endpoints.get(f"transfer/{gateway.id}", -1))

    async def _repeat_offers(self) -> None:
        was_refused = False
        while True:
            if (refusal := self._routing.final_refusal()) and not was_refused:
                log.warning("the nodes refuse this instance: %s", refusal)
            was_refused = refusal is not None
            self.on_open()
            self._users.sweep()
            self._probe_loop()
            due = time.monotonic() + _OFFER_S
            self._has_new_guest.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(_OFFER_S):
                    await self._has_new_guest.wait()
                await asyncio.sleep(_GUEST_OFFER_S)
            # A handler in a thread blocks this loop too while it holds the interpreter lock.
            _warn_if_blocked(due)

    def _probe_loop(self) -> None:
        """Measures the delay of the application's event loop, one probe at a time."""
        loop, sent = self._handlers.loop, time.monotonic()
        if loop is None or self._is_probing:
            return

        def arrive() -> None:
            self._is_probing = False
            _warn_if_blocked(sent)

        self._is_probing = True
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(arrive)

    def _take(self, handle: Handle, reply: _Reply) -> None:
        """The data is parsed last, so that a refusal is cheap."""
        is_known = self._running_of_users[handle.uid] > 0 or handle.uid in self._users
        if handle.accepts != Accepts.ANY and not is_known:
            return reply(Result(Outcome.STRANGER))
        run_id = handle.uid, handle.mode == Mode.KEYED, f"{handle.name} {handle.id}"
        earlier = self._running.get(run_id) or self._users.find(*run_id)
        if not earlier and (refusal := self._refusal_of(handle)):
            return reply(refusal)
        try:
            data = values.decode(handle.data)
            digest = _digest(handle)
        except (ValueError, RecursionError):
            return reply(Result(Outcome.MALFORMED))
        self._users.touch(handle.uid)
        if earlier and earlier.digest != digest:
            reply(Result(Outcome.REUSED))
        elif isinstance(earlier, Kept):
            reply(earlier.result)
        elif earlier:
            earlier.replies.append(reply)
        else:
            running = _Running(digest, time.monotonic() + handle.timeout_ms / 1000)
            running.replies.append(reply)
            running.task = asyncio.create_task(self._run(handle, data, run_id))
            self._running[run_id] = running
            self._running_of_users[handle.uid] += 1
            self._requests += 1
            if handle.is_guest:
                self._guests += 1
                self._guest_at = time.monotonic()
                self._has_new_guest.set()

    def _refusal_of(self, handle: Handle) -> Result | None:
        """Why a request that the instance does not know may not begin."""
        if handle.accepts == Accepts.KNOWN_REQUEST or handle.mode == Mode.RECOVER:
            return Result(Outcome.FORGOTTEN)
        concurrency, running = self._options.concurrency, len(self._running)
        share = (concurrency - running) * _USER_SHARE
        if self._running_of_users[handle.uid] < min(share, _USER_RUNS):
            return None
        is_full = running >= concurrency * _FULL_SHARE
        return Result(Outcome.BUSY, cause=Cause.FULL if is_full else Cause.USER)

    async def _run(self, handle: Handle, data: Any, run_id: tuple[str, bool, str]) -> None:
        running = self._running[run_id]
        key = handle.id if handle.mode == Mode.KEYED else None
        who = handle.name, handle.uid, handle.device_id, handle.tenant or None
        result = await self._handlers.run(HandlerRequest(*who, data, key, running.deadline))
        del self._running[run_id]
        self._running_of_users[handle.uid] -= 1
        if not self._running_of_users[handle.uid]:
            del self._running_of_users[handle.uid]
        is_answer = result.outcome in (Outcome.DONE, Outcome.REFUSED)
        if not is_answer or time.monotonic() >= running.deadline:
            self._count_failure(running)
        # A result with a cause says that the request may run again.
        if result.cause is None:
            self._users.keep(*run_id, Kept(running.digest, result))
        for reply in running.replies:
            reply(result)


def _warn_if_blocked(due: float) -> None:
    if (late_s := time.monotonic() - due) >= _BLOCKED_S:
        log.warning("the event loop was blocked for %.1f s", late_s)


def _digest(handle: Handle) -> bytes:
    """An application that repeats a request may encode the same value in another way."""
    content = handle.data
    if handle.mode == Mode.KEYED:
        content = json.dumps(json.loads(content, parse_float=_number), sort_keys=True).encode()
    return hashlib.sha256(content).digest()


def _number(text: str) -> float:
    """1.0 and 1 are the same number in JSON."""
    value = float(text)
    return int(value) if value.is_integer() and abs(value) <= 2**53 else value


def _refusal(frame: Frame) -> RingsetError:
    error = packets.read_error(Reader(frame.payload)).error
    if error.code == "FORBIDDEN":
        return RingsetError("API_KEY_INVALID", "with this credential, `serve` needs an API key")
    return error


async def _until(is_reached: Callable[[], bool], timeout_s: float) -> None:
    deadline = time.monotonic() + timeout_s
    while not is_reached() and time.monotonic() < deadline:
        await asyncio.sleep(_POLL_S)
