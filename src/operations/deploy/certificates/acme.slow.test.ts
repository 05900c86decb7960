import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { pemOf, sharedKey } from './shared-certificate.ts'

const name = 'chat.example.com'

it("reports a CA's rate limit with its reason and its end, instead of waiting", async () => {
  const ca = createServer(({ url }, response) => {
    response.setHeader('content-type', 'application/json').setHeader('replay-nonce', 'nonce')
    const paths = { newNonce: `${server}/nonce`, newAccount: `${server}/account` }
    if (url !== '/account') return void response.end(JSON.stringify(paths))
    const type = 'urn:ietf:params:acme:error:rateLimited'
    response.writeHead(429, { 'retry-after': 'Fri, 01 Jan 2100 12:00:30 GMT' })
    response.end(JSON.stringify({ type, detail: 'too many failed authorizations' }))
  })
  await once(ca.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void ca.close())
  const server = `http://127.0.0.1:${(ca.address() as AddressInfo).port}`
  const account = { name, key: pemOf(sharedKey('account', 0)), email: 'a@b.c', server }
  // In another process, because the library's version of @peculiar/x509 breaks that of other tests.
  const script = `const { nextCertificate } = await import(process.argv[1])
    await nextCertificate(JSON.parse(process.argv[2]), false).catch(error => console.log(error.message))`
  const words = [
    new URL('acme.ts', import.meta.url).href,
    JSON.stringify({ ...account, machines: [] })
  ]
  const node = ['--input-type=module', '--eval', script, ...words]
  expect((await promisify(execFile)(process.execPath, node)).stdout).toMatch(
    /rate limit applies until 2100-01-01T12:00:.*: too many failed authorizations/
  )
})
