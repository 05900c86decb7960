"""The ways in which servers run a client. Arguments: a credential, and all peer ports."""

import asyncio
import copy
import ctypes
import gc
import json
import os
import pickle
import secrets
import socket
import stat
import sys
import threading
import time
import traceback
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from unittest import mock

import ringset
from ringset import LogicClient, RingsetError, p2p_session

CREDENTIAL, *NODES = sys.argv[1:]
TIMEOUT_S = 30
WORKERS = 4
real_getaddrinfo = socket.getaddrinfo


def in_children(work, fork=os.fork):
    """The results of `work` in forked processes, as JSON."""
    children = []
    for _ in range(WORKERS):
        output, into = os.pipe()
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            pid = fork()
        if pid == 0:
            try:
                os.write(into, json.dumps(work()).encode())
            except BaseException:
                traceback.print_exc()
            finally:
                os._exit(0)
        os.close(into)
        children.append((pid, output))
    results = []
    for pid, output in children:
        with open(output) as file:
            results.append(json.load(file))
        os.waitpid(pid, 0)
    return results


def connections():
    """The descriptors of this process that are TCP connections."""
    found = []
    for descriptor in range(3, 256):
        with suppress(OSError):
            if stat.S_ISSOCK(os.fstat(descriptor).st_mode):
                with socket.fromfd(descriptor, socket.AF_INET, socket.SOCK_STREAM) as copied:
                    found += [descriptor] if isinstance(copied.getpeername(), tuple) else []
    return found


def port_of(address):
    return int(address.rpartition(":")[2])


def resolving(ports_of):
    """Replaces the name server: `ports_of(host, port)` returns ports of this machine."""

    def getaddrinfo(host, port, *others, **keywords):
        found = (real_getaddrinfo("127.0.0.1", each, *others) for each in ports_of(host, port))
        return [each for entries in found for each in entries if each[1] == socket.SOCK_STREAM]

    return mock.patch("socket.getaddrinfo", getaddrinfo)


