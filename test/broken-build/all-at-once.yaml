name: all-at-once
seconds: 12
faults:
  - { do: slowDisk, target: all of s2, at: 1, seconds: 4, delayMs: 300, jitterMs: 50 }
  - { do: kill, target: all of s2, at: 4, seconds: 1 }
  - { do: slowDisk, target: all of s1, at: 7, seconds: 4, delayMs: 300, jitterMs: 50 }
  - { do: kill, target: all of s1, at: 10, seconds: 1 }
# Users receive what has waited for the replicas all at once.
expect: { deliveryMs: 5000 }
