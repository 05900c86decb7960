import asyncio
import itertools
import secrets
import uuid
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from os import PathLike
from typing import TypeVar
from weakref import WeakValueDictionary

from . import packets
from .errors import RingsetError
from .link import split_address, tls_context
from .packets import Device as Device
from .packets import Kind, Order
from .routing import Counters, Route, Routing
from .sessions import checked, checked_uid, id_of_key, routing_key
from .wire import Reader, texts

T = TypeVar("T")

_LIST_ITEMS = 1000
_BODY_BYTES = 1024 * 1024
_KEY_BYTES = 1024


@dataclass(frozen=True)
class Sent:
    msgid: int
    duplicate: bool
    """An earlier attempt or call has stored the message."""
    at_ms: int


class LogicClient:
    """A client for back ends. It holds the routing table, and sends directly to the routers.

    Use it in one event loop. All methods raise `RingsetError`.

    `addresses` are the peer ports of some nodes, as HOST:PORT. `credential_file` is written by
    `ringset pki issue backend NAME`. `timeout_s` limits each call, with all its retries.
    """

    def __init__(
        self,
        addresses: Sequence[str],
        credential_file: str | PathLike[str],
        *,
        name: str = "python",
        timeout_s: float = 10,
    ) -> None:
        if isinstance(addresses, str) or not addresses or not timeout_s > 0:
            raise RingsetError("INVALID_ARGUMENT", "give a list of addresses and a timeout above 0")
        for address in addresses:
            split_address(address)
        self._routing = Routing(addresses, tls_context(credential_file), checked(name, 120))
        self._timeout_s = timeout_s
        self._device_id = str(uuid.uuid4())
        self._stream = secrets.randbits(48)
        self._positions = itertools.count(1)
        self._turns: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()

    async def __aenter__(self) -> "LogicClient":
        try:
            await self.ready()
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @property
    def counters(self) -> Counters:
        return replace(self._routing.counters)

    async def ready(self) -> None:
        """Waits for the first routing table. The other methods do that too."""
        await self._routing.ready(self._deadline())

    async def close(self) -> None:
        """Ends all calls with CLIENT_CLOSED."""
        await self._routing.close()

    async def route(self, uid: str) -> Route:
        """The slot, set and leader of a user in the client's table. Sends no request."""
        return self._routing.route(await self._routing.ready(self._deadline()), checked_uid(uid))

    async def append(
        self, uid: str, session: str, body: str | bytes, *, key: str | None = None
    ) -> Sent:
        """Adds a message to a session on behalf of the user `uid`.

        Calls with the same `key`, from any process, store one message. The messages of a session
        are sent one at a time, in the order of the calls.
        """
        deadline = self._deadline()
        route_key = routing_key(session)
        if not isinstance(body, (str, bytes)):
            raise RingsetError("INVALID_ARGUMENT", "the body must be str or bytes")
        try:
            if len(body.encode() if isinstance(body, str) else body) > _BODY_BYTES:
                raise RingsetError("BODY_TOO_LARGE")
        except UnicodeEncodeError:
            raise RingsetError("INVALID_ARGUMENT", "the body has a lone surrogate") from None
        order = Order(self._stream, next(self._positions))
        message_id = order.position if key is None else id_of_key(checked(key, _KEY_BYTES))
        checked_uid(uid)
        payload = packets.append(session, uid, self._device_id, message_id, body, order)
        # Earlier calls have earlier deadlines, so this wait needs none.
        turn = self._turns.setdefault(session, asyncio.Lock())
        async with turn:
            answer = await self._routing.call(route_key, Kind.APPEND, payload, deadline)
        return Sent(*packets.read_append_ok(answer))

    async def latest(self, sessions: Iterable[str]) -> dict[str, int]:
        """The newest msgid of each session; 0 for a session without messages."""
        return await self._read(Kind.LATEST, sessions, routing_key, packets.read_latest_ok)

    async def lookup(self, uids: Iterable[str]) -> dict[str, list[Device]]:
        """The connected devices of each user. A user without any is offline."""
        return await self._read(Kind.LOOKUP, uids, checked_uid, packets.read_lookup_ok)

    async def sequence(self, name: str, count: int = 1) -> range:
        """Reserves up to 1,000,000 numbers of a sequence. They are never reused, but have gaps."""
        if not isinstance(count, int) or not 1 <= count <= 1_000_000:
            raise RingsetError("INVALID_ARGUMENT", "count must be 1 to 1,000,000")
        payload = packets.sequence(checked(name, 128), count)
        answer = await self._routing.call(name, Kind.SEQUENCE, payload, self._deadline())
        return packets.read_sequence_ok(answer)

    async def _read(
        self,
        kind: Kind,
        names: Iterable[str],
        key_of: Callable[[str], str],
        read: Callable[[Reader], dict[str, T]],
    ) -> dict[str, T]:
        """One request per slot, because the slots of a set can move to different sets."""
        deadline = self._deadline()
        if isinstance(names, str):
            raise RingsetError("INVALID_ARGUMENT", "give a list, not a single text")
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
        return {name: found[name] for name in keys}

    def _deadline(self) -> float:
        return asyncio.get_running_loop().time() + self._timeout_s
