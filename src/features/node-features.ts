import type { NodeFeature } from '@ringset/node/host'
import { bots } from './bots/node.ts'
import { calls } from './calls/node.ts'
import { clickHouseSink } from './clickhouse-sink/node.ts'
import { historyImport } from './import/node.ts'
import { linkPreviews } from './link-previews/node.ts'
import { mqtt } from './mqtt/node.ts'
import { natsSink } from './nats-sink/node.ts'
import { push } from './push/node.ts'
import { schedule } from './schedule/node.ts'
import { slackFormat } from './slack-format/node.ts'
import { sms } from './sms/node.ts'
import { statistics } from './statistics/node.ts'
import { webhookSink } from './webhook-sink/node.ts'

/** The features of a node, in the order used by the reference docs. */
export const nodeFeatures: readonly NodeFeature[] = [
  bots,
  calls,
  historyImport,
  linkPreviews,
  mqtt,
  push,
  schedule,
  slackFormat,
  sms,
  statistics,
  webhookSink,
  natsSink,
  clickHouseSink
]
