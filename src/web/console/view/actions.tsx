import { signal } from '@preact/signals'
import type { Action, Plan, Task } from '@ringset/operations/console-api'
import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { mayAct, overview, signOut } from '../model/cluster.ts'
import { sentence } from '../model/format.ts'
import { Failure, failOver, write } from '../model/server.ts'
import { type Answer, Dialog, FailureNote, IconButton, Loaded, Prose } from './parts.tsx'

interface Question {
  readonly action: Action
  /** The action's plan, if it has already been fetched. */
  readonly planned?: Plan
  /** Called with the started task, or with undefined if the operator cancels. */
  readonly onAnswer?: (task: Task | undefined) => void
}

/** The action awaiting confirmation. */
const asked = signal<Question | undefined>(undefined)
/** The last error from an action without a dialog. */
const lastFailure = signal<Failure | undefined>(undefined)
/** Tasks whose result stays visible until it is dismissed. */
const followed = signal<ReadonlySet<string>>(new Set())
const dismissed = signal<ReadonlySet<string>>(new Set())

/** The slots moved per second, unless the operator asks for full speed. */
const gentlePace = 40
const movesSlots = ['add-set', 'remove-set', 'move', 'rebalance']
const isFinal = [
  'remove-set',
  'revoke-key',
  'ban',
  'kill',
  'deactivate',
  'remove-sink',
  'revoke-link'
]
/** The actions whose effect is already visible elsewhere on the page. */
const isQuiet = ['traffic', 'trace', 'kill', 'pause', 'cut', 'restore']

export function ask(action: Action): void {
  asked.value = { action }
}

/**
 * Asks for confirmation on behalf of a form, which stays open until the action has succeeded or, if
 * it is long-running, has started. Resolves with false if the operator cancels. Rejects with the
 * task's `Failure`.
 */
export async function askAndWait(planned: Plan): Promise<boolean> {
  const task = await new Promise<Task | undefined>(onAnswer => {
    asked.value = { action: planned.action, planned, onAnswer }
  })
  if (task === undefined) return false
  if (task.again !== undefined) return true
  const ended = await endOf(task)
  if (ended.state !== 'done') throw new Failure({ code: 'FAILED', message: taskText(ended) })
  return true
}

async function endOf({ id }: Task): Promise<Task> {
  let unsubscribe = (): void => {}
  const ended = await new Promise<Task>(resolve => {
    unsubscribe = overview.subscribe(now => {
      const task = now?.tasks.find(task => task.id === id)
      if (task !== undefined && task.state !== 'running') resolve(task)
    })
  })
  unsubscribe()
  return ended
}

/** Runs an action without confirmation. */
export function act(action: Action): void {
  lastFailure.value = undefined
  run(action).catch(failure => {
    lastFailure.value = failure
  })
}

async function run(action: Action): Promise<Task> {
  const task = await write('run', action).catch((failure: Failure) => {
    // The dialog reopens after the sign-in.
    if (failure.code === 'SIGN_IN_TOO_OLD') signOut(failure)
    throw failure
  })
  if (!isQuiet.includes(action.do)) followed.value = new Set(followed.value).add(task.id)
  const hitsServer = 'node' in action && action.node === overview.value?.servedBy
  if (hitsServer && action.do !== 'restore') failOver()
  return task
}

/** A button that starts an action. It is hidden from users with the viewer role. */
export function ActionButton(props: {
  readonly action: Action
  readonly class?: string
  readonly label?: string
  readonly onClick?: (action: Action) => void
  readonly children: ComponentChildren
}) {
  const { action, label, onClick = ask, children } = props
  if (!mayAct.value) return null
  return (
    <button
      type="button"
      class={props.class ?? 'button'}
      aria-label={label}
      onClick={() => onClick(action)}
    >
      {children}
    </button>
  )
}

export function Confirmation() {
  return asked.value ? <PlanDialog {...asked.value} /> : null
}

