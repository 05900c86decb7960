import { createServer } from 'node:net'
import { hostPort, silentLog } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { listenFailure, listenOn, parseAddress } from './address.ts'

describe('an address', () => {
  it.each(['localhost', '127.0.0.1', '::1', 'fe80::1', '2001:db8::2'])('of %s is read', host => {
    expect(parseAddress(hostPort(host, 7101))).toEqual({ host, port: 7101 })
    expect(parseAddress(`tcp://${hostPort(host, 65_535)}`)).toEqual({ host, port: 65_535 })
  })

  it.each(['', 'host', 'host:', ':7101', '::1:7101', 'host:0', 'host:65536', 'a b:1', 'udp://a:1'])(
    '%j is none',
    text => {
      expect(() => parseAddress(text)).toThrow('an address must be host:port')
    }
  )
})

describe('a port that cannot be opened', () => {
  it('is in use, or the configuration is wrong', async () => {
    const used = createServer()
    const at = await listenOn(used, { host: '127.0.0.1', port: 0 }, silentLog)
    const again = listenOn(createServer(), at, silentLog)
    await expect(again).rejects.toMatchObject({ code: 'ALREADY_RUNNING' })
    used.close()
    const foreign = listenOn(createServer(), { host: '192.0.2.1', port: 0 }, silentLog)
    await expect(foreign).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
    await expect(foreign).rejects.toThrow('not an address of this machine')
    const denied = listenFailure({ code: 'EACCES' }, { host: '127.0.0.1', port: 443 })
    expect(denied.message).toContain('CAP_NET_BIND_SERVICE')
  })
})
