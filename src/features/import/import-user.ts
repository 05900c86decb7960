import { RingsetError, withAsciiDomain } from '@ringset/base'
import { accountUid } from '@ringset/base/input'
import type { ApiRequest, ApiResponse } from '@ringset/net/rpc'
import { botSuffix, isBotUid, userNameOf } from '@ringset/protocol'
import { accountNameOrUid, nameFrom, userOfAddress } from '@ringset/services/accounts'
import {
  currentUid,
  Deactivations,
  Guests,
  isTaken,
  type ServiceContext
} from '@ringset/services/foundation'
import { ErasedUsers } from './erased-users.ts'
import { type Origin, originKey, uniqueName } from './origin.ts'
import { importRecords } from './records.ts'

type Person = ApiRequest<'importUsers'>['users'][number] & Origin
type Outcome = ApiResponse<'importUsers'>['users'][number]

/** Finds or creates the user for a person. It never changes a user that it has not created. */
export async function importUser(
  context: ServiceContext,
  given: Person,
  dryRun: boolean
): Promise<Outcome> {
  const person = { ...given, uid: given.uid && (await meantUid(context, given, given.uid)) }
  const users = context.records.collection(importRecords.user)
  const owner = originKey(context, person)
  const known = (await users.get(owner))?.value
  const chosen = known ?? (await chooseUser(context, person))
  const { uid, isComplete } = dryRun
    ? chosen
    : await users.update(owner, '', first => first ?? chosen)
  if (person.uid !== undefined && person.uid !== uid) {
    throw new RingsetError('BAD_REQUEST', `${person.id} was already imported as ${uid}`)
  }
  const erased = new ErasedUsers(context, [uid])
  const create = async (): Promise<void> => {
    if (erased.has(uid)) return
    await createUser(context, uid, person)
    await users.put(owner, '', { uid, isComplete: true })
  }
  await (isComplete || dryRun ? erased.check() : erased.around(create))
  if (erased.has(uid)) return { uid, handle: '', state: 'erased', role: 'none' }
  const handle = (await context.directory.fullProfile(uid))?.handle ?? ''
  const isGuest = isComplete ? await new Guests(context).has(uid) : becomesGuest(person)
  const role = isGuest ? 'guest' : ((await context.accounts.get(uid))?.role ?? 'none')
  return { uid, handle, role, state: !isComplete ? 'new' : known ? 'known' : 'matched' }
}

/**
 * The uid under which the holder of a chosen user name or address signs in. History that is
 * imported for another spelling could never be reached. Rejects with BAD_REQUEST.
 */
async function meantUid(context: ServiceContext, person: Person, uid: string): Promise<string> {
  const { config, directory, records } = context
  const { signIn } = config.entry
  if (isBotUid(uid) || (await context.accounts.get(uid))) return uid
  let meant: string | undefined = uid
  if (signIn === 'accounts') {
    const name = accountNameOrUid(uid)
    meant = name && name === userNameOf(name) ? await currentUid(context, name) : name
  } else if (signIn === 'oidc' && uid.includes('@'))
    meant = (await userOfAddress(records, withAsciiDomain(uid))) ?? uid
  if (meant === uid) return uid
  const known = (await records.collection(importRecords.user).get(originKey(context, person)))
    ?.value
  // An earlier import keeps its user, and users with their own tokens need no account.
  if (known?.uid === uid || (meant === undefined && (await isTaken(context, uid)))) return uid
  if (meant !== undefined && directory.prefixOf(meant) === directory.prefixOf(uid)) return meant
  throw new RingsetError(
    'BAD_REQUEST',
    `${person.id}: nobody can sign in as ${JSON.stringify(uid)}`
  )
}

/**
 * Chooses the user for an imported person. Only an administrator can create an account whose name
 * has an `@`, so that name is verified.
 */
async function chooseUser(context: ServiceContext, person: Person) {
  const { config, directory, records } = context
  const { prefix, source, handle } = person
  const email = person.email && withAsciiDomain(person.email)
  const isUsable = (uid: string | undefined): uid is string =>
    uid !== undefined && directory.prefixOf(uid) === prefix
  if (person.uid !== undefined)
    return { uid: person.uid, isComplete: await isTaken(context, person.uid) }
  if (person.bot) return { uid: `${prefix}:${uniqueName(person)}${botSuffix}`, isComplete: false }
  if (email !== undefined && /^(?=[!-~]{5,254}$).+@.+\..+$/.test(email)) {
    const uid =
      config.entry.signIn === 'oidc'
        ? await userOfAddress(records, email)
        : await uidOfAddress(context, accountUid(prefix + email))
    if (isUsable(uid)) return { uid, isComplete: await isTaken(context, uid) }
  }
  const named = accountUid(`${prefix}${handle}@${source}`)
  const isFree = isUsable(named) && !(await isTaken(context, named))
  return { uid: isFree ? named : `${prefix}${uniqueName(person)}@${source}`, isComplete: false }
}

/**
 * The uid of the account that was invited by this address, or else the address. An erased address
 * remains the uid, so that the next holder of the address does not get the erased user's history.
 */
async function uidOfAddress(context: ServiceContext, address: string | undefined) {
  const opaque = address && (await context.accounts.addresses.uidOf(address))
  if (!address || !opaque) return address
  const erased = await new ErasedUsers(context, [address]).check()
  return erased.length > 0 ? address : opaque
}

function becomesGuest({ guest = false, bot }: Person): boolean {
  return guest && !bot
}

async function createUser(context: ServiceContext, uid: string, person: Person): Promise<void> {
  const { accounts, config, directory } = context
  const hints = { uid, name: nameFrom(person.name), userName: person.handle }
  if (isBotUid(uid)) {
    await directory.ensureBot(hints, false)
    return
  }
  const guests = new Guests(context)
  const isGuest = becomesGuest(person)
  // Do this before creating the account, so that a crash cannot leave an ordinary member.
  if (isGuest && !(await guests.has(uid))) {
    await guests.create(uid, { groups: [], untilMs: 0, invitedBy: person.source }, false)
  }
  // The link is discarded: an administrator sends a new one.
  if (config.entry.signIn === 'accounts' && accountUid(uid) === uid && !(await accounts.get(uid))) {
    await accounts.invite(uid, { name: hints.name }, config.entry.accounts.linkMs)
  }
  await directory.ensure(hints, true)
  if (isGuest) await directory.label(uid, 'isGuest', true)
  if (person.deactivated || (person.guest && !isGuest))
    await new Deactivations(context).deactivate(uid, 'tenant')
}
