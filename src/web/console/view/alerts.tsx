import type { Overview } from '@ringset/operations/console-api'
import { duration, moment, sentence, withoutCommands } from '../model/format.ts'
import { Badge, Card, Loaded, Prose, Table, useRead } from './parts.tsx'

type Alert = Overview['alerts'][number]

const levels = { fail: 'bad', warn: 'warn', ok: 'good' } as const

export function AlertsPage({ now }: { readonly now: Overview }) {
  const past = useRead('past-alerts', 10_000)
  const doctor = useRead('doctor', 30_000)
  const order = Object.keys(levels)
  return (
    <div class="stack">
      <Card
        title="Current alerts"
        note="A pending alert fires when its cause has lasted long enough."
      >
        <Table
          label="current alerts"
          columns={['State', 'Alert', 'Since']}
          empty="No alerts."
          rows={joined(now.alerts.toSorted((a, b) => a.beganAtMs - b.beganAtMs))
            .sort((a, b) => Number(b.firing) - Number(a.firing))
            .map(alert => [
              <Severity key="state" alert={alert} />,
              <Advice key="text" {...alert} />,
              moment(alert.beganAtMs)
            ])}
        />
      </Card>
      <Card title="Past alerts">
        <Loaded answer={past}>
          {alerts => (
            <Table
              label="past alerts"
              columns={['Severity', 'Alert', 'Began', '#Lasted']}
              empty="No alert has fired in the last 90 days."
              rows={joined(alerts).map(alert => [
                <Severity key="state" alert={alert} />,
                <Advice key="text" text={alert.text} remedy="" />,
                moment(alert.beganAtMs),
                duration(alert.endedAtMs! - alert.beganAtMs)
              ])}
            />
          )}
        </Loaded>
      </Card>
      <Card title="Doctor" note="Checks of the whole cluster.">
        <Loaded answer={doctor}>
          {findings => (
            <Table
              label="findings"
              columns={['Result', 'Check', 'Finding']}
              empty="No findings."
              rows={findings
                .toSorted((a, b) => order.indexOf(a.level) - order.indexOf(b.level))
                .map(({ level, check, text, remedy }) => [
                  <Badge key="level" tone={levels[level]}>
                    {level}
                  </Badge>,
                  <span key="check" class="unbroken">
                    {check}
                  </span>,
                  <Advice key="text" text={text} remedy={remedy && sentence(remedy)} />
                ])}
            />
          )}
        </Loaded>
      </Card>
    </div>
  )
}

/** Merges related alerts into one row, since one cause often affects all nodes on a machine. */
function joined(alerts: readonly Alert[]): Alert[] {
  const rows = new Map<string, Alert[]>()
  for (const alert of alerts) {
    const key = `${alert.name} ${alert.firing} ${alert.endedAtMs}`
    rows.set(key, [...(rows.get(key) ?? []), alert])
  }
  return [...rows.values()].map(([first, ...others]) => {
    const also = others.length > 0 ? ` Also: ${others.map(other => other.subject).join(', ')}.` : ''
    return { ...first!, text: first!.text + also }
  })
}

function Severity({ alert: { firing, severity } }: { readonly alert: Alert }) {
  if (!firing) return <Badge tone="quiet">pending</Badge>
  return <Badge tone={severity === 'critical' ? 'bad' : 'warn'}>{severity}</Badge>
}

function Advice({ text, remedy }: { readonly text: string; readonly remedy: string }) {
  return (
    <div class="wide">
      <Prose text={withoutCommands(text)} />
      <p class="note">
        <Prose
          text={
            remedy &&
            (withoutCommands(remedy, false) || 'See Troubleshooting in the documentation.')
          }
        />
      </p>
    </div>
  )
}
