import { p2pSession } from '@ringset/protocol'
import type { FeatureCoverage } from '@ringset/test/support/feature-coverage.ts'
import { expect } from 'vitest'

export const coverage: FeatureCoverage = {
  requestValues: {
    'ScheduleMessage.id': ({ world }) => [undefined, world.ids.changed],
    'CreateReminder.id': ({ world }) => [undefined, world.ids.changed],
    'UpdateScheduled.id': ({ world }) => [world.ids.changed],
    'CancelScheduled.id': ({ world }) => [world.ids.cancelled]
  },

  async duringOutage({ api, atEntry, invited, nameOf }) {
    const uid = nameOf('sia')
    const to = nameOf('sol')
    const [token] = await Promise.all([invited(uid), invited(to)])
    const session = p2pSession(uid, to)
    const later = { text: 'later', atMs: Date.now() + 3_600_000 }
    await atEntry('schedule-message', { id: 'a', session, ...later }, token)
    await atEntry('create-reminder', { id: 'b', ...later, atMs: Date.now() }, token)
    for (const verb of ['update', 'cancel']) await atEntry(`${verb}-scheduled`, { id: 'a' }, token)
    const scheduled = await api('schedule-message', { from: uid, to, ...later })
    for (const verb of ['update', 'cancel'])
      await api(`${verb}-scheduled`, { uid, id: scheduled.id })
    await api('create-reminder', { uid, ...later, atMs: Date.now() })
    await api('list-scheduled', { uid })
    await expect
      .poll(() => atEntry('list-scheduled', {}, token), { timeout: 60_000 })
      .toEqual({ items: [] })
  }
}
