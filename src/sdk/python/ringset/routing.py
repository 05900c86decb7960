"""Sends each request to the leader that owns its slot, and repeats it under one id."""

import asyncio
import itertools
import math
import random
import secrets
from collections import defaultdict
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field, replace
from typing import Protocol

from . import packets
from .detours import Detours
from .dialer import Dialer, Via
from .errors import RingsetError
from .link import Link
from .packets import Hint, Kind, Refusal
from .table import Router, Table, apply_delta, decode_table, epoch_of, is_delta
from .wire import Frame, Reader, texts

_WINDOW = 256
_FIRST_ATTEMPT_S = 0.5
_LAST_ATTEMPT_S = 3.0
_FIRST_BACKOFF_S = 0.01
_LAST_BACKOFF_S = 0.25
_SEARCH_S = 0.25
_SEED_TURNS = 4
_OUTAGE_S = 1.0
_PROBE_S = 10.0
_DEADLINE_MAX_MS = 0xFFFF
SLOT_REFUSALS = {"MOVED", "STALE_SLOT", "SLOT_SEALED"}
_ASK_ANOTHER = {"NOT_LEADER", "NO_LEADER", "ROUTER_BEHIND", "TIMEOUT", "UNREACHABLE", "WRONG_NODE"}


@dataclass
class Counters:
    requests: int = 0
    extra_hops: int = 0
    """Packets beyond one per request."""
    tables: int = 0
    """Adopted tables that arrived whole."""
    deltas: int = 0
    """Adopted tables that arrived as a delta."""


@dataclass(frozen=True)
class Route:
    """Where the client sends requests for a key."""

    epoch: int
    slot: int
    slot_epoch: int
    set_id: str
    leader: str | None
    """The node of the last known leader."""


@dataclass(frozen=True)
class Deadline:
    at: float
    """By the clock of the event loop."""
    renewal_s: float = 0
    """While the call waits its turn, each answer of its set leaves it this much time."""
    waits_for_set: bool = True
    """Otherwise the call ends as soon as its set is known to be down."""


@dataclass
class Request:
    key: str
    kind: Kind
    payload: bytes
    deadline: float
    """By the clock of the event loop."""
    spans_slots: bool = False
    """It ends after one of `SLOT_REFUSALS`, because only the caller can divide it."""
    in_doubt: bool = False
    """An attempt may have taken effect."""
    is_early: bool = False
    """It has ended with OUT_OF_ORDER, because only the caller knows when to send it again."""
    error: RingsetError | None = None
    """Why it is not finished, once it has had its turn."""
    sequence: int = 0
    sends: int = 0
    timeouts: int = 0
    pauses: int = 0
    link: Link | None = None
    """Of the attempt that waits for its answer."""
    answer: bytes | None = None
    refusal: Refusal | None = None
    failed: set[Router] = field(default_factory=set)
    """The replicas that have failed it since its last pause."""
    woken: asyncio.Event = field(default_factory=asyncio.Event)

    @property
    def is_open(self) -> bool:
        return self.answer is None and not self.is_early and _now() < self.deadline


class Queue(Protocol):
    async def acquire(self) -> object:
        ...

    def release(self) -> None:
        ...


class Listener(Protocol):
    def on_open(self) -> None:
        ...

    def on_frame(self, link: Link, frame: Frame) -> None:
        ...


