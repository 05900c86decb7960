"""Carries the packets between the sites of world.sh, and delays them. It needs no netem.

distance.py ADDRESS=SITE...: each machine gets a TUN device, with routes to the other sites.
Each line of the input, `ROUND_TRIP_MS [LOST_SITE]`, sets the distance and cuts the links of a site.
"""

import fcntl
import os
import select
import socket
import struct
import subprocess
import sys
import time
from collections import deque
from pathlib import Path

TUNSETIFF = 0x400454CA
TUN_WITHOUT_HEADER = 0x1001

sites = dict(word.split("=") for word in sys.argv[1:])


def attach(address):
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"far", TUN_WITHOUT_HEADER))
    pid = Path(f"/mnt/machines/{address}/pid").read_text().strip()
    subprocess.run(["ip", "link", "set", "far", "netns", pid], check=True)
    far = [other for other in sites if sites[other] != sites[address]]
    routes = [f"ip route add {other} dev far src {address}" for other in far]
    subprocess.run(["ssh", address, " && ".join(["ip link set far up", *routes])], check=True)
    return device


devices = {address: attach(address) for address in sites}
addresses = {device: address for address, device in devices.items()}
in_flight = deque()
delay_seconds = 0
lost = []
print("ready", flush=True)

while True:
    timeout = max(0, in_flight[0][0] - time.monotonic()) if in_flight else None
    for source in select.select([0, *addresses], [], [], timeout)[0]:
        data = os.read(source, 65536)
        if source == 0:
            round_trip_ms, *lost = data.decode().splitlines()[-1].split()
            delay_seconds = float(round_trip_ms) / 2000
            continue
        is_ipv4 = data[0] >> 4 == 4
        target = socket.inet_ntoa(data[16:20])
        if is_ipv4 and target in sites:
            if sites[addresses[source]] not in lost and sites[target] not in lost:
                in_flight.append((time.monotonic() + delay_seconds, devices[target], data))
    while in_flight and in_flight[0][0] <= time.monotonic():
        os.write(*in_flight.popleft()[1:])
