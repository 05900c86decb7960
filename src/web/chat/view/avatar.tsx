const characters = new Intl.Segmenter()

interface AvatarProps {
  readonly name: string
  readonly online?: boolean | undefined
}

/** The first character of a name. A ring around it shows that the user is online. */
export function Avatar({ name, online = false }: AvatarProps) {
  const [first] = characters.segment(name)
  // The property is set by script, so the Content-Security-Policy allows it.
  const style = { '--hue': `${hueOf(name)}` }
  return (
    <span class={online ? 'avatar online' : 'avatar'} style={style} aria-hidden="true">
      {first?.segment.toUpperCase()}
    </span>
  )
}

/** An angle on the colour wheel, the same for a name on all devices. */
function hueOf(name: string): number {
  let hash = 0
  for (const character of name) hash = Math.imul(hash + character.codePointAt(0)!, 0x9e3779b1) >>> 0
  return (hash >>> 16) % 360
}
