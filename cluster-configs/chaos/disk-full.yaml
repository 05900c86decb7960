name: disk-full
topic: disks
proves: A node with a nearly full disk leads no group, and its set continues with the other replicas.
seconds: 30
sets: 1
faults:
  - { do: nearlyFullDisk, target: leader of s1, at: 3, seconds: 8 }
  - { do: nearlyFullDisk, target: leader of s1, at: 17, seconds: 8 }
