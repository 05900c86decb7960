import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { findTenant, type Tenants, tenantOf } from './tenants.ts'

const old = { id: 'old', prefix: 'old-', first: 60, count: 4 }
const table: Tenants = { tenants: [old], tenantSeparator: '/' }

it.each([
  ['acme/ann', 'acme'],
  ['acme/team/one', 'acme'],
  ['old-x/ann', 'old'],
  ['old/ann', undefined],
  ['mary-jane', undefined],
  ['/ann', undefined],
  ['Acme/ann', undefined],
  ['none/ann', undefined],
  ['#tenant/acme', undefined],
  ['ringset-probe-1/a', undefined]
])('%s belongs to the tenant %s', (name, id) => {
  expect(tenantOf(name, table)?.id).toBe(id)
})

it('without a separator, only the listed prefixes are tenants', () => {
  expect(tenantOf('acme/ann', { tenants: [old] })).toBeUndefined()
})

it("an id stands for one prefix, and all names with that prefix are the tenant's", () => {
  const name = fc.array(fc.constantFrom('old', '-', '/', 'a', 'B', '.')).map(all => all.join(''))
  fc.assert(
    fc.property(name, name, (one, rest) => {
      const tenant = tenantOf(one, table)
      if (tenant === undefined) return
      expect(findTenant(table, tenant.id)).toEqual(tenant)
      expect(tenantOf(tenant.prefix + rest, table)).toEqual(tenant)
    })
  )
})
