"""A logic client for ringset. See docs/build/python.md."""

from .client import Device, LogicClient, Sent
from .errors import RingsetError
from .routing import Counters, Route
from .sessions import group_session, p2p_session

__all__ = [
    "Counters",
    "Device",
    "LogicClient",
    "RingsetError",
    "Route",
    "Sent",
    "group_session",
    "p2p_session",
]
