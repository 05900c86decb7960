/** Keys that let a program act as a dedicated user, whose uid ends in `:bot`. */
export interface UserKeys {
  /** The prefix of all such keys; no other secret uses it. */
  readonly prefix: string
  /**
   * Extracts the uid from a key without verifying it. Returns undefined if the key is malformed.
   */
  uidOf(key: string): string | undefined
  /** The `hashOfApiKey` of the user's valid key. Undefined if the user is deleted or banned. */
  hashOf(uid: string): Promise<string | undefined>
  /**
   * Revokes the user's key, which is the bot equivalent of signing out. Rejects with BAD_REQUEST
   * for a kind of bot that has no key.
   */
  revoke(uid: string): Promise<void>
}
