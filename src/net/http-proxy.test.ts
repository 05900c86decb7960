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

it.each([
  ['10.0.0.0/255.0.0.0', ['10.1.2.3']],
  ['10.1.2.0/255.255.255.0', ['10.1.2.3']],
  ['[fd00::]/8', ['[fd00::1]']],
  ['0.0.0.0/0', ['10.1.2.3', '11.1.2.3']],
  ['10.0.0.0/,11.1.2.3', ['11.1.2.3']],
  ...['/', '/33', '/-1', '/8/8', '/0x8', '/255.0.255.0', '/a'].map((mask): [string, string[]] => [
    `10.0.0.0${mask}`,
    []
  ]),
  ['fd00::/', []],
  ['fd00::/129', []],
  ['fd00::/255.0.0.0', []]
])('NO_PROXY=%s exempts %j', (NO_PROXY, exempt) => {
  const isDirect = (host: string): boolean =>
    proxyFor(new URL(`https://${host}`), { HTTPS_PROXY: 'proxy:3128', NO_PROXY }) === undefined
  expect(['10.1.2.3', '11.1.2.3', '[fd00::1]'].filter(isDirect)).toEqual(exempt)
})
