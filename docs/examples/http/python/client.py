"""A client of a user or a bot, by HTTP and JSON (docs/build/http-client.md).

    python3 client.py http://127.0.0.1:7090 "$(npx ringset user token ann)"

It prints each message. The line `bob Hello` sends "Hello" to bob.
"""

import http.client
import json
import random
import sys
import threading
import time
import urllib.error
import urllib.request
import uuid

WAIT_SECONDS = 50
# A connection can end anywhere in an answer, which then is not valid JSON.
BROKEN_ANSWER = (OSError, http.client.HTTPException, ValueError)


class Refused(Exception):
    """A problem that a retry does not solve."""

    def __init__(self, problem):
        super().__init__(f"{problem['code']}: {problem['detail']}")
        self.code = problem["code"]
        self.reason = problem.get("reason")


def problem_of(error):
    try:
        return {"retry": True, **json.load(error)}
    except BROKEN_ANSWER:
        # The error of a proxy has no JSON.
        return {"retry": True}


class Client:
    def __init__(self, url, token, device):
        self.url = url
        self.token = token
        self.device = device

    def call(self, method, request, key=None, timeout=20):
        """Retries the same request until it succeeds or is refused."""
        headers = {"Authorization": f"Bearer {self.token}"}
        if key:
            headers["Idempotency-Key"] = key
        body = json.dumps(request).encode()
        post = urllib.request.Request(f"{self.url}/v1/{method}", body, headers)
        pause = 0.1
        while True:
            wanted = 0
            try:
                with urllib.request.urlopen(post, timeout=timeout) as answer:
                    return json.load(answer)
            except urllib.error.HTTPError as error:
                problem = problem_of(error)
                if not problem["retry"]:
                    raise Refused(problem) from None
                wanted = int(error.headers.get("Retry-After") or 0)
            except BROKEN_ANSWER:
                pass
            time.sleep(wanted + random.uniform(0, pause))
            pause = min(2 * pause, 5)

    def send(self, to, text, key):
        """Stores the message once for each key, and returns its msgid."""
        return self.call("send-message", {"to": to, "text": text}, key)["msgid"]

    def request(self, name, data, key):
        """Calls a handler of the operator, and returns its result. Retries need the key."""
        request = {"device": self.device, "name": name, "data": data}
        return self.call("request", request, key)["result"]

    def sync(self, since, wait):
        request = {"device": self.device, "since": since, "waitSeconds": wait}
        return self.call("sync", request, timeout=wait + 20)

    def listen(self, on_event, on_ready=lambda: None):
        """Gives each event to `on_event`. No message after `on_ready` is missed."""
        batch = self.sync(None, 0)
        on_ready()
        while True:
            for event in batch["events"]:
                on_event(event)
            # This confirms the batch, so it must follow the work.
            batch = self.sync(batch["next"], WAIT_SECONDS)


def show(event):
    if event["type"] == "message":
        print(f"{event['from']}: {event['message']['text']}", flush=True)
    elif event["type"] in ("gap", "reset"):
        print("Some messages are missing.", flush=True)


def send_lines(client):
    for line in sys.stdin:
        to, _, text = line.strip().partition(" ")
        try:
            client.send(to, text, str(uuid.uuid4()))
        except Refused as error:
            print(error, file=sys.stderr)


if __name__ == "__main__":
    client = Client(sys.argv[1], sys.argv[2], "python")
    client.listen(show, threading.Thread(target=send_lines, args=[client], daemon=True).start)
