name: router-kill
topic: processes
about: A router leader is killed while gateways and logics keep running.
seconds: 40
sets: 1
layout: split
arbiters: 1
faults:
  - { do: kill, target: leader of s1, every: 4, seconds: 0.5, alone: true }
expect: { errors: 0, firstAckMs: 500, firstAckMedianMs: 150 }
