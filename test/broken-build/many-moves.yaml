name: many-moves
proves: Slots move with all their data, and one set at a time serves each.
seconds: 8
workload: { users: 16, messagesPerSecond: 20 }
faults:
  - { do: moveSlots, slots: 200, at: 1 }
