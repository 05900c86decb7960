import { expect, it } from 'vitest'
import type { BotPorts } from './bots.ts'
import { checkQuotas } from './user-rights.ts'

it('a bot begins no conversation with an unknown uid', async () => {
  const ports = {
    backend: { storage: async () => ({}), latest: async () => [{ msgid: 0 }] },
    request: async (name: string) => ({ unknown: name === 'newhire' ? [name] : [] })
  } as unknown as BotPorts
  await checkQuotas(ports, 'a:bot', 'p2p/a:bot/bob')
  await expect(checkQuotas(ports, 'a:bot', 'p2p/a:bot/newhire')).rejects.toMatchObject({
    code: 'USER_UNKNOWN'
  })
})
