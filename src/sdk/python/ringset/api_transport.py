"""Carries the calls of ApiClient to the API servers, and retries them.

`api-transport.ts` is the same policy for Node. One table of cases tests both.
"""

import json
import random
import re
import ssl
import time
from collections.abc import Sequence
from contextlib import closing, suppress
from email.utils import parsedate_to_datetime
from functools import cache
from http.client import BadStatusLine, HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any, Literal
from urllib.parse import urlsplit

from .error_codes import CODES
from .errors import RingsetError

Json = dict[str, Any]

Next = Literal["stop", "wait", "move", "drop"]
"""What could help after a failure: nothing; the same URL later; any URL; only another URL."""

_FIRST_RETRY_S = 0.1
_RETRY_MAX_S = 2.0
_CONNECT_S = 5
_REPEAT_S = 300
"""Half of the time for which the cluster remembers a retry id."""
_PROBLEM_TYPE = "urn:ringset:error:"
_URL_REMEDY = "Check the URL: it must lead to an API server, or to `/api` at the public address."
_CERTIFICATE_REMEDY = "Check the server's certificate and the hostname. For a private CA, pass `ca_file`."
_SCHEME_REMEDY = "Check the scheme and the port of the URL: a port without TLS needs `http://`."
_NO_TLS = re.compile(
    "WRONG_VERSION|RECORD_LAYER|PACKET_LENGTH|UNSUPPORTED_PROTOCOL|ALERT_(PROTOCOL|HANDSHAKE)|UNRECOGNIZED"
)


class _Failure(Exception):
    """One failed attempt. `next` does not take its outcome into account."""

    def __init__(
        self, code: str, text: str, is_unknown: bool, next: Next, remedy: str = "", wait_s: float = 0
    ) -> None:
        self.code = code if code in CODES else "INTERNAL"
        self.text = text
        self.is_unknown = is_unknown
        self.next = next
        self.remedy = remedy
        self.wait_s = wait_s


class ApiTransport:
    """Sends all calls to one URL, and moves on to the next when that one fails."""

    def __init__(self, urls: Sequence[str], ca_file: str | None) -> None:
        """`urls` are distinct and have no trailing slash. Raises INVALID_ARGUMENT."""
        self._urls = list(urls)
        self._current = urls[0]
        self._ca_file = ca_file
        if ca_file is not None:
            try:
                _trust(ca_file)
            except OSError as error:
                raise RingsetError("INVALID_ARGUMENT", f"cannot use ca_file: {error}") from error

    def call(
        self, path: str, headers: dict[str, str], body: bytes, timeout_s: float, is_repeatable: bool
    ) -> Json:
        """Returns the response, or raises an error whose outcome covers all attempts."""
        end = time.monotonic() + timeout_s
        repeat_until = time.monotonic() + _REPEAT_S if is_repeatable else 0
        tried: set[str] = set()
        unusable: set[str] = set()
        url = self._current
        has_effect = False
        backoff_s = _FIRST_RETRY_S
        last: _Failure | None = None
        while True:
            try:
                return self._attempt(url, path, headers, body, end)
            except _Failure as caught:
                failure = caught
            has_effect |= failure.is_unknown
            # An attempt that the timeout cut off before it was sent says less than the one before.
            if last is None or failure.is_unknown or time.monotonic() < end:
                last = failure
            if failure.next == "stop":
                break
            tried.add(url)
            if failure.next == "drop":
                unusable.add(url)
            if failure.next != "wait":
                url = self._leave(url, unusable)
            delay_s = 0.0
            if url in tried:
                delay_s = max(failure.wait_s, backoff_s * random.uniform(0.5, 1))
                backoff_s = min(2 * backoff_s, _RETRY_MAX_S)
            if url in unusable or time.monotonic() + delay_s >= (min(end, repeat_until) if has_effect else end):
                break
            time.sleep(delay_s)
        error = RingsetError(last.code, last.text)
        # A refusal of the last attempt does not undo an earlier attempt.
        error.outcome = "unknown" if has_effect else "not-done"
        error.retry = last.next in ("wait", "move")
        error.remedy = last.remedy or error.remedy
        raise error from last.__cause__

    def _leave(self, url: str, unusable: set[str]) -> str:
        """Returns the next usable URL, if any, which later calls then also begin with."""
        after = self._urls.index(url) + 1
        in_turn = self._urls[after:] + self._urls[:after]
        following = next((other for other in in_turn if other not in unusable), url)
        # A concurrent call may have moved on already.
        if self._current == url:
            self._current = following
        return following

    def _attempt(self, url: str, path: str, headers: dict[str, str], body: bytes, end: float) -> Json:
        def left_s() -> float:
            return max(end - time.monotonic(), 0.001)

        parts = urlsplit(url)
        connect_s = min(left_s(), _CONNECT_S)
        connection = (
            HTTPSConnection(parts.netloc, timeout=connect_s, context=_trust(self._ca_file))
            if parts.scheme == "https"
            else HTTPConnection(parts.netloc, timeout=connect_s)
        )
        is_sent = False
        try:
            with closing(connection):
                connection.connect()
                is_sent = True
                connection.sock.settimeout(left_s())
                # A proxy may refuse a large request, and close the connection, before its end.
                with suppress(BrokenPipeError, ConnectionResetError, ssl.SSLEOFError):
                    connection.request("POST", parts.path + path, body, headers)
                connection.sock.settimeout(left_s())
                response = connection.getresponse()
                content = response.read()
        except (OSError, HTTPException) as error:
            raise _network_failure(url, error, is_sent) from error
        return _answer_of(url, response, content)


