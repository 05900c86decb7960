name: set-rollback
topic: disks
about: All replicas of a set start from stale data directories, and then from their newest ones.
seconds: 40
leastSeconds: 40
faults:
  - { do: rollBack, target: all of s2, at: 3, seconds: 10 }
