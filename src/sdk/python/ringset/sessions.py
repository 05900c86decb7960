"""Session ids, their routing keys, and the ids of idempotency keys."""

import hashlib
import re
import zlib

from .errors import RingsetError

FIRST_KEY_ID = 1 << 52
"""Message ids from this value on stand for idempotency keys."""

_UID_BYTES = 64
_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f]")


def checked(value: str, most_bytes: int, code: str = "INVALID_ARGUMENT") -> str:
    try:
        if isinstance(value, str) and 0 < len(value.encode()) <= most_bytes:
            return value
    except UnicodeEncodeError:
        pass
    raise RingsetError(code, f"{value!r:.80} is not a string of 1 to {most_bytes} bytes")


def checked_uid(uid: str, code: str = "BAD_UID") -> str:
    if _CONTROL.search(checked(uid, _UID_BYTES, code)):
        raise RingsetError(code, f"{uid!r} has a control character")
    return uid


def p2p_session(uid: str, other: str) -> str:
    """The session of two users. Raises BAD_UID."""
    # Python compares code points, and the protocol compares UTF-16 code units.
    pair = sorted(map(checked_uid, (uid, other)), key=lambda name: name.encode("utf-16-be"))
    return "/".join(["p2p", *map(_escape, pair)])


def group_session(name: str) -> str:
    """The session of a group. Raises BAD_SESSION."""
    return f"group/{_escape(checked_uid(name, 'BAD_SESSION'))}"


def routing_key(session: str) -> str:
    """Raises BAD_SESSION."""
    kind, *parts = checked(session, 400, "BAD_SESSION").split("/")
    names = [part.replace("%2F", "/").replace("%25", "%") for part in parts]
    for name in names:
        checked_uid(name, "BAD_SESSION")
    if kind == "group" and len(names) == 1 and session == group_session(*names):
        return names[0]
    if kind == "p2p" and len(names) == 2 and session == p2p_session(*names):
        return names[zlib.crc32(session.encode()) & 1]
    raise RingsetError("BAD_SESSION", f"{session!r} must come from p2p_session or group_session")


def id_of_key(key: str) -> int:
    digest = hashlib.sha256(key.encode()).digest()
    return FIRST_KEY_ID + (int.from_bytes(digest[:8], "big") >> 12)


def _escape(name: str) -> str:
    return name.replace("%", "%25").replace("/", "%2F")
