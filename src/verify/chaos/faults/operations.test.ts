import { Prng, RingsetError } from '@ringset/base'
import { OpenChanges } from '@ringset/operations/launch'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { describe, expect, it } from 'vitest'
import { Ledger } from '../../traffic/ledger.ts'
import { parseScenario } from '../scenario-files.ts'
import { OperatorActions } from './operations.ts'
import { putBack } from './put-back.ts'

/** Sixteen slots across two sets. The cluster completes moves at once. */
function setUp(
  setIds: readonly string[] = ['s1', 's2'],
  pins: readonly object[] = [],
  onRequest = () => {}
) {
  const owners: string[] = Array.from({ length: 16 }, (_, slot) => (slot < 8 ? 's1' : 's2'))
  let epoch = 1
  const table = () => ({
    clusterId: '',
    epoch,
    slotCount: 16,
    runs: owners.map((setId, first) => ({ first, count: 1, setId, slotEpoch: 1 })),
    moves: [],
    pins,
    grey: [],
    tenants: [{ id: 'acme', prefix: 'acme-', first: 1, count: 7 }],
    sets: setIds.map(id => ({
      id,
      state: id === 'old' ? 'draining' : 'active',
      transfers: [],
      logics: [],
      routers: []
    })),
    arbiters: []
  })
  const commands: string[] = []
  const node = {
    table: async () => table(),
    calls: {
      moveSlots: async ({ slots, to }: { slots: number[]; to: string }) => {
        for (const slot of slots) owners[slot] = to
        commands.push(to)
        onRequest()
        return { epoch: ++epoch }
      }
    }
  }
  const raft = { replica: 1, role: 'leader', term: 1 }
  const status = statusWith({ nodeId: 'a1', arbiters: [{ raft }] })
  const control = {
    any: <T>(ask: (client: typeof node) => Promise<T>) => ask(node),
    node: () => node,
    tableOfNewest: async () => table(),
    sample: async () => ({ atMs: 0, nodes: [{ id: 'a1', status }], table: table() })
  }
  const stop = new AbortController()
  const changes = new OpenChanges()
  const actions = new OperatorActions({
    ledger: new Ledger(),
    cluster: { control, config: { nodes: [] } } as never,
    processes: undefined,
    changes,
    random: new Prng(3),
    roll: async () => {},
    signal: stop.signal,
    over: new AbortController().signal
  })
  const back = () => putBack(control as never, changes)
  return { owners, commands, actions, stop, back }
}

describe('slots that a drill moves', () => {
  const [fault] = parseScenario(
    'name: a\nabout: it does something\nfaults: [{ do: moveSlots, slots: 5, at: 1 }]',
    'a'
  ).faults

  it('are moved back to their original sets', async () => {
    const { owners, commands, actions, back } = setUp()
    const before = [...owners]
    await back()
    expect(commands).toEqual([])
    const request = { fault: fault!, nodes: [], ledGroups: [] }
    for (let time = 0; time < 2; time++) await actions.do(request)
    expect(owners).not.toEqual(before)
    await back()
    expect(owners).toEqual(before)
  })

  it('are not pinned ones, and do not go to a set that is being emptied', async () => {
    const pin = { match: 'tenant', value: 'acme', setId: 's1' }
    const { owners, commands, actions } = setUp(['s1', 's2', 'old'], [pin])
    await actions.do({ fault: { ...fault!, slots: 16 }, nodes: [], ledGroups: [] })
    expect(owners).toEqual(['s2', ...Array(15).fill('s1')])
    expect(commands).not.toContain('old')
  })

  it('are no success if the load ends during the moves', async () => {
    const { actions, stop, commands } = setUp(['s1', 's2'], [], () => {
      if (commands.length === 3) stop.abort()
    })
    const request = { fault: { ...fault!, atOnce: 1 }, nodes: [], ledGroups: [] }
    expect(await actions.do(request)).toBeUndefined()
  })

  it('stay if there is no other set or the load has ended', async () => {
    const request = { fault: fault!, nodes: [], ledGroups: [] }
    const alone = setUp(['s1'])
    await expect(alone.actions.do(request)).rejects.toMatchObject({ code: 'DRILL_UNABLE' })
    const late = setUp()
    late.stop.abort()
    expect(await late.actions.do(request)).toBeUndefined()
    expect([...alone.commands, ...late.commands]).toEqual([])
  })
})

describe('a gateway that a drill drains', () => {
  /** The first three commands to accept clients have no effect. */
  function gatewayIn(state: 'up' | 'draining') {
    const refusals = [new RingsetError('UNREACHABLE'), new RingsetError('TIMEOUT')]
    let ineffective = 1
    const told: string[] = []
    const transfer = { id: 't1', set: 's1', state, connections: 0, moved: 0 }
    const status = statusWith({ nodeId: 'n1', transfers: [transfer] })
    const node = {
      status: async () => status,
      calls: {
        drainTransfer: async () => {
          Object.assign(status.transfers[0]!, { state: 'draining' })
          return { changed: true }
        },
        undrainTransfer: async ({ transfer: id }: { transfer: string }) => {
          told.push(id)
          const refusal = refusals.shift()
          if (refusal !== undefined) throw refusal
          if (ineffective-- === 0) Object.assign(status.transfers[0]!, { state: 'up' })
          return { changed: true, moved: 0, connections: 0 }
        }
      }
    }
    const sets = [
      {
        id: 's1',
        routers: [],
        logics: [],
        transfers: [{ id: 't1', nodeId: 'n1', state: 'draining' }]
      }
    ]
    const table = {
      epoch: 1,
      clusterId: '',
      slotCount: 1,
      runs: [],
      moves: [],
      pins: [],
      grey: [],
      tenants: [],
      level: 1,
      arbiters: [],
      sets
    }
    const control = {
      node: () => node,
      sample: async () => ({ atMs: 0, nodes: [{ id: 'n1', status }], table })
    }
    const config = { nodes: [{ id: 'n1', roles: [{ role: 'transfer', id: 't1' }] }] }
    const changes = new OpenChanges()
    const actions = new OperatorActions({
      ledger: new Ledger(),
      cluster: { control, config } as never,
      processes: undefined,
      changes,
      random: new Prng(3),
      roll: async () => {},
      signal: new AbortController().signal,
      over: new AbortController().signal
    })
    const request = { fault: { do: 'drain' } as never, nodes: ['n1'], ledGroups: [] }
    return { told, actions, order: request, back: () => putBack(control as never, changes) }
  }

  it('stays drained if an operator had drained it', async () => {
    const { told, actions, order: request, back } = gatewayIn('draining')
    await actions.do(request)
    await actions.undo(request)
    await back()
    expect(told).toEqual([])
  })

  it('is asked to accept clients until it does', async () => {
    const { told, actions, order: request, back } = gatewayIn('up')
    await actions.do(request)
    await actions.undo(request)
    expect(told).toHaveLength(1)
    await back()
    expect(told).toHaveLength(4)
    await back()
    expect(told).toHaveLength(4)
  })
})

describe('an operation without a target', () => {
  it.each(['handOver', 'drain'] as const)('is refused: %s', async action => {
    const { actions } = setUp()
    const fault = { do: action, seconds: 1 } as never
    const done = actions.do({ fault, nodes: ['n1'], ledGroups: [] })
    await expect(done).rejects.toMatchObject({ code: 'DRILL_UNABLE' })
  })
})
