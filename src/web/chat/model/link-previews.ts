import { type BasicClient, type Content, Personal } from '@ringset/sdk/client'
import { previewableLinks } from '../text/markdown.ts'
import { hasFeature } from './people/names.ts'

/** Requests a preview for the first link in a message that the user sent or edited. */
export function requestPreview(
  client: BasicClient,
  message: { readonly session: string; readonly msgid: number },
  { text, preview }: Content
): void {
  if (!hasFeature('linkPreviews')) return
  const [link] = previewableLinks(text)
  if (link === undefined || preview?.url.endsWith(link.address)) return
  // The preview is optional, so errors are ignored.
  new Personal(client).addPreview(message, link.address).catch(() => {})
}
