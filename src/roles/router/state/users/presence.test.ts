import { describe, expect, it } from 'vitest'
import { MapRows } from '../../../../../test/support/map-rows.ts'
import {
  type CommandWriter,
  entryOf,
  expire,
  ownAll,
  route as plainRoute,
  register,
  unregister
} from '../../../../../test/support/router-entries.ts'
import { oneSetTable } from '../../../../../test/support/router-table.ts'
import type { Route } from '../../../../protocol/packets/layouts.ts'
import { RouterMachine } from '../router-machine.ts'

const table = oneSetTable()
/** With the sign-in that `register` states. */
const route = (fields?: Partial<Route>) => ({ ...plainRoute(fields), signInId: 2 ** 48 })

class Bench {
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

function home(): Bench {
  const bench = new Bench()
  bench.apply(ownAll)
  return bench
}

describe('presence', () => {
  const routesOf = (bench: Bench, uid = 'ann'): unknown[] => [
    ...bench.machine.presence.routes(bench.rows, table.slotOf(uid), uid)
  ]

  it('keeps the newest connection of a device; a lower connSeq never overwrites', () => {
    const bench = home()
    const old = route({ connId: 1, connSeq: 1 })
    const fresh = route({ connId: 2, connSeq: 2 })
    expect(bench.apply(register(table, 'ann', fresh))).toEqual([{ replaced: [] }])
    expect(bench.apply(register(table, 'ann', old))).toEqual([{ newerConnSeq: 2 }])
    expect(routesOf(bench)).toEqual([fresh])
    expect(bench.apply(register(table, 'ann', fresh))).toEqual([{ replaced: [] }])
    const third = route({ connId: 3, connSeq: 3 })
    expect(bench.apply(register(table, 'ann', third))).toEqual([{ replaced: [fresh] }])
  })

  it('allows one mobile and one desktop device, and several browsers', () => {
    const bench = home()
    const phone = route({ deviceId: 'phone', connId: 1 })
    const other = route({ deviceId: 'other', connId: 2 })
    const web1 = route({ deviceId: 'w1', class: 'web', connId: 3 })
    const web2 = route({ deviceId: 'w2', class: 'web', connId: 4 })
    const desk = route({ deviceId: 'd', class: 'desktop', connId: 5 })
    bench.apply(...[phone, web1, web2, desk].map(one => register(table, 'ann', one)))
    expect(bench.apply(register(table, 'ann', other))).toEqual([{ replaced: [phone] }])
    expect(routesOf(bench)).toEqual([web1, web2, desk, other])
  })

  it('a late repeat does not replace the newer device', () => {
    const bench = home()
    const phone = route({ deviceId: 'phone', connId: 1 })
    const desk = route({ deviceId: 'desk', class: 'desktop', connId: 2 })
    const newPhone = route({ deviceId: 'new phone', connId: 3 })
    const newDesk = route({ deviceId: 'new desk', class: 'desktop', connId: 4 })
    bench.apply(...[phone, desk, newPhone, newDesk].map(one => register(table, 'ann', one)))
    bench.machine.reset()
    for (const late of [phone, desk]) {
      expect(bench.apply(register(table, 'ann', late))).toEqual([{ error: 'DEVICE_REPLACED' }])
    }
    expect(routesOf(bench)).toEqual([newPhone, newDesk])
    // Its user may connect it again, though.
    const again = { ...phone, connId: 5, connSeq: 2 }
    expect(bench.apply(register(table, 'ann', again))).toEqual([{ replaced: [newPhone] }])
  })

  it('nor does an earlier connection of the old device that registers late', () => {
    const bench = home()
    const early = route({ connId: 1, connSeq: 100, sinceMs: 1_000 })
    const phone = route({ connId: 2, connSeq: 200, sinceMs: 2_000, transferId: 't2' })
    const newPhone = route({ deviceId: 'new phone', connId: 3, sinceMs: 3_000 })
    bench.apply(register(table, 'ann', phone), register(table, 'ann', newPhone))
    expect(bench.apply(register(table, 'ann', early))).toEqual([{ error: 'DEVICE_REPLACED' }])
    expect(routesOf(bench)).toEqual([newPhone])
    // The device's clock went back, but it is a new connection.
    const again = { ...early, connId: 4, sinceMs: 4_000 }
    expect(bench.apply(register(table, 'ann', again))).toEqual([{ replaced: [newPhone] }])
  })

  it('ends the oldest connections of a class above its limit, also when that was lowered', () => {
    const bench = home()
    const web = (id: number): Route => route({ deviceId: `w${id}`, class: 'web', connId: id })
    const phone = route({ connId: 99 })
    const open = (struct: Route, devicesMax: number): unknown =>
      bench.apply(register(table, 'ann', struct, { devicesMax }))[0]
    for (const struct of [phone, web(1), web(2), web(3)])
      expect(open(struct, 3)).toEqual({ replaced: [] })
    expect(open(web(4), 3)).toEqual({ replaced: [web(1)] })
    // A repeated request does not count twice.
    expect(open(web(4), 3)).toEqual({ replaced: [] })
    expect(open(web(1), 3)).toEqual({ error: 'DEVICE_REPLACED' })
    expect(open(web(5), 1)).toEqual({ replaced: [web(2), web(3), web(4)] })
    expect(routesOf(bench)).toEqual([phone, web(5)])
  })

  it.each([
    ['connId', { connId: 9 }],
    ['connSeq', { connSeq: 9 }],
    ['transferId', { transferId: 't9' }],
    ['transferBootId', { transferBootId: 9 }],
    ['deviceId', { deviceId: 'laptop' }]
  ])('unregisters only the very connection: another %s changes nothing', (_name, other) => {
    const bench = home()
    bench.apply(register(table, 'ann', route()))
    expect(bench.apply(unregister(table, 'ann', route(other)))).toEqual([{ removed: false }])
    expect(routesOf(bench)).toHaveLength(1)
    expect(bench.apply(unregister(table, 'ann', route()))).toEqual([{ removed: true }])
    expect(routesOf(bench)).toEqual([])
    expect(
      bench.rows.map.has(`${table.slotOf('ann').toString(16).padStart(4, '0')}/presence/ann`)
    ).toBe(false)
  })

  it('drops all routes of a dead instance at once, and permanently', () => {
    const bench = home()
    const elsewhere = route({ deviceId: 'w', class: 'web', transferId: 't2', transferBootId: 22 })
    bench.apply(
      register(table, 'ann', route({ connSeq: 50 })),
      register(table, 'bob', route({ connId: 2 })),
      register(table, 'ann', elsewhere)
    )
    const puts = bench.rows.puts
    expect(bench.apply(expire('t1', 11), expire('t1', 11))).toEqual([
      { expired: true },
      { expired: false }
    ])
    expect(bench.rows.puts).toBe(puts + 1)
    expect(routesOf(bench)).toEqual([elsewhere])
    expect(routesOf(bench, 'bob')).toEqual([])
    bench.machine.reset()
    expect(bench.apply(register(table, 'cid', route()))).toEqual([{ error: 'TRANSFER_EXPIRED' }])
    // A new start of the same gateway is another instance, and the old one's connSeq is ignored.
    const restarted = route({ transferBootId: 12, connSeq: 3 })
    expect(bench.apply(register(table, 'ann', restarted))).toEqual([{ replaced: [] }])
    expect(routesOf(bench)).toEqual([elsewhere, restarted])
  })
})
