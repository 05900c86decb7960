name: rolling-operations
topic: operations
about: An operator hands over leadership, drains a gateway, moves slots and restarts a set.
seconds: 40
leastSeconds: 40
faults:
  - { do: handOver, target: leader of any, every: 6 }
  - { do: drain, target: transfer of s1, at: 3, seconds: 4 }
  - { do: moveSlots, slots: 12, at: 2 }
  - { do: roll, target: all of s2, at: 10 }
expect: { errors: 0, refusals: 0 }
