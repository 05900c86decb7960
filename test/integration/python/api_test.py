"""The retries of ApiClient, against a scripted server."""

import json
import threading
import unittest
from http.server import BaseHTTPRequestHandler, HTTPServer

from ringset import ApiClient, RingsetError

RESET = None
REFUSAL = (403, {"code": "NOT_MEMBER", "outcome": "not-done", "retry": False})
BUSY = (503, {"code": "OVERLOADED", "outcome": "not-done", "retry": True})


class ApiTest(unittest.TestCase):
    def scripted(self, *given):
        replies, self.keys = list(given), []
        keys = self.keys

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                keys.append(self.headers["Idempotency-Key"])
                if reply := replies.pop(0):
                    self.send_response_only(reply[0])
                    self.end_headers()
                    self.wfile.write(json.dumps(reply[1]).encode())

        server = HTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return ApiClient(f"http://127.0.0.1:{server.server_port}", "rsk_1")

    def failure(self, api, method):
        with self.assertRaises(RingsetError) as raised:
            api.call(method)
        return raised.exception.code, raised.exception.outcome

    def test_retries_a_change_with_one_retry_id(self):
        api = self.scripted(RESET, (502, "proxy"), (200, {"msgid": 7}))
        self.assertEqual(api.call("send-message"), {"msgid": 7})
        self.assertEqual((len(self.keys), len(set(self.keys))), (3, 1))
        self.assertTrue(self.keys[0].startswith("ringset-retry-"))

    def test_retries_a_request_to_a_handler_only_if_it_had_no_effect(self):
        api = self.scripted(BUSY, RESET)
        self.assertEqual(self.failure(api, "request"), ("UNREACHABLE", "unknown"))
        self.assertEqual(len(self.keys), 2)

    def test_a_refusal_does_not_hide_an_earlier_attempt(self):
        api = self.scripted(REFUSAL, RESET, REFUSAL)
        self.assertEqual(self.failure(api, "send-message"), ("NOT_MEMBER", "not-done"))
        self.assertEqual(self.failure(api, "send-message"), ("NOT_MEMBER", "unknown"))


if __name__ == "__main__":
    unittest.main()
