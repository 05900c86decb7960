import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { twoSetTable } from '@ringset/test/support/router-table.ts'
import { expect, it } from 'vitest'
import type { RenewalCaller } from '../leader/channels/gap-puller.ts'
import { Tasks } from '../leader/tasks.ts'
import { channelCommands } from '../state/commands/channel-commands.ts'
import { commandError } from '../state/commands/command.ts'
import { slotCommands } from '../state/commands/slot-commands.ts'
import { slotRowKey } from '../state/rows/row-keys.ts'
import { slotGroupRows } from '../state/sessions/group-copies.ts'
import { SlotSettler } from './slot-settler.ts'

it("settles a slot only after each session's state is queued for the other sets", () => {
  const env = new FakeRoleEnv('router/s1/1')
  const table = twoSetTable()
  env.view = () => table
  const tasks = new Tasks(env, () => true)
  const key = slotRowKey(7, slotGroupRows.name, 'group/g')
  const proposed: { command: unknown; done(result: object): void }[] = []
  const term = {
    env,
    machine: { ownership: { routeEpoch: () => 0 } },
    readRows: ({ after }, done) =>
      done({ rows: key.startsWith(after) ? [[key]] : [], more: false }),
    routes: { route: () => ({ slot: 7, localMembers: 1, targetSets: ['s2'] }) },
    proposals: { propose: (command, _, done) => proposed.push({ command, done }) > 0 }
  }
  const puller = { renew: (_: string, caller: RenewalCaller) => caller.renewed() }
  const commandsAfterTicks = (): unknown[] => {
    for (let ticks = 0; ticks < 5; ticks++) tasks.tick(env.now)
    return proposed.map(({ command }) => command)
  }
  tasks.start(new SlotSettler(term as never, 7, 2, puller as never).run())

  expect(commandsAfterTicks()).toEqual([channelCommands.redirect])
  proposed.pop()!.done(commandError('PROPOSAL_DROPPED'))
  expect(commandsAfterTicks(), 'a failed command is retried').toEqual([channelCommands.redirect])
  proposed.pop()!.done({ done: true })
  expect(commandsAfterTicks()).toEqual([slotCommands.slotStep])
})
