"""Bursts in virtual time, against a set that needs a second for each request."""

import asyncio
import selectors
import unittest
from unittest.mock import patch

from ringset import p2p_session
from ringset.calls import Calls, Settings
from ringset.table import decode_table
from vectors_test import TABLE, frame


class VirtualTime(selectors.SelectSelector):
    now = 100.0

    def select(self, timeout=None):
        self.now += timeout
        return []


def burst(peers, timeout_s=None, latency_s=1):
    """Returns the number of stored messages, and the elapsed seconds."""
    clock = VirtualTime()
    loop = asyncio.SelectorEventLoop(clock)
    loop.time = lambda: clock.now

    async def step(request, _table):
        await asyncio.sleep(latency_s)
        request.answer = frame("APPEND_OK").payload

    async def run():
        with patch("ringset.calls.Dialer") as dialer:
            dialer.return_value.key = None
            calls = Calls(Settings([], "", "test", 2.5))
        routing = calls._routing
        routing.table, routing._search, routing._step = decode_table(TABLE["hex"]), True, step
        sent = [calls.append("z", p2p_session("z", str(to)), "x", None, timeout_s) for to in peers]
        return await asyncio.gather(*sent, return_exceptions=True)

    results = loop.run_until_complete(run())
    loop.close()
    return sum(not isinstance(result, Exception) for result in results), clock.now - 100


class Bursts(unittest.TestCase):
    def test_complete_beyond_the_default_timeout(self):
        self.assertEqual(burst([1] * 20), (20, 20))
        self.assertEqual(burst(range(2000))[0], 2000)

    def test_fail_together_without_progress(self):
        self.assertEqual(burst([1] * 20, latency_s=60), (0, 2.5))

    def test_keep_an_explicit_timeout(self):
        self.assertEqual(burst([1] * 20, timeout_s=3.5), (3, 3.5))


unittest.main()
