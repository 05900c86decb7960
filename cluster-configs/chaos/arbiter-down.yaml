name: arbiter-down
topic: outages
proves: Without any arbiter, messages flow and leaders are replaced. Afterwards the epoch continues from its last value.
seconds: 30
faults:
  - { do: kill, target: all of arbiter, at: 2, seconds: 20 }
  - { do: kill, target: leader of any, at: 8, seconds: 1 }
