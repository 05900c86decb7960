import { clientSchemes, compareVersions } from '@ringset/base'
import { entry } from '@ringset/control/config'
import { node } from '@ringset/control/testing'
import type { TableView, TransferEntry } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { arbitraryTable } from '@ringset/test/support/arbitrary-table.ts'
import { imTable } from '@ringset/test/support/fake-im-table.ts'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { z } from 'zod'
import { ChoiceRules } from './choice-rules.ts'
import { chooseGateways, type GatewayQuery, type RankedGateway } from './gateway-choice.ts'

interface Gateway {
  readonly zone?: string
  readonly pool?: string
  readonly weight?: number
  readonly standby?: boolean
}

/** Gateways g0, g1, … as configured. */
function rulesWith(settings: z.input<typeof entry>, gateways: readonly Gateway[] = []) {
  const nodes = gateways.map(({ zone = 'default', ...facts }, i) => {
    const role = { role: 'transfer' as const, id: `g${i}`, set: 's1', tcpPort: 1, ...facts }
    return node.parse({ id: `n${i}`, zone, peerPort: 2, controlPort: 3, roles: [role] })
  })
  return new ChoiceRules({ nodes, entry: entry.parse(settings) })
}

/** A table whose set s1 owns all slots and has the gateways g0, g1, … */
function tableWith(gateways: readonly Partial<TransferEntry>[]): TableView {
  const { table } = imTable(1, 64)
  const [s1, s2] = table!.sets
  const transfers = gateways.map((gateway, i) => ({
    ...s1!.transfers[0]!,
    id: `g${i}`,
    clientAddresses: [`tcp://h${i}:1`, `ws://h${i}:2`],
    ...gateway
  }))
  const tenants = [{ id: 'acme', prefix: 'acme-', first: 60, count: 4 }]
  return compileTable({ ...table!, tenants, sets: [{ ...s1!, transfers }, s2!] })
}

const noRules = rulesWith({})
const client = { address: '10.1.2.3', sdkVersion: '', environment: '', schemes: ['ws' as const] }
/** Gateways g0, g1, … with these numbers of connections, out of 10,000. */
const loadsOf = (...connections: (number | undefined)[]) => ({
  of: (id: string) => {
    const known = connections[Number(id.slice(1))]
    return known === undefined ? undefined : { connections: known, capacity: 10_000 }
  }
})
const order = (
  view: TableView,
  query: Partial<GatewayQuery>,
  rules = noRules,
  loads = loadsOf()
) => {
  const choice = chooseGateways(view, { rules, loads }, { ...client, uid: 'ann', ...query })
  return choice.gateways.map(({ id }) => id)
}
const uids = Array.from({ length: 4_000 }, (_, i) => `user-${i}`)

