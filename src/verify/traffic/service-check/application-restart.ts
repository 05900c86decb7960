import { join } from 'node:path'
import { silentLog } from '@ringset/base'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { ClientSettings } from '@ringset/sdk/internal/client'
import { type CheckUsers, onMessage } from './check-users.ts'

/**
 * Tests an application restart. The application stops before it has processed message two or sent
 * message four, and misses message three. After a restart with the same store it must have each
 * message exactly once.
 */
export async function restartApplication(
  users: CheckUsers,
  backend: LogicClient,
  uid: string
): Promise<void> {
  const friend = `${uid}'s friend`
  const write = (body: string) => backend.append({ uid: friend, to: uid, body })
  const store = join(await users.folder(), 'device.json')
  const settings: ClientSettings = { store, startAt: 'newest', keepUnsent: true, log: silentLog }
  const first = users.metered(uid, settings)
  const processed: string[] = []
  let failed = 0
  onMessage(first.client, async ({ text }) => {
    if (text === 'two') {
      failed++
      throw new Error('the disk is full')
    }
    processed.push(text)
  })
  await users.connect(first.client)
  await write('one')
  await write('two')
  await users.soon('an application gets its messages', () => failed > 0)
  first.freeze()
  void first.client.send({ to: friend }, 'four').catch(() => {})
  await first.client.close()
  await write('three')
  const second = users.lasting(uid, settings)
  onMessage(second, ({ text }) => processed.push(text))
  await users.connect(second)
  const expected = 'one, two, three, four'
  await users.soon(
    'an application has all messages after a restart',
    () => processed.join(', ') === expected,
    () =>
      `an application has messages ${processed.join(', ')} after a restart instead of ${expected}`
  )
  await second.close()
}
