name: thousand-moves
topic: operations
about: A thousand slots move.
seconds: 100
leastSeconds: 15
workload:
  users: 80
  messagesPerSecond: 200
faults:
  - { do: moveSlots, slots: 50, every: 4.5, times: 20 }
expect: { sealedMs: 600, refusals: 2, errors: 0 }
