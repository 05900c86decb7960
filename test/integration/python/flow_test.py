"""The flow control as a state machine, in virtual time, against a set that fails in seeded ways."""

import asyncio
import random
import unittest

from bursts_test import in_virtual_time, new_calls
from ringset import RingsetError
from ringset.error_codes import CODES
from ringset.packets import Kind
from ringset.table import Router
from ringset.wire import Frame, uint
from vectors_test import frame

REFUSALS = ["NO_LEADER", "OVERLOADED", "SLOT_SEALED", "PROPOSAL_DROPPED", "SET_UNAVAILABLE"]


class FakeLink:
    via = error = None

    def __init__(self, world, replica_id):
        self.world, self.node_id, self.address = world, f"n{replica_id}", f"a:{replica_id}"
        self.endpoints = {f"router/{set_id}/{replica_id}": 1 for set_id in world.table.routers}

    @property
    def is_open(self):
        return self.world.state != "off"

    def send(self, request):
        asyncio.get_running_loop().call_later(0.01, self.answer, request)

    def answer(self, request):
        state = self.world.state
        if state == "serving":
            kind, payload = request.kind + 1, frame(f"{Kind(request.kind).name}_OK").payload
        elif state in REFUSALS:
            # The code and its fallback, an empty text, a retry delay of 100 ms, and no hint.
            kind, payload = Kind.ERROR, uint(CODES[state][0]) * 2 + bytes([0, 100, 0])
        else:
            return
        self.world.routing.on_frame(self, Frame(kind, payload, request.boot_id, request.sequence))


class World:
    """`state` is "serving", "off", "silent", or the code with which the routers refuse."""

    def __init__(self, wait_for_set=True):
        self.state = "serving"
        self.calls = new_calls(wait_for_set)
        self.routing = self.calls._routing
        self.table = self.routing.table
        links = {f"n{id}": FakeLink(self, id) for id in (1, 2, 3)}
        self.routing._links = {(link.address, None): link for link in links.values()}
        self.routing.link_to = lambda node_id, _: links[node_id]
        self.routing._set_of = lambda _: next(iter(self.table.routers))
        self.report(is_up=True)

    def report(self, is_up):
        for set_id in self.table.routers:
            self.table.routers[set_id] = [
                Router(id, f"n{id}", f"a:{id}", True, is_up) for id in (1, 2, 3)
            ]

    def note(self, group, timeout_s=None, wait_for_set=None):
        """A task that ends with "stored" or an error code."""

        async def send():
            try:
                await self.calls.append("z", f"group/{group}", "x", None, timeout_s, wait_for_set)
            except RingsetError as error:
                return error.code
            return "stored"

        return asyncio.create_task(send())


async def results(tasks, limit_s):
    await asyncio.wait(tasks, timeout=limit_s)
    return {task.result() if task.done() else "open" for task in tasks}


class Flow(unittest.TestCase):
    def test_drains_after_the_last_fault(self):
        async def run(rng):
            world = World()
            patient, others = [world.note("g", None, True)], []

            def burst(*options):
                groups = rng.choice([1, 5, 1000])
                return [world.note(i % groups, *options) for i in range(rng.choice([1, 20, 300]))]

            for _ in range(20):
                match rng.randrange(7):
                    case 0 | 1:
                        world.state = rng.choice(["serving", "off", "silent", *REFUSALS])
                    case 2:
                        world.report(rng.random() < 0.5)
                    case 3:
                        patient += burst(None, True)
                    case 4 | 5:
                        others += burst(rng.choice([None, 0.01, 3, 1000]), rng.random() < 0.5)
                    case 6:
                        for task in others[rng.randrange(3) :: 3]:
                            task.cancel()
                await asyncio.sleep(rng.choice([0, 0.01, 0.3, 2]))
            world.state = "serving"
            self.assertEqual(await results(patient, 60), {"stored"})
            await asyncio.sleep(30)
            self.assertEqual([task for task in others if not task.done()], [])
            self.assertEqual(world.routing._pending, {})
            self.assertEqual([it for it in world.calls._send_windows.values() if it.open], [])
            world.state = "silent"
            last = [world.note(i, None, True) for i in range(300)]
            await asyncio.sleep(0.1)
            self.assertEqual(sum(bool(it.link) for it in world.routing._pending.values()), 256)
            world.state = "serving"
            self.assertEqual(await results(last, 10), {"stored"})

        for seed in range(10):
            with self.subTest(seed=seed):
                in_virtual_time(run(random.Random(seed)))

    def test_an_outage_ends_calls_as_in_node(self):
        async def run(state, waiters):
            world = World(wait_for_set=False)
            world.state = state
            # A set that is fenced reports that itself.
            world.report(is_up=state == "SET_UNAVAILABLE")
            waiting = [world.note(i, None, True) for i in range(waiters)]
            early = [world.note(0, 120), world.note("other", 120)]
            self.assertLessEqual(await results(early, 8), {"SET_UNAVAILABLE", "SET_INTERRUPTED"})
            late = [world.note(0, 120), world.note("other", 120)]
            self.assertEqual(await results(late, 0.05), {"SET_UNAVAILABLE"})
            if waiters:
                self.assertEqual(await results([world.note(0, 1, True)], 2), {"SET_UNAVAILABLE"})
                self.assertEqual(await results(waiting, 30), {"open"})
            # The table is outdated, so only a request can show that the set is back.
            world.state = "serving"
            await asyncio.sleep(4)
            self.assertEqual(await results([*waiting, world.note("other")], 5), {"stored"})

        for state in ["off", "silent", "SET_UNAVAILABLE"]:
            for waiters in [0, 300]:
                with self.subTest(state=state, waiters=waiters):
                    in_virtual_time(run(state, waiters))


if __name__ == "__main__":
    unittest.main()
