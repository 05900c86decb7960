import { moment } from '../model/format.ts'
import { Card } from './parts.tsx'
import { PagedTable, PersonLink, State } from './team.tsx'

const kinds: Record<string, string> = {
  pair: 'Direct call',
  conference: 'Conference in',
  stream: 'Live stream in',
  phone: 'Phone call'
}

export function CallsPage() {
  return (
    <Card title="Active calls" note="The viewers of live streams are not listed.">
      <PagedTable
        call="calls"
        label="calls"
        columns={['Call', 'State', 'Since', 'Members', 'Media server']}
        rows={calls =>
          calls.map(({ kind, name, state, startedAtMs, members, server }) => [
            `${kinds[kind]} ${name}`,
            <State key="state" state={state} />,
            moment(startedAtMs),
            members.map(member => <PersonLink key={member.uid} {...member} />),
            server
          ])
        }
      />
    </Card>
  )
}
