"""The calls of a client in one process. They run in its I/O thread."""

import asyncio
import itertools
import secrets
import uuid
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TypeVar
from weakref import WeakValueDictionary

from . import packets
from .dialer import Credential, Dialer
from .errors import RingsetError
from .handlers import Handlers
from .instance import Instance, Options
from .packets import Device, Kind, Order
from .routing import Route, Routing
from .sessions import FIRST_KEY_ID, checked, checked_uid, id_of_key, routing_key
from .wire import Reader, texts

T = TypeVar("T")

_LIST_ITEMS = 1000
_BODY_BYTES = 1024 * 1024
_KEY_BYTES = 1024
_ID_STEP_BITS = 30


@dataclass(frozen=True)
class Sent:
    msgid: int
    duplicate: bool
    """An earlier attempt or call has stored the message."""
    at_ms: int


@dataclass(frozen=True)
class Settings:
    addresses: Sequence[str]
    credential: Credential
    name: str
    timeout_s: float


class _Identity:
    """The device and the stream under which messages are sent.

    The copies of a process that are restored from a snapshot of its memory have one identity. Ids
    therefore rise in random steps: a router would take a message with an equal id for a retry.
    """

    def __init__(self) -> None:
        self.device_id = str(uuid.uuid4())
        self._stream = secrets.randbits(48)
        self._positions = itertools.count(1)
        self._last_id = 0

    @property
    def has_ids(self) -> bool:
        return self._last_id + (1 << _ID_STEP_BITS) < FIRST_KEY_ID

    def next_id(self) -> int:
        self._last_id += 1 + secrets.randbits(_ID_STEP_BITS)
        return self._last_id

    def next_order(self) -> Order:
        return Order(self._stream, next(self._positions))


class Calls:
    """See `LogicClient`."""

    def __init__(self, settings: Settings) -> None:
        self.dialer = Dialer(settings.credential)
        self._routing = Routing(settings.addresses, self.dialer, settings.name)
        self.counters = self._routing.counters
        self.instance: Instance | None = None
        self._name = settings.name
        self._timeout_s = settings.timeout_s
        self._identity: _Identity | None = None
        self._turns: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()

    async def ready(self) -> None:
        await self._routing.ready(self._deadline())

    async def serve(self, handlers: Handlers, options: Options) -> None:
        table = await self._routing.ready(self._deadline())
        if self.instance:
            raise RingsetError("INVALID_ARGUMENT", "this client already serves handlers")
        if unknown := set(options.sets or ()) - table.gateways.keys():
            raise RingsetError("INVALID_ARGUMENT", f"there is no set {unknown.pop()}")
        instance = Instance(self._routing, self._name, handlers, options)
        self.instance = self._routing.listener = instance
        try:
            await instance.start(self._timeout_s)
        except BaseException:
            await self.drain()
            raise

    async def drain(self) -> None:
        if self.instance:
            await self.instance.drain()
        self._end_instance()

    def _end_instance(self) -> None:
        if self.instance:
            self.instance.close()
        self.instance = self._routing.listener = None

    async def close(self) -> None:
        self._end_instance()
        await self._routing.close()

    async def route(self, uid: str) -> Route:
        return self._routing.route(await self._routing.ready(self._deadline()), checked_uid(uid))

    async def append(self, uid: str, session: str, body: str | bytes, key: str | None) -> Sent:
        deadline = self._deadline()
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
        # Earlier calls have earlier deadlines, so this wait needs none.
        turn = self._turns.setdefault(session, asyncio.Lock())
        async with turn:
            if self._identity is None or not self._identity.has_ids:
                self._identity = _Identity()
            identity = self._identity
            ids = identity.device_id, key_id or identity.next_id()
            payload = packets.append(session, uid, *ids, body, identity.next_order())
            try:
                answer = await self._routing.call(route_key, Kind.APPEND, payload, deadline)
            except RingsetError as error:
                # Only a copy of this process can have stored a later message of the identity.
                if error.code == "DUPLICATE_EXPIRED" and self._identity is identity:
                    self._identity = None
                raise
        return Sent(*packets.read_append_ok(answer))

    async def latest(self, sessions: list[str]) -> dict[str, int]:
        return await self._read(Kind.LATEST, sessions, routing_key, packets.read_latest_ok)

    async def lookup(self, uids: list[str]) -> dict[str, list[Device]]:
        return await self._read(Kind.LOOKUP, uids, checked_uid, packets.read_lookup_ok)

    async def sequence(self, name: str, count: int) -> range:
        if not isinstance(count, int) or not 1 <= count <= 1_000_000:
            raise RingsetError("INVALID_ARGUMENT", "count must be 1 to 1,000,000")
        payload = packets.sequence(checked(name, 128), count)
        answer = await self._routing.call(name, Kind.SEQUENCE, payload, self._deadline())
        return packets.read_sequence_ok(answer)

    async def _read(
        self,
        kind: Kind,
        names: list[str],
        key_of: Callable[[str], str],
        read: Callable[[Reader], dict[str, T]],
    ) -> dict[str, T]:
        """One request per slot, because the slots of a set can move to different sets."""
        deadline = self._deadline()
        keys = {name: key_of(name) for name in names}
        if len(keys) > _LIST_ITEMS:
            raise RingsetError("INVALID_ARGUMENT", f"a list has at most {_LIST_ITEMS} items")
        table = await self._routing.ready(deadline)
        by_slot = defaultdict[int, list[str]](list)
        for name, key in keys.items():
            by_slot[table.slot_of(key)].append(name)
        calls = (
            self._routing.call(keys[group[0]], kind, texts(group), deadline)
            for group in by_slot.values()
        )
        found: dict[str, T] = {}
        for answer in await asyncio.gather(*calls):
            found |= read(answer)
        if keys.keys() - found.keys():
            raise RingsetError("BAD_PACKET", "the answer is incomplete")
        return {name: found[name] for name in keys}

    def _deadline(self) -> float:
        return asyncio.get_running_loop().time() + self._timeout_s
