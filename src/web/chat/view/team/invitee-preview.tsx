import type { Invitees } from '../../text/invitees.ts'
import './invitee-preview.css'

interface Props extends Invitees {
  readonly texts: {
    willInvite(count: number): string
    readonly notRead: string
  }
}

/** Shows how a pasted list was understood. The console uses it too. */
export function InviteePreview({ people, skipped, texts }: Props) {
  if (people.length + skipped.length === 0) return null
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it.
    <section class="invitees" aria-label={texts.willInvite(people.length)} tabIndex={0}>
      <b role="status">{texts.willInvite(people.length)}</b>
      <ul>
        {skipped.map((text, i) => (
          <li key={i} class="skipped">
            {texts.notRead} <bdi>{text}</bdi>
          </li>
        ))}
        {people.map(({ user, name }) => (
          <li key={user}>
            <code>{user}</code> <bdi>{name}</bdi>
          </li>
        ))}
      </ul>
    </section>
  )
}
