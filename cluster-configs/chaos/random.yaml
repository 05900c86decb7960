name: random
topic: outages
about: The seed combines crashes, pauses, cuts, pressure, wiped disks and slot moves.
seconds: 60
leastSeconds: 20
randomFaults: true
