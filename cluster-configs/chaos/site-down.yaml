name: site-down
topic: outages
proves: With 150 ms between three sites, the leaders stay, and the loss of a site loses no message.
seconds: 50
leastSeconds: 50
byNameOnly: true
faults:
  - { do: delay, from: zone a, to: zone b, at: 1, seconds: 45, delayMs: 75, jitterMs: 2 }
  - { do: delay, from: zone b, to: zone c, at: 1, seconds: 45, delayMs: 75, jitterMs: 2 }
  - { do: delay, from: zone c, to: zone a, at: 1, seconds: 45, delayMs: 75, jitterMs: 2 }
  - { do: kill, target: zone a, at: 30, seconds: 8 }
expect:
  deliveryMs: 3s
  firstAckMs: 5s
