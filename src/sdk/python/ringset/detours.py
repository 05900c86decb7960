"""Reaches a node through another one while the direct path to it is broken.

The rules are those of the nodes: a detour is used only if it echoes a probe and the direct path
does not, and it ends when the direct path has echoed every probe for a hold-down period.
"""

import asyncio
import itertools
import random
from collections.abc import Callable
from contextlib import suppress

from .dialer import Dialer, Via
from .errors import RingsetError
from .link import Link, probe
from .table import Table

_DETOURS_LEVEL = 9
_MISSING_S = 0.5
"""An ordinary connection attempt gets this time first."""
_TRIAL_S = 4.0
_HEAD_START_S = 0.3
_OVERDUE_S = 0.7
_PROBE_S = 0.25
_RETRY_S = 1.0
_FIRST_HOLD_DOWN_S = 5.0
_LAST_HOLD_DOWN_S = 160.0
_HOLD_DOWN_RESET_S = 600.0
_CANDIDATES = 3


class Detours:
    def __init__(self, dialer: Dialer, link: Callable[[str, Via], Link]) -> None:
        """`link` opens a link to an address through a detour."""
        self.tasks: dict[str, asyncio.Task[None]] = {}
        """By node id."""
        self._dialer = dialer
        self._link = link
        self._hold_downs: dict[str, tuple[float, float]] = {}
        """By node id: the last period, and when it ended."""

    def examine(self, table: Table, node_id: str, direct: Link) -> None:
        """Looks for a detour if a direct link has ended, or does not open soon."""
        if table.level < _DETOURS_LEVEL or self._dialer.key is not None or node_id in self.tasks:
            return
        routers = itertools.chain(*table.routers.values())
        others = {Via(each.node_id, each.address, node_id) for each in routers if each.is_up}
        host = direct.address.rstrip("0123456789")
        ranked = sorted(others, key=lambda each: (each.address.startswith(host), random.random()))
        if paths := [each for each in ranked if each.node_id != node_id][:_CANDIDATES]:
            self.tasks[node_id] = asyncio.create_task(self._select(direct, paths))
            self.tasks[node_id].add_done_callback(lambda _: self.tasks.pop(node_id))

    async def _select(self, direct: Link, paths: list[Via]) -> None:
        await asyncio.sleep(_MISSING_S)
        if direct.is_open:
            return
        address, started = direct.address, _now()
        via = await self._first_to_echo(address, paths)
        if via is None or await self._echoes(address, None, _HEAD_START_S + _now() - started):
            return await asyncio.sleep(_RETRY_S)
        last_s, ended = self._hold_downs.get(via.target, (0, -_HOLD_DOWN_RESET_S))
        has_relapsed = _now() - ended < _HOLD_DOWN_RESET_S
        hold_s = min(2 * last_s, _LAST_HOLD_DOWN_S) if has_relapsed else _FIRST_HOLD_DOWN_S
        detour = self._link(address, via)
        stable = asyncio.create_task(self._await_stable(address, hold_s))
        try:
            await asyncio.wait([detour.task, stable], return_when=asyncio.FIRST_COMPLETED)
        finally:
            stable.cancel()
            detour.task.cancel()
            self._hold_downs[via.target] = (hold_s, _now())

    async def _first_to_echo(self, address: str, paths: list[Via]) -> Via | None:
        async def attempt(turn: int, via: Via) -> Via | None:
            await asyncio.sleep(turn * _PROBE_S)
            return via if await self._echoes(address, via, _TRIAL_S) else None

        attempts = [asyncio.create_task(attempt(*each)) for each in enumerate(paths)]
        try:
            for finished in asyncio.as_completed(attempts):
                if via := await finished:
                    return via
            return None
        finally:
            for each in attempts:
                each.cancel()

    async def _await_stable(self, address: str, hold_s: float) -> None:
        while not await self._echoes(address, None, _TRIAL_S, hold_s):
            await asyncio.sleep(_RETRY_S)

    async def _echoes(self, address: str, via: Via | None, limit_s: float, for_s: float = 0) -> bool:
        """Whether a new connection echoes a probe within `limit_s`, and all further ones in time."""
        with suppress(OSError, EOFError, UnicodeError, RuntimeError, RingsetError):
            started = _now()
            streams = await asyncio.wait_for(self._dialer.connect(address, via), limit_s)
            try:
                await asyncio.wait_for(probe(streams, via), started + limit_s - _now())
                echo_limit_s, end = _OVERDUE_S + (_now() - started) / 3, _now() + for_s
                while _now() < end:
                    await asyncio.sleep(_PROBE_S)
                    await asyncio.wait_for(probe(streams, via), echo_limit_s)
                return True
            finally:
                streams[1].transport.abort()
        return False


def _now() -> float:
    return asyncio.get_running_loop().time()
