"""A process with the logic client for Python, for python-adapter.ts.

It connects to the test, and executes one command of JSON for each line. After `fork`, the child
makes a connection of its own, as a worker of gunicorn with `--preload` would.
"""

import json
import os
import socket
import sys

from ringset import BlockingLogicClient, RingsetError, p2p_session

port, uid, credential_file, *addresses = sys.argv[1:]
logic = BlockingLogicClient(addresses, credential_file, name=uid, timeout_s=60)


def serve() -> None:
    with socket.create_connection(("127.0.0.1", int(port))) as test, test.makefile("rw") as lines:
        for line in lines:
            command = json.loads(line)
            answer = {}
            if "fork" in command and os.fork() == 0:
                os.close(test.detach())
                serve()
                os._exit(0)
            if "text" in command:
                try:
                    logic.append(uid, p2p_session(uid, command["to"]), command["text"])
                except RingsetError as error:
                    answer = {"code": error.code}
            print(json.dumps(answer), file=lines, flush=True)


serve()
