/**
 * The users of one set of a deployed cluster: `site-users.ts DEPLOY NAME SET`. They write to each
 * other and to those of the other sets, until SIGUSR2. Each line of the output is a `UserEvent`.
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setInterval, setTimeout } from 'node:timers/promises'
import { silentLog } from '@ringset/core/base/ports.ts'
import { probePrefix } from '@ringset/core/protocol/records/directory-records.ts'
import { compileTable } from '@ringset/core/protocol/table/compile-table.ts'
import { createToken } from '@ringset/sdk/backend/create-token.ts'
import { connect } from '@ringset/sdk/client'
import { readSecrets } from '@ringset/server/config/secrets.ts'
import { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import type { MessagePath } from '../../../src/verify/traffic/message-sample.ts'
import { UserPairs } from '../../../src/verify/traffic/user-pairs.ts'

export interface UserEvent {
  readonly event: string
  /** Since 1970, so that the times of several processes can be compared. */
  readonly atMs: number
  /** Identifies the message. */
  readonly text: string
  readonly path?: MessagePath
}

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

async function write(uid: string, index: number): Promise<void> {
  const token = createToken(secret, uid, Date.now() + 3_600_000)
  const client = await connect({ entry: 'https://chat.example.com', uid, token, log: silentLog })
  client.on('message', ({ from, text }) => {
    if (from !== uid) record('delivered', text)
  })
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
