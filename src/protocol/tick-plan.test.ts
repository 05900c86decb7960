import { describe, expect, it } from 'vitest'
import type { Role } from './role.ts'
import { TickPlan } from './tick-plan.ts'

const tickMs = 20

/** Creates a role that tolerates `ticksToNext() - 1` skipped ticks. */
function rolesWith(ticksToNext: () => number): Role[] {
  return [
    {
      start() {},
      tick() {},
      ticksToNext,
      onPacket() {},
      onPeer() {},
      onTable() {},
      flush() {},
      stopping: () => true
    }
  ]
}

const follower = rolesWith(() => 8)

/** A plan whose process has had no work for a second. */
function idlePlan(roles: Iterable<Role>): TickPlan {
  const plan = new TickPlan(tickMs, 500)
  for (let tick = 0; tick < 50; tick++) {
    expect(plan.schedule(tick * tickMs, roles)).toBe(tickMs)
    plan.ticked()
  }
  return plan
}

describe('the ticks of a process', () => {
  it('are skipped while it has no work, as far as each role permits', () => {
    const plan = idlePlan(follower)
    expect(plan.schedule(1_000, follower)).toBe(95)
    plan.ticked()
    plan.received('RAFT')
    // The pause lasts until 1,140 ms, the third tick boundary from now.
    expect(
      plan.schedule(
        1_095,
        rolesWith(() => 3)
      )
    ).toBe(45)
  })

  it('are only the whole ones in an idle process without a replica', () => {
    const plan = idlePlan([])
    expect(plan.schedule(1_000, [])).toBe(200)
    plan.ticked()
    expect(plan.isWhole(1_199)).toBe(true)
    expect(plan.schedule(1_199, [])).toBe(241)
  })

  it('join a turn shortly before they are due, but only after a pause', () => {
    const plan = idlePlan(follower)
    plan.schedule(1_000, follower)
    expect(plan.joins(1_040)).toBe(false)
    expect(plan.joins(1_050)).toBe(true)
    plan.ticked()
    expect(plan.joins(1_050)).toBe(false)
    plan.worked()
    plan.schedule(1_050, follower)
    expect(plan.joins(1_069)).toBe(false)
  })

  it('reach all roles four times a second without work, and always with work', () => {
    const plan = idlePlan(rolesWith(() => 4))
    const times = [960, 1_040, 1_120, 1_199, 1_280, 1_360, 1_441]
    expect(times.filter(nowMs => plan.isWhole(nowMs))).toEqual([960, 1_199, 1_441])
    plan.received('APPEND')
    expect(plan.isWhole(1_460)).toBe(true)
  })

  it('reach a role without a deadline only at each heartbeat, although the process is busy', () => {
    const plan = new TickPlan(tickMs, 500)
    const times = [960, 980, 1_000, 1_020, 1_040, 1_060]
    const ticksOf = (role: Role) => times.filter(nowMs => plan.isWhole(nowMs) && !plan.skips(role))
    expect(ticksOf({ ...follower[0]!, isDue: () => false })).toEqual([960, 1_040])
    expect(ticksOf({ ...follower[0]!, isDue: () => true })).toEqual(times)
    expect(ticksOf(follower[0]!)).toEqual(times)
  })

  it('are regular again as soon as there is work', () => {
    const plan = idlePlan(follower)
    plan.schedule(1_000, follower)
    plan.received('APPEND')
    expect(plan.schedule(1_010, follower)).toBe(tickMs)
    expect(plan.pausing).toBe(false)
  })

  it('are earlier when a turn has made one due, never later', () => {
    let ticks = 4
    const roles = rolesWith(() => ticks)
    const plan = idlePlan(roles)
    expect(plan.schedule(1_000, roles)).toBe(80)
    expect(plan.schedule(1_030, roles)).toBeUndefined()
    ticks = 1
    expect(plan.schedule(1_030, roles)).toBe(tickMs)
    expect(plan.dueMs).toBe(1_050)
  })
})
