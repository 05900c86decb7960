import { compileTable } from '@ringset/routing-table/codec'
import { imTable, uidIn } from '@ringset/test/support/fake-im-table.ts'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { expect, it } from 'vitest'
import { GatewayCaller } from './gateway-caller.ts'

/** The gateways that get the requests of many users. Gateway `gN` is on node `nN`. */
function chosen(drained: string[], standbys: string[], unreachable: string[] = []): string[] {
  const plain = imTable(2)
  const table = plain.table!
  const sets = table.sets.map(set =>
    set.id !== 's1'
      ? set
      : {
          ...set,
          transfers: [1, 2, 3].map(n => ({ ...set.transfers[0]!, id: `g${n}`, nodeId: `n${n}` }))
        }
  )
  const drainedZones = [{ zone: 'a', nodes: drained }]
  const view = compileTable({ ...table, sets, drainedZones }, plain.encoded)
  const env = new FakeRoleEnv('control/n1')
  env.view = () => view
  const caller = new GatewayCaller(env, standbys, gateway => !unreachable.includes(gateway))
  const request = {
    name: 'a',
    id: 'a',
    mode: 'once',
    timeoutMs: 1,
    data: Buffer.from('1')
  } as const
  for (let i = 0; i < 50; i++) caller.ask(uidIn(view, 's1', `u${i}`), 'd', request).catch(() => {})
  const gateways = [...new Set(env.sent.map(({ to }) => to))].sort()
  for (const gateway of gateways) caller.onPeer(gateway, false)
  return gateways
}

it('requests avoid drained zones and standby gateways while another gateway works', () => {
  expect(chosen([], [])).toEqual(['transfer/g1', 'transfer/g2', 'transfer/g3'])
  expect(chosen(['n1'], [])).toEqual(['transfer/g2', 'transfer/g3'])
  expect(chosen(['n1'], ['g2'])).toEqual(['transfer/g3'])
  expect(chosen(['n1'], ['g2'], ['transfer/g3'])).toEqual(['transfer/g2'])
  expect(chosen(['n1'], [], ['transfer/g2', 'transfer/g3'])).toEqual(['transfer/g1'])
})
