"""A TLS connection to one node."""

import asyncio
import ssl
from dataclasses import replace
from typing import Any, Protocol

from . import packets
from .dialer import HANDSHAKE_S, Dialer, Streams, Via
from .errors import RingsetError
from .packets import Hint, Kind
from .table import Table
from .wire import FRAME_BYTES, Frame, Reader, decode_frame, encode_frame, sized, text

_PROBE_BYTES = 4096
_PING_S = 0.5
_SILENT_PINGS = 3
"""A link is dead after this many pings in a row without a frame.

A timeout would also end the link when this process itself has stalled.
"""


class LinkOwner(Protocol):
    table: Table | None

    def on_frame(self, link: "Link", frame: Frame) -> None:
        ...

    def on_hint(self, hint: Hint) -> None:
        ...

    def on_open(self) -> None:
        ...

    def on_close(self, link: "Link") -> None:
        ...


class Link:
    """Begins to connect at once. It is not used again after its end."""

    def __init__(
        self, owner: LinkOwner, address: str, dialer: Dialer, hello: bytes, via: Via | None = None
    ) -> None:
        self.via = via
        self.address = address
        self.node_id = ""
        self.endpoints: dict[str, int] = {}
        self.error: RingsetError | None = None
        """The reason of its end."""
        self.is_open = False
        self._owner = owner
        self._writer: asyncio.StreamWriter | None = None
        self._unsent: list[bytes] = []
        self._ping: asyncio.TimerHandle | None = None
        self._silent_pings = 0
        self.task = asyncio.create_task(self._run(dialer, hello))

    @property
    def is_flushed(self) -> bool:
        """Whether all frames have left this process."""
        if not (self.is_open and self._writer):
            return True
        return not (self._unsent or self._writer.transport.get_write_buffer_size())

    def send(self, frame: Frame) -> None:
        if table := self._owner.table:
            frame = replace(frame, cluster_tag=table.cluster_tag, epoch=table.epoch)
        if self._writer:
            if not self._unsent:
                asyncio.get_running_loop().call_soon(self._write, self._writer)
            self._unsent.append(encode_frame(frame))

    def _write(self, writer: asyncio.StreamWriter) -> None:
        """Writes the frames of one turn together, so that the node handles them as a batch."""
        if not writer.is_closing():
            writer.write(b"".join(self._unsent))
        self._unsent.clear()

    async def _run(self, dialer: Dialer, hello: bytes) -> None:
        try:
            reader, self._writer = await dialer.connect(self.address, self.via)
            if self.via:
                await asyncio.wait_for(probe((reader, self._writer), self.via), HANDSHAKE_S)
            async with asyncio.timeout(HANDSHAKE_S):
                self.node_id = _node_of(self._writer.get_extra_info("peercert"))
                if dialer.key is not None:
                    self._writer.write(f"{dialer.key}\n".encode())
                self.send(Frame(Kind.HELLO, hello))
                while not self.is_open:
                    self._handle(await _read_frame(reader))
            while True:
                self._handle(await _read_frame(reader))
        except RingsetError as error:
            self.error = RingsetError(error.code, f"{self.address}: {error.text}")
        except ssl.SSLCertVerificationError as error:
            self.error = RingsetError("UNAUTHENTICATED", f"{self.address}: {error.verify_message}")
        except ssl.SSLError as error:
            advice = "" if error.reason != "WRONG_VERSION_NUMBER" else "; use the peer port of a node"
            self.error = RingsetError("UNREACHABLE", f"{self.address}: {error!r}{advice}")
        except (OSError, EOFError, UnicodeError, RuntimeError) as error:
            self.error = RingsetError("UNREACHABLE", f"{self.address}: {error!r}")
        finally:
            self.error = self.error or RingsetError("UNREACHABLE", f"{self.address}: closed")
            self.is_open = False
            if self._ping:
                self._ping.cancel()
            if self._writer:
                self._writer.transport.abort()
            self._owner.on_close(self)

    def _handle(self, frame: Frame) -> None:
        self._silent_pings = 0
        self._owner.on_frame(self, frame)
        if frame.kind == Kind.WELCOME:
            welcome = packets.read_welcome(Reader(frame.payload))
            self.endpoints |= welcome.endpoints
            for hint in welcome.hints:
                self._owner.on_hint(hint)
            if not self.is_open:
                self.is_open = True
                self._keep_alive()
                self._owner.on_open()
        elif frame.kind == Kind.LINK_PING:
            self.send(Frame(Kind.LINK_PONG))
        elif frame.kind == Kind.ERROR and not self.is_open:
            raise packets.read_error(Reader(frame.payload)).error

    def _keep_alive(self) -> None:
        if self._silent_pings >= _SILENT_PINGS and self._writer:
            return self._writer.transport.abort()
        self._silent_pings += 1
        self.send(Frame(Kind.LINK_PING))
        self._ping = asyncio.get_running_loop().call_later(_PING_S, self._keep_alive)


async def probe(streams: Streams, via: Via | None) -> None:
    """Waits for the echo of a LINK_PROBE, which also names the path to the node."""
    payload = text(via.node_id if via else "") + sized(bytes(_PROBE_BYTES))
    streams[1].write(encode_frame(Frame(Kind.LINK_PROBE, payload)))
    if (await _read_frame(streams[0])).kind != Kind.LINK_PROBE:
        raise RingsetError("UNREACHABLE", "the node has refused a probe")


async def _read_frame(reader: asyncio.StreamReader) -> Frame:
    length = int.from_bytes(await reader.readexactly(4), "big")
    if length > FRAME_BYTES:
        raise RingsetError("FRAME_TOO_LARGE", f"{length} bytes")
    return decode_frame(await reader.readexactly(length))


def _node_of(certificate: Any) -> str:
    subject = [attribute for part in certificate["subject"] for attribute in part]
    roles = [value for key, value in subject if key == "organizationalUnitName"]
    names = [value for key, value in subject if key == "commonName"]
    if roles != ["node"] or len(names) != 1:
        raise RingsetError("UNAUTHENTICATED", "the certificate does not belong to a node")
    return str(names[0])
