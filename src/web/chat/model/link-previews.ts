import { type BasicClient, type Content, Personal } from '@ringset/sdk/client'
import { previewableLinks } from '../text/markdown.ts'

/** Asks for the preview of the first link of a message that the user has sent or edited. */
export function requestPreview(
  client: BasicClient,
  message: { readonly session: string; readonly msgid: number },
  { text, preview }: Content
): void {
  const [link] = previewableLinks(text)
  if (link === undefined || preview?.url.endsWith(link.address)) return
  // The message is complete without it.
  new Personal(client).addPreview(message, link.address).catch(() => {})
}
