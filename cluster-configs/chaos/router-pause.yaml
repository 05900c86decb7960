name: router-pause
topic: processes
about: A router leader is paused while gateways and logics keep running.
seconds: 40
sets: 1
layout: split
arbiters: 1
faults:
  - { do: pause, target: leader of s1, every: 2, seconds: 1, alone: true }
expect: { errors: 0, firstAckMs: 800, firstAckMedianMs: 400 }
