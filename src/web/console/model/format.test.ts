import { expect, it } from 'vitest'
import { withoutCommands } from './format.ts'

it.each([
  ['The key is unknown. `ringset app key list` shows them.', 'The key is unknown.'],
  ['No backup exists: run `ringset backup create`', 'No backup exists.'],
  ['Check its log; if it is not running: ringset node start m1.', 'Check its log.'],
  ['It deletes data; add --yes. Or wait.', 'It deletes data. Or wait.'],
  ['See `events.sinks`: it is empty.', 'See `events.sinks`: it is empty.']
])('omits the advice for the command line in %j', (text, shown) => {
  expect(withoutCommands(text)).toBe(shown)
})
