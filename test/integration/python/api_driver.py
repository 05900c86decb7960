"""Runs the calls of api-clients.test.ts with ApiClient. Reads and writes one JSON value."""

import json
import sys
from concurrent.futures import ThreadPoolExecutor

from ringset import ApiClient, RingsetError

job = json.loads(sys.argv[1])


def ending(error):
    return {"code": error.code, "outcome": error.outcome, "text": str(error), "remedy": error.remedy}


def call(api):
    try:
        api.call(job["method"], job["request"], timeout_s=job["timeoutMs"] / 1000)
    except RingsetError as error:
        return ending(error)
    return {"code": "ok"}


try:
    client = ApiClient(job["urls"], job["key"], ca_file=job.get("caFile"))
except RingsetError as refusal:
    print(json.dumps([ending(refusal)]))
else:
    with ThreadPoolExecutor(job["atOnce"]) as pool:
        print(json.dumps(list(pool.map(call, [client] * job["calls"]))))
