name: router-pause
topic: processes
proves: A paused router leader, whose connections stay open, is replaced after one election timeout.
seconds: 40
sets: 1
layout: split
# The limit for the median needs short gaps between messages.
workload: { calibrate: false }
faults:
  - { do: pause, target: leader of s1, every: 2, seconds: 1, alone: true }
expect: { errors: 0, firstAckMs: 800, firstAckMedianMs: 400 }
