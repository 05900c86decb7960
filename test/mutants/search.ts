import { RouterMachine } from '../../src/router/router-machine.ts'
import type { Mutant } from './mutant.ts'

export const searchMutants: readonly Mutant[] = [
  {
    name: 'search-skips-update',
    breaks: 'Every second message does not mark its conversation as outdated in the search index.',
    noticedBy: ['search'],
    world: { searches: true, amendments: true, users: 2, backends: 0, faults: [] },
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        let { listener } = machine
        // Each term installs its own listener.
        Object.defineProperty(machine, 'listener', {
          get: () => listener,
          set(next: typeof listener) {
            listener = {
              ...next,
              published(row, message) {
                if (message.msgid % 2 === 0) next.published!(row, message)
              }
            }
          }
        })
        return machine
      }
    })
  }
]
