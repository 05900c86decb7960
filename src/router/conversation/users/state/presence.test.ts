import type { Route } from '@ringset/protocol/packets'
import { MapRows } from '@ringset/test/support/map-rows.ts'
import {
  type CommandWriter,
  entryOf,
  expire,
  ownAll,
  route as plainRoute,
  register,
  unregister
} from '@ringset/test/support/router-entries.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { describe, expect, it } from 'vitest'
import { RouterMachine } from '#router-machine.ts'

const table = oneSetTable()
/** Builds a route with the sign-in id that `register` uses. */
const route = (fields?: Partial<Route>) => ({ ...plainRoute(fields), signInId: 2 ** 48 })

class Harness {
  readonly rows = new MapRows()
  readonly machine = new RouterMachine({
    appended() {},
    queued() {},
    registered() {},
    unregistered() {},
    changed() {},
    ended() {}
  })

  apply(...commands: CommandWriter[]): unknown[] {
    return this.machine.apply(1, entryOf(...commands), this.rows)
  }
}

function home(): Harness {
  const harness = new Harness()
  harness.apply(ownAll)
  return harness
}

describe('presence', () => {
  const routesOf = (harness: Harness, uid = 'ann'): unknown[] => [
    ...harness.machine.presence.routes(harness.rows, table.slotOf(uid), uid)
  ]

  it('keeps the newest connection of a device; a lower connSeq never overwrites', () => {
    const harness = home()
    const old = route({ connId: 1, connSeq: 1 })
    const fresh = route({ connId: 2, connSeq: 2 })
    expect(harness.apply(register(table, 'ann', fresh))).toEqual([{ replaced: [] }])
    expect(harness.apply(register(table, 'ann', old))).toEqual([{ newerConnSeq: 2 }])
    expect(routesOf(harness)).toEqual([fresh])
    expect(harness.apply(register(table, 'ann', fresh))).toEqual([{ replaced: [] }])
    const third = route({ connId: 3, connSeq: 3 })
    expect(harness.apply(register(table, 'ann', third))).toEqual([{ replaced: [fresh] }])
  })

  it('allows one mobile and one desktop device, and several browsers', () => {
    const harness = home()
    const phone = route({ deviceId: 'phone', connId: 1 })
    const other = route({ deviceId: 'other', connId: 2 })
    const web1 = route({ deviceId: 'w1', class: 'web', connId: 3 })
    const web2 = route({ deviceId: 'w2', class: 'web', connId: 4 })
    const desk = route({ deviceId: 'd', class: 'desktop', connId: 5 })
    harness.apply(...[phone, web1, web2, desk].map(one => register(table, 'ann', one)))
    expect(harness.apply(register(table, 'ann', other))).toEqual([{ replaced: [phone] }])
    expect(routesOf(harness)).toEqual([web1, web2, desk, other])
  })

  it('a late repeat does not replace the newer device', () => {
    const harness = home()
    const phone = route({ deviceId: 'phone', connId: 1 })
    const desk = route({ deviceId: 'desk', class: 'desktop', connId: 2 })
    const newPhone = route({ deviceId: 'new phone', connId: 3 })
    const newDesk = route({ deviceId: 'new desk', class: 'desktop', connId: 4 })
    harness.apply(...[phone, desk, newPhone, newDesk].map(one => register(table, 'ann', one)))
    harness.machine.reset()
    for (const late of [phone, desk]) {
      expect(harness.apply(register(table, 'ann', late))).toEqual([{ error: 'DEVICE_REPLACED' }])
    }
    expect(routesOf(harness)).toEqual([newPhone, newDesk])
    // The user can still reconnect the replaced device.
    const again = { ...phone, connId: 5, connSeq: 2 }
    expect(harness.apply(register(table, 'ann', again))).toEqual([{ replaced: [newPhone] }])
  })

  it('nor does an earlier connection of the old device that registers late', () => {
    const harness = home()
    const early = route({ connId: 1, connSeq: 100, sinceMs: 1_000 })
    const phone = route({ connId: 2, connSeq: 200, sinceMs: 2_000, transferId: 't2' })
    const newPhone = route({ deviceId: 'new phone', connId: 3, sinceMs: 3_000 })
    harness.apply(register(table, 'ann', phone), register(table, 'ann', newPhone))
    expect(harness.apply(register(table, 'ann', early))).toEqual([{ error: 'DEVICE_REPLACED' }])
    expect(routesOf(harness)).toEqual([newPhone])
    // The device's clock went back, but it is a new connection.
    const again = { ...early, connId: 4, sinceMs: 4_000 }
    expect(harness.apply(register(table, 'ann', again))).toEqual([{ replaced: [newPhone] }])
  })

  it('ends the oldest connections of a class above its limit, even when that was lowered', () => {
    const harness = home()
    const web = (id: number): Route => route({ deviceId: `w${id}`, class: 'web', connId: id })
    const phone = route({ connId: 99 })
    const open = (route: Route, devicesMax: number): unknown =>
      harness.apply(register(table, 'ann', route, { devicesMax }))[0]
    for (const route of [phone, web(1), web(2), web(3)])
      expect(open(route, 3)).toEqual({ replaced: [] })
    expect(open(web(4), 3)).toEqual({ replaced: [web(1)] })
    // A retry does not count twice.
    expect(open(web(4), 3)).toEqual({ replaced: [] })
    expect(open(web(1), 3)).toEqual({ error: 'DEVICE_REPLACED' })
    expect(open(web(5), 1)).toEqual({ replaced: [web(2), web(3), web(4)] })
    expect(routesOf(harness)).toEqual([phone, web(5)])
  })

  it.each([
    ['connId', { connId: 9 }],
    ['connSeq', { connSeq: 9 }],
    ['transferId', { transferId: 't9' }],
    ['transferBootId', { transferBootId: 9 }],
    ['deviceId', { deviceId: 'laptop' }]
  ])('unregisters only the very connection: another %s changes nothing', (_name, other) => {
    const harness = home()
    harness.apply(register(table, 'ann', route()))
    expect(harness.apply(unregister(table, 'ann', route(other)))).toEqual([{ removed: false }])
    expect(routesOf(harness)).toHaveLength(1)
    expect(harness.apply(unregister(table, 'ann', route()))).toEqual([{ removed: true }])
    expect(routesOf(harness)).toEqual([])
    expect(
      harness.rows.map.has(`${table.slotOf('ann').toString(16).padStart(4, '0')}/presence/ann`)
    ).toBe(false)
  })

  it('drops all routes of a dead instance at once, and permanently', () => {
    const harness = home()
    const elsewhere = route({ deviceId: 'w', class: 'web', transferId: 't2', transferBootId: 22 })
    harness.apply(
      register(table, 'ann', route({ connSeq: 50 })),
      register(table, 'bob', route({ connId: 2 })),
      register(table, 'ann', elsewhere)
    )
    const puts = harness.rows.puts
    expect(harness.apply(expire('t1', 11), expire('t1', 11))).toEqual([
      { expired: true },
      { expired: false }
    ])
    expect(harness.rows.puts).toBe(puts + 1)
    expect(routesOf(harness)).toEqual([elsewhere])
    expect(routesOf(harness, 'bob')).toEqual([])
    harness.machine.reset()
    expect(harness.apply(register(table, 'cid', route()))).toEqual([{ error: 'TRANSFER_EXPIRED' }])
    // A restarted gateway is a new instance, and the old one's connSeq is ignored.
    const restarted = route({ transferBootId: 12, connSeq: 3 })
    expect(harness.apply(register(table, 'ann', restarted))).toEqual([{ replaced: [] }])
    expect(routesOf(harness)).toEqual([elsewhere, restarted])
  })
})
