import { RingsetError } from '@ringset/core/base/errors.ts'
import { limiterEnv } from '@ringset/core/limits'
import { savedMessage } from '@ringset/core/protocol/records/personal-records.ts'
import { readSession } from '@ringset/core/protocol/session.ts'
import type { ServiceContext } from '@ringset/server/services/foundation/context/context.ts'
import {
  ParserThread,
  parserProgram
} from '@ringset/server/services/foundation/parsing/parser-thread.ts'
import type {
  EntryContext,
  EntryService
} from '@ringset/server/services/foundation/routes/service.ts'
import { z } from 'zod'
import { LinkPreviews } from './link-previews.ts'
import type { PageParser } from './parsers.ts'

export function addPreviewRoutes({ routes, callers }: EntryContext, previews: LinkPreviews): void {
  routes.app.addHook('onClose', async () => previews.close())
  routes.add(
    {
      method: 'POST',
      path: '/add-preview',
      access: 'guest',
      summary: 'Add the preview of a link to an own message that was sent',
      body: savedMessage.omit({ savedAtMs: true }).extend({ link: z.string().min(1).max(2_000) }),
      answer: z.object({
        preview: z
          .object({ url: z.string(), title: z.string(), description: z.string() })
          .optional()
      })
    },
    async ({ caller, body: { session, msgid, link } }) => {
      if (readSession(session) === undefined)
        throw new RingsetError('BAD_REQUEST', 'session is invalid')
      const requester = { uid: caller.uid, isGuest: await callers.isGuest(caller) }
      return { preview: await previews.add(requester, session, msgid, link) }
    }
  )
  routes.add(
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

/** The routes of link previews: see docs/reference/rules.md. */
export function previewService(context: ServiceContext): EntryService {
  return entry => {
    const parser: PageParser = new ParserThread(parserProgram('link-previews'), limiterEnv(context))
    entry.routes.app.addHook('onClose', () => parser.close())
    addPreviewRoutes(entry, new LinkPreviews(context, parser))
  }
}
