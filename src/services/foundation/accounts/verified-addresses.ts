import { createHash } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { accountRecords } from '@ringset/protocol/records'
import type { Records } from '../records/records.ts'

const keyOf = (address: string): string =>
  createHash('sha256')
    .update(address.replace(/[A-Z]/g, one => one.toLowerCase()))
    .digest('hex')

/** Replaces the address that an identity provider has verified for a user. */
export async function noteAddress(
  records: Records,
  uid: string,
  address: string | undefined
): Promise<void> {
  const addresses = records.collection(accountRecords.address)
  const wanted = address && keyOf(address)
  const known = (await addresses.list(uid)).items.map(({ key }) => key)
  const changes = known.filter(key => key !== wanted).map(key => addresses.deleting(key))
  if (wanted && !known.includes(wanted)) changes.push(addresses.putting(wanted, 0))
  if (changes.length > 0) await records.write(uid, changes)
}

/** Undefined unless exactly one user has this address. Rejects while a set is down. */
export async function userOfAddress(
  records: Records,
  address: string
): Promise<string | undefined> {
  const { items, isPartial } = await records
    .collection(accountRecords.address)
    .find({ prefix: keyOf(address) })
  if (isPartial) throw new RingsetError('SET_UNAVAILABLE')
  return items.length === 1 ? items[0]!.owner : undefined
}
