import { expect, it } from 'vitest'
import { proxyFor } from './http-proxy.ts'

const env = { HTTPS_PROXY: 'proxy:3128', no_proxy: 'Example.com, .b.org:8443,10.0.0.0/8,fd00::/8' }

it.each([
  ['https://example.com', false],
  ['https://a.example.com', false],
  ['https://notexample.com', true],
  ['https://a.b.org:8443', false],
  ['https://a.b.org', true],
  ['https://10.1.2.3', false],
  ['https://[fd00::1]', false],
  ['https://11.1.2.3', true],
  ['https://[::1]', false],
  ['http://other.com', false]
])('%s uses the proxy: %s', (url, isProxied) => {
  expect(proxyFor(new URL(url), env)?.href).toBe(isProxied ? 'http://proxy:3128/' : undefined)
})