class Routing:
    def __init__(self, seeds: Sequence[str], dialer: Dialer, name: str) -> None:
        self.table: Table | None = None
        self.counters = Counters()
        self.listener: Listener | None = None
        """Also gets the events of the links."""
        self._seeds = list(seeds)
        self._failing_since: dict[str, float] = {}
        """For each set, the time of its first failed attempt since its last answer."""
        self._obstacles: dict[str, RingsetError] = {}
        """For each set, why an attempt last failed since its last answer."""
        self._fenced: set[str] = set()
        """The sets that have reported their own outage since their last answer."""
        self._probes: dict[str, asyncio.Task[None]] = {}
        self._dialer = dialer
        self._boot_id = secrets.randbelow(2**48 - 1) + 1
        self._hello = packets.hello(name, self._boot_id)
        self._sequences = itertools.count(1)
        self._links: dict[tuple[str, Via | None], Link] = {}
        self._detours = Detours(dialer, self._link)
        self._leaders: dict[str, Hint] = {}
        self._pending: dict[int, Request] = {}
        self._windows = defaultdict[str, asyncio.Semaphore](lambda: asyncio.Semaphore(_WINDOW))
        self._served_at = defaultdict[str, float](float)
        self._failures: dict[str, RingsetError] = {}
        self._decided = asyncio.Event()
        self._links_changed = asyncio.Event()
        self._search: asyncio.Task[None] | None = None
        self._may_be_stale = False
        self._is_closed = False

    async def ready(self, deadline: float) -> Table:
        if self._search is None and not self._is_closed:
            self._search = asyncio.create_task(self._search_tables())
        if self.table is None:
            await _wait(self._decided, deadline)
        if self._is_closed:
            raise RingsetError("CLIENT_CLOSED")
        if self.table is None:
            raise self._no_table()
        return self.table

    def _no_table(self) -> RingsetError:
        errors = sorted(self._failures.values(), key=lambda error: error.retry)
        if errors and not any(link.is_open for link in self._links.values()):
            return RingsetError(errors[0].code, errors[0].text)
        return RingsetError("NO_TABLE")

    def _require_certificate(self) -> None:
        if self._dialer.key is not None:
            raise RingsetError("FORBIDDEN", "a client with only an API key can only serve handlers")

    def route(self, table: Table, key: str) -> Route:
        self._require_certificate()
        slot = table.slot_of(key)
        owner = table.owners[slot]
        leader = self._leader(owner.set_id).replica_id
        nodes = (each.node_id for each in table.routers[owner.set_id] if each.replica_id == leader)
        return Route(table.epoch, slot, owner.slot_epoch, owner.set_id, next(nodes, None))

    def _set_of(self, key: str) -> str:
        return self.table.owners[self.table.slot_of(key)].set_id if self.table else ""

    @asynccontextmanager
    async def turn(self, queue: Queue, key: str, deadline: Deadline) -> AsyncIterator[Deadline]:
        """Holds a place in a queue, and yields the renewed deadline. Raises TimeoutError.

        A burst thus completes as long as its set makes progress, and fails together if it is down.
        Calls that wait for their set may fill the queue, so the others must fail fast here.
        """
        loop = asyncio.get_running_loop()
        check_s = math.inf if deadline.waits_for_set else _OUTAGE_S

        def fails_fast() -> bool:
            # A closed or refused client has a more specific error.
            is_down = not deadline.waits_for_set and self._is_down(self._set_of(key))
            return is_down and not self._is_closed and not self.final_refusal()

        if fails_fast():
            self._probe(key)
            raise TimeoutError

        def due_at() -> float:
            return max(deadline.at, self._served_at[self._set_of(key)] + deadline.renewal_s)

        timer: asyncio.TimerHandle

        def check() -> None:
            nonlocal timer
            if due_at() > _now() and not fails_fast():
                timer = loop.call_at(min(due_at(), _now() + check_s), check)
            else:
                timeout.reschedule(_now())

        async with asyncio.timeout(None) as timeout:
            timer = loop.call_at(min(deadline.at, _now() + check_s), check)
            try:
                await queue.acquire()
            finally:
                timer.cancel()
        try:
            yield replace(deadline, at=due_at())
        finally:
            queue.release()

    async def _ask_set(self, request: Request, table: Table, deadline: Deadline) -> None:
        """Retries a request until it has an answer or has expired, or its slot has moved."""
        set_id = self._set_of(request.key)
        # A pause also holds its place, so that the window limits the retries.
        async with self.turn(self._windows[set_id], request.key, deadline) as renewed:
            request.deadline = renewed.at
            async with asyncio.timeout_at(renewed.at):
                while request.is_open and self._set_of(request.key) == set_id:
                    try:
                        await self._step(request, self.table or table)
                    except RingsetError:
                        # A final refusal is progress too.
                        self._served_at[set_id] = _now()
                        raise
                    if request.is_open and not deadline.waits_for_set and self._is_down(set_id):
                        self._probe(request.key)
                        raise _outage(set_id, request)
            if request.answer is not None:
                self._served_at[set_id] = _now()

    async def call(
        self, key: str, kind: Kind, payload: bytes, deadline: Deadline, spans_slots: bool = False
    ) -> Reader:
        request = await self.finished(key, kind, payload, deadline, spans_slots)
        return Reader(request.answer or b"")

    async def finished(
        self,
        key: str,
        kind: Kind,
        payload: bytes,
        deadline: Deadline,
        spans_slots: bool = False,
        in_doubt: bool = False,
    ) -> Request:
        """Like `call`, but returns the request, which has its answer or `is_early`."""
        self._require_certificate()
        table = await self.ready(deadline.at)
        sequence = next(self._sequences)
        request = Request(key, kind, payload, deadline.at, spans_slots, in_doubt, sequence=sequence)
        self.counters.requests += 1
        self._pending[request.sequence] = request
        try:
            with suppress(TimeoutError):
                while request.is_open:
                    await self._ask_set(request, table, replace(deadline, at=request.deadline))
        finally:
            del self._pending[request.sequence]
        if request.answer is not None or request.is_early:
            return request
        if request.in_doubt or request.link:
            raise RingsetError("TIMEOUT", f"no answer; attempts: {request.sends}")
        raise self.why_not_done(key, request.error)

    def why_not_done(self, key: str, own: RingsetError | None = None) -> RingsetError:
        """The error of a call that has expired without an effect. `own` is its last refusal.

        A call that never had its turn shares the fate of the calls ahead of it.
        """
        if self.table is None:
            return self._no_table()
        set_id = self._set_of(key)
        if self._is_down(set_id):
            return _outage(set_id, None)
        obstacle = own or self._obstacles.get(set_id)
        if obstacle is None:
            return RingsetError("OVERLOADED", "earlier calls are still pending")
        if obstacle.outcome == "unknown":
            return RingsetError("SET_UNAVAILABLE", f"set {set_id} does not answer")
        return RingsetError(obstacle.code, obstacle.text)

    def _probe(self, key: str) -> None:
        """Calls that fail fast send nothing, so lookups find out when their set is back."""
        set_id = self._set_of(key)

        async def look() -> None:
            try:
                while self._is_down(set_id) and self._set_of(key) == set_id and not self._is_closed:
                    try:
                        await self.call(key, Kind.LOOKUP, texts([key]), Deadline(_now() + _PROBE_S))
                    except RingsetError as error:
                        if error.retry:
                            continue
                    self._on_served(set_id)
            finally:
                del self._probes[set_id]

        if set_id not in self._probes and not self._is_closed:
            self._probes[set_id] = asyncio.create_task(look())

    def _on_served(self, set_id: str) -> None:
        self._failing_since.pop(set_id, None)
        self._obstacles.pop(set_id, None)
        self._fenced.discard(set_id)

    def _is_down(self, set_id: str) -> bool:
        """Both signs are needed: the table may be outdated, and attempts also fail in an election."""
        if set_id in self._fenced:
            return True
        since = self._failing_since.get(set_id)
        if since is None or self.table is None or _now() - since < _OUTAGE_S:
            return False
        voters = [each for each in self.table.routers.get(set_id, ()) if each.is_voter]
        return 2 * sum(each.is_up for each in voters) <= len(voters)

    async def close(self) -> None:
        self._is_closed = True
        self._decided.set()
        tasks = [link.task for link in self._links.values()]
        tasks += self._detours.tasks.values()
        tasks += self._probes.values()
        tasks += [self._search] if self._search else []
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        self._notify_of_links()
        for request in self._pending.values():
            request.woken.set()

    def on_frame(self, link: Link, frame: Frame) -> None:
        # The table comes first, so that a corrected request is repeated with it.
        if frame.table is not None:
            self._adopt(frame.table)
        is_behind = frame.epoch > (self.table.epoch if self.table else 0)
        if is_behind and frame.kind == Kind.LINK_PONG:
            link.send(Frame(Kind.TABLE_PULL))
        if self.listener:
            self.listener.on_frame(link, frame)
        request = self._pending.get(frame.sequence) if frame.boot_id == self._boot_id else None
        if request is None:
            return
        if frame.kind == request.kind + 1:
            request.answer = frame.payload
            self._on_served(self._set_of(request.key))
            for name, index in link.endpoints.items():
                if index == frame.sender and name.startswith("router/"):
                    set_id, _, replica_id = name.removeprefix("router/").rpartition("/")
                    if replica_id.isdecimal():
                        self.on_hint(Hint(set_id, int(replica_id), frame.term))
            request.woken.set()
        elif frame.kind == Kind.ERROR:
            refusal = packets.read_error(Reader(frame.payload))
            if refusal.hint:
                self.on_hint(refusal.hint)
            if link is request.link:
                request.refusal = refusal
                request.woken.set()

    def on_hint(self, hint: Hint) -> None:
        if hint.replica_id != 0 and hint.term >= self._leader(hint.set_id).term:
            self._leaders[hint.set_id] = hint

    def on_open(self) -> None:
        self._notify_of_links()
        if self.listener:
            self.listener.on_open()

    def on_close(self, link: Link) -> None:
        del self._links[link.address, link.via]
        if link.node_id and not link.via:
            self._examine(link.node_id, link)
        self._notify_of_links()
        if link.error and (self.table is None or link.address in self._seeds):
            self._failures[link.address] = link.error
            if self.final_refusal():
                self._decided.set()
        for request in self._pending.values():
            if request.link is link:
                request.woken.set()

    def final_refusal(self) -> RingsetError | None:
        """The reason why all given addresses refuse this client, as they do after a restore."""
        errors = [self._failures.get(seed) for seed in self._seeds]
        is_linked = any(link.is_open for link in self._links.values())
        is_refused = all(error and not error.retry for error in errors)
        return errors[0] if is_refused and not is_linked else None

    async def _step(self, request: Request, table: Table) -> None:
        """Makes one attempt, and pauses unless there is a better destination."""
        if self._is_closed:
            sent = "the client was closed after it had sent the request; retry only with a key"
            raise RingsetError("CLIENT_CLOSED", sent if request.in_doubt else "", request.in_doubt)
        if final := self.final_refusal():
            raise RingsetError(final.code, final.text, request.in_doubt)
        set_id = table.owners[table.slot_of(request.key)].set_id
        leader = self._leader(set_id)
        routers = [each for each in table.routers[set_id] if each.address and each.is_voter]
        untried = [each for each in routers if each not in request.failed]
        if not untried:
            self._may_be_stale = True
            self._failing_since.setdefault(set_id, _now())
            if not routers:
                no_router = RingsetError("SET_UNAVAILABLE", f"{set_id} has no router")
                request.error = self._obstacles[set_id] = no_router
            return await self._pause(request, 0)
        router = max(untried, key=lambda each: (each.replica_id == leader.replica_id, each.is_up))
        refusal = await self._attempt(request, table, router)
        if refusal is None:
            return
        request.is_early = refusal.error.code == "OUT_OF_ORDER"
        if request.is_early:
            return
        request.error = error = refusal.error
        request.in_doubt |= error.outcome == "unknown"
        if not error.retry or (request.spans_slots and error.code in SLOT_REFUSALS):
            raise RingsetError(error.code, error.text, request.in_doubt)
        self._obstacles[set_id] = error
        if error.code in ("MOVED", "STALE_SLOT") and self.table is not table:
            request.failed.clear()
        elif error.code in _ASK_ANOTHER:
            if self._leader(set_id).term > leader.term:
                request.failed.clear()
            request.failed.add(router)
        elif error.code == "SET_UNAVAILABLE" and refusal.retry_after_ms > 0:
            self._fenced.add(set_id)
            self._probe(request.key)
            await self._pause(request, refusal.retry_after_ms / 1000)
        else:
            await self._pause(request, refusal.retry_after_ms / 1000)

    async def _attempt(self, request: Request, table: Table, router: Router) -> Refusal | None:
        """None: the request has its answer."""
        slot = table.slot_of(request.key)
        owner = table.owners[slot]
        timeout_s = min(_FIRST_ATTEMPT_S * 2 ** min(request.timeouts, 8), _LAST_ATTEMPT_S)
        link = self.open_link(router.node_id)
        if link is None:
            request.error = RingsetError("UNREACHABLE", f"{router.address}: no response")
            self._obstacles.setdefault(owner.set_id, request.error)
            link = await self._connect(router, _now() + timeout_s)
        to = link.endpoints.get(f"router/{owner.set_id}/{router.replica_id}")
        if request.answer is not None:
            return None
        if link.is_open and link.node_id != router.node_id:
            return Refusal(RingsetError("WRONG_NODE", f"{router.address} is {link.node_id}"))
        if not link.is_open or to is None:
            reason = link.error.text if link.error else link.address
            return Refusal(RingsetError("UNREACHABLE", reason))
        left_ms = min(max(1, int((request.deadline - _now()) * 1000)), _DEADLINE_MAX_MS)
        frame = Frame(request.kind, request.payload, self._boot_id, request.sequence, left_ms, to)
        term = self._leader(owner.set_id).term
        sender = packets.OWN_ENDPOINT
        link.send(replace(frame, sender=sender, slot=slot, slot_epoch=owner.slot_epoch, term=term))
        self.counters.extra_hops += request.sends > 0
        request.sends += 1
        request.link = link
        request.woken.clear()
        await _wait(request.woken, _now() + timeout_s)
        refusal, request.refusal, request.link = request.refusal, None, None
        if request.answer is not None:
            return None
        request.timeouts += refusal is None
        return refusal or Refusal(RingsetError("TIMEOUT"))

    async def _pause(self, request: Request, least_s: float) -> None:
        backoff_s = min(_FIRST_BACKOFF_S * 2 ** min(request.pauses, 8), _LAST_BACKOFF_S)
        request.pauses += 1
        request.failed.clear()
        request.woken.clear()
        if request.answer is None:
            await _wait(request.woken, _now() + least_s + backoff_s * random.uniform(0.5, 1))

    def _leader(self, set_id: str) -> Hint:
        return self._leaders.get(set_id) or Hint(set_id, 0, 0)

    def open_link(self, node_id: str) -> Link | None:
        """Prefers a detour. The address may differ from the table's, as with a forwarded port."""
        links = (link for link in self._links.values() if link.is_open and link.node_id == node_id)
        ranked = sorted(links, key=lambda link: link.via is None)
        return ranked[0] if ranked else None

    def link_to(self, node_id: str, address: str) -> Link:
        """An open link to the node, or else one that is being opened."""
        return self.open_link(node_id) or self._examine(node_id, self._link(address))

    def _examine(self, node_id: str, direct: Link) -> Link:
        if self.table and not self._is_closed:
            self._detours.examine(self.table, node_id, direct)
        return direct

    def is_flushed(self) -> bool:
        return all(link.is_flushed for link in self._links.values())

    async def _connect(self, router: Router, deadline: float) -> Link:
        """Returns an open link to the node of the router, or else the link to its address."""
        dialed = self.link_to(router.node_id, router.address)
        while not (dialed.is_open or dialed.error or self._is_closed) and _now() < deadline:
            await _wait(self._links_changed, deadline)
            if link := self.open_link(router.node_id):
                return link
        return dialed

    def _notify_of_links(self) -> None:
        self._links_changed.set()
        self._links_changed = asyncio.Event()

    def _link(self, address: str, via: Via | None = None) -> Link:
        if (address, via) not in self._links:
            self._links[address, via] = Link(self, address, self._dialer, self._hello, via)
        return self._links[address, via]

    def _adopt(self, data: bytes) -> None:
        old = self.table
        if old and epoch_of(data) <= old.epoch:
            return
        encoded = (old and apply_delta(old, data)) if is_delta(data) else data
        if not encoded:
            return
        table = decode_table(encoded)
        if old and table.cluster_id != old.cluster_id:
            raise RingsetError("WRONG_CLUSTER")
        self.counters.deltas += is_delta(data)
        self.counters.tables += not is_delta(data)
        self.table = table
        self._leaders = {key: hint for key, hint in self._leaders.items() if key in table.routers}
        self._decided.set()

    async def _search_tables(self) -> None:
        """Tables arrive only over links. Opens another link while the present ones do not help.

        The given addresses stay connected, because they may be the only way to their nodes.
        """
        for turn in itertools.count():
            is_linked = any(link.is_open for link in self._links.values())
            needs_link = self._may_be_stale or not is_linked
            self._may_be_stale = False
            if needs_link or self.table is None or turn % _SEED_TURNS == 0:
                for seed in self._seeds:
                    self._link(seed)
            if needs_link and self.table:
                routers = itertools.chain(*self.table.routers.values())
                if addresses := [each.address for each in routers if each.address]:
                    self._link(random.choice(addresses))
            await asyncio.sleep(_SEARCH_S)


def _outage(set_id: str, request: Request | None) -> RingsetError:
    """The codes are those of the Node client, which never reports a lookup as interrupted."""
    is_interrupted = request is not None and request.in_doubt and request.kind != Kind.LOOKUP
    code = "SET_INTERRUPTED" if is_interrupted else "SET_UNAVAILABLE"
    return RingsetError(code, f"set {set_id} is down")


def _now() -> float:
    return asyncio.get_running_loop().time()


async def _wait(event: asyncio.Event, deadline: float) -> None:
    """Nested uses of `asyncio.timeout` can lose a cancellation before Python 3.11.3."""
    waiter = asyncio.ensure_future(event.wait())
    try:
        await asyncio.wait([waiter], timeout=max(0, deadline - _now()))
    finally:
        waiter.cancel()
