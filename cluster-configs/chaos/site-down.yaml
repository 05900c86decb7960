name: site-down
topic: outages
about: One of three distant sites fails.
seconds: 38
leastSeconds: 38
byNameOnly: true
roundTripMs: 150
workload: { users: 24, messagesPerSecond: 50 }
faults:
  - { do: kill, target: zone a, at: 20, seconds: 14 }
expect:
  ackMs: 2s
  deliveryMs: 3s
  firstAckMs: 5s
