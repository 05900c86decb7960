name: disk-error
topic: disks
about: Writes fail because a disk is full or a sync fails.
seconds: 36
faults:
  - { do: diskFull, target: leader of any, at: 2, seconds: 3 }
  - { do: syncError, target: follower of any, at: 9, seconds: 3 }
  - { do: diskFull, target: follower of any, at: 16, seconds: 3 }
  - { do: syncError, target: leader of any, at: 22, seconds: 10 }
expect: { errors: 0, firstAckMs: 4000 }
