name: set-rollback
topic: disks
proves: A set whose replicas all start from earlier copies of their folders is fenced before it acknowledges a message. With its newest folders it continues without a loss.
seconds: 40
leastSeconds: 40
faults:
  - { do: rollBack, target: all of s2, at: 3, seconds: 5 }
