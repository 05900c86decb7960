name: zone-down
topic: outages
about: A zone, with a third of every group, is killed. Then another is cut off.
seconds: 35
faults:
  - { do: kill, target: zone a, at: 2, seconds: 12, alone: true }
  - { do: cut, target: zone b, at: 20, seconds: 6, alone: true }
