import { p2pSession } from '@ringset/protocol'
import { victimBot } from '@ringset/test/support/confidentiality/world.ts'
import type { FeatureCoverage } from '@ringset/test/support/feature-coverage.ts'
import { atBothPorts, randomIds } from '@ringset/test/support/isolation-calls.ts'
import { expect } from 'vitest'

export const coverage: FeatureCoverage = {
  storedKeys: [
    'u/local-bot/',
    'u/bot-commands/',
    'u/bot-delivery/',
    'u/bot-cursor/',
    's/incoming-webhook/',
    's/stream/',
    's/stream-chunk/',
    's/stream-digests/',
    's/stream-end/'
  ],

  requestValues: {
    'SetBotCommands.uid': ({ caller }) => [caller.relation === 'bot' ? caller.uid : victimBot],
    'RemoveWebhook.id': ({ place }) => [place.webhookId],
    'CreateWebhook.entryUrl': () => [undefined],
    'CreateBot.uid': () => ['acme.new:bot'],
    'UpdateBot.uid': () => [victimBot],
    'DeleteBot.uid': () => [victimBot]
  },

  async duringOutage({ api, atEntry, invited, nameOf }) {
    const uid = nameOf('robot', ':bot')
    await api('create-bot', { uid })
    await api('update-bot', { uid, newKey: true })
    await api('set-bot-commands', { uid, commands: [{ name: 'help' }] })
    const to = nameOf('wes')
    const token = await invited(to)
    await api('stream-message', { from: uid, to, id: 'a', index: 0, text: 'a', last: true })
    const session = p2pSession(uid, to)
    const both = atBothPorts({ api, atEntry }, to, token)
    for (const method of ['list-streams', 'list-commands']) await both(method, { session })
    await api('list-bots')
    await api('delete-bot', { uid })

    const group = nameOf('alerts')
    await api('create-group', { group, owner: to })
    for (let i = 0; i < randomIds; i++) {
      const { id, url } = await atEntry('create-webhook', { group, name: 'alerts' }, token)
      for (const address of [url, url.replace(/\/([^/]+)$/, '.$1')]) {
        expect((await fetch(address, { method: 'POST', body: '{"text":"a"}' })).status).toBe(200)
      }
      expect((await both('list-webhooks', { group })).webhooks).toMatchObject([{ id }])
      await both('remove-webhook', { group, id })
    }
    await api('create-webhook', { uid: to, group, name: 'alerts' })
  }
}
