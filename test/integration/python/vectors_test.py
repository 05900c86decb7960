import json
import unittest
from dataclasses import replace
from pathlib import Path

from ringset import Device, RingsetError, p2p_session, packets
from ringset.packets import Hint, Kind, Order, Welcome
from ringset.sessions import id_of_key, routing_key
from ringset.table import Router, apply_delta, content_hash, decode_table
from ringset.wire import Frame, Reader, decode_frame, encode_frame, texts

VECTORS = json.loads((Path(__file__).parents[3] / "docs/protocol-vectors.json").read_bytes())
FRAMES = {vector["kind"]: vector for vector in VECTORS["frames"]}
TABLE = {name: bytes.fromhex(value) for name, value in VECTORS["table"].items()}


def frame(kind: str) -> Frame:
    return decode_frame(bytes.fromhex(FRAMES[kind]["hex"])[4:])


def payload(kind: str) -> Reader:
    return Reader(frame(kind).payload)


class Vectors(unittest.TestCase):
    def test_frames(self) -> None:
        for kind, vector in FRAMES.items():
            self.assertEqual(encode_frame(frame(kind)).hex(), vector["hex"])
        header = Frame(0, b"", 0x0123456789AB, 258, 5000, cluster_tag=0x4D2E, epoch=7)
        for known in Kind:
            self.assertEqual(replace(frame(known.name), payload=b""), replace(header, kind=known))

    def test_requests(self) -> None:
        order = Order(0xA1B2C3D4E5F6, 12, 10, 4, 5)
        for kind, encoded in {
            "HELLO": packets.hello("orders", 0x0123456789AB),
            "APPEND": packets.append("p2p/ann/bob", "ann", "phone-1", 7, "héllo", order),
            # The SDK omits the added field `withInvitations`, which is absent in the vector.
            "LOOKUP": texts(["ann"]) + b"\0",
            "LATEST": texts(["p2p/ann/bob"]),
            "SEQUENCE": packets.sequence("orders", 100),
        }.items():
            self.assertEqual(encoded, frame(kind).payload)

    def test_answers(self) -> None:
        at_ms = 1_700_000_000_000
        welcome = Welcome("n1", {"router/s1/1": 0}, [Hint("s1", 2, 9)])
        self.assertEqual(packets.read_welcome(payload("WELCOME")), welcome)
        self.assertEqual(
            packets.read_append_ok(payload("APPEND_OK")), packets.Appended(300, False, at_ms, None)
        )
        devices = [Device("phone-1", "mobile", "t1", at_ms)]
        self.assertEqual(packets.read_lookup_ok(payload("LOOKUP_OK")), {"ann": devices})
        self.assertEqual(packets.read_latest_ok(payload("LATEST_OK")), {"p2p/ann/bob": 299})
        self.assertEqual(packets.read_sequence_ok(payload("SEQUENCE_OK")), range(1001, 1101))
        refusal = packets.read_error(payload("ERROR"))
        self.assertEqual((refusal.error.code, refusal.retry_after_ms), ("RATE_LIMITED", 200))

    def test_unknown_code(self) -> None:
        refusal = packets.read_error(Reader(b"\x02\xff\x7f\0\0\0later fields"))
        self.assertEqual((refusal.error.code, refusal.error.outcome), ("TIMEOUT", "unknown"))

    def test_sessions_and_keys(self) -> None:
        for vector in VECTORS["sessions"]:
            self.assertEqual(p2p_session(*vector["uids"]), vector["session"])
            self.assertEqual(routing_key(vector["session"]), vector["routingKey"])
        for vector in VECTORS["keys"]:
            self.assertEqual(id_of_key(vector["key"]), vector["clientMsgId"])
        for session in "p2p/bob/ann", "p2p/ann", "p2p/a%/b", "group/", "group/\n", "x/y", "\ud800":
            with self.assertRaisesRegex(RingsetError, "BAD_SESSION"):
                routing_key(session)

    def test_table_and_delta(self) -> None:
        table = decode_table(TABLE["hex"])
        self.assertEqual((table.epoch, table.cluster_tag), (7, 0x4E5F))
        self.assertEqual(table.routers, {"s1": [Router(1, "n1", "127.0.0.1:7101", True, True)]})
        self.assertEqual(apply_delta(table, TABLE["delta"]), TABLE["result"])
        self.assertIsNone(apply_delta(decode_table(TABLE["result"]), TABLE["delta"]))

    def test_routes(self) -> None:
        for routes in VECTORS["routes"], VECTORS["routesWithSplits"]:
            table = decode_table(bytes.fromhex(routes["table"]))
            for vector in routes["keys"]:
                slot = table.slot_of(vector["key"])
                found = slot, table.owners[slot].set_id, table.owners[slot].slot_epoch
                self.assertEqual(found, (vector["slot"], vector["setId"], vector["slotEpoch"]))

    def test_damaged_tables(self) -> None:
        whole = TABLE["hex"]
        for length in range(len(whole) - 13):
            cut = whole[:length]
            for data in cut + content_hash(cut).to_bytes(8, "big"), cut + b"?" + whole[length + 1 :]:
                with self.assertRaisesRegex(RingsetError, "BAD_PACKET"):
                    decode_table(data)


if __name__ == "__main__":
    unittest.main()
