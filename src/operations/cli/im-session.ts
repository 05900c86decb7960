import { preferringTcp, RingsetError, sdkAddresses } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import { checkUid } from '@ringset/protocol'
import { createClient } from '@ringset/sdk/client'
import type {
  BasicClient,
  Delivery,
  EntryClient,
  GroupEvent,
  MessageUpdate
} from '@ringset/sdk/internal/client'
import { claimDevice } from './device.ts'
import { gapText, resetText } from './message-text.ts'
import type { TargetOptions } from './options.ts'
import { lookUpUser, openTarget, withControl } from './target.ts'
import { note, writeOut } from './terminal.ts'

const tokenSeconds = 3600
const connectTimeoutMs = 10_000

interface Conversation {
  /** Receives the messages that this device does not have yet. */
  readonly listener?: (message: Delivery) => unknown
  /** Receives the edits, reactions and group changes between these messages. */
  readonly onChange?: (change: MessageUpdate | GroupEvent) => void
  /** Stops the listeners. The next run receives the remaining messages. */
  readonly enough?: AbortSignal
  /** Whether `work` calls `client.request`. */
  readonly usesEntry?: boolean | undefined
  /** Called when connected. `lost` is aborted when the server closes the connection permanently. */
  work(client: BasicClient, lost: AbortSignal): Promise<void>
}

/**
 * Connects as `uid` to a gateway of its set, runs `work`, and always closes the connection. Throws
 * KICKED or the error that closed the connection permanently.
 */
export async function asUser(
  uid: string,
  verb: string,
  options: TargetOptions,
  { listener, onChange, enough, usesEntry, work }: Conversation
): Promise<void> {
  checkUid(uid)
  using control = await openTarget(options)
  const addresses = await gatewaysOf(control, uid)
  const token = await tokenSource(control, uid)
  using device = claimDevice(options.data, uid, verb)
  await using client = createClient({
    uid,
    token,
    entry: usesEntry ? await entryPointsOf(control) : undefined,
    class: 'bot',
    addresses,
    // A command that receives nothing must not fetch the user's messages.
    ...(listener === undefined ? { startAt: 'newest' } : { store: device.storeFile })
  })
  const lost = new AbortController()
  client.on('state', ({ state, error }) => {
    if (state === 'closed') lost.abort(error ?? new RingsetError('KICKED'))
  })
  client.on('reset', ({ restored }) => note(resetText(restored)))
  if (listener !== undefined) {
    client.on('message', written(listener), { signal: enough })
    client.on('gap', gap => note(gapText(gap)), { signal: enough })
  }
  if (onChange !== undefined) {
    client.on('update', written(onChange), { signal: enough })
    client.on('membership', written(onChange), { signal: enough })
  }
  await client.connect({ timeoutMs: connectTimeoutMs })
  await work(client, lost.signal)
  lost.signal.throwIfAborted()
}

/**
 * Acknowledges an event only after its output is written. If the write fails, the next run receives
 * the event again.
 */
function written<T>(listener: (event: T) => unknown): (event: T) => Promise<void> {
  return async event => {
    await listener(event)
    if (!(await writeOut())) await new Promise(() => {})
  }
}

/** Runs `work` with a client that calls the entry point as `uid`, without a gateway. */
export async function withEntry<T>(
  uid: string,
  options: TargetOptions,
  work: (client: EntryClient) => Promise<T>
): Promise<T> {
  checkUid(uid)
  return await withControl(options, async control => {
    const entry = await entryPointsOf(control)
    if (entry === undefined) throw new RingsetError('NO_ENTRY_POINT', 'no entry point is running')
    const client = createClient({ uid, token: await tokenSource(control, uid), entry })
    return await work(client).finally(() => client.close())
  })
}

/**
 * Issues the first token at once, so that a refusal keeps its error code. The SDK would treat it as
 * a network failure, and retry.
 */
async function tokenSource(control: ClusterControl, uid: string): Promise<() => Promise<string>> {
  const issue = async () => (await control.api.issueToken({ uid, ttlSeconds: tokenSeconds })).token
  const unused = [await issue()]
  return async () => unused.pop() ?? (await issue())
}

/** URLs of the running entry points; undefined if there is none. */
export async function entryPointsOf(control: ClusterControl): Promise<string[] | undefined> {
  const { nodes } = await control.sample()
  const urls = nodes.flatMap(({ status }) => status?.entries.map(({ url }) => url) ?? [])
  return urls.length === 0 ? undefined : [...new Set(urls)].slice(0, 100)
}

/**
 * Addresses of the gateways of the user's set. A draining gateway is the last resort: it accepts
 * clients if the set has no other. Throws SET_UNAVAILABLE if all are down.
 */
async function gatewaysOf(control: ClusterControl, uid: string): Promise<string[]> {
  const { set } = await lookUpUser(control, uid)
  const table = await control.any(node => node.table())
  const transfers = table.sets.find(({ id }) => id === set)?.transfers ?? []
  const { up, draining } = Object.groupBy(transfers, ({ state }) => state)
  const addresses = (up ?? draining ?? []).flatMap(({ clientAddresses }) =>
    preferringTcp(sdkAddresses(clientAddresses))
  )
  if (addresses.length > 0) return addresses
  throw new RingsetError('SET_UNAVAILABLE', `set ${set} has no running gateway`, { set })
}
