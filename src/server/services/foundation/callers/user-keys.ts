/** Keys with which a program acts as a user of its own, whose uid ends with `:bot`. */
export interface UserKeys {
  /** Each such key begins with this text, and no other secret does. */
  readonly prefix: string
  /** The user that a key names; undefined if it is malformed. The key is not verified. */
  uidOf(key: string): string | undefined
  /** The `hashOfApiKey` of the user's valid key. Undefined if the user is deleted or banned. */
  hashOf(uid: string): Promise<string | undefined>
  /** Ends the user's key, as a sign-out ends the sign-ins of a person. */
  revoke(uid: string): Promise<void>
}
