name: old-directory
topic: disks
proves: A replica with an earlier copy of its data folder is detected, and does not vote until its leader has restored the data.
seconds: 40
faults:
  - { do: oldDirectory, target: follower of any, at: 3, seconds: 5 }
  - { do: oldDirectory, target: leader of any, at: 20, seconds: 5 }
