import { serveMethods } from '@ringset/services/foundation/routes/method-routes.ts'
import type { EntryContext } from '@ringset/services/foundation/routes/service.ts'
import { z } from 'zod'

/** The link preview routes: see docs/reference/rules.md. */
export function addPreviewRoutes(entry: EntryContext): void {
  serveMethods(entry, { access: 'guest' }, { addPreview: { fields: ['session', 'msgid', 'link'] } })
  entry.routes.add(
    {
      method: 'POST',
      path: '/link-preview',
      access: 'guest',
      summary: 'For the deprecated `previewLink` of the SDK. It fetches nothing',
      body: z.object({ url: z.string().max(2_000) }),
      answer: z.object({})
    },
    async () => ({})
  )
}
