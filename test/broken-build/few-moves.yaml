name: few-moves
seconds: 40
untilDone: true
arbiters: 1
workload: { users: 12, messagesPerSecond: 20 }
faults:
  - { do: moveSlots, slots: 2, at: 1 }
expect: { sealedMs: 1000, convergeMs: 1000 }
