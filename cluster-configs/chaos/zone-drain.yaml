name: zone-drain
topic: operations
about: A healthy zone is drained, and then a slow one.
seconds: 50
leastSeconds: 50
byNameOnly: true
# The sets have homes, so that each of the two zones has a leader.
roundTripMs: 2
workload: { users: 24, messagesPerSecond: 50 }
faults:
  - { do: drainZone, target: zone b, at: 1, seconds: 4 }
  - { do: delay, target: zone a, delayMs: 300, at: 16, seconds: 32 }
  - { do: drainZone, target: zone a, at: 20, seconds: 12 }
# A message that passes the slow zone needs at least 600 ms.
expect: { errors: 0, refusals: 0, operations: 2, drainedMs: 500 }
