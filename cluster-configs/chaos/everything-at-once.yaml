name: everything-at-once
topic: outages
about: All processes are killed twice, while leaders fail, links break and slots move.
seconds: 86
faults:
  - { do: kill, target: everything, at: 12, seconds: 1 }
  - { do: kill, target: everything, at: 40, seconds: 1 }
  - { do: kill, target: leader of any, every: 9, times: 6, seconds: 1 }
  - { do: pause, target: follower of any, every: 11, times: 5, seconds: 2 }
  - { do: cut, target: minority of any, every: 13, times: 4, seconds: 3 }
  - { do: loss, target: follower of any, every: 10, times: 5, seconds: 4, share: 0.03 }
  - { do: moveSlots, slots: 8, every: 8, times: 7 }
  # This fault outlasts the liveness bound.
  - { do: kill, target: leader of any, at: 64, seconds: 20 }
