import type { NodeFeature } from '@ringset/node/host'

/** Converts Slack's markup. It is a library for other features, and has no hooks. */
export const slackFormat: NodeFeature = {
  name: 'slack-format'
}
