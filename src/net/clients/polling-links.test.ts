import { Duplex } from 'node:stream'
import { expect, it } from 'vitest'
import { pollingStatuses } from '../transports/polling-protocol.ts'
import { forwardedBytesMax, PollingLinks } from './polling-links.ts'

it.each(['open', 'opening'])(
  'large uploads leave room for small requests: %s link',
  async state => {
    const stalled = new Duplex({ read() {}, write() {} })
    const dial = () => (state === 'open' ? Promise.resolve(stalled) : new Promise<Duplex>(() => {}))
    const links = new PollingLinks({ dial }, () => {})
    const statusOf = (sizeBytes: number): number | undefined => {
      let status: number | undefined
      const reply = {
        onAborted: undefined,
        send: (code: number) => {
          status = code
        }
      }
      links.forward('t2', Buffer.alloc(sizeBytes), reply, () => {})
      return status
    }
    statusOf(100)
    await Promise.resolve()
    const large = Array.from({ length: 900 }, () => statusOf(forwardedBytesMax))
    expect([large[0], large.at(-1)]).toEqual([undefined, pollingStatuses.unreachable])
    expect(statusOf(2_000)).toBeUndefined()
    links.close()
  }
)