describe('the gateways for a user', () => {
  it('of a drained zone come after the others, but before those that are down', () => {
    const rules = rulesWith({}, [{ weight: 100 }, { standby: true }, {}])
    const { table } = tableWith([{ nodeId: 'n0' }, { nodeId: 'n1' }, { state: 'down' }])
    const drainedZones = [{ zone: 'east', nodes: ['n0'] }]
    const view = compileTable({ ...table!, level: 5, drainedZones })
    expect(order(view, {}, rules)).toEqual(['g1', 'g0', 'g2'])
  })

  it('have a standby only as a fallback, until the active gateway fails or drains', () => {
    const rules = rulesWith({}, [{ standby: true, weight: 100 }, {}])
    const inputs = { rules, loads: loadsOf() }
    const { gateways, fallbacks } = chooseGateways(tableWith([{}, {}]), inputs, {
      ...client,
      uid: 'ann'
    })
    expect([gateways.map(({ id }) => id), fallbacks[0]!.id]).toEqual([['g1'], 'g0'])
    for (const state of ['down', 'draining'] as const) {
      expect(order(tableWith([{}, { state }]), {}, rules)).toEqual(['g0', 'g1'])
    }
  })

  it('are the same for the listeners of a room, until that gateway is crowded', () => {
    const view = tableWith([{}, {}, {}])
    const firsts = (loads = loadsOf()) =>
      new Set(uids.slice(0, 50).map(uid => order(view, { uid, room: 'lobby' }, noRules, loads)[0]))
    const [first, second] = order(view, { room: 'lobby' })
    const loaded = (count: number) =>
      loadsOf(...['g0', 'g1', 'g2'].map(id => (id === first ? count : 0)))
    expect(firsts()).toEqual(new Set([first]))
    expect(firsts(loaded(4_000))).toEqual(new Set([first]))
    expect(firsts(loaded(5_000))).toEqual(new Set([second]))
    const ofRooms = uids.slice(0, 50).map(room => order(view, { room })[0])
    expect(new Set(ofRooms).size).toBe(3)
  })

  it('are those of the set, then some of other sets, only with the wanted schemes', async () => {
    const schemes = fc.subarray([...clientSchemes], { minLength: 1 })
    const uid = fc.string({ minLength: 1 })
    await fc.assert(
      fc.property(arbitraryTable, uid, schemes, (table, uid, schemes) => {
        const view = compileTable(table)
        const query = { ...client, uid, schemes }
        const { set, gateways, fallbacks } = chooseGateways(
          view,
          { rules: noRules, loads: loadsOf() },
          query
        )
        const wanted = (address: string) =>
          schemes.some(scheme => address.startsWith(`${scheme}://`))
        const idsOf = (entries: readonly TransferEntry[]) =>
          entries.filter(entry => entry.clientAddresses.some(wanted)).map(({ id }) => id)
        const ids = (found: readonly RankedGateway[]) => found.map(({ id }) => id).toSorted()
        expect(set).toBe(view.owner(view.slotOf(uid))!.setId)
        expect(ids(gateways)).toEqual(idsOf(view.set(set)!.transfers).toSorted())
        const others = table.sets.filter(({ id }) => id !== set).flatMap(set => set.transfers)
        expect(idsOf(others)).toEqual(expect.arrayContaining(ids(fallbacks)))
        const addresses = [...gateways, ...fallbacks].flatMap(gateway => gateway.addresses)
        expect(addresses.every(wanted)).toBe(true)
      })
    )
  })

  it('are in an order of the user that does not depend on the other gateways', () => {
    const all = tableWith([{}, {}, {}, {}])
    const fewer = tableWith([{}, {}, {}])
    for (const uid of uids.slice(0, 100)) {
      expect(order(fewer, { uid })).toEqual(order(all, { uid }).filter(id => id !== 'g3'))
    }
  })

  it('have users in proportion to their weights', () => {
    const rules = rulesWith({}, [{ weight: 1 }, { weight: 2 }, { weight: 5 }])
    const view = tableWith([{}, {}, {}, { weight: 0 }])
    const first = uids.map(uid => order(view, { uid }, rules)[0])
    for (const [i, share] of [1 / 8, 2 / 8, 5 / 8, 0].entries()) {
      const found = first.filter(id => id === `g${i}`).length / uids.length
      expect(Math.abs(found - share)).toBeLessThan(0.03)
    }
  })

  it('have new users in proportion to their free connections, where a load is known', () => {
    const view = tableWith([{}, {}, {}])
    const first = uids.map(
      uid => order(view, { uid }, noRules, loadsOf(9_000, 2_000, undefined))[0]
    )
    for (const [i, free] of [1_000, 8_000, 4_500].entries()) {
      const found = first.filter(id => id === `g${i}`).length / uids.length
      expect(Math.abs(found - free / 13_500)).toBeLessThan(0.05)
    }
  })

  it('stay the same for nearly all users while their loads are similar', () => {
    const view = tableWith([{}, {}, {}])
    const before = uids.map(uid => order(view, { uid }, noRules, loadsOf(5_000, 5_100, 5_200)))
    const after = uids.map(uid => order(view, { uid }, noRules, loadsOf(5_200, 5_000, 5_100)))
    expect(after).toEqual(before)
  })

  it('end with those that are nearly full, but before stopped ones', () => {
    const rules = rulesWith({}, [{ weight: 100 }, {}, { pool: 'other' }, {}])
    const view = tableWith([{}, { state: 'draining' }, {}, {}])
    for (const uid of uids.slice(0, 20)) {
      const found = order(view, { uid }, rules, loadsOf(9_600, 0, 9_400, 0))
      expect(found).toEqual(['g3', 'g2', 'g0', 'g1'])
    }
  })

  it('begin with running ones, and include stopped ones, because the table may be old', () => {
    const view = tableWith([{ state: 'down' }, { state: 'draining' }, {}])
    for (const uid of uids.slice(0, 20)) expect(order(view, { uid })).toEqual(['g2', 'g1', 'g0'])
  })

  it('begin with the pool of the rule, then with the zone of the network', () => {
    const rules = rulesWith(
      {
        networks: [
          { cidr: '10.0.0.0/8', zone: 'a' },
          { cidr: '10.1.0.0/16', zone: 'b' }
        ],
        rules: [{ id: 'beta', environment: 'beta', pool: 'new' }]
      },
      [{ zone: 'a' }, { zone: 'b' }, { zone: 'a', pool: 'new' }, { zone: 'b', pool: 'new' }]
    )
    const view = tableWith([{}, {}, {}, {}])
    for (const uid of uids.slice(0, 20)) {
      expect(order(view, { uid }, rules)).toEqual(['g1', 'g0', 'g3', 'g2'])
      expect(order(view, { uid, address: '10.2.0.1' }, rules)).toEqual(['g0', 'g1', 'g2', 'g3'])
      expect(order(view, { uid, environment: 'beta' }, rules)).toEqual(['g3', 'g2', 'g1', 'g0'])
    }
    // A running gateway of another pool is better than a stopped one.
    const stopped = tableWith([{}, {}, { state: 'down' }, { state: 'down' }])
    expect(order(stopped, { environment: 'beta' }, rules)).toEqual(['g1', 'g0', 'g3', 'g2'])
  })
})

describe('the first rule whose conditions are all true', () => {
  const rules = rulesWith({
    rules: [
      { id: 'acme-old', tenant: 'acme', sdkBelow: '1.10' },
      { id: 'acme', tenant: 'acme' },
      { id: 'range', sdkFrom: '2', sdkBelow: '2.5.1' }
    ]
  })
  const ruleOf = (uid: string, sdkVersion: string) =>
    chooseGateways(tableWith([{}]), { rules, loads: loadsOf() }, { ...client, uid, sdkVersion })
      .rule

  it('decides, and versions are compared by their numbers', () => {
    expect(ruleOf('acme-1', '1.9.9')).toBe('acme-old')
    expect(ruleOf('acme-1', '')).toBe('acme-old')
    expect(ruleOf('acme-1', '1.10.0')).toBe('acme')
    expect(ruleOf('ann', '1.9.9')).toBe(undefined)
    expect(ruleOf('ann', '2.0.0-beta')).toBe('range')
    expect(ruleOf('ann', '2.5.1')).toBe(undefined)
    expect(compareVersions('1.0', '1')).toBe(0)
  })
})

it('networks may be IPv6, and an unusual address belongs to none', () => {
  const rules = rulesWith({ networks: [{ cidr: '2001:db8::/32', zone: 'a' }] })
  expect(rules.placeOf('2001:db8::1')?.zone).toBe('a')
  for (const address of ['2001:db9::1', '10.0.0.1', '', 'x']) {
    expect(rules.placeOf(address), address).toBe(undefined)
  }
})
