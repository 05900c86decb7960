name: slow-disk
topic: disks
about: The disks of leaders and followers are slow or blocked.
seconds: 45
sets: 1
faults:
  - { do: slowDisk, target: follower of s1, at: 2, seconds: 5, delayMs: 80, jitterMs: 40 }
  - { do: slowDisk, target: leader of s1, at: 9, seconds: 5, delayMs: 80, jitterMs: 40 }
  - { do: stuckDisk, target: follower of s1, at: 16, seconds: 5 }
  - { do: stuckDisk, target: leader of s1, at: 23, seconds: 20 }
expect: { errors: 0, firstAckMs: 3000 }
