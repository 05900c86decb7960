import { p2pSession } from '@ringset/protocol'
import type { FeatureCoverage } from '@ringset/test/support/feature-coverage.ts'
import { atBothPorts } from '@ringset/test/support/isolation-calls.ts'

export const coverage: FeatureCoverage = {
  async duringOutage({ api, atEntry, invited, nameOf }) {
    const uid = nameOf('lia')
    const to = nameOf('lou')
    const [token] = await Promise.all([invited(uid), invited(to)])
    const session = p2pSession(uid, to)
    const { msgid } = await api('send-message', { from: uid, to, text: 'cranes' })
    const both = atBothPorts({ api, atEntry }, uid, token)
    await both('add-preview', { session, msgid, link: 'https://example.org' })
  }
}
