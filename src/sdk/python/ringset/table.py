"""The parts of the routing table that a logic client needs, and deltas."""

import zlib
from dataclasses import dataclass

from .errors import RingsetError
from .wire import FRAME_BYTES, Reader

_FORMAT = 2
_DELTA = 0x80
_SPLITS_LEVEL = 5
_HASH_BYTES = 8
_U32 = 0xFFFFFFFF


@dataclass(frozen=True)
class Router:
    replica_id: int
    node_id: str
    address: str
    is_voter: bool
    is_up: bool


@dataclass(frozen=True)
class Gateway:
    id: str
    node_id: str
    address: str
    is_up: bool


@dataclass(frozen=True)
class Owner:
    set_id: str
    slot_epoch: int


@dataclass(frozen=True)
class Table:
    encoded: bytes
    cluster_id: int
    epoch: int
    level: int
    routers: dict[str, list[Router]]
    """By set."""
    owners: list[Owner]
    """By slot."""
    tenants: dict[str, range]
    """The original slots of each prefix that was declared before the first start."""
    splits: list[str]
    """The prefixes of the tenants that were added later, in their order."""
    gateways: dict[str, list[Gateway]]
    """By set."""

    @property
    def cluster_tag(self) -> int:
        return self.cluster_id & 0xFFFF or 1

    def slot_of(self, key: str) -> int:
        crc = zlib.crc32(key.encode())
        for prefix, slots in self.tenants.items():
            if key.startswith(prefix):
                return slots[crc % len(slots)]
        slot_count = len(self.owners) // (1 + len(self.splits))
        numbers = (i + 1 for i, prefix in enumerate(self.splits) if key.startswith(prefix))
        common = slot_count - sum(map(len, self.tenants.values()))
        return max(numbers, default=0) * slot_count + crc % common


def is_delta(data: bytes) -> bool:
    return data[:1] == bytes([_DELTA])


def epoch_of(data: bytes) -> int:
    """Of a table, or of the result of a delta."""
    reader = Reader(data)
    reader.take(7)
    return reader.uint()


def apply_delta(old: Table, delta: bytes) -> bytes | None:
    """None if the delta belongs to another table."""
    reader = Reader(delta)
    reader.take(7)
    _new_epoch, old_epoch = reader.uint(), reader.uint()
    if old_epoch != old.epoch or reader.take(_HASH_BYTES) != old.encoded[-_HASH_BYTES:]:
        return None
    size = reader.uint()
    _require(size <= FRAME_BYTES, "is too large")
    result = bytearray()
    while len(result) < size:
        length, is_copy = divmod(reader.uint(), 2)
        offset = reader.uint() if is_copy else 0
        result += old.encoded[offset : offset + length] if is_copy else reader.take(length)
    return bytes(result)


def content_hash(data: bytes) -> int:
    a, b = 0x811C9DC5, 0x9E3779B9
    for byte in data:
        a = (a ^ byte) * 0x01000193 & _U32
        b = (b ^ byte) * 0x5BD1E995 & _U32
        b ^= b >> 15
    high = _mix(a ^ len(data)) ^ (_mix(b) * 3 & _U32)
    return (high & 0x1FFFFF) << 32 | _mix(b ^ high)


def decode_table(data: bytes) -> Table:
    """Raises BAD_PACKET."""
    content, stated = data[:-_HASH_BYTES], data[-_HASH_BYTES:]
    _require(content_hash(content) == int.from_bytes(stated, "big"), "has a wrong hash")
    reader = _TableReader(content)
    _require(reader.u8() == _FORMAT, "has an unknown format")
    cluster_id, epoch, exponent, level = reader.u48(), reader.uint(), reader.u8(), reader.uint()
    _require(exponent <= 15, "has too many slots")
    slot_count = 1 << exponent
    routers = dict(reader.one_set() for _ in range(reader.uint()))
    owners = reader.owners(slot_count, routers)
    reader.skip_to_tenants()
    tenants = dict(reader.tenant() for _ in range(reader.uint()))
    splits = reader.splits() if level >= _SPLITS_LEVEL else []
    _require(slot_count * (1 + len(splits)) <= 0xFFFF, "has too many slots")
    if splits:
        owners += reader.owners(slot_count * len(splits), routers)
    return Table(data, cluster_id, epoch, level, routers, owners, tenants, splits, reader.gateways)


