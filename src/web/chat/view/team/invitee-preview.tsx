import type { Invitees } from '../../text/invitees.ts'
import './invitee-preview.css'

interface Props extends Invitees {
  readonly texts: {
    willInvite(count: number): string
    readonly notRead: string
    readonly whichColumn: string
  }
  /** The chosen one of `columns`. */
  readonly column: string
  onColumn(column: string): void
}

/** Shows how a pasted list was understood. The console uses it too. */
export function InviteePreview(props: Props) {
  const { columns, column, onColumn, texts } = props
  return (
    <>
      {columns.length > 0 && (
        <label class="field">
          {texts.whichColumn}
          <select
            name="column"
            required
            value={columns.includes(column) ? column : ''}
            onChange={event => onColumn(event.currentTarget.value)}
          >
            {['', ...columns].map(title => (
              <option key={title} value={title}>
                {title}
              </option>
            ))}
          </select>
        </label>
      )}
      <InviteeList {...props} />
    </>
  )
}

function InviteeList({ people, skipped, texts }: Props) {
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
