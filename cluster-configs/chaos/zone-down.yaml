name: zone-down
topic: outages
about: A zone, with a third of every group, is killed. Then another is cut off.
seconds: 58
# Both faults outlast the liveness bound, including a heartbeat.
faults:
  - { do: kill, target: zone a, at: 2, seconds: 22, alone: true }
  - { do: cut, target: zone b, at: 30, seconds: 22, alone: true }
