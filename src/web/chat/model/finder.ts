import type { Conversation } from 'ringset/client'

/** What the field above the conversations finds. */
export interface Found {
  /** The best match first. */
  readonly conversations: readonly Conversation[]
  /** The typed name, if the user can start a conversation with it. */
  readonly newPeer: string | undefined
  /** The name that the return key opens: the best match, or else the new name. */
  readonly chosenPeer: string | undefined
}

/** Ignores case and accents. Equally good matches keep their order. */
export function findConversations(
  listed: readonly Conversation[],
  name: string,
  canWriteTo: (name: string) => boolean
): Found {
  if (name === '') return { conversations: listed, newPeer: undefined, chosenPeer: undefined }
  const wanted = folded(name)
  const rank = ({ peer }: Conversation): number => {
    const words = ` ${folded(peer)}`
    if (peer === name) return 0
    if (words === ` ${wanted}`) return 1
    return words.includes(` ${wanted}`) ? 2 : 3
  }
  const conversations = listed
    .filter(({ peer }) => folded(peer).includes(wanted))
    .sort((a, b) => rank(a) - rank(b))
  const best = conversations[0]?.peer
  const newPeer = best !== name && canWriteTo(name) ? name : undefined
  return { conversations, newPeer, chosenPeer: best ?? newPeer }
}

function folded(name: string): string {
  return name
    .normalize('NFKD')
    .replace(/[\u0300-\u036f]/g, '')
    .toLowerCase()
}
