name: slot-move-with-leader-kill
topic: operations
about: Slots move while the leaders of the sets and of the arbiters are killed.
seconds: 35
leastSeconds: 16 # so that most moves can finish
faults:
  - { do: moveSlots, slots: 24, every: 4 }
  - { do: kill, target: leader of any, every: 6, seconds: 1 }
  - { do: kill, target: leader of arbiter, at: 14, seconds: 1 }
