import { RingsetError } from '@ringset/base'
import type { PayloadOf } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import { type GroupCall, GroupHandle } from './group.ts'

type Request = PayloadOf<'GROUP_CHANGE'>

const uids = Array.from({ length: 450 }, (_, i) => `u${i}`)

function groupAt(answer: (request: Request) => object) {
  const requests: Request[] = []
  const call = async (_: string, request: Request) => {
    requests.push(request)
    return { msgid: 1, changed: request.change.uids.length > 0, ...answer(request) }
  }
  return { requests, group: new GroupHandle('team', call as unknown as GroupCall) }
}

it('tries all parts of a long list first, and counts the members that they add', async () => {
  const { group, requests } = groupAt(({ trial }) => ({ added: trial?.uids.length }))
  expect(await group.add(uids)).toEqual({ msgid: 1, changed: true })
  expect(requests.map(({ trial }) => trial?.added)).toEqual([0, 200, 400, ...Array(3)])
  expect(requests.flatMap(({ change }) => change.uids)).toEqual(uids)
})

it('stops trying at a server that does not know trials', async () => {
  const { group, requests } = groupAt(() => ({}))
  await group.remove(uids)
  expect(requests.map(({ change }) => change.uids.length)).toEqual([0, 200, 200, 50])
})

it('does not say that nothing has happened if a part fails after its trial', async () => {
  const { group } = groupAt(({ change }) => {
    if (change.uids.includes('u449')) throw new RingsetError('USER_DEACTIVATED')
    return { added: 0 }
  })
  await expect(group.add(uids)).rejects.toMatchObject({
    code: 'USER_DEACTIVATED',
    outcome: 'unknown'
  })
})
