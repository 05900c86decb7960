"""Wrong variants of client.py. Do not copy them: each fails a drill, which names its mistake.

    npx ringset chaos run leader-kill --client "python3 mistakes.py confirms-first"
"""

import queue
import sys
import threading
import uuid

import drill
from client import Client


class NewKey(Client):
    """Makes up a key, so a message that is repeated after a crash is stored twice."""

    def send(self, to, text, key):
        return super().send(to, text, str(uuid.uuid4()))


class ConfirmsFirst(Client):
    """Leaves the events to another thread and confirms them, so a crash loses them."""

    def listen(self, on_event, on_ready):
        events = queue.Queue()

        def work():
            while True:
                on_event(events.get())

        threading.Thread(target=work, daemon=True).start()
        super().listen(events.put, on_ready)


class NeverConfirms(Client):
    """Does not present its position, so it gets the same events again."""

    def sync(self, since, wait):
        return super().sync(None, wait)


MISTAKES = {
    "new-key": lambda: drill.main(NewKey),
    "confirms-first": lambda: drill.main(ConfirmsFirst),
    "never-confirms": lambda: drill.main(NeverConfirms),
    # A later message overtakes one whose request is delayed or repeated.
    "does-not-wait": lambda: drill.main(sends_at_once=8),
}

if len(sys.argv) != 2 or sys.argv[1] not in MISTAKES:
    sys.exit(f"Name one of these mistakes: {', '.join(MISTAKES)}")
MISTAKES[sys.argv[1]]()
