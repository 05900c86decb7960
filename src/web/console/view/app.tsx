import { signal } from '@preact/signals'
import type { Overview } from '@ringset/operations/console-api'
import { useEffect } from 'preact/hooks'
import { localValues, preferenceKeys } from '../../chat/model/browser-storage.ts'
import { failure, greeting, needsSignIn, overview, signOut } from '../model/cluster.ts'
import { Confirmation, Progress } from './actions.tsx'
import { AlertsPage } from './alerts.tsx'
import { CallsPage } from './calls.tsx'
import { openForm } from './forms.tsx'
import { AuditPage, DrillsPage } from './history-pages.tsx'
import { IntegrationsPage } from './integrations.tsx'
import { MetricsPage } from './metrics.tsx'
import { HomePage } from './overview/home.tsx'
import { OverviewPage } from './overview/overview.tsx'
import { Badge, FailureNote, IconButton } from './parts.tsx'
import { SettingsPage } from './settings.tsx'
import { SignIn } from './sign-in.tsx'
import { StatisticsPage } from './statistics.tsx'
import { roles } from './team.tsx'
import { GroupsPage, UsersPage } from './users.tsx'

const allPages = [
  { id: 'home', title: 'Overview', Page: HomePage },
  { id: 'cluster', title: 'Cluster', Page: OverviewPage },
  { id: 'metrics', title: 'Metrics', Page: MetricsPage },
  { id: 'statistics', title: 'Statistics', Page: StatisticsPage },
  { id: 'alerts', title: 'Alerts', Page: AlertsPage },
  { id: 'users', title: 'People', Page: UsersPage },
  { id: 'groups', title: 'Groups', Page: GroupsPage },
  { id: 'calls', title: 'Calls', Page: CallsPage },
  { id: 'integrations', title: 'Integrations', Page: IntegrationsPage },
  { id: 'settings', title: 'Settings', Page: SettingsPage },
  { id: 'audit', title: 'Audit log', Page: AuditPage },
  { id: 'drills', title: 'Drills', Page: DrillsPage }
]

const pagesOf = (now: Overview | undefined) => allPages.slice(now?.nodes.length === 1 ? 0 : 1)

const hash = signal(location.hash)
// Unlike `hashchange`, this event fires before the next key or click.
addEventListener('popstate', () => {
  hash.value = location.hash
})

export function App() {
  const now = overview.value
  const [id, query = ''] = hash.value.slice(1).split('?')
  const pages = pagesOf(now)
  const page = pages.find(page => page.id === id) ?? pages[0]!
  const hasVerdict = now !== undefined && ['home', 'cluster'].includes(page.id)
  const cluster = greeting.value?.cluster
  useEffect(() => {
    document.title = [page.title, cluster, 'ringset console'].filter(Boolean).join(' · ')
  }, [page, cluster])
  return (
    <>
      <header class="top">
        <p class="brand">
          <svg viewBox="0 0 36 24" aria-hidden="true">
            <circle cx="13" cy="12" r="9" />
            <circle cx="23" cy="12" r="9" />
          </svg>
          <strong>ringset</strong>
          <span>{cluster}</span>
          {now && now.mode !== 'production' && <Badge tone="bad">{now.mode}</Badge>}
        </p>
        {now && <Navigation now={now} current={page.id} />}
        <div class="tools">
          {now && <Operator now={now} />}
          <IconButton icon="theme" label="Switch theme" onClick={changeTheme} />
        </div>
      </header>
      <main>
        {needsSignIn.value ? (
          <SignIn />
        ) : (
          <>
            {!hasVerdict && <h1 class="for-screen-readers">{page.title}</h1>}
            {!hasVerdict && <FailureNote failure={failure.value} />}
            {now && <page.Page now={now} query={new URLSearchParams(query)} />}
          </>
        )}
      </main>
      {now && <Progress />}
      {now && openForm.value}
      {now && <Confirmation />}
    </>
  )
}

function Navigation({ now, current }: { readonly now: Overview; readonly current: string }) {
  const firing = now.alerts.filter(alert => alert.firing).length
  const shown = pagesOf(now).filter(({ id }) => id !== 'drills' || now.lab !== null)
  return (
    <nav aria-label="Pages">
      {shown.map(({ id, title }) => (
        <a key={id} href={`#${id}`} aria-current={id === current ? 'page' : undefined}>
          {title} {id === 'alerts' && firing > 0 && <Badge tone="bad">{firing}</Badge>}
        </a>
      ))}
    </nav>
  )
}

function Operator({ now: { operator, servedBy, nodes } }: { readonly now: Overview }) {
  const isDemo = greeting.value?.signIn === 'demo'
  return (
    <>
      <span class="note operator">
        {isDemo ? 'demo mode' : `${operator.name}, ${roles[operator.role]!.toLowerCase()}`}
        {nodes.length > 1 && ` · through ${servedBy}`}
      </span>
      {!isDemo && (
        <button type="button" class="button" onClick={() => signOut()}>
          Sign out
        </button>
      )}
    </>
  )
}

function changeTheme(): void {
  const { dataset } = document.documentElement
  const isChosen = dataset.theme === 'dark' || dataset.theme === 'light'
  const isDark = isChosen
    ? dataset.theme === 'dark'
    : matchMedia('(prefers-color-scheme: dark)').matches
  dataset.theme = isDark ? 'light' : 'dark'
  localValues.set(preferenceKeys.theme, dataset.theme)
}
