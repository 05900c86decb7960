import { signal } from '@preact/signals'
import { type FunctionComponent, h } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { t } from '../language/language.ts'
import { Dialog } from './overlays/overlay.tsx'

interface PlaceholderProps {
  /** The number of failed attempts, or 0 while an attempt is in progress. */
  readonly failures: number
  readonly onRetry: () => void
}

/**
 * A component whose code is loaded when it is first shown:
 * `const Part = lazy(async () => (await import('./part.tsx')).Part)`.
 */
export function lazy<P extends object>(
  load: () => Promise<FunctionComponent<P>>,
  Placeholder: FunctionComponent<PlaceholderProps> = Pending
): FunctionComponent<P> {
  const loaded = signal<FunctionComponent<P> | undefined>(undefined)
  const isLoading = signal(false)
  let failures = 0
  const begin = async (): Promise<void> => {
    if (loaded.peek() || isLoading.peek()) return
    isLoading.value = true
    try {
      loaded.value = await load()
    } catch {
      failures++
    }
    isLoading.value = false
  }
  return props => {
    useLayoutEffect(() => void begin(), [])
    if (loaded.value) return h(loaded.value, props)
    return <Placeholder failures={isLoading.value ? 0 : failures} onRetry={begin} />
  }
}

/** Like `lazy`, for a component that renders a `Dialog`. */
export function lazyDialog<P extends object>(load: () => Promise<FunctionComponent<P>>) {
  return lazy(load, props => (
    <Dialog title="ringset" class={props.failures === 0 ? 'late' : ''}>
      <Pending {...props} />
    </Dialog>
  ))
}

/**
 * The placeholder for a loading component. After a failure, a reload is needed if the server now
 * has a different release, and in browsers that do not retry a failed import. Drafts and unsent
 * messages survive it.
 */
function Pending({ failures, onRetry }: PlaceholderProps) {
  if (failures === 0) return <p class="hint late">{t.common.loading}</p>
  return (
    <p class="hint" role="alert">
      {t.common.notLoaded}
      <button
        type="button"
        class="text-button"
        onClick={failures === 1 ? onRetry : () => location.reload()}
      >
        {failures === 1 ? t.common.tryAgain : t.common.reload}
      </button>
    </p>
  )
}
