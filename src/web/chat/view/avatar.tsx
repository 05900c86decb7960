import { t } from '../language/language.ts'
import type { Destination } from '../model/destination.ts'
import { distinguishingHandle, handleOf, nameOf, people, profileOf } from '../model/people/names.ts'
import { RoomIcon } from './icons.tsx'

const characters = new Intl.Segmenter()

interface AvatarProps {
  /** The uid for a user, or the title for a group or room. */
  readonly name: string
  readonly kind?: Destination['kind']
  /** If true, the name is not looked up in the directory. */
  readonly isPlain?: boolean
  readonly online?: boolean | undefined
}

/** A picture, or the first character of a name. A ring around it shows that the user is online. */
export function Avatar({
  name,
  kind = 'user',
  online = false,
  isPlain = kind !== 'user'
}: AvatarProps) {
  const [first] = characters.segment(isPlain ? name : nameOf(name))
  const picture = isPlain ? undefined : people.value?.pictureOf(name)
  // The property is set by script, so the Content-Security-Policy allows it.
  const style = { '--hue': `${hueOf(name)}` }
  return (
    <span class={`avatar of-${kind} ${online ? 'online' : ''}`} style={style} aria-hidden="true">
      {kind === 'room' ? (
        <RoomIcon />
      ) : picture ? (
        <img src={picture} alt="" />
      ) : (
        first?.segment.toUpperCase()
      )}
    </span>
  )
}

/**
 * The name of a user, with the handle. A long name is shortened, so that the handle stays visible.
 * @param isBrief if true, omits the handle unless the name could mislead.
 */
export function Name({ uid, isBrief }: { readonly uid: string; readonly isBrief?: boolean }) {
  const state = profileOf(uid)?.state
  const handle =
    `${(isBrief ? distinguishingHandle : handleOf)(uid)} ${(state && t.team[state]) ?? ''}`.trim()
  return (
    <span class="user-name">
      <bdi>{nameOf(uid)}</bdi>
      {people.value?.profileOf(uid)?.isBot && <span class="handle bot-label"> {t.common.bot}</span>}
      {profileOf(uid)?.isGuest && <span class="handle guest-label"> {t.team.guest}</span>}
      {handle && (
        <>
          {' '}
          <bdi class="handle">{handle}</bdi>
        </>
      )}
    </span>
  )
}

/** Derives a hue from a name, so that it is the same on all devices. */
function hueOf(name: string): number {
  let hash = 0
  for (const character of name) hash = Math.imul(hash + character.codePointAt(0)!, 0x9e3779b1) >>> 0
  return (hash >>> 16) % 360
}
