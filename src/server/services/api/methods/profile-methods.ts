import { RingsetError } from '@ringset/core/base/errors.ts'
import { checkUid } from '@ringset/core/protocol/session.ts'
import { refuseRetired } from '../../foundation/users/retired-uids.ts'
import { type Methods, oneOf } from '../method.ts'
import { ignoreUnknownUser } from '../mistaken-uids.ts'
import { pageCursorOf, pageTokenOf } from '../page-token.ts'

export const profileMethods = {
  getProfiles: {
    names: ({ uids }) => uids,
    async run({ uids }, { caller, directory }) {
      const own = uids.filter(uid => caller.owns(uid))
      const profiles = await Promise.all(own.map(uid => directory.fullProfile(uid)))
      return { profiles: profiles.filter(profile => profile !== undefined) }
    }
  },
  updateProfile: {
    audit: { of: 'people', title: ({ uid }) => `Change the profile of ${uid}` },
    names: ({ uid }) => [uid],
    authors: ({ uid }) => [uid],
    async run({ uid, ...change }, call) {
      await refuseRetired(call, uid)
      return { profile: await call.directory.update(uid, change) }
    }
  },
  findProfiles: {
    names: ({ uid }) => [uid],
    async run({ uid, text, handle, pageToken }, call) {
      const { caller, directory } = call
      if (uid !== '') checkUid(uid)
      if (text === undefined && handle === undefined) {
        const after = pageCursorOf(call, pageToken, 'people') || undefined
        const { next, ...people } = await directory.list(directory.prefixOf(uid), after)
        return { ...people, nextPageToken: next && pageTokenOf(call, next, 'people') }
      }
      const wanted = oneOf({ text, handle })
      if (wanted.length > 256) throw new RingsetError('BAD_REQUEST', 'the text is too long')
      if (text !== undefined) {
        return await directory.search(directory.prefixOf(uid), text)
      }
      const found = await directory.resolve(wanted, uid || undefined).catch(ignoreUnknownUser)
      return { profiles: found && caller.owns(found.uid) ? [found] : [], isPartial: false }
    }
  }
} satisfies Partial<Methods>
