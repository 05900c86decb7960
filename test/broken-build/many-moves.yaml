name: many-moves
seconds: 8
workload: { users: 16, messagesPerSecond: 20 }
faults:
  - { do: moveSlots, slots: 200, at: 1 }
