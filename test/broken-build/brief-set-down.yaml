name: brief-set-down
seconds: 12
faults:
  - { do: kill, target: all of s2, at: 3, seconds: 6 }
