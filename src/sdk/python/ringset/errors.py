from typing import Literal

from .error_codes import CODES

Outcome = Literal["not-done", "unknown"]

_NAMES = {number: name for name, (number, *_) in CODES.items()}


class RingsetError(Exception):
    """An error with a code of docs/reference/errors.md.

    If `outcome` is "unknown", the call may have taken effect: repeat it with the same key.
    """

    def __init__(self, code: str, text: str = "", in_doubt: bool = False) -> None:
        super().__init__(code, text, in_doubt)
        _, is_unknown, may_retry, self._summary, self.remedy = CODES[code]
        self.code = code
        self.text = text
        self.outcome: Outcome = "unknown" if is_unknown or in_doubt else "not-done"
        self.retry = may_retry

    def __str__(self) -> str:
        return f"{self.code}: {self.text or f'{self._summary} {self.remedy}'}"


def code_of(number: int, fallback: int) -> str:
    return _NAMES.get(number, _NAMES.get(fallback, "INTERNAL"))
