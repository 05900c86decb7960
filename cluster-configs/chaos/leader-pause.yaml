name: leader-pause
topic: processes
about: The leader of a set is paused repeatedly.
seconds: 44
arbiters: 1
faults:
  # This fault outlasts the liveness bound.
  - { do: pause, target: leader of any, at: 1, seconds: 20, alone: true }
  - { do: pause, target: leader of any, at: 25, every: 7, seconds: 3, alone: true }
expect: { firstAckMs: 800 }
