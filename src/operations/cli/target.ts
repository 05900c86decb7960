import { RingsetError } from '@ringset/base'
import { readCredential } from '@ringset/control/config'
import { ClusterControl, type ClusterSample } from '@ringset/control/interface'
import type { ApiCalls } from '@ringset/net/rpc'
import { localNodes } from '#launch/launch.ts'
import { secretsFolder } from '#launch/supervised.ts'
import type { TargetOptions } from './options.ts'
import { note, noteJson } from './terminal.ts'

/**
 * Connects to the cluster that the options select. Throws NOT_RUNNING, UNREACHABLE,
 * UNAUTHENTICATED.
 */
export async function openTarget(options: TargetOptions): Promise<ClusterControl> {
  const { data, connect } = options
  const file = credentialFileOf(options)
  if (connect !== undefined) return ClusterControl.discover(connect, readCredential(file))
  const nodes = localNodes(data)
  const credential = readCredential(file)
  return new ClusterControl({ nodes, credential, timeoutMs: 2_000, follow: true })
}

export function credentialFileOf({ credential, data }: TargetOptions): string {
  return credential ?? secretsFolder(data).credentialFile
}

/** Samples the cluster. If no node responds, throws the first node's error. */
export async function sampleOf(control: ClusterControl): Promise<ClusterSample> {
  const sample = await control.sample()
  if (sample.nodes.some(({ status }) => status !== undefined)) return sample
  throw new RingsetError(sample.nodes[0]?.error ?? 'UNREACHABLE', 'no cluster node is responding')
}

/** Runs `work` with the target, waits until its nodes have the changes, and disconnects. */
export async function withControl<T>(
  options: TargetOptions & { readonly json?: boolean | undefined },
  work: (control: ClusterControl) => Promise<T>
): Promise<T> {
  using control = await openTarget(options)
  const result = await work(control)
  const behind = await control.awaitChanges()
  const warning = `the change has not reached ${behind.join(', ')} yet`
  if (behind.length > 0 && options.json) noteJson({ warning })
  else if (behind.length > 0) note(warning)
  return result
}

/** Runs `work` with the server API, through the control port. */
export function withApi<T>(
  options: TargetOptions,
  work: (api: ApiCalls) => Promise<T>
): Promise<T> {
  return withControl(options, control => work(control.api))
}

/** The route and the state of a user. Throws SET_UNAVAILABLE. */
export async function lookUpUser(control: ClusterControl, uid: string) {
  const route = await control.any(({ calls }) => calls.route({ uid }))
  if (route.unavailable) throw new RingsetError('SET_UNAVAILABLE', `set ${route.set} is down`)
  return route
}
