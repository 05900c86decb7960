/* A simulated application that uses the TypeScript client. It runs in Node and in a browser. */
import type * as Sdk from '../../../src/sdk/client/node/node.ts'

/** One client and its server. The drivers of all languages get it as JSON. */
export interface ClientCase {
  readonly seed: number
  readonly entry: string
  readonly address: string
  readonly polling: Sdk.PollingMode
  /** The server has only temporary faults, so the driver retries each call until it succeeds. */
  readonly mustRecover: boolean
}

/**
 * Reports an attempt of a call: `ok`, an error code, or the text of an error without a code. With
 * `state` in place of a call, it reports the connection state, which helps to explain a hang.
 */
export type Report = (call: string, outcome: string) => void

const retryDelayMs = 500
const slowdownMs = 4_000
/** The start times of the running calls, oldest first. */
const running = new Set<{ readonly sinceMs: number }>()

/**
 * Makes the time of this process or page run faster, so that a stall takes little real time. On a
 * slow machine, every request might then time out. So while a call takes long, the clock gradually
 * returns to its real speed.
 */
export function speedUpClock(factorMax: number): void {
  if (factorMax === 1) return
  const factor = () => {
    const [oldest] = running
    return Math.max(1, factorMax - (oldest ? Date.now() - oldest.sinceMs : 0) / slowdownMs)
  }
  const { setTimeout, setInterval } = globalThis
  const now = performance.now.bind(performance)
  const timeout = AbortSignal.timeout.bind(AbortSignal)
  const faster =
    (schedule: (...values: never[]) => unknown) =>
    (run: unknown, delayMs = 0, ...values: unknown[]) =>
      refreshingWith(
        () => delayMs / factor(),
        schedule(...([run, delayMs / factor(), ...values] as never[]))
      )
  Object.assign(globalThis, { setTimeout: faster(setTimeout), setInterval: faster(setInterval) })
  let last = { realMs: 0, shownMs: 0 }
  performance.now = () => {
    const realMs = now()
    last = { realMs, shownMs: last.shownMs + (realMs - last.realMs) * factor() }
    return last.shownMs
  }
  AbortSignal.timeout = delayMs => timeout(Math.ceil(delayMs / factor()))
}

/**
 * A refreshed Node timer reuses its first delay, so it would stay fast when the clock slows down.
 * Node's `fetch` drives all its timeouts with one such timer, including the TLS handshake timeout.
 * Node has no public way to change the delay, and browsers have no such timers.
 */
function refreshingWith(delayMs: () => number, timer: unknown): unknown {
  if (typeof timer !== 'object') return timer
  const timeout = timer as { refresh(): unknown; _idleTimeout: number }
  const refresh = timeout.refresh.bind(timeout)
  timeout.refresh = () => {
    const isCleared = timeout._idleTimeout < 0
    if (!isCleared) timeout._idleTimeout = Math.max(1, delayMs())
    return refresh()
  }
  return timeout
}

/** Makes the calls in their order. */
export async function runCalls(
  { RingsetError }: Pick<typeof Sdk, 'RingsetError'>,
  { mustRecover }: ClientCase,
  report: Report,
  calls: Record<string, () => Promise<unknown>>
): Promise<void> {
  for (const [name, call] of Object.entries(calls)) {
    const begun = { sinceMs: Date.now() }
    running.add(begun)
    for (;;) {
      const outcome = await call().then(
        () => 'ok',
        error => (error instanceof RingsetError ? error.code : `${error?.stack ?? error}`)
      )
      report(name, outcome)
      if (outcome === 'ok' || !mustRecover) break
      await new Promise(resolve => setTimeout(resolve, retryDelayMs))
    }
    running.delete(begun)
  }
}

/** @param settings the options that only this platform has. */
export async function runClient(
  sdk: Pick<typeof Sdk, 'createClient' | 'Files' | 'RingsetError'>,
  clientCase: ClientCase,
  report: Report,
  settings: object = {}
): Promise<void> {
  const { seed, entry, address, polling, mustRecover } = clientCase
  const ignore = (): void => {}
  const log = { debug: ignore, info: ignore, warn: ignore, error: ignore }
  const signIn = seed % 2 === 0 ? { user: 'ann' } : { uid: 'ann', token: () => 'token' }
  const relays = seed % 5 === 0 ? { relays: [address] } : {}
  const storing = seed % 7 < 3 ? { passive: true, messageStoreBytes: 100_000 } : {}
  const client = sdk.createClient({
    entry,
    polling,
    log,
    ...signIn,
    ...relays,
    ...storing,
    ...settings
  })
  const files = new sdk.Files(client)
  const bob = { to: 'bob' }
  const options = { timeoutMs: 5_000 }
  for (const event of ['message', 'notify', 'update', 'conversation', 'threads'] as const)
    client.on(event, ignore)
  client.on('state', ({ state, error }) => report('state', error ? `${state} (${error})` : state))
  client.watchPresence(['bob'])
  await runCalls(sdk, clientCase, report, {
    connect: () => client.connect({ timeoutMs: mustRecover ? 3_600_000 : 15_000 }),
    send: () => client.send(bob, 'hello', options),
    history: () => client.history(bob, { newest: 10 }, options),
    conversations: () => client.conversations({}, options),
    open: async () => client.conversation(bob).open(),
    group: async () => client.conversation({ group: 'team' }).open(),
    join: async () => client.room('lobby').join(options),
    request: () => client.request('orders.cancel', {}, options),
    upload: () => files.upload(bob, new Blob(['hello']), options),
    download: () => files.download(bob, { id: 'a'.repeat(32) }, options),
    close: () => (seed % 3 === 0 ? client.forget() : client.close())
  })
}
