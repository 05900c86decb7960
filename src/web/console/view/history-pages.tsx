import type { Task } from '@ringset/operations/console-api'
import { moment } from '../model/format.ts'
import { entryUrl } from '../model/server.ts'
import { TaskButton, taskText } from './actions.tsx'
import { Badge, Card, Loaded, Prose, Table, type Tone, useRead } from './parts.tsx'

const tones: Readonly<Record<Task['state'], Tone>> = {
  running: 'gold',
  done: 'good',
  failed: 'bad',
  stopped: 'warn',
  interrupted: 'warn'
}
const ways = { console: 'console', control: 'control port', api: 'server API' }

export function AuditPage({ query }: { readonly query: URLSearchParams }) {
  const after = query.get('after') ?? ''
  const answer = useRead('audit', 3_000, after)
  const next = answer.value?.next
  const tools = (
    <>
      {answer.value?.isPartial && <Badge tone="warn">Partial: a set is down</Badge>}
      {after && <a href="#audit">Newest</a>}
      {next && <a href={`#audit?after=${next}`}>Older</a>}
    </>
  )
  return (
    <Card
      title="Audit log"
      note="Changes through the console, the command line and the server API, for 90 days."
      tools={tools}
    >
      <Loaded answer={answer}>
        {({ tasks }) => (
          <Table
            label="actions"
            columns={['Time', 'Action', 'State', 'Who', '#']}
            empty="No entries."
            rows={tasks.map(task => [
              moment(task.atMs),
              <div key="what" class="wide">
                {task.title}
                <p class="note">
                  <Prose text={taskText(task)} />
                </p>
              </div>,
              <Badge key="state" tone={tones[task.state]}>
                {task.state}
              </Badge>,
              <div key="who" class="unbroken">
                <bdi>{task.actor}</bdi>
                <p class="note">
                  {ways[task.via]} of {task.node}
                </p>
              </div>,
              <TaskButton key="button" task={task} />
            ])}
          />
        )}
      </Loaded>
    </Card>
  )
}

export function DrillsPage() {
  const answer = useRead('reports', 5_000)
  const folder = answer.value?.folder
  const hint = folder && `The reports in \`${folder}\`.`
  return (
    <Card title="Drill reports" note={hint && <Prose text={hint} />}>
      <Loaded answer={answer}>
        {({ reports }) => (
          <Table
            label="reports"
            columns={['Drill', 'Verdict', 'Folder', 'Time']}
            empty="No reports yet."
            rows={reports.map(({ name, title, path, atMs }) => {
              const [scenario, verdict] = title.split(': ')
              return [
                <a key="link" href={entryUrl(path)} target="_blank" rel="noreferrer">
                  {scenario || 'report'}
                </a>,
                <Badge
                  key="verdict"
                  tone={verdict === 'pass' ? 'good' : verdict === 'fail' ? 'bad' : 'warn'}
                >
                  {verdict ?? 'unknown'}
                </Badge>,
                name,
                moment(atMs)
              ]
            })}
          />
        )}
      </Loaded>
    </Card>
  )
}
