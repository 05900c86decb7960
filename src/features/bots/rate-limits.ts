import { featureLimit } from '@ringset/core/limits'

export const rateLimits = {
  commandReads: featureLimit('commandReads', 'the requests of a user for the commands of bots'),
  webhookCreations: featureLimit('webhookCreations', 'the incoming webhooks that a user creates'),
  webhookPosts: featureLimit('webhookPosts', 'the posts of an incoming webhook'),
  creatorPosts: featureLimit('creatorPosts', 'the posts of all incoming webhooks of a user')
}
