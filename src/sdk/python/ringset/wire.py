"""The types and frames of docs/reference/protocol.md."""

import struct
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TypeVar

from .errors import RingsetError

T = TypeVar("T")

UINT_MAX = 2**53 - 1
FRAME_BYTES = 16 * 1024 * 1024
LINK = 0xFF
NO_SLOT = 0xFFFF

_VERSION = 2
_HAS_TABLE = 1
_PRIORITY = 8
_HEADER = struct.Struct(">BBBB6s6sHBBHIHII")


def uint(value: int) -> bytes:
    encoded = bytearray()
    while value >= 0x80:
        encoded.append(value & 0x7F | 0x80)
        value >>= 7
    encoded.append(value)
    return bytes(encoded)


def u48(value: int) -> bytes:
    return value.to_bytes(6, "big")


def sized(value: bytes) -> bytes:
    """The type `bytes`, and also a `record` with these fields."""
    return uint(len(value)) + value


def text(value: str) -> bytes:
    return sized(value.encode())


def texts(values: Sequence[str]) -> bytes:
    return uint(len(values)) + b"".join(map(text, values))


class Reader:
    """Raises BAD_PACKET for malformed bytes. Bytes of later versions may stay unread."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._at = 0

    def take(self, count: int) -> bytes:
        if self._at + count > len(self._data):
            raise RingsetError("BAD_PACKET", "a field is truncated")
        self._at += count
        return self._data[self._at - count : self._at]

    @property
    def is_over(self) -> bool:
        return self._at == len(self._data)

    def rest(self) -> bytes:
        return self.take(len(self._data) - self._at)

    def u8(self) -> int:
        return self.take(1)[0]

    def u48(self) -> int:
        return int.from_bytes(self.take(6), "big")

    def uint(self) -> int:
        value = 0
        for shift in range(0, 56, 7):
            byte = self.u8()
            value |= (byte & 0x7F) << shift
            if byte < 0x80 and value <= UINT_MAX:
                return value
        raise RingsetError("BAD_PACKET", "a number is too large")

    def text(self) -> str:
        try:
            return self.take(self.uint()).decode()
        except UnicodeDecodeError:
            raise RingsetError("BAD_PACKET", "a string is not valid UTF-8") from None

    def record(self) -> "Reader":
        return Reader(self.take(self.uint()))

    def records(self, read: Callable[["Reader"], T]) -> list[T]:
        return [read(self.record()) for _ in range(self.uint())]


@dataclass(frozen=True)
class Frame:
    kind: int
    payload: bytes = b""
    boot_id: int = 0
    sequence: int = 0
    deadline_ms: int = 0
    to: int = LINK
    sender: int = LINK
    cluster_tag: int = 0
    epoch: int = 0
    slot: int = NO_SLOT
    slot_epoch: int = 0
    term: int = 0
    table: bytes | None = None
    """A table or a delta. Only nodes send one."""


def encode_frame(frame: Frame) -> bytes:
    header = _HEADER.pack(
        *(_VERSION, frame.kind, 0, _PRIORITY, u48(frame.boot_id), u48(frame.sequence)),
        *(frame.deadline_ms, frame.to, frame.sender),
        *(frame.cluster_tag, frame.epoch, frame.slot, frame.slot_epoch, frame.term),
    )
    return (len(header) + len(frame.payload)).to_bytes(4, "big") + header + frame.payload


def decode_frame(data: bytes) -> Frame:
    """`data` is a frame without its length."""
    reader = Reader(data)
    version, kind, flags, _, boot_id, sequence, *others = _HEADER.unpack(reader.take(_HEADER.size))
    if version != _VERSION or flags & ~_HAS_TABLE:
        raise RingsetError("BAD_FRAME", f"version {version}, flags {flags}")
    table = reader.take(int.from_bytes(reader.take(4), "big")) if flags else None
    ids = int.from_bytes(boot_id, "big"), int.from_bytes(sequence, "big")
    deadline_ms, to, sender, tag, epoch, slot, slot_epoch, term = others
    payload = reader.rest()
    return Frame(
        kind, payload, *ids, deadline_ms, to, sender, tag, epoch, slot, slot_epoch, term, table
    )
