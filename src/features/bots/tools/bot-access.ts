import {
  type Comparison,
  type Ending,
  recordStep
} from '@ringset/operations/backup/access/comparison.ts'
import type { FeatureAccess } from '@ringset/operations/backup/access/opening-plan.ts'
import { botRecords } from '../records.ts'

function* ended(comparison: Comparison): Generator<Ending> {
  for (const found of comparison.pairs(botRecords.incoming)) {
    const { owner, value, newer } = found
    if (newer !== undefined || comparison.isOwn(value.createdAtMs)) continue
    const steps = [recordStep(botRecords.incoming, found)]
    yield { action: 'remove the incoming webhook', subject: `${value.name} in ${owner}`, steps }
  }
  for (const found of comparison.pairs(botRecords.bot)) {
    const { owner: subject, value, newer } = found
    if (comparison.isOwn(value.createdAtMs)) continue
    if (value.keyHash !== '' && value.keyHash !== newer?.keyHash) {
      yield {
        action: 'revoke the key of the bot',
        subject,
        steps: [recordStep(botRecords.bot, found, { keyHash: '' })]
      }
    }
    if (value.webhook !== undefined && value.webhook.secret !== newer?.webhook?.secret) {
      yield {
        action: 'remove the webhook of the bot',
        subject,
        steps: [recordStep(botRecords.bot, found, { webhook: null })]
      }
    }
  }
}

/** After a restore: incoming webhooks, and the keys and webhooks of bots. */
export const botAccess: FeatureAccess = {
  ended,
  valid: (after, isActive) => ({
    bots: after(botRecords.bot)
      .filter(isActive)
      .flatMap(({ owner, value }) => (value.keyHash || value.webhook ? owner : [])),
    'incoming webhooks': after(botRecords.incoming).map(
      ({ owner, value }) => `${value.name} in ${owner}`
    )
  })
}
