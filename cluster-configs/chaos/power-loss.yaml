name: power-loss
topic: disks
about: Machines lose power and all unsynced data.
seconds: 30
byNameOnly: true
faults:
  - { do: powerLoss, target: all of any, at: 5, seconds: 1 }
  - { do: powerLoss, target: leader of any, at: 12, seconds: 1 }
  - { do: powerLoss, target: everything, at: 20, seconds: 1 }
