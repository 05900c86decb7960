"""A logic client for ringset. See docs/build/python.md."""

from .api import ApiClient
from .batch import Batch
from .calls import Sent
from .client import BlockingLogicClient, LogicClient
from .errors import RingsetError
from .handlers import HandlerError, HandlerRequest, TryAgain
from .packets import Device
from .routing import Counters, Route
from .sessions import group_session, p2p_session

__all__ = [
    "ApiClient",
    "Batch",
    "BlockingLogicClient",
    "Counters",
    "Device",
    "HandlerError",
    "HandlerRequest",
    "LogicClient",
    "RingsetError",
    "Route",
    "Sent",
    "TryAgain",
    "group_session",
    "p2p_session",
]
