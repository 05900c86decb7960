name: leader-kill
topic: processes
about: The leader of a set is killed repeatedly.
seconds: 36
arbiters: 1
faults:
  # This fault outlasts the liveness bound.
  - { do: kill, target: leader of any, at: 1, seconds: 10, alone: true }
  - { do: kill, target: leader of any, at: 13, every: 4, seconds: 1, alone: true }
expect: { errors: 0, firstAckMs: 500 }