class Servers(unittest.TestCase):
    def setUp(self):
        self.session = p2p_session("shop", self._testMethodName[:64])

    def client(self, addresses=NODES):
        client = LogicClient(addresses, CREDENTIAL, timeout_s=TIMEOUT_S)
        self.addCleanup(lambda: asyncio.run(client.close()))
        return client

    def blocking(self):
        client = ringset.BlockingLogicClient(NODES, CREDENTIAL, timeout_s=TIMEOUT_S)
        return self.enterContext(client)

    def send(self, client):
        """Uses a new event loop, like `async_to_sync` and the async views of Flask."""
        return asyncio.run(client.append("shop", self.session, "the same text")).msgid

    def silent_port(self):
        """It accepts connections, and sends nothing."""
        return self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]

    def test_fork_before_the_first_call(self):
        client = self.client()
        self.assertCountEqual(in_children(lambda: self.send(client)), [1, 2, 3, 4])

    def test_fork_after_a_call(self):
        client = self.client()
        self.assertEqual(self.send(client), 1)
        opened = connections()

        def work():
            inherited = connections()
            msgid = self.send(client)
            asyncio.run(client.close())
            return inherited, msgid

        self.assertCountEqual(in_children(work), [[[], msgid] for msgid in (2, 3, 4, 5)])
        self.assertEqual(self.send(client), 6)
        self.assertTrue(opened and set(opened) <= set(connections()))

    def test_fork_without_the_handlers_of_python(self):
        client = self.client()
        fork = ctypes.PyDLL(None).fork
        self.assertCountEqual(in_children(lambda: self.send(client), fork), [1, 2, 3, 4])

    def test_copies_of_the_memory(self):
        first, second = self.client(), self.client()
        randbits = secrets.randbits
        one_device = mock.patch("uuid.uuid4", return_value="device")
        one_stream = mock.patch("secrets.randbits", lambda n: 7 if n == 48 else randbits(n))
        with one_device, one_stream:
            self.assertEqual(self.send(first), 1)
            with self.assertRaisesRegex(RingsetError, "DUPLICATE_EXPIRED"):
                self.send(second)
        self.assertEqual([self.send(second), self.send(first)], [2, 3])

    def test_pickle_and_copy(self):
        client = self.client()
        self.send(client)
        copies = [pickle.loads(pickle.dumps(client)), copy.deepcopy(client), copy.copy(client)]
        self.assertEqual([self.send(each) for each in [*copies, client]], [2, 3, 4, 5])
        for each in copies:
            asyncio.run(each.close())

    def test_an_event_loop_for_each_call_in_several_threads(self):
        client = self.client()
        with ThreadPoolExecutor(8) as pool:
            msgids = list(pool.map(lambda _: self.send(client), range(24)))
        self.assertCountEqual(msgids, range(1, 25))

    def test_blocking_calls_in_several_threads(self):
        client = self.blocking()

        def work(_):
            return [client.append("shop", self.session, "the same text").msgid for _ in range(3)]

        with ThreadPoolExecutor(8) as pool:
            lists = list(pool.map(work, range(8)))
        self.assertCountEqual(sum(lists, []), range(1, 25))
        self.assertEqual(lists, [sorted(each) for each in lists])

    def test_the_other_blocking_calls(self):
        client = self.blocking()
        sent = [client.append("shop", self.session, b"\xff", key="k") for _ in range(2)]
        self.assertEqual([(each.msgid, each.duplicate) for each in sent], [(1, False), (1, True)])
        caller = threading.get_ident()
        sessions = (each for each in [self.session] if threading.get_ident() == caller)
        self.assertEqual(client.latest(sessions), {self.session: 1})
        self.assertEqual(client.lookup(["absent"]), {"absent": []})
        self.assertEqual(len(client.sequence("numbers", 3)), 3)
        self.assertIn(client.route("shop").set_id, ("s1", "s2"))
        with self.assertRaisesRegex(RingsetError, "lone surrogate"):
            client.append("shop", self.session, "\ud83d")

    def test_close_ends_calls_and_connections(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        client = self.client([f"127.0.0.1:{silent.getsockname()[1]}"])
        with ThreadPoolExecutor(1) as pool:
            call = pool.submit(self.send, client)
            with silent.accept()[0]:
                asyncio.run(client.close())
            self.assertEqual(call.exception().code, "CLIENT_CLOSED")
        self.assertEqual(connections(), [])
        with self.assertRaisesRegex(RingsetError, "CLIENT_CLOSED"):
            self.send(client)

    def test_a_cancelled_call_is_not_sent_later(self):
        client = self.client()

        async def work():
            calls = [asyncio.create_task(client.append("shop", self.session, "a")) for _ in "123"]
            await asyncio.sleep(0)
            calls[1].cancel()
            await asyncio.wait([calls[1]])
            connect.set()
            return (await calls[0]).msgid, (await calls[2]).msgid

        connect = threading.Event()
        with resolving(lambda _, port: [port] * connect.wait()):
            self.assertEqual(asyncio.run(work()), (1, 2))

    def test_a_forgotten_client_disconnects(self):
        self.send(LogicClient(NODES, CREDENTIAL, timeout_s=TIMEOUT_S))
        gc.collect()
        end = time.monotonic() + TIMEOUT_S
        while connections():
            self.assertLess(time.monotonic(), end)

    def test_a_name_whose_first_address_is_silent(self):
        silent = self.silent_port()
        with resolving(lambda host, port: [silent, port] if host == "nodes" else [port]):
            self.assertEqual(self.send(self.client([f"nodes:{port_of(NODES[0])}"])), 1)

    def test_forwarded_ports(self):
        silent = self.silent_port()
        forwarded = [f"tunnel:{port_of(node)}" for node in NODES]
        with resolving(lambda host, port: [port if host == "tunnel" else silent]):
            self.assertEqual(self.send(self.client(forwarded)), 1)

    def test_a_name_server_that_fails_at_first(self):
        failures = [socket.gaierror(socket.EAI_AGAIN, "no response")]

        def ports_of(_, port):
            if failures:
                raise failures.pop()
            return [port]

        with resolving(ports_of):
            self.assertEqual(self.send(self.client([f"nodes:{port_of(NODES[0])}"])), 1)


unittest.main(argv=sys.argv[:1])
