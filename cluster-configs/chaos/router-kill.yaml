name: router-kill
topic: processes
about: A router leader is killed while gateways and logics keep running.
seconds: 48
sets: 1
layout: split
arbiters: 1
faults:
  # This fault outlasts the liveness bound.
  - { do: kill, target: leader of s1, at: 1, seconds: 10, alone: true }
  - { do: kill, target: leader of s1, at: 13, every: 4, seconds: 0.5, alone: true }
expect: { errors: 0, firstAckMs: 500, firstAckMedianMs: 150 }
