name: brief-drain
seconds: 8
faults:
  - { do: drain, target: transfer of s1, at: 1, seconds: 3 }
  - { do: drain, target: transfer of s2, at: 3, seconds: 3 }
