import { expect, it } from 'vitest'
import type { ClientEvents } from '../api.ts'
import { Emitter } from '../emitter.ts'
import { Presence } from './presence.ts'

it('gives up if the cluster never has the wanted visibility', async () => {
  let requests = 0
  const presence = new Presence({
    uid: () => 'ann',
    events: new Emitter<ClientEvents>(() => {}),
    show: async () => ({ visible: false, changes: ++requests })
  })
  await expect(presence.show(true, {})).rejects.toMatchObject({ code: 'TIMEOUT' })
  expect(requests).toBe(5)
})
