import { type Signal, useSignal } from '@preact/signals'
import { Team } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import { locale, t } from '../../language/language.ts'
import { teamTexts } from '../../language/team-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { PageError } from '../../model/explanation.ts'
import { isolated } from '../../text/event-text.ts'
import { inviteesMax, inviteesOf } from '../../text/invitees.ts'
import { copyText } from '../clipboard.ts'
import { confirmAction, Dialog, useOverlay } from '../overlays/overlay.tsx'
import { InviteePreview } from './invitee-preview.tsx'
import {
  explainRevocation,
  ItemButton,
  invitations,
  linkOf,
  OutcomeItem,
  OutcomeList,
  outcomeOf,
  outcomesOf,
  reasonOf,
  useSubmit
} from './outcomes.tsx'

interface Props {
  readonly chat: Chat
}

const daySeconds = 86_400

export function InviteDialog({ chat }: Props) {
  const texts = teamTexts()
  const team = new Team(chat.client)
  const outcomes = outcomesOf(chat, 'members')
  const typed = useSignal('')
  const changes = useSignal(0)
  const column = useSignal('')
  const invitees = inviteesOf(typed.value, column.value)
  const invite = (label: string, name?: string): Promise<boolean> =>
    team.invite(label, name).then(
      link => {
        outcomes.add(outcomeOf(label, link), link.uid)
        return true
      },
      error => {
        outcomes.add({ label, note: reasonOf(error, texts.hasAccount) })
        return false
      }
    )
  const form = useSubmit(async () => {
    const { people } = invitees
    if (people.length === 0) throw new PageError(texts.badName)
    if (people.length > inviteesMax) throw new PageError(texts.peopleHint(inviteesMax))
    typed.value = ''
    const invited = new Set<string>()
    for (const { user, name } of people) if (await invite(user, name)) invited.add(user)
    // Put back what was refused or not understood, so that it can be corrected or tried again.
    typed.value = invitees.without(invited) + typed.value
    changes.value++
  })
  const lines = outcomes.all.value.flatMap(({ label, link }) => (link ? `${label}\t${link}` : []))
  return (
    <Dialog title={t.team.invite} class="team">
      <form {...form}>
        <div class="field">
          <label for="invitees">{texts.people}</label>
          <textarea
            id="invitees"
            name="people"
            rows={4}
            value={typed}
            onInput={event => {
              typed.value = event.currentTarget.value
            }}
            required
            autofocus
            autocapitalize="none"
            spellcheck={false}
            placeholder={'Ann Lee <ann@example.com>\nbob'}
          />
          <p class="hint">{texts.peopleHint(inviteesMax)}</p>
        </div>
        <InviteePreview
          {...invitees}
          texts={texts}
          column={column.value}
          onColumn={title => {
            column.value = title
          }}
        />
        <div class="buttons">
          <button type="submit" class="primary">
            {texts.invite}
          </button>
          {lines.length > 1 && (
            <button
              type="button"
              class="secondary"
              onClick={() => copyText(chat.notices, lines.join('\n'))}
            >
              {texts.copyAll}
            </button>
          )}
        </div>
        <OutcomeList outcomes={outcomes} />
      </form>
      <PendingInvitations chat={chat} changes={changes} invite={invite} />
      <TeamLinks team={team} />
      <a class="text-button" href="console/#users" target="_blank" rel="noopener">
        {texts.console}
      </a>
    </Dialog>
  )
}

interface PendingProps extends Props {
  /** Counts the changes after which the list is read again. */
  readonly changes: Signal<number>
  invite(uid: string): Promise<unknown>
}

