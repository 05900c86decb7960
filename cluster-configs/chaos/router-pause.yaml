name: router-pause
topic: processes
about: A router leader is paused while gateways and logics keep running.
seconds: 48
sets: 1
layout: split
arbiters: 1
faults:
  # This fault outlasts the liveness bound.
  - { do: pause, target: leader of s1, at: 1, seconds: 10, alone: true }
  - { do: pause, target: leader of s1, at: 13, every: 2, seconds: 1, alone: true }
expect: { errors: 0, firstAckMs: 800, firstAckMedianMs: 400 }
