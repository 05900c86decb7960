name: site-down
topic: outages
proves: The distance between three sites causes no election. The loss of a site loses no message, and its leaders return.
seconds: 32
leastSeconds: 32
byNameOnly: true
roundTripMs: 150
workload: { users: 24, messagesPerSecond: 50 }
faults:
  - { do: kill, target: zone a, at: 20, seconds: 8 }
expect:
  ackMs: 2s
  deliveryMs: 3s
  firstAckMs: 5s
