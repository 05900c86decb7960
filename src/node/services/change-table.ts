import { hostPort } from '@ringset/base'
import { readCredential } from '@ringset/control/config'
import { ArbiterCalls, ClusterControl } from '@ringset/control/interface'
import type { ServiceContext } from '@ringset/services/foundation'
import type { NodeParts } from '../node-parts.ts'

/** A user waits for the result, and a task retries after a failure. */
const timeoutMs = 4_000

/** Implements `ServiceContext.changeTable`, with this node's certificate. */
export async function changeTable(
  { config, secrets }: NodeParts,
  call: Parameters<ServiceContext['changeTable']>[0]
): Promise<void> {
  const nodes = config.nodes.map(({ id, host, controlPort }) => ({
    id,
    controlAddress: hostPort(host, controlPort)
  }))
  const credential = readCredential(secrets.credentialFile)
  using control = new ClusterControl({ nodes, credential, follow: true, timeoutMs: 2_000 })
  const arbiters = new ArbiterCalls(control, timeoutMs)
  const { epoch } = await arbiters.ask(({ calls }) => call(calls))
  await arbiters.spread(epoch)
}
