name: add-set-under-load
topic: operations
proves: A third set starts and receives its share of the slots under load. No message is lost, duplicated or refused.
seconds: 300
leastSeconds: 75
untilDone: true
faults:
  - { do: addSet, at: 2 }
expect: { errors: 0, refusals: 0 }
