/**
 * Settings of earlier versions, each with the behavior that replaces it. They are ignored with a
 * warning, so that an upgrade does not stop a node from starting.
 */
export const removedSettings: ReadonlyMap<string, string> = new Map([
  ['arbiter.finalizesUpgrades', 'only `ringset upgrade --finalize` finalizes an upgrade'],
  ['calls.turn.credentialMs', 'TURN credentials are valid for ten minutes'],
  ['events.lagWarningMs', 'a sink is reported when it lags by one minute'],
  ['files.minBytesPerSecond', 'uploads and downloads must sustain 4 KiB per second'],
  ['limits.pushBacklogSoftBytes', 'pushes pause at a quarter of `limits.pushBacklogHardBytes`'],
  ['log.files', 'three rotated files are kept; raise `log.fileBytes` for a longer history'],
  ['push.subscriptionMs', 'a subscription expires with its sign-in, or after 30 days without use'],
  ['push.ttlMs', 'push services keep an undelivered notification for one day'],
  ['raft.checkQuorumMs', 'it is derived from `raft.electionMinMs`'],
  ['raft.tickMs', 'a tick is 20 ms']
])