@cache
def _trust(ca_file: str | None) -> ssl.SSLContext:
    """The system's CAs and those of the file. Loading them takes longer than a call."""
    context = ssl.create_default_context()
    if ca_file is not None:
        context.load_verify_locations(ca_file)
    return context


def _network_failure(url: str, error: Exception, is_sent: bool) -> _Failure:
    remedy = ""
    if isinstance(error, ssl.SSLCertVerificationError):
        remedy = _CERTIFICATE_REMEDY
    elif isinstance(error, ssl.SSLError) and not is_sent and _NO_TLS.search(str(error)):
        remedy = _SCHEME_REMEDY
    elif type(error) is BadStatusLine:
        remedy = _URL_REMEDY
    code = "TIMEOUT" if is_sent and isinstance(error, TimeoutError) else "UNREACHABLE"
    reason = "the response is not HTTP" if remedy == _URL_REMEDY else error
    text = f"{'no response from' if is_sent else 'cannot connect to'} {url}: {reason}"
    return _Failure(code, text, is_sent, "drop" if remedy else "move", remedy)


def _answer_of(url: str, response: HTTPResponse, content: bytes) -> Json:
    try:
        answer = json.loads(content)
    except (ValueError, RecursionError):
        answer = None
    if isinstance(answer, dict) and response.status == 200:
        return answer
    # Proxies have errors in JSON too, often with a field `code`.
    if isinstance(answer, dict) and answer.get("type") == f"{_PROBLEM_TYPE}{answer.get('code')}":
        raise _problem_failure(answer)
    raise _proxy_failure(url, response)


def _problem_failure(problem: Json) -> _Failure:
    # A server that is stopping or cut off from the cluster answers 503, while the others work.
    then: Next = "move" if problem.get("status") == 503 else "wait"
    return _Failure(
        str(problem.get("code")),
        problem.get("detail", ""),
        problem.get("outcome") != "not-done",
        then if problem.get("retry") is True else "stop",
        problem.get("remedy", ""),
        problem.get("retryAfterMs", 0) / 1000,
    )


def _proxy_failure(url: str, response: HTTPResponse) -> _Failure:
    """A response that is not from an API server. Only a 3xx or 4xx proves that none ran the call."""
    status = response.status
    # The query of a redirect can hold a secret.
    target = re.sub("//[^/]*@", "//", re.sub("[?#].*", "", response.getheader("Location", "")))
    what = f"a redirect to {target}" if target else f"status {status}"
    text = f"{url} answered with {what}, which is not from an API server"
    is_unknown = not 300 <= status < 500
    wait_s = _wait_s(response.getheader("Retry-After", ""))
    if status == 413:
        return _Failure("REQUEST_TOO_LARGE", text, False, "stop")
    if status == 429:
        return _Failure("RATE_LIMITED", text, False, "wait", "Retry later, or raise the proxy's limit.", wait_s)
    if status == 408 or (status >= 500 and status != 501):
        return _Failure("UNREACHABLE", text, is_unknown, "move", "", wait_s)
    return _Failure("UNREACHABLE", text, is_unknown, "drop", _URL_REMEDY)


def _wait_s(retry_after: str) -> float:
    """The header has seconds or a date."""
    with suppress(ValueError, OverflowError):
        if retry_after.isdecimal():
            return float(retry_after)
        return parsedate_to_datetime(retry_after).timestamp() - time.time()
    return 0