class _TableReader(Reader):
    """Skipped fields are read too, because they may add texts to the pool."""

    def __init__(self, data: bytes) -> None:
        super().__init__(data)
        self.gateways: dict[str, list[Gateway]] = {}
        self._pool: list[str] = []

    def pooled(self) -> str:
        number = self.uint()
        if number == 0:
            self._pool.append(self.text())
        _require(number <= len(self._pool), "refers to an unknown string")
        return self._pool[number - 1]

    def pooled_list(self) -> list[str]:
        return [self.pooled() for _ in range(self.uint())]

    def one_set(self) -> tuple[str, list[Router]]:
        set_id, _zone, _state, _weight = self.pooled(), self.pooled(), self.u8(), self.uint()
        self.gateways[set_id] = []
        for _gateway in range(self.uint()):
            self.gateways[set_id].append(Gateway(*self._process()))
            self.pooled_list()
        for _logic in range(self.uint()):
            self._process()
        return set_id, [self._router() for _ in range(self.uint())]

    def owners(self, slots: int, sets: dict[str, list[Router]]) -> list[Owner]:
        owners: list[Owner] = []
        for _run in range(self.uint()):
            count, owner = self.uint(), Owner(self.pooled(), self.uint())
            _require(count <= slots - len(owners) and owner.set_id in sets, "has a bad slot run")
            owners += [owner] * count
        _require(len(owners) == slots, "has slots without an owner")
        return owners

    def splits(self) -> list[str]:
        """Reads from the end of the tenants."""
        if self.u8():  # The origin.
            self.text(), self.uint(), self.uint()
        if self.u8():  # The settings.
            self.uint()
            for _setting in range(self.uint()):
                self.text(), self.text()
        for _key in range(self.uint() if self.u8() else 0):
            self.text(), self.text(), self._texts(), self.text()
            self.uint(), self.uint(), self.uint()
        if self.u8():  # The lineage.
            self.u8(), self._texts(), self.u8() and self.uint()
        for _zone in range(self.uint() if self.u8() else 0):
            self.text(), self._texts()
        splits = []
        for _split in range(self.uint() if self.u8() else 0):
            splits.append(self.pooled())
            self.uint(), self.pooled(), self.uint()
        return splits

    def _texts(self) -> list[str]:
        return [self.text() for _ in range(self.uint())]

    def skip_to_tenants(self) -> None:
        for _pin in range(self.uint()):
            self.u8(), self.pooled(), self.pooled()
        for _arbiter in range(self.uint()):
            self.u8(), self.pooled(), self.pooled()
        for _move in range(self.uint()):
            self.uint(), self.pooled(), self.uint()
        for _rule in range(self.uint()):
            self.pooled(), self.uint(), self.pooled_list(), self.pooled_list()

    def tenant(self) -> tuple[str, range]:
        _id, prefix, first, count = self.pooled(), self.pooled(), self.uint(), self.uint()
        return prefix, range(first, first + count)

    def _router(self) -> Router:
        replica_id, node_id, address = self.u8(), self.pooled(), self.pooled()
        role, _boot_id, state = self.u8(), self.u48(), self.u8()
        return Router(replica_id, node_id, address, is_voter=role == 0, is_up=state == 0)

    def _process(self) -> tuple[str, str, str, bool]:
        own_id, node_id, _boot_id, address = self.pooled(), self.pooled(), self.u48(), self.pooled()
        state, _version, _weight = self.u8(), self.pooled(), self.uint()
        return own_id, node_id, address, state == 0


def _mix(x: int) -> int:
    x = (x ^ x >> 16) * 0x85EBCA6B & _U32
    x = (x ^ x >> 13) * 0xC2B2AE35 & _U32
    return x ^ x >> 16


def _require(condition: bool, problem: str) -> None:
    if not condition:
        raise RingsetError("BAD_PACKET", f"the routing table {problem}")
