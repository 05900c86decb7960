/* The rules of "What a device keeps" in docs/guarantees.md, for each kind of store. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { p2pSession } from '@ringset/protocol'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type DartDriver, startDartDriver } from '../../support/dart.ts'
import { isLongRun } from '../../support/sample.ts'
import type { App, Launch, LaunchApp } from './adapter.ts'
import { startAppServer, startFront } from './app-server.ts'
import { dartApp } from './dart-adapter.ts'
import { nativeApp, nodeApp } from './sdk-stores.ts'

const hourMs = 3_600_000
const dayMs = 24 * hourMs
const blockBytes = 4_096
const peer = 'bob'

let server: Awaited<ReturnType<typeof startAppServer>>
let backend: LogicClient
let driver: DartDriver
let users = 0

beforeAll(async () => {
  ;[server, driver] = await Promise.all([startAppServer(), startDartDriver(() => {})])
  backend = server.cluster.logicClient()
})
afterAll(() => Promise.all([driver?.kill(), server?.cluster.close()]))

const api = () => server.cluster.cluster.control.api
const newFolder = () => mkdtempSync(join(server.cluster.directory, 'device-'))
const filesIn = (folder: string): string[] =>
  readdirSync(folder, { withFileTypes: true }).flatMap(one =>
    one.isFile() ? join(folder, one.name) : []
  )
const bytesIn = (folder: string) =>
  filesIn(folder)
    .map(path => readFileSync(path, 'latin1'))
    .join()

/** A device without a network. Its store has `<kept>`, `<timed>` with a timer, and `<unsent>`. */
async function usedDevice(launch: LaunchApp, fillers = 0) {
  const [user, folder, front] = [`user${++users}`, newFolder(), await startFront(server.ports)]
  const receive = (body: string) => backend.append({ uid: peer, to: user, body })
  let laterMs = 0
  /** Launches are far enough apart that the device needs a new token each time. */
  const run = async (use: (app: App, outcome: string) => unknown, more: Partial<Launch> = {}) => {
    laterMs = more.laterMs ?? laterMs + 2 * hourMs
    const app = await launch({ user, folder, url: front.url, laterMs, ...more })
    try {
      await use(app, await app.outcome())
    } finally {
      await app.stop()
    }
  }
  await Promise.all(Array.from({ length: fillers }, () => receive('filler '.repeat(100))))
  await receive('<kept>')
  await backend.setRetention(p2pSession(user, peer), { maxAgeMs: dayMs })
  await receive('<timed>')
  await run(app => expect.poll(() => app.texts(peer)).toContain('<kept>'))
  front.state = 'down'
  await run(async app => {
    expect(await app.texts(peer)).toEqual(expect.arrayContaining(['<kept>', '<timed>']))
    await app.write(peer, '<unsent>')
  })
  const sent = async () => {
    const { messages } = await api().listMessages({ uid: user, to: peer })
    return messages.filter(({ from }) => from === user).map(({ text }) => text)
  }
  return { user, folder, front, run, sent }
}

/** Copies of a store, in each of which a different block of its largest file is zeroed. */
function* damagedCopies(folder: string): Generator<string> {
  const largestIn = (one: string) =>
    filesIn(one).sort((a, b) => statSync(b).size - statSync(a).size)[0]!
  const content = readFileSync(largestIn(folder))
  const last = Math.floor((content.length - 1) / blockBytes)
  for (const block of isLongRun ? Array(last + 1).keys() : [0, last >> 1, last]) {
    const [copy, damaged] = [newFolder(), Buffer.from(content)]
    cpSync(folder, copy, { recursive: true, filter: path => !path.includes('.lock') })
    damaged.subarray(block * blockBytes, (block + 1) * blockBytes).fill(0)
    writeFileSync(largestIn(copy), damaged)
    yield copy
  }
}

const apps: [string, LaunchApp][] = [
  ['Dart', launch => dartApp(driver)(launch)],
  ['Node', nodeApp],
  ['React Native', nativeApp]
]

describe.for(apps)('the store of %s', ([, launch]) => {
  it('talks to another address only if the server has moved', async () => {
    const { run, front, sent } = await usedDevice(launch)
    const other = await startFront(server.ports)
    const { url } = other
    await run((_, outcome) => expect(outcome).toBe('STORE_OF_OTHER_SERVER'), { url })
    expect([other.requests, await sent()]).toEqual([0, []])
    await run(() => expect.poll(sent).toEqual(['<unsent>']), { url, movedFrom: front.url })
    await run((_, outcome) => expect(outcome).toBe('STORE_OF_OTHER_SERVER'))
  })

  it('deletes a message after its timer, without a network', async () => {
    const { run, folder } = await usedDevice(launch)
    await run(async app => expect(await app.texts(peer)).toEqual(['<kept>']), {
      laterMs: 8 * dayMs
    })
    expect(bytesIn(folder)).not.toContain('<timed>')
  })

  it.for(['banUser', 'signOutUser'] as const)(
    'is deleted by %s, and by no other error',
    async end => {
      const { run, front, folder, user, sent } = await usedDevice(launch)
      for (const code of ['ORIGIN_REFUSED', 'TOKEN_EXPIRED']) {
        front.state = code
        await run((_, outcome) => expect([code, 'SIGN_IN_REFUSED']).toContain(outcome))
        for (const text of ['<kept>', '<unsent>']) expect(bytesIn(folder), code).toContain(text)
      }
      await api()[end]({ uid: user })
      front.state = 'up'
      await run((_, outcome) => expect(outcome).toMatch(/TOKEN_REVOKED|SIGNED_OUT|BANNED/), {
        laterMs: 8 * dayMs
      })
      expect(bytesIn(folder)).not.toMatch(/<kept>|<unsent>|p2p\//)
      expect(await sent()).toEqual([])
    }
  )

  it('works after damage, and keeps its outbox or reports the loss', async () => {
    const { run, front, folder: intact, sent } = await usedDevice(launch, 30)
    let harmless = 0
    for (const folder of damagedCopies(intact)) {
      front.state = 'down'
      await run(
        async app => {
          await app.texts(peer)
          const damage = await app.damage()
          if (damage === undefined || damage.lostUnsent === 0)
            expect(bytesIn(folder)).toContain('<unsent>')
          if (damage?.lostUnsent === 0 && !damage.lostSignIn) harmless++
        },
        { folder }
      )
      front.state = 'up'
      await run(
        async app => {
          await expect.poll(() => app.texts(peer)).toContain('<kept>')
          await app.write(peer, folder)
          await expect.poll(sent).toContain(folder)
        },
        { folder }
      )
    }
    expect(harmless).toBeGreaterThan(0)
    expect((await sent()).filter(text => text === '<unsent>')).toHaveLength(1)
    front.state = 'FORBIDDEN'
    for (const folder of damagedCopies(intact)) {
      await run(app => app.signOut(), { folder })
      expect(bytesIn(folder)).not.toMatch(/filler|<kept>|<unsent>/)
    }
  })
})
