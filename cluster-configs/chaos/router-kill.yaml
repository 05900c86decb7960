name: router-kill
topic: processes
proves: When only the process of a router leader dies, and gateways and logics keep running, another router takes over within half a second.
seconds: 40
sets: 1
layout: split
# The limit for the median needs short gaps between messages.
workload: { calibrate: false }
faults:
  - { do: kill, target: leader of s1, every: 4, seconds: 0.5, alone: true }
expect: { errors: 0, firstAckMs: 500, firstAckMedianMs: 150 }
