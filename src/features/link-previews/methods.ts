import { limiterEnv } from '@ringset/limits'
import { parseSession } from '@ringset/protocol'
import { type ApiExtension, auditAs, inRange, place, sessionAt } from '@ringset/services/api'
import { ParserThread, parserProgram } from '@ringset/services/parsing'
import { LinkPreviews } from './link-previews.ts'
import type { PageParser } from './parsers.ts'

export const previewApi: ApiExtension<{ parser: PageParser; previews: LinkPreviews }> = {
  open(context) {
    const parser: PageParser = new ParserThread(parserProgram('link-previews'), limiterEnv(context))
    return { parser, previews: new LinkPreviews(context, parser) }
  },
  close({ parser, previews }) {
    previews.close()
    void parser.close()
  },
  methods: {
    addPreview: {
      callers: ['page', 'guest'],
      reveals: 'conversation',
      names: { uid: 'client', ...place, link: 'text' },
      retry: 'stored',
      paging: 'none',
      example: {
        needs: 'a web site',
        request: ({ uid, group, old }) => ({ uid, group, msgid: old, link: 'https://example.org/' })
      },
      audit: auditAs('Add a link preview'),
      async run({ uid, msgid, link, ...at }, call, { previews }) {
        const session = sessionAt(uid, at)
        parseSession(session)
        inRange('the length of link', link.length, 1, 2_000)
        const { users } = await call.asBackend().request(uid, 'LOOKUP', { uids: [uid] })
        const requester = { uid, isGuest: users[0]!.guest !== undefined }
        return { preview: await previews.add(requester, session, msgid, link) }
      }
    }
  }
}
