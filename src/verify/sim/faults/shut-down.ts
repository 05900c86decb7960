import type { SimProcess } from '../cluster/sim-process.ts'

const limitMs = 8_000

/**
 * Simulates SIGTERM: the roles leave, then the process ends.
 * @param done called when it is down.
 */
export function shutDown(process: SimProcess, done: () => void): void {
  if (!process.alive || process.leaving) return
  process.leaving = true
  const { world, life } = process
  world.note('leave', process, 0)
  const deadlineMs = world.kernel.nowMs() + limitMs
  const poll = (): void => {
    if (process.life !== life || !process.alive) return
    let busy = false
    for (const endpoint of process.roles.keys()) {
      process.role(endpoint, role => {
        if (!role.stopping()) busy = true
      })
    }
    if (busy && world.kernel.nowMs() < deadlineMs) process.after(world.swarm.tickMs, poll)
    else {
      process.crash('killed', Number.POSITIVE_INFINITY)
      done()
    }
  }
  process.enqueue(poll)
}
