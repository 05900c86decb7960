name: power-loss
topic: disks
about: Machines lose power and all unsynced data.
seconds: 36
byNameOnly: true
faults:
  - { do: powerLoss, target: leader of any, at: 3, seconds: 10 }
  - { do: powerLoss, target: all of any, at: 19, seconds: 1 }
  - { do: powerLoss, target: everything, at: 27, seconds: 1 }
