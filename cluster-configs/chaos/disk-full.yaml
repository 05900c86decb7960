name: disk-full
topic: disks
about: The disk of a leader is nearly full.
seconds: 30
sets: 1
faults:
  - { do: nearlyFullDisk, target: leader of s1, at: 3, seconds: 8 }
  - { do: nearlyFullDisk, target: leader of s1, at: 17, seconds: 10 }
