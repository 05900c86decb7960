/**
 * The users of one set of a deployed cluster: `site-users.ts DEPLOY NAME SET`. They write to each
 * other and to those of the other sets, until SIGUSR2. Each line of the output is a `UserEvent`.
 * With a fourth argument `listen`, each user also has a device and an event stream that only
 * receive.
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { setInterval, setTimeout } from 'node:timers/promises'
import { silentLog } from '@ringset/base'
import { readSecrets } from '@ringset/control/config'
import { ClusterControl } from '@ringset/control/interface'
import { probePrefix } from '@ringset/protocol/records'
import { compileTable } from '@ringset/routing-table/codec'
import { connect } from '@ringset/sdk/client'
import { createToken } from '@ringset/sdk/internal/backend'
import type { MessagePath } from '../../../src/verify/traffic/message-sample.ts'
import { UserPairs } from '../../../src/verify/traffic/user-pairs.ts'

export interface UserEvent {
  readonly event: string
  /** Unix time, so that the times of several processes can be compared. */
  readonly atMs: number
  /** Identifies the message. */
  readonly text: string
  readonly path?: MessagePath
}

const entry = 'https://chat.example.com'
const usersPerSet = 4
const everyMs = 250

const [folder, name, ownSet] = process.argv.slice(2) as [string, string, string]
const { secret, credential } = readSecrets(folder)
const addresses = readFileSync(join(folder, 'connect'), 'utf8').trim()
const control = await ClusterControl.discover(addresses, credential)
const view = compileTable(await control.any(node => node.table()))
control.close()

const setOf = (key: string): string => view.owner(view.slotOf(key))!.setId
const candidates = Array.from({ length: 200 }, (_, i) => `${probePrefix}${name}-${i}`)
const usersOf = (set: string) => candidates.filter(uid => setOf(uid) === set).slice(0, usersPerSet)
const sets = view.table!.sets.map(({ id }) => usersOf(id))
const paths = new UserPairs([sets.flat(), ...sets], setOf).all()

function record(event: string, text: string, path?: MessagePath): void {
  const atMs = performance.timeOrigin + performance.now()
  console.log(JSON.stringify({ event, atMs, text, path }))
}

let isStopped = false
process.on('SIGUSR2', () => {
  isStopped = true
})

/** Reconnects as an EventSource does. Resolves when the stream is open. */
function stream(uid: string, token: string): Promise<void> {
  const headers = new Headers({ authorization: `Bearer ${token}`, accept: 'text/event-stream' })
  const read = async (onOpen: () => void): Promise<void> => {
    const { body } = await fetch(`${entry}/api/v1/events?device=stream`, { headers })
    for await (const line of createInterface(Readable.fromWeb(body!))) {
      if (line.startsWith('id: ')) {
        headers.set('last-event-id', line.slice(4))
        onOpen()
      }
      const data = line.startsWith('data: ') ? JSON.parse(line.slice(6)) : {}
      for (const { message } of data.events ?? [data]) {
        if (message?.text && !message.text.startsWith(`${uid} `)) record('streamed', message.text)
      }
    }
  }
  const follow = async (onOpen: () => void): Promise<void> => {
    for (; ; await setTimeout(500)) await read(onOpen).catch(error => record('broken', `${error}`))
  }
  return new Promise(follow)
}

async function connectDevice(uid: string, token: string, event: string) {
  const client = await connect({ entry, uid, token, log: silentLog })
  client.on('message', ({ from, text }) => {
    if (from !== uid) record(event, text)
  })
  return client
}

async function write(uid: string, index: number): Promise<void> {
  const token = createToken(secret, uid, Date.now() + 3_600_000)
  if (process.argv[5] === 'listen') {
    await Promise.all([connectDevice(uid, token, 'listened'), stream(uid, token)])
  }
  const client = await connectDevice(uid, token, 'delivered')
  const own = paths.filter(({ sender }) => sender === uid)
  const near = own.filter(({ receiverSet }) => receiverSet === ownSet)
  const sends: Promise<void>[] = []
  await setTimeout((index * everyMs) / usersPerSet)
  for await (const _ of setInterval(everyMs)) {
    if (isStopped) break
    const choice = sends.length % 2 === 0 ? near : own
    const path = choice[Math.floor(sends.length / 2) % choice.length]!
    const text = `${uid} ${sends.length}`
    record('sent', text, path)
    sends.push(
      client.send(path.session, text).then(
        () => record('acknowledged', text),
        error => record('failed', `${text} ${error.code}`)
      )
    )
  }
  await Promise.all(sends)
}

await Promise.all(usersOf(ownSet).map(write))
record('stopped', '')