function PendingInvitations({ chat, changes, invite }: PendingProps) {
  const { notices } = useOverlay()
  const texts = teamTexts()
  const team = new Team(chat.client)
  const listed = useSignal<Awaited<ReturnType<Team['invitations']>> | undefined>(undefined)
  const load = async (before?: typeof listed.value): Promise<void> => {
    let page = await team.invitations(before?.next)
    while (page.invitations.length === 0 && page.next && !page.isPartial)
      page = await team.invitations(page.next)
    const invitations = [...(before?.invitations ?? []), ...page.invitations]
    listed.value = { ...page, invitations, isPartial: page.isPartial || before?.isPartial === true }
  }
  useEffect(() => void notices.attempt(load), [changes.value])
  const renew = async (uid: string): Promise<void> => {
    await invite(uid)
    changes.value++
  }
  const revoke = async (uid: string): Promise<void> => {
    await team.revokeInvitation(uid).catch(explainRevocation)
    outcomesOf(chat, 'members').remove(uid)
    changes.value++
  }
  const { invitations: pending = [], next, isPartial } = listed.value ?? {}
  if (pending.length === 0 && !isPartial) return null
  return (
    <section class="guest-list">
      <h3>{texts.pending}</h3>
      <ul>
        {pending.map(({ uid, userName = uid, name, state }) => (
          <li key={uid}>
            <p>
              <b dir="auto">{name || userName}</b> {name && <bdi class="hint">{userName}</bdi>}
              {state === 'expired' && <span class="hint"> · {texts.linkExpired}</span>}
            </p>
            <div class="buttons">
              <ItemButton
                verb={texts.newLink}
                name={name || userName}
                onClick={() => renew(userName)}
              />
              <ItemButton
                verb={texts.revoke}
                name={name || userName}
                onClick={() =>
                  confirmAction(texts.revokeQuestion(isolated(name || userName)), () => revoke(uid))
                }
              />
            </div>
          </li>
        ))}
      </ul>
      {isPartial && <p class="hint">{texts.partial}</p>}
      {next && (
        <button
          type="button"
          class="text-button"
          onClick={() => notices.attempt(() => load(listed.value))}
        >
          {texts.more}
        </button>
      )}
    </section>
  )
}

function TeamLinks({ team }: { readonly team: Team }) {
  const { notices } = useOverlay()
  const texts = teamTexts()
  const listed = useSignal<Awaited<ReturnType<Team['links']>> | undefined>(undefined)
  const created = useSignal<{ id: string; code: string } | undefined>(undefined)
  const load = async (): Promise<void> => {
    listed.value = await team.links()
  }
  useEffect(() => void notices.attempt(load), [])
  const form = useSubmit(async values => {
    created.value = await team.createLink({
      limit: Number(values.get('limit')),
      ttlSeconds: Number(values.get('days')) * daySeconds
    })
    invitations.value++
    await load()
  })
  const revoke = async (id: string): Promise<void> => {
    await team.revokeLink(id)
    if (created.value?.id === id) created.value = undefined
    await load()
  }
  return (
    <form {...form}>
      <div class="team-row">
        <label class="field">
          {texts.limit}
          <input name="limit" type="number" min={1} max={5_000} defaultValue="30" required />
        </label>
        <label class="field">
          {texts.days}
          <input name="days" type="number" min={1} max={90} defaultValue="7" required />
        </label>
      </div>
      <div class="buttons">
        <button type="submit" class="secondary">
          {texts.createLink}
        </button>
      </div>
      {created.value && (
        <OutcomeItem
          label={texts.teamLink}
          note={texts.teamLinkHint}
          link={linkOf(`team=${created.value.code}`)}
        />
      )}
      {listed.value?.links.map(({ id, used, limit, expiresAtMs, isSuspended }) => (
        <div key={id} class="team-row">
          <p>
            {isSuspended
              ? texts.linkSuspended
              : texts.linkState(
                  used,
                  limit,
                  new Date(expiresAtMs).toLocaleDateString(locale.value)
                )}
          </p>
          <button
            type="button"
            class="secondary danger"
            onClick={() => notices.attempt(() => revoke(id))}
          >
            {texts.revoke}
          </button>
        </div>
      ))}
      {listed.value?.isPartial && <p class="hint">{texts.partial}</p>}
    </form>
  )
}
