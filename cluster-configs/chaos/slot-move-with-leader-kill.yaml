name: slot-move-with-leader-kill
topic: operations
about: Slots move while the leaders of the sets and of the arbiters are killed.
seconds: 36
leastSeconds: 16 # so that most moves can finish
faults:
  - { do: moveSlots, slots: 24, every: 4 }
  - { do: kill, target: leader of any, every: 6, times: 3, seconds: 1 }
  - { do: kill, target: leader of arbiter, at: 14, seconds: 1 }
  # This fault outlasts the liveness bound.
  - { do: kill, target: leader of any, at: 24, seconds: 10 }
