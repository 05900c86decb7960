"""A client for the server API, over HTTP. See docs/build/api.md."""

import json
import random
import re
import time
import uuid
from collections.abc import Iterator, Mapping
from contextlib import closing
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from typing import Any
from urllib.parse import urlsplit

from .api_methods import Method
from .error_codes import CODES
from .errors import RingsetError

Json = dict[str, Any]

_FIRST_RETRY_S = 0.1
_RETRY_MAX_S = 2.0
_SYNC_WAIT_S = 50
_REPEAT_S = 300
"""Half of the time for which the cluster remembers a retry id."""


class _Failure(Exception):
    """One failed attempt. `may_retry` does not take its outcome into account."""

    def __init__(self, code: str, text: str, is_unknown: bool, may_retry: bool, wait_s: float = 0):
        self.code = code if code in CODES else "INTERNAL"
        self.text = text
        self.is_unknown = is_unknown
        self.may_retry = may_retry
        self.wait_s = wait_s


class ApiClient:
    """Calls the server API. Calls block, and any number of threads may share a client.

    It retries a call after a temporary error, with an id that makes a change take effect once.
    """

    def __init__(self, url: str, key: str, *, timeout_s: float = 30) -> None:
        self._url = urlsplit(url)
        if self._url.scheme not in ("http", "https") or not self._url.hostname:
            raise RingsetError("INVALID_ARGUMENT", "url must be an http or https URL")
        self._key = _header_value(key, "key")
        self._timeout_s = timeout_s

    def call(
        self,
        method: Method,
        request: Mapping[str, Any] | None = None,
        *,
        key: str | None = None,
        timeout_s: float | None = None,
    ) -> Json:
        """Returns the response of a method such as "create-group", or raises RingsetError.

        `key` is the idempotency key. By default a retry id covers only this call's own retries.
        """
        request = dict(request or {})
        try:
            body = json.dumps(request, allow_nan=False).encode()
        except (TypeError, ValueError) as error:
            raise RingsetError("INVALID_ARGUMENT", f"the request is not JSON: {error}") from error
        headers = {
            "Authorization": f"Bearer {self._key}",
            "Content-Type": "application/json",
            "Idempotency-Key": f"ringset-retry-{uuid.uuid4()}" if key is None else _header_value(key, "key"),
        }
        wait_s = request.get("waitSeconds", _SYNC_WAIT_S) if method == "sync" else 0
        end = time.monotonic() + (self._timeout_s + wait_s if timeout_s is None else timeout_s)
        # A handler decides by itself whether it runs a request twice.
        repeat_until = 0 if method == "request" else time.monotonic() + _REPEAT_S
        has_effect = False
        backoff_s = _FIRST_RETRY_S
        while True:
            try:
                return self._attempt(method, body, headers, max(end - time.monotonic(), 0.001))
            except _Failure as failure:
                has_effect |= failure.is_unknown
                delay_s = max(failure.wait_s, backoff_s * random.uniform(0.5, 1))
                is_safe = not has_effect or time.monotonic() + delay_s < repeat_until
                if not (failure.may_retry and is_safe) or time.monotonic() + delay_s > end:
                    # A refusal of the last attempt does not undo an earlier attempt.
                    refusal = RingsetError(failure.code, failure.text)
                    refusal.outcome = "unknown" if has_effect else "not-done"
                    raise refusal from failure.__cause__
            time.sleep(delay_s)
            backoff_s = min(2 * backoff_s, _RETRY_MAX_S)

    def pages(self, method: Method, request: Mapping[str, Any] | None = None) -> Iterator[Json]:
        """Yields every page of a paginated list."""
        page = self.call(method, request)
        yield page
        while token := page.get("nextPageToken"):
            page = self.call(method, {**(request or {}), "pageToken": token})
            yield page

    def _attempt(self, method: str, body: bytes, headers: dict[str, str], left_s: float) -> Json:
        kind = HTTPSConnection if self._url.scheme == "https" else HTTPConnection
        is_connected = False
        try:
            with closing(kind(self._url.netloc, timeout=left_s)) as connection:
                connection.connect()
                is_connected = True
                connection.request("POST", f"{self._url.path.rstrip('/')}/v1/{method}", body, headers)
                response = connection.getresponse()
                content = response.read()
        except (OSError, HTTPException) as error:
            code = "TIMEOUT" if isinstance(error, TimeoutError) else "UNREACHABLE"
            raise _Failure(code, f"no response from {self._url.netloc}", is_connected, True) from error
        return _answer_of(response.status, response.getheader("Retry-After", ""), content)


def _answer_of(status: int, retry_after: str, content: bytes) -> Json:
    try:
        answer = json.loads(content)
    except ValueError:
        answer = None
    if isinstance(answer, dict) and status == 200:
        return answer
    wait_s = int(retry_after) if retry_after.isdecimal() else 0
    if isinstance(answer, dict) and isinstance(answer.get("code"), str):
        is_unknown = answer.get("outcome") != "not-done"
        may_retry = answer.get("retry") is True
        raise _Failure(answer["code"], answer.get("detail", ""), is_unknown, may_retry, wait_s)
    # The response is a proxy's. Only a 4xx proves that no API server got the call.
    code = {413: "REQUEST_TOO_LARGE", 429: "RATE_LIMITED"}.get(status, "UNREACHABLE")
    text = f"status {status}, but not from an API server: check the URL and its proxy"
    raise _Failure(code, text, not 400 <= status < 500, status == 429 or status >= 500, wait_s)


def _header_value(value: str, name: str) -> str:
    if isinstance(value, str) and re.fullmatch("[ -~]+", value):
        return value
    raise RingsetError("INVALID_ARGUMENT", f"{name} must be printable ASCII")
