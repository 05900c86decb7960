import type { Overview } from '@ringset/operations/console-api'
import { bytes, percent } from '../../model/format.ts'
import { ActionButton } from '../actions.tsx'
import { Card, Facts } from '../parts.tsx'
import { PeopleList } from '../team.tsx'
import { Problems, Verdict } from './overview.tsx'

const recentBackupMs = 2 * 86_400_000

/**
 * The verdict to display. A single server never has a spare replica, so its data is only as safe as
 * its last backup.
 */
function verdictOf({ verdict, atMs, backupAtMs }: Overview): Overview['verdict'] {
  if (verdict.level !== 'exposed' || verdict.problems.length > 0) return verdict
  const isBackedUp = atMs - backupAtMs < recentBackupMs
  return {
    ...verdict,
    level: isBackedUp ? 'safe' : 'exposed',
    service: 'The server is running',
    title: isBackedUp ? 'It has a recent backup' : 'It needs a backup',
    detail: 'All data is on one disk. Keep your backups on another machine.'
  }
}

/** The home page for a single server, which omits the ring and the epochs. */
export function HomePage({ now }: { readonly now: Overview }) {
  const { version, usage } = now.nodes[0]!
  const [disk] = now.disks
  return (
    <div class="overview">
      <Verdict now={{ ...now, verdict: verdictOf(now) }} />
      <div class="stack">
        <Problems now={now} />
        <Card title="Disk" tools={<ActionButton action={{ do: 'backup' }}>Back up</ActionButton>}>
          <Facts
            facts={[
              ['Free space', disk ? bytes(disk.freeBytes) : 'unknown'],
              ['Forecast', disk?.forecast ?? 'unknown']
            ]}
          />
        </Card>
        <Card title="Server">
          <Facts
            facts={[
              ['CPU', percent(usage.cpu)],
              ['Memory', percent(usage.memory)],
              ['Version', version]
            ]}
          />
        </Card>
      </div>
      <div class="stack">
        <PeopleList />
      </div>
    </div>
  )
}
