import { RingsetError } from '@ringset/base'
import { checkUid } from '@ringset/protocol'
import { directoryLimits } from '../../foundation/directory/directory.ts'
import { refuseRetired } from '../../foundation/users/retired-uids.ts'
import { userExample } from '../example.ts'
import { inRange, type Methods, oneOf } from '../method.ts'
import { ignoreUnknownUser } from '../mistaken-uids.ts'
import { listPage } from '../page-token.ts'

export const profileMethods = {
  getProfiles: {
    callers: ['page', 'guest', 'bot'],
    reveals: 'profiles',
    names: { uids: 'user' },
    retry: 'safe',
    paging: 'whole',
    example: { request: ({ uid, peer }) => ({ uids: [uid, peer] }) },
    async run({ uids }, { caller, directory }) {
      if (caller.actsAs !== undefined && caller.bot === undefined) {
        inRange('the number of uids', uids.length, 1, directoryLimits.batchUsers)
        const reads = await Promise.allSettled(
          uids.map(uid => directory.profile(uid, caller.actsAs))
        )
        return {
          profiles: reads.flatMap(read => (read.status === 'fulfilled' && read.value) || []),
          unavailable: uids.filter((_, i) => reads[i]!.status === 'rejected')
        }
      }
      const read = async (uid: string) =>
        caller.bot === undefined || (await directory.isVisible(caller.bot, uid))
          ? await directory.fullProfile(uid)
          : undefined
      const profiles = await Promise.all(uids.filter(uid => caller.owns(uid)).map(read))
      return { profiles: profiles.filter(profile => profile !== undefined), unavailable: [] }
    }
  },
  getProfilePicture: {
    callers: ['page', 'guest'],
    reveals: 'profiles',
    names: { uid: 'user' },
    retry: 'safe',
    paging: 'none',
    example: userExample,
    async run({ uid }, { caller, directory }) {
      const picture = await directory.picture(uid, caller.actsAs)
      return { type: picture?.type, data: picture?.bytes }
    }
  },
  updateProfile: {
    callers: ['page', 'guest'],
    reveals: 'own',
    names: { uid: 'actor', handle: 'text', status: 'text' },
    retry: 'stored',
    paging: 'none',
    example: { request: ({ name }) => ({ uid: name, name }) },
    audit: { of: 'people', title: ({ uid }) => `Change the profile of ${uid}` },
    async run({ uid, ...change }, call) {
      await refuseRetired(call, uid)
      return { profile: await call.directory.update(uid, change) }
    }
  },
  findProfiles: {
    callers: ['page', 'guest'],
    reveals: 'directory',
    names: { uid: 'actor', handle: 'text' },
    retry: 'safe',
    paging: { items: 'profiles' },
    example: { after: 'updateProfile', request: ({ uid, name }) => ({ uid, text: name }) },
    async run({ uid, text, handle, pageToken, limit = directoryLimits.searchResults }, call) {
      const { caller, directory } = call
      if (uid !== '') checkUid(uid)
      if (text === undefined && handle === undefined) {
        const prefix = directory.prefixOf(uid)
        return await listPage(call, 'people', pageToken, after => directory.list(prefix, after))
      }
      const wanted = oneOf({ text, handle })
      if (wanted.length > 256) throw new RingsetError('BAD_REQUEST', 'the text is too long')
      if (text !== undefined) {
        inRange('limit', limit, 1, directoryLimits.searchResultsMax)
        return await directory.search(directory.prefixOf(uid), text, limit)
      }
      const found = await directory.resolve(wanted, uid || undefined).catch(ignoreUnknownUser)
      return { profiles: found && caller.owns(found.uid) ? [found] : [], isPartial: false }
    }
  }
} satisfies Partial<Methods>
