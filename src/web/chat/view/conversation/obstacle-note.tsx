import type { Chat } from '../../model/chat.ts'

/** Why the user cannot write, and the text and the action of each button that changes this. */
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
