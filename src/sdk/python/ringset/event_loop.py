"""An event loop that is safe to fork, and that does not depend on gevent or eventlet."""

import asyncio
import selectors
import sys
from collections.abc import Mapping
from selectors import EVENT_READ, EVENT_WRITE, SelectorKey
from typing import Any

from .waiting import native


def new_event_loop() -> asyncio.AbstractEventLoop:
    selector = selectors.SelectSelector() if sys.platform == "win32" else _PollSelector()
    return asyncio.SelectorEventLoop(selector)


class _PollSelector(selectors.BaseSelector):
    """Uses poll(2), because a child shares the state of epoll with its parent, and can change it.

    gevent binds the `PollSelector` of the standard library to the thread that has created it.
    asyncio passes only descriptors to a selector.
    """

    def __init__(self) -> None:
        self._poll = native("select", "poll")()
        self._in, self._out = native("select", "POLLIN"), native("select", "POLLOUT")
        self._keys: dict[Any, SelectorKey] = {}

    def register(self, fileobj: Any, events: int, data: Any = None) -> SelectorKey:
        mask = (self._in if events & EVENT_READ else 0) | (self._out if events & EVENT_WRITE else 0)
        self._poll.register(fileobj, mask)
        self._keys[fileobj] = SelectorKey(fileobj, fileobj, events, data)
        return self._keys[fileobj]

    def unregister(self, fileobj: Any) -> SelectorKey:
        key = self._keys.pop(fileobj)
        self._poll.unregister(fileobj)
        return key

    def select(self, timeout: float | None = None) -> list[tuple[SelectorKey, int]]:
        ready = []
        for descriptor, mask in self._poll.poll(None if timeout is None else timeout * 1000):
            # An error or the end of a connection concerns both directions.
            can_read = EVENT_READ if mask & ~self._out else 0
            can_write = EVENT_WRITE if mask & ~self._in else 0
            key = self._keys[descriptor]
            ready.append((key, (can_read | can_write) & key.events))
        return ready

    def get_map(self) -> Mapping[Any, SelectorKey]:
        return self._keys
