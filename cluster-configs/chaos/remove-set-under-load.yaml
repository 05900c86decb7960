name: remove-set-under-load
topic: operations
proves: A set moves all its slots to other sets, redirects its users and is removed, under load.
seconds: 400
leastSeconds: 120
untilDone: true
faults:
  - { do: addSet, at: 1 }
  - { do: removeSet, at: 2 }
expect: { errors: 0, refusals: 0 }
