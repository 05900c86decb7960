import { RingsetError } from '@ringset/base'
import type { SinkConfig } from '@ringset/control/config'
import { PublicHttpClient } from '@ringset/net/http'
import type { NodeContext } from '@ringset/node/host'
import { operatorRecords, webhookOwner } from '@ringset/protocol/records'
import { WebhookSink } from './webhook-sink.ts'
/**
 * A webhook created in the console can reach only the addresses that users may reach. A role in the
 * console must not give access to the private network of the machines.
 */
export function openWebhook(sink: SinkConfig, { config, records }: NodeContext): WebhookSink {
  if (sink.record === undefined) return new WebhookSink(sink)
  const webhooks = records.collection(operatorRecords.webhook)
  let stored: Awaited<ReturnType<typeof webhooks.get>>
  return new WebhookSink(sink, new PublicHttpClient(config.outbound), async () => {
    stored ??= await webhooks.get(webhookOwner, sink.record)
    if (stored !== undefined) return stored.value
    throw new RingsetError(
      'SINK_FAILED',
      'the webhook URL was deleted: enter it again in the console'
    )
  })
}
