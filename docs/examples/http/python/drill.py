"""Makes client.py the users of a drill (docs/operate/your-program.md)."""

import os
import queue
import sys
import threading

from client import Client, Refused

output = threading.Lock()


def say(*words):
    with output:
        print(*words, flush=True)


def start(work, *args):
    threading.Thread(target=work, args=args, daemon=True).start()


def listen(uid):
    def on_event(event):
        if event["type"] == "message":
            say("received", event["message"]["text"], event["msgid"], uid)

    clients[uid].listen(on_event, lambda: ready.put(uid))


def send(key, sender, to):
    try:
        say("sent", key, clients[sender].send(to, key, key))
    except Refused as error:
        say("failed", key, error.code)


users = dict(user.split("=") for user in os.environ["RINGSET_USERS"].split(","))
clients = {uid: Client(os.environ["RINGSET_API"], token, "drill") for uid, token in users.items()}
ready = queue.Queue()
for uid in clients:
    start(listen, uid)
    ready.get()
say("ready send receive")
for line in sys.stdin:
    start(send, *line.split()[1:])
