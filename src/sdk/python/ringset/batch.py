"""Reads of many names: a few requests for each set, and a result for each name."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TypeVar

from .errors import RingsetError
from .packets import Kind
from .routing import SLOT_REFUSALS, Deadline, Routing
from .table import Table
from .wire import Reader, texts

T = TypeVar("T")

_REQUEST_ITEMS = 250


class Batch(Mapping[str, T]):
    """The result for each name. Reading a name whose set did not answer raises its error.

    To handle a partial result without exceptions, use `answers` and `errors`.
    """

    def __init__(self, results: Mapping[str, T | RingsetError]) -> None:
        self._results = results
        self.answers: dict[str, T] = {}
        self.errors: dict[str, RingsetError] = {}
        for name, result in results.items():
            if isinstance(result, RingsetError):
                self.errors[name] = result
            else:
                self.answers[name] = result

    def __getitem__(self, name: str) -> T:
        if name in self.errors:
            raise self.errors[name].with_traceback(None)
        return self.answers[name]

    def __contains__(self, name: object) -> bool:
        return name in self._results

    def __iter__(self) -> Iterator[str]:
        return iter(self._results)

    def __len__(self) -> int:
        return len(self._results)

    def __repr__(self) -> str:
        return repr(self._results)


async def read_batch(
    routing: Routing,
    kind: Kind,
    keys: dict[str, str],
    read: Callable[[Reader], dict[str, T]],
    deadline: Deadline,
) -> Batch[T]:
    """`keys` has the routing key of each name.

    A router refuses a whole request if one of its slots is moving. The names are then grouped again
    by the newest table, in requests with half as many slots, until the moving slot waits alone.
    """
    results: dict[str, T | RingsetError] = {}

    async def read_slots(slots: list[list[str]]) -> None:
        names = [name for slot in slots for name in slot]
        spans = len(slots) > 1
        try:
            found = read(await routing.call(keys[names[0]], kind, texts(names), deadline, spans))
            if set(names) - found.keys():
                raise RingsetError("BAD_PACKET", "the response is incomplete")
            results.update((name, found[name]) for name in names)
        except RingsetError as error:
            if error.code in ("CLIENT_CLOSED", "FORBIDDEN") or routing.final_refusal():
                raise
            if spans and error.code in SLOT_REFUSALS:
                await read_names(names, len(slots) / 2)
            else:
                results.update(dict.fromkeys(names, error))

    async def read_names(names: Iterable[str], slots_max: float) -> None:
        table = await routing.ready(deadline.at)
        requests = _requests(table, {name: keys[name] for name in names}, slots_max)
        await asyncio.gather(*map(read_slots, requests))

    await read_names(keys, _REQUEST_ITEMS)
    return Batch({name: results[name] for name in keys})


def _requests(table: Table, keys: dict[str, str], slots_max: float) -> Iterator[list[list[str]]]:
    """Each request has the names of some slots of one set."""
    by_slot = defaultdict[int, list[str]](list)
    for name, key in keys.items():
        by_slot[table.slot_of(key)].append(name)
    by_set = defaultdict[str, list[list[str]]](list)
    for slot, names in by_slot.items():
        set_id = table.owners[slot].set_id
        slots = by_set[set_id]
        if slots and (len(slots) >= slots_max or sum(map(len, slots), len(names)) > _REQUEST_ITEMS):
            yield by_set.pop(set_id)
        by_set[set_id].append(names)
    yield from by_set.values()
