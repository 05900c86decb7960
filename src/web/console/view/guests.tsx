import { splitList, unquoted } from '@ringset/base/input'
import { apiAction, type ListedGuest, type Person } from '@ringset/operations/console-api'
import { dayOf, endOfDay } from '../../chat/text/last-day.ts'
import { greeting } from '../model/cluster.ts'
import { moment } from '../model/format.ts'
import { ActionButton } from './actions.tsx'
import { Field, FormButton, FormDialog } from './forms.tsx'
import { Card } from './parts.tsx'
import { Link, PagedTable, State } from './team.tsx'

export function GuestList() {
  return (
    <Card title="Guests" note="Guests only see their own groups. Invite them on the chat page.">
      <PagedTable
        call="guests"
        label="guests"
        columns={['Guest', 'State', 'Groups', 'Expires', 'Invited by', '#']}
        rows={guests =>
          guests.map(guest => {
            const { uid, name, state, groups, untilMs, invitedBy } = guest
            return [
              <Link key="name" kind="user" name={uid} title={name} />,
              <State key="state" state={state} />,
              groups.join(', '),
              untilMs === 0 ? 'No expiry' : moment(untilMs),
              invitedBy,
              <div key="tools" class="tools">
                <FormButton form={<ExtendForm {...guest} />} label={`Extend ${name || uid}`}>
                  Extend
                </FormButton>
                <ActionButton
                  action={apiAction('promoteGuest', { uid })}
                  label={`Make member: ${name || uid}`}
                >
                  Make member
                </ActionButton>
              </div>
            ]
          })
        }
      />
    </Card>
  )
}

function ExtendForm({ uid, name, untilMs }: ListedGuest) {
  const lastDay = untilMs === 0 ? '' : dayOf(untilMs - 1)
  // An untouched date keeps the expiry, which may have been set in another time zone.
  const submit = ({ day = '' }: Record<string, string>) =>
    apiAction('updateGuest', { uid, untilMs: day === lastDay ? untilMs : endOfDay(day) })
  return (
    <FormDialog title={`Extend access for ${name || uid}`} action="Continue" onSubmit={submit}>
      <Field
        label="Last day (empty for no expiry)"
        name="day"
        type="date"
        min={dayOf(Date.now())}
        defaultValue={lastDay}
      />
    </FormDialog>
  )
}

export const hasGuests = (): boolean => ['accounts', 'oidc'].includes(greeting.value?.signIn ?? '')

export function DemoteButton({ uid, name }: Person) {
  const submit = ({ names = '', day = '' }: Record<string, string>) => {
    const groups = splitList(names).map(({ text }) => unquoted(text) ?? text)
    return apiAction('demoteMember', { uid, groups, untilMs: endOfDay(day) })
  }
  const form = (
    <FormDialog title={`Convert ${name || uid} to a guest`} action="Continue" onSubmit={submit}>
      <Field
        label="Groups to keep"
        name="names"
        hint="Separate group names with commas."
        required
      />
      <Field
        label="Last day (empty for no expiry)"
        name="day"
        type="date"
        min={dayOf(Date.now())}
      />
    </FormDialog>
  )
  return <FormButton form={form}>Convert to guest</FormButton>
}
