name: zone-down
topic: outages
proves: The failure or disconnection of a zone, with a third of every group, loses no message.
seconds: 35
faults:
  - { do: kill, target: zone a, at: 3, seconds: 5, alone: true }
  - { do: cut, target: zone b, at: 18, seconds: 6, alone: true }
