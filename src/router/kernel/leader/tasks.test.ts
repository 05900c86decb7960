import { atOnce } from '@ringset/base/collections'
import { asDamage, rowDamage } from '@ringset/raft'
import { describe, expect, it } from 'vitest'
import { concurrently, eachPage, eachSlot, resultOf, retry } from './steps.ts'
import { damagedRetryMs, idle, Signal, type Steps, Tasks, untilNewTable } from './tasks.ts'

function harness() {
  const world = { nowMs: 0, isOpen: true, table: {} as object | undefined, isSpent: false }
  const queued: (() => boolean)[] = []
  const background = {
    ...atOnce,
    get isSpent() {
      return world.isSpent
    },
    run: (_: string, step: () => boolean) => void queued.push(step)
  }
  const env = {
    nowMs: () => world.nowMs,
    table: () => ({ table: world.table }),
    background,
    flushIn() {}
  }
  const seen: unknown[] = []
  const report = (error: unknown) => asDamage(error, 'last')
  const tasks = new Tasks(env as never, () => world.isOpen, report)
  /** Ticks every 10 ms. */
  const pass = (ms = 10): void => {
    for (let left = ms; left > 0; left -= 10) {
      world.nowMs += 10
      tasks.tick(world.nowMs)
    }
  }
  return { world, tasks, seen, pass, queued }
}

describe('a task', () => {
  it('is not idle if a table has arrived while it was busy', () => {
    const { tasks, seen, pass } = harness()
    tasks.add({
      *run() {
        seen.push('run')
        yield 50
        yield untilNewTable
      }
    })
    pass(20)
    tasks.onTable()
    pass(60_000)
    expect(seen).toHaveLength(2)
  })

  it('leaves nothing behind if it is cancelled while it waits', () => {
    const { tasks, pass } = harness()
    const signal = new Signal()
    function* wait(): Steps {
      yield idle(signal, Number.POSITIVE_INFINITY)
    }
    tasks.start(tasks.within(20, wait()))
    pass(100)
    expect(signal.waiters.size).toBe(0)
  })

  it('begins at the first tick, pauses as it asks, and starts again after a rest', () => {
    const { world, tasks, seen, pass } = harness()
    tasks.add({
      *run() {
        seen.push(world.nowMs)
        yield 0
        seen.push(world.nowMs)
        yield 45
        seen.push(world.nowMs)
      }
    })
    pass(170)
    expect(seen).toEqual([10, 20, 70, 170])
  })

  it('takes no step after its term, and runs its finally blocks', () => {
    const { tasks, seen, pass } = harness()
    const resumes: (() => void)[] = []
    function* waiting(name: string): Steps {
      try {
        yield resume => resumes.push(resume)
        seen.push('resumed')
      } finally {
        seen.push(name)
      }
    }
    tasks.add({
      *run() {
        yield [waiting('first'), waiting('second')]
        seen.push('joined')
      }
    })
    const job = tasks.start(waiting('job'))
    pass()
    tasks.end()
    for (const resume of resumes) resume()
    expect(tasks.start(waiting('late')).isDone).toBe(true)
    pass(500)
    expect(seen).toEqual(['first', 'second', 'job'])
    expect(job.isDone).toBe(true)
  })

  it('may end the term itself', () => {
    const { tasks, seen, pass } = harness()
    tasks.add({
      *run() {
        try {
          tasks.end()
          yield 0
          seen.push('resumed')
        } finally {
          seen.push('closed')
        }
      }
    })
    pass(500)
    expect(seen).toEqual(['closed'])
  })

  it('stands still while the set is not open, even if its event has happened', () => {
    const { world, tasks, seen, pass } = harness()
    let resume = () => {}
    function* run(name: string): Steps {
      seen.push(`${name} begins`)
      if (name === 'usual') yield given => (resume = given)
      seen.push(`${name} ends`)
      yield untilNewTable
    }
    tasks.add({ run: () => run('usual') })
    pass()
    world.isOpen = false
    resume()
    tasks.add({ run: () => run('exempt'), ignoresFence: true })
    pass(500)
    expect(seen).toEqual(['usual begins', 'exempt begins', 'exempt ends'])
    world.isOpen = true
    pass()
    expect(seen.at(-1)).toBe('usual ends')
  })

  it('waits for the first routing table', () => {
    const { world, tasks, seen, pass } = harness()
    world.table = undefined
    tasks.add({
      ignoresFence: true,
      *run() {
        seen.push(world.nowMs)
        yield untilNewTable
      }
    })
    pass(250)
    world.table = {}
    tasks.onTable()
    pass(500)
    expect(seen).toEqual([250])
  })

  it('is restarted by a split, unlike a job', () => {
    const { tasks, seen, pass } = harness()
    function* run(name: string): Steps {
      seen.push(name)
      yield 1_000
      seen.push(`${name} ends`)
    }
    tasks.add({ run: () => run('task') })
    tasks.start(run('job'))
    pass(500)
    tasks.onSplit()
    pass(600)
    expect(seen).toEqual(['job', 'task', 'task', 'job ends'])
  })

  it('is woken by a signal later in the turn, also by one that came while it was busy', () => {
    const { tasks, seen, pass } = harness()
    const signal = new Signal()
    tasks.add({
      *run() {
        for (; ; yield idle(signal, 60_000)) {
          seen.push('work')
          yield 30
        }
      }
    })
    pass()
    signal.raise()
    pass(200)
    expect(seen).toHaveLength(2)
    signal.raise()
    expect([seen.length, tasks.hasWork]).toEqual([2, true])
    tasks.resume()
    pass(1_000)
    expect([seen.length, tasks.hasWork]).toEqual([3, false])
  })

  it('shares a signal with others, and may wake another task in the same turn', () => {
    const { tasks, seen } = harness()
    const [first, second] = [new Signal(), new Signal()]
    function* run(name: string, signal: Signal): Steps {
      yield idle(signal)
      seen.push(name)
      second.raise()
    }
    for (const steps of [run('c', second), run('a', first), run('b', first)]) tasks.start(steps)
    first.raise()
    tasks.resume()
    expect([seen, tasks.hasWork]).toEqual([['a', 'b', 'c'], false])
  })

  it.each([
    ['its steps end', 20, 100, 20],
    ['the timeout', 90, 100, 50],
    ['the end of the term', 90, 30, 30]
  ])('keeps a caller waiting until %s', (_, stepsMs, termMs, resumedMs) => {
    const { world, tasks, seen, pass } = harness()
    function* run(): Steps {
      yield stepsMs
    }
    tasks.within(50, run()).next().value!(() => seen.push(world.nowMs))
    pass(termMs)
    tasks.end()
    expect(seen).toEqual([resumedMs])
  })

  it('yields to messages for one tick at most, and continues in the budget', () => {
    const { world, tasks, seen, pass, queued } = harness()
    tasks.add({
      workKind: 'sweep',
      *run() {
        for (const step of [1, 2, 3]) yield void seen.push(step)
        yield untilNewTable
      }
    })
    world.isSpent = true
    pass()
    expect(seen).toEqual([])
    pass()
    expect(seen).toEqual([1])
    while (queued[0]!());
    expect(seen).toEqual([1, 2, 3])
  })

  it('does not grow the stack with results that arrive at once', () => {
    const { tasks } = harness()
    function* run(): Steps {
      for (let i = 0; i < 100_000; i++) yield* resultOf(done => done(i))
    }
    expect(tasks.start(run()).isDone).toBe(true)
  })
})