function PlanDialog({ action, planned, onAnswer }: Question) {
  const [plan, setPlan] = useState<Answer<Plan>>({ value: planned })
  const [isGentle, setGentle] = useState(true)
  const [outcome, setOutcome] = useState<{ isBusy?: boolean; failure?: Failure }>({})
  const close = (task?: Task): void => {
    asked.value = undefined
    onAnswer?.(task)
  }
  useEffect(() => {
    if (planned !== undefined) return
    write('plan', action).then(
      value => setPlan({ value }),
      failure => setPlan({ failure })
    )
  }, [action])
  const hasPace = movesSlots.includes(action.do)
  const confirm = ({ action }: Plan): void => {
    if (outcome.isBusy) return
    setOutcome({ isBusy: true })
    const paced = { ...action, ...(hasPace && { perSecond: isGentle ? gentlePace : undefined }) }
    run(paced).then(close, failure => setOutcome({ failure }))
  }
  const { value, failure } = plan
  return (
    <Dialog
      title={value?.title ?? (failure ? 'Action unavailable' : 'Planning')}
      staysOpen={outcome.isBusy}
      onClose={close}
    >
      <Loaded answer={plan}>
        {({ effects }) => (
          <ul class="effects">
            {effects.map(text => (
              <li key={text}>
                <Prose text={text} />
              </li>
            ))}
          </ul>
        )}
      </Loaded>
      {value && hasPace && (
        <label class="choice">
          <input type="checkbox" checked={isGentle} onChange={() => setGentle(!isGentle)} />
          Move at most {gentlePace} slots a second
        </label>
      )}
      <FailureNote failure={outcome.failure} />
      <footer>
        <button type="button" class="button" disabled={outcome.isBusy} onClick={() => close()}>
          Cancel
        </button>
        {value && (
          <button
            type="button"
            class={`button primary ${isFinal.includes(action.do) ? 'dangerous' : ''}`}
            aria-busy={outcome.isBusy}
            onClick={() => confirm(value)}
          >
            Confirm
          </button>
        )}
      </footer>
    </Dialog>
  )
}

const doneVisibleMs = 8_000

/** The running actions of all operators, and the results of those that this page has seen. */
export function Progress() {
  const tasks = overview.value?.tasks ?? []
  const running = tasks.filter(({ state, again }) => state === 'running' && again)
  useEffect(() => {
    const added = running.filter(({ id }) => !followed.value.has(id)).map(({ id }) => id)
    if (added.length > 0) followed.value = new Set([...followed.value, ...added])
  })
  const shown = tasks.filter(({ id }) => followed.value.has(id) && !dismissed.value.has(id))
  const forgetFailure = (): void => {
    lastFailure.value = undefined
  }
  return (
    <aside class="progress" aria-label="Actions in progress">
      {lastFailure.value && (
        <div class="task">
          <FailureNote failure={lastFailure.value} />
          <IconButton icon="close" label="Dismiss" onClick={forgetFailure} />
        </div>
      )}
      {shown.map(task => (
        <TaskProgress key={task.id} task={task} />
      ))}
    </aside>
  )
}

function TaskProgress({ task }: { readonly task: Task }) {
  const { id, title, state, share } = task
  const dismiss = (): void => {
    dismissed.value = new Set(dismissed.value).add(id)
  }
  useEffect(() => {
    const timer = state === 'done' ? setTimeout(dismiss, doneVisibleMs) : undefined
    return () => clearTimeout(timer)
  }, [state])
  const resume = (action: Action): void => {
    dismiss()
    ask(action)
  }
  return (
    <div class={`task ${state}`}>
      <div>
        <strong role="status">
          {title}
          {state !== 'running' && `: ${state}`}
        </strong>
        <p class="note">
          <Prose text={taskText(task)} />
        </p>
        {state === 'running' && (
          <progress aria-label={title} {...(share === undefined ? {} : { value: share })} />
        )}
      </div>
      <TaskButton task={task} onContinue={resume} />
      {state !== 'running' && <IconButton icon="close" label="Dismiss" onClick={dismiss} />}
    </div>
  )
}

export function taskText({ state, text, node }: Task): string {
  if (state === 'interrupted')
    return `Node ${node} has stopped responding. The cluster is consistent.`
  return state === 'failed' ? sentence(text) : text
}

/** Stops or resumes a long-running action. */
export function TaskButton(props: { readonly task: Task; onContinue?(action: Action): void }) {
  const { id, state, again } = props.task
  if (again === undefined) return null
  const stop = (): void => {
    write('stop', { id }).catch(failure => {
      lastFailure.value = failure
    })
  }
  const isRunning = state === 'running'
  return (
    <ActionButton action={again} onClick={isRunning ? stop : (props.onContinue ?? ask)}>
      {isRunning ? 'Stop' : again.do === 'backup' ? 'Repeat' : 'Continue'}
    </ActionButton>
  )
}
