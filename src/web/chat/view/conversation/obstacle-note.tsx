import type { Chat } from '../../model/chat.ts'

/** Why the user cannot write, with the label and action of each button that can resolve it. */
export interface Obstacle {
  readonly text: string
  readonly actions?: Record<string, () => unknown>
}

export function ObstacleNote({ chat, text, actions = {} }: Obstacle & { readonly chat: Chat }) {
  return (
    <footer class="obstacle">
      <p>{text}</p>
      {Object.entries(actions).map(([label, run]) => (
        <button
          type="button"
          key={label}
          class="secondary"
          onClick={() => chat.notices.attempt(run)}
        >
          {label}
        </button>
      ))}
    </footer>
  )
}
