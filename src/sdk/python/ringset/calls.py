"""The calls of a client in one process. They run in its I/O thread."""

import asyncio
import secrets
import uuid
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from functools import partial
from typing import TypeVar
from weakref import WeakValueDictionary

from . import packets
from .batch import Batch, read_batch
from .dialer import Credential, Dialer
from .errors import RingsetError
from .handlers import Handlers
from .instance import Instance, Options
from .packets import Device, Kind, Order
from .routing import Deadline, Queue, Request, Route, Routing
from .send_window import Place, SendWindow
from .sessions import FIRST_KEY_ID, checked, checked_uid, id_of_key, routing_key
from .wire import Reader

T = TypeVar("T")

_LIST_ITEMS = 1000
_BODY_BYTES = 1024 * 1024
_KEY_BYTES = 1024
_ID_STEP_BITS = 30
_TIMEOUT_MAX_S = 86_400
_DEVICE_KEYS = 10_000


@dataclass(frozen=True)
class Sent:
    msgid: int
    duplicate: bool
    """An earlier call with the same key has stored the message. A call's retries do not count."""
    at_ms: int
    uncertain: bool = False
    """Set with `duplicate` if an unanswered attempt of this call may have stored it instead."""


@dataclass(frozen=True)
class Settings:
    addresses: Sequence[str]
    credential: Credential
    name: str
    timeout_s: float
    wait_for_set: bool = True


class _Identity:
    """The device and the stream under which messages are sent.

    The copies of a process that are restored from a snapshot of its memory have one identity. Ids
    therefore rise in random steps: a router would take a message with an equal id for a retry.

    No two calls send the same key to a session under the same device id. The device id of a stored
    message therefore shows which call stored it.
    """

    def __init__(self) -> None:
        self.device_id = str(uuid.uuid4())
        self.stream = secrets.randbits(48)
        self._last_id = 0
        self._key_device_id = self.device_id
        self._used_keys: set[tuple[str, int]] = set()

    @property
    def has_ids(self) -> bool:
        return self._last_id + (1 << _ID_STEP_BITS) < FIRST_KEY_ID

    def next_id(self) -> int:
        self._last_id += 1 + secrets.randbits(_ID_STEP_BITS)
        return self._last_id

    def device_for_key(self, session: str, key_id: int) -> str:
        if (session, key_id) in self._used_keys or len(self._used_keys) >= _DEVICE_KEYS:
            self._key_device_id = str(uuid.uuid4())
            self._used_keys.clear()
        self._used_keys.add((session, key_id))
        return self._key_device_id


