"""Makes client.py the users of a drill (docs/operate/your-program.md)."""

import os
import queue
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from client import Client, Refused

output = threading.Lock()


def say(*words):
    with output:
        print(*words, flush=True)


def listen(uid, client, ready):
    def on_event(event):
        if event["type"] == "message":
            say("received", event["message"]["text"], event["msgid"], uid)

    client.listen(on_event, lambda: ready.put(uid))


def send(client, key, to):
    try:
        say("sent", key, client.send(to, key, key))
    except Refused as error:
        say("failed", key, error.code)


def main(new_client=Client, sends_at_once=1):
    """With one send of a user at a time, the messages of that user keep their order."""
    users = dict(user.split("=") for user in os.environ["RINGSET_USERS"].split(","))
    url = os.environ["RINGSET_API"]
    clients = {uid: new_client(url, token, "drill") for uid, token in users.items()}
    senders = {uid: ThreadPoolExecutor(sends_at_once) for uid in users}
    ready = queue.Queue()
    for uid, client in clients.items():
        threading.Thread(target=listen, args=(uid, client, ready), daemon=True).start()
    for _ in clients:
        ready.get()
    say("ready send receive")
    for line in sys.stdin:
        _, key, sender, to = line.split()
        senders[sender].submit(send, clients[sender], key, to)
    # The threads that listen never end.
    os._exit(0)


if __name__ == "__main__":
    main()
