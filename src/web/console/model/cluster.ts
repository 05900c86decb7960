import { computed, signal } from '@preact/signals'
import { backoffMs } from '@ringset/base'
import type { Greeting, Overview, Ring } from '@ringset/operations/console-api'
import {
  endSession,
  type Failure,
  failOver,
  learnOrigins,
  read,
  returnFromProvider,
  session,
  takeSecret
} from './server.ts'

export const greeting = signal<Greeting | undefined>(undefined)
export const overview = signal<Overview | undefined>(undefined)
export const ring = signal<Ring | undefined>(undefined)
/** Why the overview is not up to date. */
export const failure = signal<Failure | undefined>(undefined)
/** The error that ended the last session. */
export const refusal = signal<Failure | undefined>(undefined)

export const mayAct = computed(() => overview.value?.operator.role === 'administrator')
export const needsSignIn = computed(() => greeting.value !== undefined && !session.value)

const pollMs = 400
/** The time after which an entry point is considered stalled. It doubles after each failure. */
const stalledMs = 2_500
const isolatedRetryMs = 10_000

/** Keeps the overview up to date while the page is visible. */
export async function watchCluster(): Promise<never> {
  await returnFromProvider().catch(error => {
    refusal.value = error
  })
  let failures = 0
  let leftAtMs = Number.NEGATIVE_INFINITY
  for (; ; await new Promise(resolve => setTimeout(resolve, pollMs * (1 + failures)))) {
    if (document.hidden && overview.value !== undefined) continue
    try {
      greeting.value ??= await read('hello')
      learnOrigins(greeting.value.origins)
      if (greeting.value.signIn === 'demo') takeSecret()
      if (needsSignIn.value) continue
      const known = ring.value?.epoch ?? 0
      const next = await read('overview', { known }, backoffMs(failures, stalledMs))
      if (needsSignIn.value) continue
      ring.value = next.ring ?? ring.value
      overview.value = next
      failure.value = undefined
      failures = 0
      if (isIsolated(next) && performance.now() - leftAtMs > isolatedRetryMs) {
        leftAtMs = performance.now()
        failOver()
      }
    } catch (error) {
      const { status } = error as Failure
      if (session.value && (status === 401 || status === 403)) signOut(error as Failure)
      else failure.value = error as Failure
      failures = Math.min(failures + 1, 2)
    }
  }
}

/** Whether this entry point seems isolated, so that another may see more of the cluster. */
function isIsolated({ nodes, lab, servedBy }: Overview): boolean {
  const silent = nodes.filter(({ state }) => state === 'unreachable')
  return 2 * silent.length > nodes.length || lab?.faults[servedBy] === 'cut'
}

export function signOut(reason?: Failure): void {
  endSession()
  overview.value = undefined
  refusal.value = reason
}

const colours = 8

/** Derives a set's colour from its id, so that it is stable when sets are added or removed. */
export function colourOf(set: string): string {
  const letters = [...set].reduce((sum, letter) => sum + letter.charCodeAt(0), 0)
  const number = Number(/\d{1,9}$/.exec(set)?.[0] ?? letters)
  return `var(--set-${((number + colours - 1) % colours) + 1})`
}
