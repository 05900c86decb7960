"""What the handlers of an application get and raise, and how they are started."""

import asyncio
import inspect
import logging
import re
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any

from . import values
from .errors import RingsetError
from .packets import Cause, Outcome, Result
from .waiting import native, task_wait

_NAME = re.compile(r"[\w-]+(\.[\w-]+)*", re.ASCII)
_REASON = re.compile(r"[\w.-]{1,64}", re.ASCII)
_HTTP_METHODS = {"GET", "POST", "PUT", "PATCH", "DELETE"}
_NAMES = 256
_TEXT_BYTES = 1000
_RESULT_BYTES = 256 * 1024

log = logging.getLogger("ringset")


@dataclass(frozen=True)
class HandlerRequest:
    """A request of a client. The cluster has verified `uid`, and has derived `tenant` from it."""

    name: str
    uid: str
    device_id: str
    tenant: str | None
    data: Any
    """Any JSON value that the client has sent. The handler must check it."""
    key: str | None
    """The idempotency key, if the client has given one. It is unique only with `uid` and `name`."""
    deadline: float
    """By `time.monotonic`."""

    def time_left_s(self) -> float:
        """The time until the client gets TIMEOUT; 0 afterwards."""
        return max(0, self.deadline - time.monotonic())


Handler = Callable[[HandlerRequest], Any]
"""Returns a JSON value of at most 256 KiB, or raises `HandlerError` or `TryAgain`."""


class HandlerError(Exception):
    """A handler raises this to refuse a request.

    The client gets HANDLER_REFUSED with `reason` and the first 1,000 bytes of `text`.
    """

    def __init__(self, reason: str, text: str = "") -> None:
        if not _REASON.fullmatch(reason):
            problem = "a reason must be 1 to 64 letters, digits, _, - and ."
            raise RingsetError("INVALID_ARGUMENT", problem)
        super().__init__(reason, text)
        self.reason = reason
        self.text = text


class TryAgain(Exception):
    """A handler raises this if it has done nothing, and the request should be tried again.

    The instance keeps no result. The client retries the request after `after_s`, which is clamped
    to 0.2 to 60, until its deadline, and then gets OVERLOADED.
    """

    def __init__(self, after_s: float = 1) -> None:
        if not isinstance(after_s, (int, float)):
            raise RingsetError("INVALID_ARGUMENT", "after_s must be a number")
        super().__init__(after_s)
        self.after_s = min(max(0.2, after_s), 60)


class Handlers:
    """Runs an `async def` in the event loop of the application, and any other in a new thread.

    So no handler can block the thread that holds the connections.
    """

    def __init__(
        self, handlers: Mapping[str, Handler], loop: asyncio.AbstractEventLoop | None
    ) -> None:
        if not isinstance(handlers, Mapping) or not 0 < len(handlers) <= _NAMES:
            raise RingsetError("INVALID_ARGUMENT", f"pass a dict with 1 to {_NAMES} handlers")
        for name, handler in handlers.items():
            is_name = isinstance(name, str) and len(name) <= 64 and _NAME.fullmatch(name)
            if not is_name or name in _HTTP_METHODS or not callable(handler):
                raise RingsetError("INVALID_ARGUMENT", f"{name!r} is not the name of a function")
            if loop is None and inspect.iscoroutinefunction(handler):
                raise RingsetError("INVALID_ARGUMENT", f"{name} is async: use LogicClient")
        self.names = list(handlers)
        self._handlers = dict(handlers)
        self.loop = loop

    async def run(self, request: HandlerRequest) -> Result:
        handler = self._handlers[request.name]
        try:
            is_async = inspect.iscoroutinefunction(handler)
            value = handler(request) if is_async else await _in_thread(handler, request)
            if self.loop and inspect.iscoroutine(value):
                future = asyncio.run_coroutine_threadsafe(_contained(value), self.loop)
                value = await asyncio.wrap_future(future)
            data = values.encode(value)
            if len(data) > _RESULT_BYTES:
                raise ValueError(f"the result exceeds {_RESULT_BYTES} bytes")
            return Result(Outcome.DONE, data=data)
        except TryAgain as error:
            return Result(Outcome.BUSY, cause=Cause.LATER, retry_after_ms=int(error.after_s * 1000))
        except HandlerError as error:
            text = str(error.text or error.reason).encode(errors="replace")[:_TEXT_BYTES]
            # The cut may have split a character.
            return Result(Outcome.REFUSED, error.reason, text.decode(errors="ignore").encode())
        except (Exception, asyncio.CancelledError):
            log.exception("the handler %s failed for %s", request.name, request.uid)
            return Result(Outcome.FAILED)


async def _contained(handler: Awaitable[Any]) -> Any:
    """Turns an error such as `SystemExit`, which would stop an event loop, into a plain failure."""
    try:
        return await handler
    except (Exception, asyncio.CancelledError):
        raise
    except BaseException as error:
        raise RuntimeError(f"the handler raised {type(error).__name__}") from error


async def _in_thread(handler: Handler, request: HandlerRequest) -> Any:
    wake, woken = task_wait()
    results: list[Any] = []
    errors: list[Exception] = []

    def run() -> None:
        try:
            results.append(handler(request))
        except Exception as error:
            errors.append(error)
        finally:
            wake()

    native("_thread", "start_new_thread")(run, ())
    await woken
    if not results:
        raise errors[0] if errors else RuntimeError("the handler terminated its thread")
    return results[0]
