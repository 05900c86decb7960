import { featureLimit } from '@ringset/limits'

export const rateLimits = {
  commandReads: featureLimit('commandReads', 'bot command lookups per user'),
  webhookCreations: featureLimit('webhookCreations', 'new incoming webhooks per user'),
  webhookPosts: featureLimit('webhookPosts', 'posts per incoming webhook'),
  creatorPosts: featureLimit('creatorPosts', 'incoming webhook posts per user')
}