describe('steps', () => {
  it('retry with a backoff', () => {
    const { world, tasks, seen, pass } = harness()
    const attempt = () => resultOf<boolean>(done => done(seen.push(world.nowMs) === 5))
    const job = tasks.start(retry(attempt, { firstMs: 50, mostMs: 200 }))
    pass(2_000)
    expect([seen, job.isDone]).toEqual([[0, 50, 150, 350, 550], true])
  })

  it('visit a limited number of items at a time', () => {
    const { world, tasks, seen, pass } = harness()
    function* visit(ms: number): Steps {
      seen.push(world.nowMs)
      yield ms
    }
    const job = tasks.start(concurrently([50, 20, 40, 10], 2, visit))
    pass(60)
    expect([seen, job.isDone]).toEqual([[0, 0, 20, 50], true])
  })

  it('read each page under a prefix', () => {
    const { tasks, seen } = harness()
    const keys = ['a/1', 'b/1', 'b/2', 'b/3', 'b0', 'c/1']
    const readRows = ({ after, before }, done) => {
      const left = keys.filter(key => key > after && key < before)
      done({ rows: left.slice(0, 2).map(key => [key]), more: left.length > 2 })
    }
    const visit = rows => resultOf(done => done(seen.push(rows.flat())))
    tasks.start(eachPage({ readRows } as never, 'b/', 1, visit))
    expect(seen).toEqual([['b/1', 'b/2'], ['b/3']])
  })

  it('visit a slot when it arrives, grows or returns, and until it has no work', () => {
    const { tasks, seen, pass } = harness()
    const epochs = new Map([1, 2].map(slot => [slot, 1]))
    const ownership = {
      changes: 0,
      slotsIn: () => epochs.keys(),
      slotEpoch: (_: unknown, slot: number) => epochs.get(slot),
      state: (_: unknown, slot: number) => (epochs.has(slot) ? 'owned' : 'gone')
    }
    const grown = new Set<number>()
    const visit = (slot: number) => resultOf<boolean>(done => done(seen.push(slot) !== 2))
    tasks.add({ run: () => eachSlot({ machine: { ownership } } as never, grown, visit) })
    const visited = (): unknown[] => {
      pass(500)
      return seen.slice(-3)
    }
    expect(visited()).toEqual([1, 2, 2])
    grown.add(1).add(9)
    expect(visited()).toEqual([2, 2, 1])
    epochs.set(2, 7).set(3, 7)
    ownership.changes++
    expect(visited()).toEqual([1, 2, 3])
    expect(seen).toHaveLength(6)
  })
})

describe('steps that meet a damaged row', () => {
  const damage = rowDamage('key', 'garbled')
  function* failing(): Steps {
    yield 0
    throw damage
  }

  it('make their task rest before it starts again', () => {
    const { tasks, seen, pass } = harness()
    tasks.add({
      *run() {
        seen.push('run')
        yield* failing()
      }
    })
    pass(damagedRetryMs)
    expect(seen).toHaveLength(1)
    pass(1_000)
    expect(seen).toHaveLength(2)
  })

  it('fail their parent, after the other branches have ended', () => {
    const { tasks, seen, pass } = harness()
    function* other(): Steps {
      yield 50
      seen.push('other')
    }
    function* parent(): Steps {
      yield [failing(), other()]
      seen.push('complete')
    }
    const job = tasks.start(parent(), { onDamage: error => seen.push(error) })
    pass(100)
    expect(seen).toEqual(['other', damage])
    expect(job).toMatchObject({ isDone: true, damage })
  })

  it('fail the read that waits for them', () => {
    const { tasks, pass } = harness()
    const read = tasks.within(1_000, failing())
    read.next().value?.(() => {})
    pass(100)
    expect(() => read.next()).toThrow(damage)
  })
})
