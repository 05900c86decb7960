import { expect, it } from 'vitest'
import { forbiddenActions } from './forbidden-actions.ts'
import { permissions } from './schema/permissions-schema.ts'

const orders = (allow: string[], more = {}) => ({
  namespaces: [{ prefix: 'order-', allow, ...more }]
})
const forbidden = (before: object, after: object) =>
  forbiddenActions(permissions.parse(before), permissions.parse(after), 'auto')

it('the first namespace forbids direct messages, unless the default is set', () => {
  const inOrders = expect.stringMatching(/^In groups .* "order-", this forbids editing, /)
  expect(forbidden({}, orders(['send']))).toEqual([
    expect.stringMatching(/^In direct conversations .* forbids sending messages, .* `all`\.$/),
    inOrders
  ])
  expect(forbidden({}, { ...orders(['send']), default: 'all' })).toEqual([inOrders])
})

it.each([{}, { perTenant: true }])('a namespace with %j names what it loses', more => {
  expect(forbidden(orders(['send', 'react', 'pin'], more), orders(['send'], more))).toEqual([
    'In groups and rooms that begin with "order-", this forbids reacting and pinning.'
  ])
})

it('a change that only allows more forbids nothing', () => {
  expect(forbidden(orders(['send']), orders(['send', 'react']))).toEqual([])
  expect(forbidden(orders(['send']), {})).toEqual([])
})
