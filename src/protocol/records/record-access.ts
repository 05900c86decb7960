import { accountCollection, knownSourceCollection, signInCollection } from './account-record.ts'
import { pictureCollection, profileCollection } from './profile-record.ts'

/** Who may use a collection besides the nodes, by the role in the certificate. */
interface Access {
  readonly read: readonly string[]
  readonly write: readonly string[]
  /** If set, these readers get only these fields. */
  readonly fields?: readonly string[]
}

const read = ['backend', 'admin']
const ofDirectory: Access = { read, write: ['admin'] }

/** Collections that are not listed here are for nodes only: see docs/internals/records.md. */
const collections: ReadonlyMap<string, Access> = new Map([
  [profileCollection, ofDirectory],
  [pictureCollection, ofDirectory],
  ['profile-change', ofDirectory],
  ['handle', ofDirectory],
  ['person', ofDirectory],
  // For the export of a user's data.
  [
    accountCollection,
    { read, write: [], fields: ['name', 'role', 'provider', 'createdAtMs', 'factors'] }
  ],
  [knownSourceCollection, { read, write: [], fields: ['networks'] }],
  [signInCollection, { read, write: [], fields: ['name', 'address', 'lastUsedAtMs'] }]
])

export const sharedCollections = [...collections.keys()]

/** A prefix that ends within the name of a collection would list others too. */
const accessTo = (key: string): Access | undefined =>
  collections.get(/^[su]\/([^/]+)\//.exec(key)?.[1] ?? '')

/** @param key of a record, or a prefix of such keys. */
export function mayUseRecord(role: string, operation: 'read' | 'write', key: string): boolean {
  return role === 'node' || accessTo(key)?.[operation].includes(role) === true
}

/** The value of a record for a reader that is no node. */
export function withoutSecrets(key: string, value: Buffer): Buffer {
  const fields = accessTo(key)?.fields
  if (fields === undefined) return value
  try {
    const stored = JSON.parse(value.toString())
    return Buffer.from(JSON.stringify(Object.fromEntries(fields.map(name => [name, stored[name]]))))
  } catch {
    return Buffer.from('{}')
  }
}
