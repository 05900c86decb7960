import { isUid } from '../../protocol/session.ts'

/**
 * Invisible characters, those that reorder text or have no fixed shape, and spaces other than
 * single ones between words. They would allow a user to look like another one.
 */
const misleading =
  /[\p{Cf}\p{Co}\p{Noncharacter_Code_Point}\ufffc\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u2800]|(?! )\p{Zs}|^ | $| {2}/u

/** Whether a user may sign in with this uid. One text has one encoding: that of Unicode's NFC. */
export function isVisibleUid(uid: unknown): uid is string {
  return (
    typeof uid === 'string' && isUid(uid) && !misleading.test(uid) && uid === uid.normalize('NFC')
  )
}
