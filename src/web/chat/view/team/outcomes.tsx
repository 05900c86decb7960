/* What the dialogs for inviting members and guests share. */

import { signal, useSignal } from '@preact/signals'
import type { PersonalLink, RingsetError } from '@ringset/sdk/client'
import { guestTexts } from '../../language/guest-texts.ts'
import { teamTexts } from '../../language/team-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { explanation, PageError } from '../../model/explanation.ts'
import { copyText } from '../clipboard.ts'
import { useOverlay } from '../overlays/overlay.tsx'
import './team.css'

/** Counts the invitations and team links created on this page, so that lists are refreshed. */
export const invitations = signal(0)

export function reasonOf(error: unknown, taken: string): string {
  const { badExpiry, badName, forbidden, guestExpired, isGuest } = teamTexts()
  const { code, facts } = error as RingsetError
  if (facts?.reason === 'isGuest') return isGuest
  if (facts?.reason === 'guestExpired') return guestExpired
  if (facts?.reason === 'badExpiry') return badExpiry
  if (facts?.reason === 'badName') return badName
  const known: Record<string, string> = {
    ACCOUNT_EXISTS: taken,
    BAD_UID: badName,
    FORBIDDEN: forbidden
  }
  return known[code] ?? explanation(error)
}

export function explainRevocation(error: unknown): never {
  throw new PageError(reasonOf(error, teamTexts().notRevoked))
}

export const linkOf = (fragment: string): string =>
  `${location.origin}${location.pathname}#${fragment}`

export interface Outcome {
  readonly label: string
  readonly note: string
  /** The invitation link. Absent if the invitation was refused. */
  readonly link?: string
}

export function outcomeOf(label: string, { code, mailed }: PersonalLink): Outcome {
  const texts = teamTexts()
  const byHand = code ? texts.passOn : guestTexts().signsIn
  const note = mailed ? texts.mailed : mailed === false ? texts.notMailed : byHand
  return { label, note, link: linkOf(code ? `invitation=${code}` : '/') }
}

/** The latest outcome for each invited person. */
class Outcomes {
  readonly all = signal<readonly Outcome[]>([])
  /** The labels by uid. A label is what the administrator typed. */
  readonly #labels = new Map<string, string>()

  /** @param uid the invited user; absent if the invitation was refused. */
  add(outcome: Outcome, uid?: string): void {
    if (uid !== undefined) {
      this.remove(uid)
      this.#labels.set(uid, outcome.label)
    }
    // A refusal leaves an earlier link valid.
    const stays = ({ label, link }: Outcome): boolean =>
      label !== outcome.label || (link !== undefined && outcome.link === undefined)
    this.all.value = [...this.all.peek().filter(stays), outcome]
    invitations.value++
  }

  remove(uid: string): void {
    this.all.value = this.all.peek().filter(({ label }) => label !== this.#labels.get(uid))
  }
}

/** Links are shown only once by the server, so they outlive their dialog until the session ends. */
const kept = new WeakMap<Chat, Record<'members' | 'guests', Outcomes>>()

export function outcomesOf(chat: Chat, kind: 'members' | 'guests'): Outcomes {
  if (!kept.has(chat)) kept.set(chat, { members: new Outcomes(), guests: new Outcomes() })
  return kept.get(chat)![kind]
}

export function OutcomeList({ outcomes }: { readonly outcomes: Outcomes }) {
  return (
    <>
      {outcomes.all.value.map(outcome => (
        <OutcomeItem key={outcome.label + outcome.link} {...outcome} />
      ))}
    </>
  )
}

/** A button of a list item. Its accessible name includes the person's name. */
export function ItemButton(props: { verb: string; name: string; onClick(): unknown }) {
  const { verb, name, onClick } = props
  return (
    <button type="button" class="secondary" aria-label={`${verb}: ${name}`} onClick={onClick}>
      {verb}
    </button>
  )
}

export function OutcomeItem({ label, note, link }: Outcome) {
  const { notices } = useOverlay()
  const { copy } = teamTexts()
  return (
    <div class="field">
      <b>{label}</b>
      {link && (
        <div class="team-row">
          <input readOnly aria-label={label} value={link} defaultValue={link} />
          <button
            type="button"
            class="secondary"
            aria-label={`${copy}: ${label}`}
            onClick={() => copyText(notices, link)}
          >
            {copy}
          </button>
        </div>
      )}
      <p class={link ? 'hint' : 'problem'} role="status">
        {note}
      </p>
    </div>
  )
}

/** Props for a form that runs `work`, one submission at a time. */
export function useSubmit(work: (values: FormData, form: HTMLFormElement) => Promise<void>) {
  const { notices } = useOverlay()
  const isBusy = useSignal(false)
  const onSubmit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    if (isBusy.value) return
    const form = event.currentTarget as HTMLFormElement
    isBusy.value = true
    await notices.attempt(() => work(new FormData(form), form))
    isBusy.value = false
  }
  return { onSubmit, class: 'fields', 'aria-busy': isBusy.value }
}
