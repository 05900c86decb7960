name: brief-zone-drain
seconds: 40
untilDone: true
workload: { users: 12, messagesPerSecond: 20 }
faults:
  - { do: drainZone, target: zone b, at: 1, seconds: 3 }
expect: { drainedMs: 1000 }
