import { once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { connect } from 'node:http2'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { readText, writtenFiles } from '../tidy/files.ts'
import { HostileClient, type Request } from './hostile-client.ts'
import { exemptSources, listeners, tlsHandshakes } from './listener-table.ts'

/** How a client stops in the middle of a request. */
const endings: readonly ((client: HostileClient) => Promise<unknown>)[] = [
  // The listener reads the bytes, and its response fails.
  async client => client.reset(),
  client => client.settle().then(() => client.reset()),
  client => client.settle().then(() => client.socket.destroy()),
  async client => {
    client.mayStay = false
    client.socket.end()
  },
  // Silence.
  async () => {}
]

/**
 * The last step sends its first byte, half of its bytes, or all of them. TLS handshakes are slow,
 * and the same requests are cut without TLS.
 */
const sharesOf = (steps: Request) =>
  steps.some(step => tlsHandshakes.has(step)) ? [1] : [0, 0.5, 1]

async function abandon(
  client: HostileClient,
  steps: Request,
  share: number,
  end: (typeof endings)[number]
): Promise<void> {
  await client.event('connect')
  // A listener accepts one connection per turn.
  await client.settle(3 * endings.length)
  try {
    for (const [i, step] of steps.entries()) {
      await client.settle()
      await client.perform(step, i === steps.length - 1 ? share : 1)
    }
  } catch (error) {
    // On a busy machine, the short timeouts of the listener may end a handshake.
    if (!client.socket.destroyed && !client.socket.readableEnded) throw error
  }
  await end(client)
}

/** Every distinct prefix of every request. */
function beginningsOf(requests: readonly Request[]): Request[] {
  const beginnings: Request[] = [[]]
  for (const steps of requests) {
    for (let length = 1; length <= steps.length; length++) {
      const isSame = (other: Request) =>
        other.length === length && other.every((step, i) => step === steps[i])
      if (!beginnings.some(isSame)) beginnings.push(steps.slice(0, length))
    }
  }
  return beginnings
}

const countDescriptors = (): number => readdirSync('/dev/fd').length

it.each(listeners)(
  '$name: survives reset, half-close and silence at each step, and frees its descriptors',
  async ({ start, requests }) => {
    const folder = mkdtempSync(join(tmpdir(), 'ringset-listener-'))
    const { port, close } = await start(folder)
    const clients: HostileClient[] = []
    // Each of these would crash a node.
    const uncaught: unknown[] = []
    const record = (error: unknown) => uncaught.push(error)
    process.on('uncaughtException', record).on('unhandledRejection', record)
    onTestFinished(async () => {
      for (const client of clients) client.socket.destroy()
      await close()
      process.off('uncaughtException', record).off('unhandledRejection', record)
      rmSync(folder, { recursive: true })
    })
    const before = countDescriptors()

    for (const steps of beginningsOf(Object.values(requests))) {
      const attempts = sharesOf(steps).flatMap(share =>
        endings.map(end => {
          const client = new HostileClient(port)
          clients.push(client)
          return abandon(client, steps, share, end)
        })
      )
      await Promise.all(attempts)
    }

    // The other clients keep their side open: the listener must not wait for them.
    for (const client of clients) if (client.mayStay) client.reset()
    const kept = () => countDescriptors() - before - clients.filter(c => !c.tcp.destroyed).length
    await expect.poll(kept, { timeout: 15_000, interval: 20 }).toBeLessThanOrEqual(0)
    expect(uncaught).toEqual([])
    for (const client of clients) client.socket.destroy()
    await expect.poll(countDescriptors, { timeout: 5_000 }).toBeLessThanOrEqual(before)
  }
)

it('every file that opens a port is in the table of listeners', () => {
  const opensPort =
    /\bcreate(Secure)?Server\b|\bcreateSocket\(|\bbindAsync\(|\blistenOn\(|\bFastify\(|\bnew \w*Server\(/
  const sources = writtenFiles().filter(
    path => /^(src|cmd)\/.*(?<!\.test)\.ts$/.test(path) && opensPort.test(readText(path))
  )
  const known = new Set([...listeners.map(({ source }) => source), ...Object.keys(exemptSources)])
  expect(sources).toEqual([...known].sort())
})

it('the gRPC port of the server API answers a call over TLS', async () => {
  const { port, close } = await listeners.find(({ name }) => /grpc with TLS/.test(name))!.start('')
  const session = connect(`https://127.0.0.1:${port}`, { rejectUnauthorized: false })
  const path = '/ringset.api.v1.ServerApi/GetKey'
  const call = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc'
  })
  const [headers] = await once(call.end(Buffer.alloc(5)), 'response')
  expect(headers['ringset-code']).toBe('API_KEY_INVALID')
  session.destroy()
  await close()
})

it.each([
  ['one call has large headers', 1, 10],
  ['many calls without a key have smaller ones', 40, 2]
])('the gRPC port closes a connection if %s', async (_, calls, repetitions) => {
  const { port, close } = await listeners.find(({ name }) => /grpc with TLS/.test(name))!.start('')
  onTestFinished(async () => void (await close()))
  const session = connect(`https://127.0.0.1:${port}`, { rejectUnauthorized: false })
  onTestFinished(() => session.destroy())
  const headers = {
    ':method': 'POST',
    ':path': '/ringset.api.v1.ServerApi/GetKey',
    'content-type': 'application/grpc',
    // Compression reduces each repeated run to one byte.
    padding: Array(repetitions).fill('a'.repeat(2_000))
  }
  const isAnswered = () =>
    new Promise<boolean>(resolve => {
      const call = session.request(headers).end(Buffer.alloc(5))
      call.on('response', () => resolve(true)).on('close', () => resolve(false))
      call.on('error', () => {})
    })
  session.on('error', () => {})
  expect(await Promise.all(Array.from({ length: calls }, isAnswered))).toContain(false)
})
