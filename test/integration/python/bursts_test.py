"""Bursts in virtual time, against a set that needs a second for each request."""

import asyncio
import random
import selectors
import unittest
from unittest.mock import patch

from ringset import RingsetError, p2p_session
from ringset.calls import Calls, Settings
from ringset.packets import Refusal
from ringset.table import Router, decode_table
from vectors_test import TABLE, frame


class VirtualTime(selectors.SelectSelector):
    now = 100.0

    def select(self, timeout=None):
        self.now += timeout
        return []


def in_virtual_time(work):
    """Returns the result, and the elapsed seconds."""
    clock = VirtualTime()
    loop = asyncio.SelectorEventLoop(clock)
    loop.time = lambda: clock.now
    result = loop.run_until_complete(work)
    loop.close()
    return result, clock.now - 100


def new_calls(wait_for_set=True):
    with patch("ringset.calls.Dialer") as dialer:
        dialer.return_value.key = None
        calls = Calls(Settings(["a:1"], "", "test", 2.5, wait_for_set))
    calls._routing.table, calls._routing._search = decode_table(TABLE["hex"]), True
    return calls


def burst(peers, timeout_s=None, latency_s=1):
    """Returns the number of stored messages, and the elapsed seconds."""

    async def step(request, _table):
        await asyncio.sleep(latency_s)
        request.answer = frame("APPEND_OK").payload

    async def run():
        calls = new_calls()
        calls._routing._step = step
        sent = [calls.append("z", p2p_session("z", str(to)), "x", None, timeout_s) for to in peers]
        return await asyncio.gather(*sent, return_exceptions=True)

    results, seconds = in_virtual_time(run())
    return sum(not isinstance(result, Exception) for result in results), seconds


async def append(calls, timeout_s=120):
    return (await calls.append("z", p2p_session("z", "y"), "x", None, timeout_s)).msgid


async def latest(calls):
    return (await calls.latest(["group/g"], 120))["group/g"]


async def lookup(calls):
    return (await calls.lookup(["z"], 120))["z"]


def during_outage(code, wait_for_set, call=append):
    """Calls a set whose routers fail with `code` for 10 s. Returns the outcome."""

    async def attempt(request, _table, _router):
        await asyncio.sleep(0.1)
        if asyncio.get_running_loop().time() < 110:
            return Refusal(RingsetError(code))
        request.answer = frame("APPEND_OK").payload

    async def run():
        calls = new_calls(wait_for_set)
        routers = calls._routing.table.routers
        for set_id in routers:
            routers[set_id] = [Router(1, "n1", "a:1", is_voter=True, is_up=False)]
        calls._routing._attempt = attempt
        try:
            return await call(calls)
        except RingsetError as error:
            return error.code

    outcome, seconds = in_virtual_time(run())
    return outcome, int(seconds)


class Outages(unittest.TestCase):
    def test_are_waited_for_or_reported_at_once(self):
        self.assertEqual(during_outage("TIMEOUT", True), (300, 10))
        self.assertEqual(during_outage("TIMEOUT", False), ("SET_INTERRUPTED", 1))
        self.assertEqual(during_outage("UNREACHABLE", False), ("SET_UNAVAILABLE", 1))
        self.assertEqual(during_outage("TIMEOUT", False, latest), ("SET_INTERRUPTED", 1))
        self.assertEqual(during_outage("TIMEOUT", False, lookup), ("SET_UNAVAILABLE", 1))
        for code, reported in [("TIMEOUT", "TIMEOUT"), ("UNREACHABLE", "SET_UNAVAILABLE")]:
            self.assertEqual(during_outage(code, True, lambda it: append(it, 5.5)), (reported, 5))

    def test_do_not_delay_another_set(self):
        async def run():
            calls = new_calls()
            set_of = calls._routing._set_of = lambda key: "s1" if key == "healthy" else "s2"

            async def step(request, _table):
                await asyncio.sleep(1 if set_of(request.key) == "s1" else 1000)
                request.answer = frame("APPEND_OK").payload

            calls._routing._step = step
            sends = [calls.append("z", f"group/g{i}", "x", None, 60) for i in range(1100)]
            flood = asyncio.gather(*sends, return_exceptions=True)
            await asyncio.sleep(1)
            sent = await calls.append("z", "group/healthy", "x", None, 2)
            await flood
            return sent.msgid

        self.assertEqual(in_virtual_time(run())[0], 300)

    def test_make_no_retry_a_duplicate(self):
        def outcome(key, in_doubt, same_device):
            async def step(request, _table):
                request.in_doubt = in_doubt
                request.answer = b"\1\1\1" + (b"" if same_device is None else b"\0\0\0\1")
                request.answer += b"" if same_device is None else bytes([same_device])

            async def run():
                calls = new_calls()
                calls._routing._step = step
                return await calls.append("z", p2p_session("z", "y"), "x", key, None)

            sent, _ = in_virtual_time(run())
            return sent.duplicate, sent.uncertain

        self.assertEqual(outcome(None, True, None), (False, False))
        self.assertEqual(outcome("k", True, True), (False, False))
        self.assertEqual(outcome("k", True, False), (True, False))
        self.assertEqual(outcome("k", True, None), (True, True))
        self.assertEqual(outcome("k", False, None), (True, False))


class Bursts(unittest.TestCase):
    def test_complete_beyond_the_default_timeout(self):
        self.assertEqual(burst([1] * 640), (640, 5))
        self.assertEqual(burst(range(2000))[0], 2000)

    def test_fail_together_without_progress(self):
        self.assertEqual(burst([1] * 20, latency_s=60), (0, 2.5))

    def test_keep_an_explicit_timeout(self):
        self.assertEqual(burst([1] * 640, timeout_s=3.5), (384, 3.5))


class Order(unittest.TestCase):
    def test_is_kept_when_messages_are_lost_or_abandoned(self):
        async def run(rng):
            stored, attempts = [], []

            async def attempt(request, _table, _router):
                number, order = request.payload
                attempts.append(number)
                self.assertLessEqual(order.window, 128)
                is_early = order.after > (stored[-1][1] if stored else 0)
                code = "OVERLOADED" if rng.random() < 0.005 else is_early and "OUT_OF_ORDER"
                if not code:
                    stored.append((number, order.position))
                await asyncio.sleep(0.01)
                if code:
                    return Refusal(RingsetError(code))
                request.answer = frame("APPEND_OK").payload

            calls = new_calls()
            calls._routing._attempt = attempt
            for set_id in calls._routing.table.routers:
                calls._routing.table.routers[set_id] = [Router(1, "n1", "a:1", True, True)]
            sends = [calls.append("z", "group/g", str(i), None, 60) for i in range(600)]
            tasks = [asyncio.create_task(send) for send in sends]
            await asyncio.sleep(0.025)
            abandoned = {i for i in rng.sample(range(600), 20) if tasks[i].cancel()}
            await asyncio.wait(tasks)
            numbers = [number for number, _ in stored]
            self.assertEqual(numbers, sorted(set(numbers)))
            self.assertLessEqual(set(range(600)) - abandoned, set(numbers))
            self.assertLess(len(attempts), 3 * 600)

        def encode(*fields):
            return int(fields[-2]), fields[-1]

        for seed in range(3):
            with self.subTest(seed=seed), patch("ringset.packets.append", encode):
                self.assertLess(in_virtual_time(run(random.Random(seed)))[1], 1.5)


if __name__ == "__main__":
    unittest.main()
