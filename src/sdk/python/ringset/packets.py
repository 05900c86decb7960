"""The payloads that a logic client sends and reads."""

from collections.abc import Callable, Sequence
from dataclasses import astuple, dataclass
from enum import IntEnum

from .errors import RingsetError, code_of
from .sessions import FIRST_KEY_ID
from .wire import Reader, sized, text, texts, u48, uint


class Kind(IntEnum):
    HELLO = 2
    WELCOME = 3
    ERROR = 4
    TABLE_PULL = 5
    TABLE = 6
    LINK_PING = 7
    LINK_PONG = 8
    LINK_PROBE = 9
    HANDLE = 40
    HANDLE_OK = 41
    OFFER = 42
    OFFER_OK = 43
    APPEND = 64
    APPEND_OK = 65
    LOOKUP = 70
    LOOKUP_OK = 71
    LATEST = 72
    LATEST_OK = 73
    SEQUENCE = 78
    SEQUENCE_OK = 79


class Accepts(IntEnum):
    ANY = 0
    KNOWN_USER = 1
    KNOWN_REQUEST = 2


class Mode(IntEnum):
    ONCE = 0
    RECOVER = 1
    KEYED = 2


class Outcome(IntEnum):
    DONE = 0
    REFUSED = 1
    FAILED = 2
    BUSY = 3
    STRANGER = 4
    FORGOTTEN = 5
    REUSED = 6
    MALFORMED = 7


class Cause(IntEnum):
    USER = 0
    FULL = 1
    LATER = 2


OWN_ENDPOINT = 0
_LOGIC_CLIENT = 1
_CLASSES = {0: "mobile", 1: "desktop", 2: "web", 3: "bot"}


@dataclass(frozen=True)
class Hint:
    set_id: str
    replica_id: int
    term: int


@dataclass(frozen=True)
class Welcome:
    node_id: str
    endpoints: dict[str, int]
    hints: list[Hint]


@dataclass(frozen=True)
class Refusal:
    error: RingsetError
    retry_after_ms: int = 0
    hint: Hint | None = None


@dataclass(frozen=True)
class Order:
    stream: int
    position: int
    after: int = 0
    window: int = 1
    conn_seq: int = 0


@dataclass(frozen=True)
class Device:
    """A connected device of a user."""

    device_id: str
    device_class: str
    gateway: str
    since_ms: int


@dataclass(frozen=True)
class Handle:
    uid: str
    device_id: str
    tenant: str
    accepts: int
    name: str
    id: str
    mode: int
    timeout_ms: int
    data: bytes
    is_guest: bool = False


@dataclass(frozen=True)
class Result:
    outcome: Outcome
    reason: str = ""
    data: bytes = b""
    cause: Cause | None = None
    retry_after_ms: int = 0


@dataclass(frozen=True)
class Report:
    """What an instance says about itself in each offer."""

    has_affinity: bool
    concurrency: int
    running: int
    requests: int
    failures: int
    guests: int
    peers: int


def hello(name: str, boot_id: int) -> bytes:
    endpoints = uint(1) + sized(bytes([OWN_ENDPOINT]) + text(f"logic/{name}"))
    # No secret ids, no padding and no place.
    return text(name) + u48(boot_id) + bytes([_LOGIC_CLIENT]) + endpoints + bytes(3)


def append(
    session: str, uid: str, device_id: str, client_msg_id: int, body: str | bytes, order: Order
) -> bytes:
    identity = text(session) + text(uid) + text(device_id) + uint(client_msg_id)
    plain_header = sized(b"")
    if isinstance(body, str):
        content = b"\0" + plain_header + text(body)
    else:
        content = b"\1" + plain_header + sized(body)
    numbers = order.position, order.after, order.window, order.conn_seq
    ordered = b"\1" + sized(u48(order.stream) + b"".join(map(uint, numbers)))
    not_counted = b"\0"
    has_key = b"\1\1" if client_msg_id >= FIRST_KEY_ID else b"\0"
    return identity + content + ordered + not_counted + has_key


def sequence(name: str, count: int) -> bytes:
    return text(name) + uint(count)


def offer(
    name: str, instance_id: int, started_at_ms: int, version: str, names: Sequence[str], key: str
) -> bytes:
    """Without the fields that change: see `offer_end`."""
    identity = text(name) + u48(instance_id) + uint(started_at_ms)
    return identity + text(version) + texts(names) + text(key)


def offer_end(is_stopping: bool, report: Report) -> bytes:
    return bytes([is_stopping, 1]) + sized(b"".join(map(uint, astuple(report))))


def handle_ok(result: Result) -> bytes:
    detail = b"\0"
    if result.cause is not None:
        detail = b"\1" + sized(bytes([result.cause]) + uint(result.retry_after_ms))
    return bytes([result.outcome]) + text(result.reason) + sized(result.data) + detail


def read_offer_ok(reader: Reader) -> int:
    return 0 if reader.is_over else reader.uint()


def read_handle(reader: Reader) -> Handle:
    who = reader.text(), reader.text(), reader.text(), reader.u8()
    what = reader.text(), reader.text(), reader.u8(), reader.uint()
    return Handle(*who, *what, reader.take(reader.uint()), not reader.is_over and reader.u8() == 1)


def read_welcome(reader: Reader) -> Welcome:
    node_id = reader.text()
    reader.u48()
    endpoints = reader.records(lambda endpoint: (endpoint.u8(), endpoint.text()))
    return Welcome(node_id, {name: index for index, name in endpoints}, reader.records(_hint))


def read_error(reader: Reader) -> Refusal:
    fallback = reader.uint()
    error = RingsetError(code_of(reader.uint(), fallback), reader.text())
    return Refusal(error, reader.uint(), _hint(reader.record()) if reader.u8() else None)


@dataclass(frozen=True)
class Appended:
    msgid: int
    duplicate: bool
    at_ms: int
    same_device: bool | None
    """For a duplicate: whether the stored message has the request's device id, if that is known."""


def read_append_ok(reader: Reader) -> Appended:
    def added(read: Callable[[], object]) -> object:
        return None if reader.is_over or reader.u8() == 0 else read()

    msgid, duplicate, at_ms = reader.uint(), reader.u8() == 1, reader.uint()
    # The fields `rewritten`, `hookMs` and `retried` are set only by a logic.
    for read in (reader.record, reader.uint, reader.u8):
        added(read)
    same_device = added(reader.u8)
    return Appended(msgid, duplicate, at_ms, None if same_device is None else same_device == 1)


def read_lookup_ok(reader: Reader) -> dict[str, list[Device]]:
    return dict(reader.records(lambda user: (user.text(), user.records(_device))))


def read_latest_ok(reader: Reader) -> dict[str, int]:
    return dict(reader.records(lambda cursor: (cursor.text(), cursor.uint())))


def read_sequence_ok(reader: Reader) -> range:
    first = reader.uint()
    return range(first, first + reader.uint())


def _hint(reader: Reader) -> Hint:
    return Hint(reader.text(), reader.u8(), reader.uint())


def _device(reader: Reader) -> Device:
    device_id = reader.text()
    device_class = _CLASSES.get(reader.u8(), "desktop")
    gateway = reader.text()
    _boot_id, _conn_id, _conn_seq = reader.u48(), reader.uint(), reader.uint()
    return Device(device_id, device_class, gateway, reader.uint())
