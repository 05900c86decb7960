"""The data of a request and the result of a handler arrive unchanged, or are refused."""

import json
import math
from decimal import Decimal
from typing import Any

_DEPTH = 31
_VALUES = 6000
_SAFE_INTEGER = 2**53
_PLAIN_INTEGER = 10**21
"""From here on, JavaScript writes a number with an exponent."""


def decode(data: bytes) -> Any:
    """Raises ValueError, also for too many values or levels, and RecursionError."""
    value = json.loads(
        data.decode(), parse_constant=_refuse_constant, parse_float=_float, object_pairs_hook=_object
    )
    _check(value, _VALUES)
    return value


def encode(value: Any) -> bytes:
    """Raises ValueError and TypeError."""
    text = json.dumps(value, separators=(",", ":"), ensure_ascii=False, allow_nan=False)
    _check(value, math.inf)
    return text.encode(errors="backslashreplace")


def _check(value: Any, values_left: float) -> None:
    level = [value]
    for _ in range(_DEPTH + 1):
        values_left -= len(level)
        if values_left < 0:
            raise ValueError(f"the data has more than {_VALUES} values")
        below: list[Any] = []
        is_nested = False
        for each in level:
            if isinstance(each, dict):
                if not all(isinstance(key, str) for key in each):
                    raise ValueError("a dict key is not a str")
                below += each.values()
                is_nested = True
            elif isinstance(each, (list, tuple)):
                below += each
                is_nested = True
            elif isinstance(each, int) and abs(each) > _SAFE_INTEGER and not _is_exact(each):
                raise ValueError("an integer would be rounded; send it as a str")
        if not is_nested:
            return
        level = below
    raise ValueError(f"the value is nested over {_DEPTH} levels deep")


def _is_exact(number: int) -> bool:
    """Whether a client in JavaScript would write the same digits again."""
    return abs(number) < _PLAIN_INTEGER and Decimal(repr(float(number))) == number


def _float(text: str) -> float:
    """A fraction may have more digits than its float needs, as `%.17g` of C writes it."""
    value = float(text)
    if repr(value) == text:
        return value
    digits = _digits(text)
    if math.isfinite(value) and (value != 0 or not digits):
        if digits in (_digits(repr(value)), _digits(f"{value:.{max(len(digits) - 1, 0)}e}")):
            return value
    raise ValueError("a number would be rounded")


def _digits(number: str) -> str:
    return number.lower().partition("e")[0].lstrip("-").replace(".", "").strip("0")


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    value = dict(pairs)
    if len(value) < len(pairs):
        raise ValueError("an object has a duplicate key")
    return value


def _refuse_constant(name: str) -> None:
    """Python would accept NaN, which passes a check such as `not amount < 0`."""
    raise ValueError(f"{name} is not JSON")
