/*
 * Gives each of some processes a fixed share of a core, as if it had a small machine of its own. A
 * process that has used up its share is stopped with SIGSTOP until it has earned more. Unlike a
 * cgroup, this needs no privileges. It runs in a thread, so that a busy load generator does not
 * delay it.
 */

import { isMainThread, Worker, workerData } from 'node:worker_threads'
import { runTimesOf, statOf } from '@ringset/control/machine'

/** Short pauses resemble a slow processor. Long ones would look like an overload to a gateway. */
const checkEveryMs = 2
/** The CPU time that a process can save up. */
const savedMaxMs = 20
/** Linux reports the time of a whole process in ticks of this length, and a thread's exactly. */
const tickMs = 10

interface Shares {
  readonly pids: readonly number[]
  readonly share: number
}

/** Limits the processes until the result is disposed. */
export function limitCpu(shares: Shares): AsyncDisposable {
  const worker = new Worker(new URL(import.meta.url), { workerData: { shares } })
  const resume = (): void => {
    for (const pid of shares.pids) signal(pid, 'SIGCONT')
  }
  process.once('exit', resume)
  return {
    async [Symbol.asyncDispose]() {
      await worker.terminate()
      process.off('exit', resume)
      resume()
    }
  }
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name)
  } catch {
    // It has exited, which the load will report.
  }
}

class Account {
  readonly #pid: number
  #isStopped = false
  #mainMs = 0
  #otherThreadsMs = 0
  #allowedMs: number

  constructor(pid: number) {
    this.#pid = pid
    this.readAllThreads()
    this.#allowedMs = this.#mainMs + this.#otherThreadsMs
  }

  readAllThreads(): void {
    this.#readMainThread()
    const allMs = tickMs * (statOf(this.#pid)?.cpuTicks ?? 0)
    this.#otherThreadsMs = Math.max(this.#otherThreadsMs, allMs - this.#mainMs)
  }

  #readMainThread(): void {
    this.#mainMs = (runTimesOf(this.#pid)?.ranNs ?? 0) / 1e6
  }

  earn(earnedMs: number): void {
    if (!this.#isStopped) this.#readMainThread()
    const usedMs = this.#mainMs + this.#otherThreadsMs
    this.#allowedMs = Math.min(this.#allowedMs + earnedMs, usedMs + savedMaxMs)
    const isInDebt = usedMs > this.#allowedMs
    if (isInDebt !== this.#isStopped) signal(this.#pid, isInDebt ? 'SIGSTOP' : 'SIGCONT')
    this.#isStopped = isInDebt
  }
}

function enforce({ pids, share }: Shares): void {
  const accounts = pids.map(pid => new Account(pid))
  let checkedAtMs = performance.now()
  setInterval(() => {
    const nowMs = performance.now()
    for (const account of accounts) account.earn(share * (nowMs - checkedAtMs))
    checkedAtMs = nowMs
  }, checkEveryMs)
  setInterval(() => {
    for (const account of accounts) account.readAllThreads()
  }, 5 * tickMs)
}

if (!isMainThread && workerData?.shares !== undefined) enforce(workerData.shares)
