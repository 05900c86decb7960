"""Lets many messages to one session be in flight, and keeps their order.

Each message names in `after` the nearest earlier message that has no result yet. The router refuses
it with OUT_OF_ORDER until it has stored that one. See "Order" in docs/reference/protocol.md.

Invariants:
- A message keeps its position in all retries, and positions rise in the order of the calls.
- The open messages span at most `_SPAN` positions, so the router can deduplicate them all.
"""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager

from .packets import Order

# Half of the keys that a router remembers, so that a restarted sender can repeat all open messages.
_SPAN = 128
# The messages in flight after a refusal. The number then grows as in TCP's slow start.
_RESTART = 8


class Place:
    """A message without a result. Its `acquire` waits until sending it is worthwhile."""

    def __init__(self, window: "SendWindow", stream: int) -> None:
        self.stream = stream
        self.position = window.last_position
        self.transmission = 0
        self.is_in_flight = False
        self.changed = asyncio.Event()
        self._window = window

    def _before(self) -> "Place | None":
        index = self._window.open.index(self)
        return self._window.open[index - 1] if index else None

    async def acquire(self) -> None:
        """A message that was refused is refused again, unless its predecessor has been resent.

        The router orders messages only within a stream, so a new stream waits for the old one.
        """
        if self.transmission:
            self._window.limit = _RESTART
        while before := self._before():
            is_ahead = before.is_in_flight and before.transmission > self.transmission
            has_room = self._window.open.index(self) < self._window.limit
            if is_ahead and has_room and before.stream == self.stream:
                break
            await before.changed.wait()
        self._window.transmissions += 1
        self.transmission, self.is_in_flight = self._window.transmissions, True
        self.changed.set()
        self.changed.clear()

    def release(self) -> None:
        self.is_in_flight = False

    def order(self) -> Order:
        before = self._before()
        span = self.position - self._window.open[0].position + 1
        return Order(self.stream, self.position, before.position if before else 0, span)


class SendWindow:
    """The open messages of one session, oldest first. Calls `acquire` room in their order."""

    def __init__(self, last_position: int) -> None:
        """`last_position` is at least the highest one that this process has used in the session."""
        self.last_position = last_position
        self.transmissions = 0
        self.limit = _SPAN
        self.open: list[Place] = []
        self._room = asyncio.Semaphore(_SPAN)
        self._ended = 0

    async def acquire(self) -> None:
        await self._room.acquire()

    def release(self) -> None:
        """The room of a message that has ended is free once all earlier ones have ended too."""
        self._ended += 1
        self.limit = min(self.limit + 1, _SPAN)
        span = self.last_position + 1 - self.open[0].position if self.open else 0
        while self._ended > span - len(self.open):
            self._ended -= 1
            self._room.release()

    @contextmanager
    def place(self, stream: int) -> Iterator[Place]:
        self.last_position += 1
        place = Place(self, stream)
        self.open.append(place)
        try:
            yield place
        finally:
            self.open.remove(place)
            place.changed.set()
