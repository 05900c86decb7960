"""The users whom an instance has served recently, and their results."""

import time
from collections import OrderedDict
from dataclasses import dataclass, field

from .packets import Result

_IDLE_S = 600
_RESULTS = 100
_RESULTS_BYTES = 1024 * 1024
_MEMORY_BYTES = 128 * 1024 * 1024
_ENTRY_BYTES = 600


@dataclass(frozen=True)
class Kept:
    digest: bytes
    """A hash of the data of the request."""
    result: Result


def _size(request_id: str, kept: Kept) -> int:
    return _ENTRY_BYTES + len(request_id) + len(kept.result.data)


@dataclass
class _Results:
    by_id: dict[str, Kept] = field(default_factory=dict)
    size_bytes: int = 0

    def add(self, request_id: str, kept: Kept) -> None:
        self.by_id[request_id] = kept
        self.size_bytes += _size(request_id, kept)
        while len(self.by_id) > _RESULTS or self.size_bytes > _RESULTS_BYTES:
            oldest = next(iter(self.by_id))
            self.size_bytes -= _size(oldest, self.by_id.pop(oldest))


@dataclass
class _User:
    at: float = 0
    keyed: _Results = field(default_factory=_Results)
    others: _Results = field(default_factory=_Results)

    @property
    def size_bytes(self) -> int:
        return _ENTRY_BYTES + self.keyed.size_bytes + self.others.size_bytes

    def results(self, is_keyed: bool) -> _Results:
        return self.keyed if is_keyed else self.others


class ServedUsers:
    """Each user has separate results, so a user can neither read nor displace those of another."""

    def __init__(self) -> None:
        self._users = OrderedDict[str, _User]()
        self._size_bytes = 0

    def __contains__(self, uid: str) -> bool:
        return uid in self._users

    def touch(self, uid: str) -> None:
        """Notes a request of the user."""
        self._touched(uid)

    def find(self, uid: str, is_keyed: bool, request_id: str) -> Kept | None:
        user = self._users.get(uid)
        return user.results(is_keyed).by_id.get(request_id) if user else None

    def keep(self, uid: str, is_keyed: bool, request_id: str, kept: Kept) -> None:
        user = self._touched(uid)
        self._size_bytes -= user.size_bytes
        user.results(is_keyed).add(request_id, kept)
        self._size_bytes += user.size_bytes

    def sweep(self) -> None:
        """Forgets the users who are idle, or for whom there is no memory."""
        while oldest := next(iter(self._users.values()), None):
            if time.monotonic() - oldest.at < _IDLE_S and self._size_bytes <= _MEMORY_BYTES:
                return
            self._size_bytes -= self._users.popitem(last=False)[1].size_bytes

    def _touched(self, uid: str) -> _User:
        if uid not in self._users:
            self._users[uid] = _User()
            self._size_bytes += _ENTRY_BYTES
        self._users.move_to_end(uid)
        self._users[uid].at = time.monotonic()
        return self._users[uid]
