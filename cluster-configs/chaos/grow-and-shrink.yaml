name: grow-and-shrink
topic: operations
about: At 500 messages per second, a set is added and removed, and a thousand slots move.
seconds: 1800
leastSeconds: 400
untilDone: true
byNameOnly: true
workload:
  users: 200
  tenants: 50
  secondDevices: 0.1
  messagesPerSecond: 500
  calibrate: false
faults:
  - { do: addSet, at: 40, atOnce: 1, perSecond: 5, alone: true }
  - { do: removeSet, at: 41, atOnce: 1, perSecond: 5, alone: true }
  - { do: moveSlots, slots: 1000, at: 42, atOnce: 1, alone: true }
expect:
  {
    slotsMoved: 1600,
    sealedMs: 200,
    duringMs: 200,
    convergeMs: 1000,
    memoryTimes: 1.5,
    refusals: 0,
    errors: 0,
  }
