import { createReplica as createWhole, type ReplicaApi } from '@ringset/raft'
import { ArbiterMachine } from '../../src/arbiter/arbiter-machine.ts'
import type { ReplicaOptions } from '../../src/raft/replica/replica-api.ts'
import { arbiterGroup } from '../../src/verify/sim/topology.ts'
import { logHook, siteOf, tampering } from './tampering.ts'

export * from '@ringset/raft'

/** Replaces the function of the same name in nodes. */
export function createReplica(options: ReplicaOptions): ReplicaApi {
  logHook('replica')
  const { machine, store, config } = options
  const site = siteOf(machine instanceof ArbiterMachine ? arbiterGroup : 'router', config.id)
  const broken: ReplicaOptions = {
    ...options,
    machine: tampering.machine?.(machine, site) ?? machine,
    store: tampering.store?.(store, site) ?? store
  }
  const create = (): ReplicaApi => createWhole(broken)
  const made = tampering.createReplica?.(create, site) ?? create()
  return tampering.replica?.(made, site) ?? made
}
