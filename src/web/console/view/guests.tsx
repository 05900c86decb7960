import { apiAction, type ListedGuest } from '@ringset/operations/console/api'
import { dayOf, endOfDay } from '../../chat/text/last-day.ts'
import { moment } from '../model/format.ts'
import { ActionButton, ask } from './actions.tsx'
import { Field, FormButton, FormDialog } from './forms.tsx'
import { Card } from './parts.tsx'
import { Link, PagedTable, State } from './team.tsx'

export function GuestList() {
  return (
    <Card title="Guests" note="They see only their groups. Invite them on the chat page.">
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
              untilMs === 0 ? 'never' : moment(untilMs),
              invitedBy,
              <div key="tools" class="tools">
                <FormButton form={<ExtendForm {...guest} />} label={`Extend ${name || uid}`}>
                  Extend
                </FormButton>
                <ActionButton
                  action={apiAction('promoteGuest', { uid })}
                  label={`Make a member: ${name || uid}`}
                >
                  Make a member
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
  return (
    <FormDialog
      title={`Extend the access of ${name || uid}`}
      action="Continue"
      onSubmit={({ day = '' }) =>
        void ask(apiAction('updateGuest', { uid, untilMs: endOfDay(day) }))
      }
    >
      <Field
        label="Last day (empty for no expiry)"
        name="day"
        type="date"
        min={dayOf(Date.now())}
        defaultValue={untilMs === 0 ? '' : dayOf(untilMs - 1)}
      />
    </FormDialog>
  )
}