class Calls:
    """See `LogicClient`."""

    def __init__(self, settings: Settings) -> None:
        self.dialer = Dialer(settings.credential)
        self._routing = Routing(settings.addresses, self.dialer, settings.name)
        self.counters = self._routing.counters
        self.instance: Instance | None = None
        self._name = settings.name
        self._timeout_s = settings.timeout_s
        self._waits_for_set = settings.wait_for_set
        self._identity: _Identity | None = None
        self._send_windows: WeakValueDictionary[str, SendWindow] = WeakValueDictionary()
        self._last_position = 0

    async def ready(self, timeout_s: float | None) -> None:
        await self._routing.ready(self._deadline(timeout_s).at)

    async def serve(self, handlers: Handlers, options: Options, timeout_s: float | None) -> None:
        deadline = self._deadline(timeout_s).at
        table = await self._routing.ready(deadline)
        if self.instance:
            raise RingsetError("INVALID_ARGUMENT", "this client already serves handlers")
        if unknown := set(options.sets or ()) - table.gateways.keys():
            raise RingsetError("INVALID_ARGUMENT", f"there is no set {unknown.pop()}")
        instance = Instance(self._routing, self._name, handlers, options)
        self.instance = self._routing.listener = instance
        try:
            await instance.start(deadline - asyncio.get_running_loop().time())
        except BaseException:
            await self.drain()
            raise

    async def drain(self, timeout_s: float | None = None) -> None:
        if self.instance:
            with suppress(TimeoutError):
                await asyncio.wait_for(self.instance.drain(), timeout_s)
        self._end_instance()

    def _end_instance(self) -> None:
        if self.instance:
            self.instance.close()
        self.instance = self._routing.listener = None

    async def close(self) -> None:
        self._end_instance()
        await self._routing.close()

    async def route(self, uid: str, timeout_s: float | None) -> Route:
        table = await self._routing.ready(self._deadline(timeout_s).at)
        return self._routing.route(table, checked_uid(uid))

    async def append(
        self,
        uid: str,
        session: str,
        body: str | bytes,
        key: str | None,
        timeout_s: float | None,
        wait_for_set: bool | None = None,
    ) -> Sent:
        deadline = self._deadline(timeout_s, wait_for_set)
        route_key = routing_key(session)
        if not isinstance(body, (str, bytes)):
            raise RingsetError("INVALID_ARGUMENT", "the body must be str or bytes")
        try:
            if len(body.encode() if isinstance(body, str) else body) > _BODY_BYTES:
                raise RingsetError("BODY_TOO_LARGE")
        except UnicodeEncodeError:
            raise RingsetError("INVALID_ARGUMENT", "the body has a lone surrogate") from None
        if key is not None and not isinstance(key, str):
            raise RingsetError("INVALID_ARGUMENT", "the key must be str")
        key_id = None if key is None else id_of_key(checked(key, _KEY_BYTES))
        checked_uid(uid)
        window = self._send_windows.setdefault(session, SendWindow(self._last_position))
        async with self._turn(window, route_key, deadline) as deadline:
            if self._identity is None or not self._identity.has_ids:
                self._identity = _Identity()
            identity = self._identity
            if key_id is None:
                ids = identity.device_id, identity.next_id()
            else:
                ids = identity.device_for_key(session, key_id), key_id
            with window.place(identity.stream) as place:
                self._last_position = max(self._last_position, place.position)
                encode = partial(packets.append, session, uid, *ids, body)
                try:
                    request = await self._send_in_order(route_key, place, encode, deadline)
                except RingsetError as error:
                    # Only a copy of this process can have stored a later message of the identity.
                    if error.code == "DUPLICATE_EXPIRED" and self._identity is identity:
                        self._identity = None
                    raise
        answer = packets.read_append_ok(Reader(request.answer or b""))
        if not answer.duplicate or key is None or (request.in_doubt and answer.same_device):
            return Sent(answer.msgid, False, answer.at_ms)
        return Sent(answer.msgid, True, answer.at_ms, request.in_doubt and answer.same_device is None)

    async def latest(
        self, sessions: list[str], timeout_s: float | None, wait_for_set: bool | None = None
    ) -> Batch[int]:
        deadline = self._deadline(timeout_s, wait_for_set)
        read = packets.read_latest_ok
        return await self._read(Kind.LATEST, sessions, routing_key, read, deadline)

    async def lookup(
        self, uids: list[str], timeout_s: float | None, wait_for_set: bool | None = None
    ) -> Batch[list[Device]]:
        deadline = self._deadline(timeout_s, wait_for_set)
        return await self._read(Kind.LOOKUP, uids, checked_uid, packets.read_lookup_ok, deadline)

    async def sequence(
        self, name: str, count: int, timeout_s: float | None, wait_for_set: bool | None = None
    ) -> range:
        deadline = self._deadline(timeout_s, wait_for_set)
        if not isinstance(count, int) or not 1 <= count <= 1_000_000:
            raise RingsetError("INVALID_ARGUMENT", "count must be 1 to 1,000,000")
        payload = packets.sequence(checked(name, 128), count)
        answer = await self._routing.call(name, Kind.SEQUENCE, payload, deadline)
        return packets.read_sequence_ok(answer)

    async def _read(
        self,
        kind: Kind,
        names: list[str],
        key_of: Callable[[str], str],
        read: Callable[[Reader], dict[str, T]],
        deadline: Deadline,
    ) -> Batch[T]:
        keys = {name: key_of(name) for name in names}
        if len(keys) > _LIST_ITEMS:
            raise RingsetError("INVALID_ARGUMENT", f"a list can have at most {_LIST_ITEMS} items")
        return await read_batch(self._routing, kind, keys, read, deadline)

    async def _send_in_order(
        self, key: str, place: Place, encode: Callable[[Order], bytes], deadline: Deadline
    ) -> Request:
        in_doubt = False
        while True:
            async with self._turn(place, key, deadline, in_doubt) as deadline:
                request = await self._routing.finished(
                    key, Kind.APPEND, encode(place.order()), deadline, in_doubt=in_doubt
                )
            if request.answer is not None:
                return request
            in_doubt = request.in_doubt

    @asynccontextmanager
    async def _turn(
        self, queue: Queue, key: str, deadline: Deadline, in_doubt: bool = False
    ) -> AsyncIterator[Deadline]:
        """Waits for the earlier messages of a session, which may have later deadlines."""
        try:
            async with self._routing.turn(queue, key, deadline) as renewed:
                yield renewed
        except TimeoutError:
            if in_doubt:
                raise RingsetError("TIMEOUT", "earlier messages are still pending") from None
            raise self._routing.why_not_done(key) from None

    def _deadline(self, timeout_s: float | None, wait_for_set: bool | None = None) -> Deadline:
        if wait_for_set is not None and not isinstance(wait_for_set, bool):
            raise RingsetError("INVALID_ARGUMENT", "wait_for_set must be True or False")
        now = asyncio.get_running_loop().time()
        waits = self._waits_for_set if wait_for_set is None else wait_for_set
        if timeout_s is not None:
            return Deadline(now + checked_timeout(timeout_s), waits_for_set=waits)
        if wait_for_set:
            return Deadline(now + _TIMEOUT_MAX_S)
        return Deadline(now + self._timeout_s, self._timeout_s, waits)


def checked_timeout(timeout_s: float) -> float:
    if not isinstance(timeout_s, (int, float)) or not 0 < timeout_s <= _TIMEOUT_MAX_S:
        raise RingsetError("INVALID_ARGUMENT", "timeout_s must be above 0, and at most a day")
    return timeout_s
