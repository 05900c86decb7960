name: leader-kill
topic: processes
about: The leader of a set is killed repeatedly.
seconds: 30
arbiters: 1
faults:
  - { do: kill, target: leader of any, every: 4, seconds: 1, alone: true }
expect: { errors: 0, firstAckMs: 500 }
