import { checkUid } from '@ringset/protocol'
import { Creations } from '../../foundation/users/creations.ts'
import { userExample } from '../example.ts'
import type { Methods } from '../method.ts'

/** The methods for what a person has created: see `Creations`. */
export const creationMethods = {
  listCreations: {
    callers: [],
    reveals: 'anything',
    names: { uid: 'user' },
    retry: 'safe',
    paging: 'whole',
    example: userExample,
    run({ uid, needsRole }, call) {
      if (uid !== undefined) checkUid(uid)
      return new Creations(call).list(uid, needsRole)
    }
  },
  takeOverCreation: {
    callers: [],
    reveals: 'anything',
    names: { kind: 'text', by: 'user' },
    retry: 'stored',
    paging: 'none',
    example: { after: 'createBot', request: ({ bot }) => ({ kind: 'bot', id: bot }) },
    audit: { of: 'all', title: ({ kind, id }) => `Take over the ${kind} ${id}` },
    confirmation: {
      effects: ({ kind }) => [
        'It works again, and is no longer suspended with its creator.',
        ...(kind === 'key'
          ? ['So do the tokens, pending invitations, bots and webhooks that it has created.']
          : []),
        'Its creator may still know the secret. Replace it when you can.'
      ],
      result: () => 'It is active.'
    },
    run({ kind, id, by }, call) {
      if (by !== undefined) checkUid(by)
      return new Creations(call).takeOver(kind, id, by ?? call.caller.uid ?? '')
    }
  }
} satisfies Partial<Methods>
