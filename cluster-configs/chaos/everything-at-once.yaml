name: everything-at-once
topic: outages
about: All processes are killed twice, while leaders fail, links break and slots move.
seconds: 60
faults:
  - { do: kill, target: everything, at: 12, seconds: 1 }
  - { do: kill, target: everything, at: 40, seconds: 1 }
  - { do: kill, target: leader of any, every: 9, seconds: 1 }
  - { do: pause, target: follower of any, every: 11, seconds: 2 }
  - { do: cut, target: minority of any, every: 13, seconds: 3 }
  - { do: loss, target: follower of any, every: 10, seconds: 4, share: 0.03 }
  - { do: moveSlots, slots: 8, every: 8 }
