import { compileTable } from '@ringset/routing-table/codec'
import { emptyTableView } from '@ringset/routing-table/testing'
import { imTable } from '@ringset/test/support/fake-im-table.ts'
import { expect, it } from 'vitest'
import { contentPolicy } from './content-policy.ts'

function connectSources(...addresses: string[]): string | undefined {
  const { table } = imTable(1)
  const sets = table!.sets.map(set => ({
    ...set,
    transfers: set.transfers.map(gateway => ({ ...gateway, clientAddresses: addresses }))
  }))
  return /connect-src ([^;]+)/.exec(contentPolicy(compileTable({ ...table!, sets })))?.[1]
}

it('allows pictures and recordings from the store of the files', () => {
  const policy = contentPolicy(emptyTableView, 'https://s3.example.com:8333/bucket')
  for (const kind of ['img', 'media']) {
    expect(policy).toContain(`${kind}-src 'self' blob: https://s3.example.com:8333;`)
  }
})

it('the page may connect to the hosts of the gateways, on any port', () => {
  expect(connectSources('tcp://a:1', 'ws://b:2/path', 'wss://a', 'ws://b:3')).toBe(
    "'self' ws://b:* wss://a:* http://b:* https://a:*"
  )
})

it('the page may connect to the relays', () => {
  expect(contentPolicy(imTable(1), undefined, ['tls://r:1', 'wss://r:443'])).toContain(' wss://r:*')
})

it('the page may connect to any gateway when the policy cannot name them', () => {
  expect(connectSources('ws://[::1]:2')).toBe("'self' ws: wss: http: https:")
  expect(contentPolicy(emptyTableView)).toContain("connect-src 'self' ws: wss:")
})
