import type { NodeFeature } from '@ringset/node/host'
import { settings } from './settings.ts'

/** Adds the title and description of a linked page to a message. */
export const linkPreviews: NodeFeature = {
  name: 'link-previews',
  settings,
  offers: config => ({ linkPreviews: config.linkPreviews.enabled }),
  entry: async () => (await import('./routes.ts')).addPreviewRoutes,
  api: async () => (await import('./methods.ts')).previewApi
}
