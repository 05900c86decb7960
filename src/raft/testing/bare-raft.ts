import { Prng } from '@ringset/base'
import { Raft } from '../raft.ts'
import type { LogReader, RaftConfig } from '../raft-api.ts'
import type { LogEntry, RaftMessage, ReplicaId } from '../types.ts'

const config: RaftConfig = {
  id: 1,
  electionTicks: 10,
  heartbeatTicks: 2,
  recampaignTicks: 3,
  checkQuorumTicks: 10,
  handOverTicks: 10,
  maxInflightMessages: 16,
  maxInflightBytes: 1 << 20,
  maxMessageBytes: 1 << 16,
  maxUncommittedBytes: 1 << 20,
  preVote: false,
  checkQuorum: false
}

/** A log in memory. */
class List implements LogReader {
  readonly list: LogEntry[]

  constructor(terms: readonly number[] = []) {
    this.list = terms.map((term, at) => ({ index: at + 1, term, kind: 0, data: Buffer.alloc(0) }))
  }

  firstIndex(): number {
    return 1
  }

  lastIndex(): number {
    return this.list.length
  }

  term(index: number): number | undefined {
    return this.list[index - 1]?.term
  }

  entries(from: number, to: number): LogEntry[] {
    return this.list.slice(from - 1, to - 1)
  }
}

interface Options {
  readonly seed?: number
  readonly voters?: readonly ReplicaId[]
  readonly terms?: readonly number[]
  readonly changes?: Partial<RaftConfig>
  readonly quarantined?: boolean
}

/** A Raft core without a replica. Its disk completes writes at once. */
export class BareRaft {
  readonly raft: Raft
  readonly store: List

  constructor({
    seed = 1,
    voters = [1, 2, 3],
    terms = [],
    changes = {},
    quarantined = false
  }: Options = {}) {
    this.store = new List(terms)
    this.raft = new Raft(
      { ...config, ...changes },
      {
        hardState: { term: terms[terms.length - 1] ?? 0, vote: 0, commit: 0 },
        applied: 0,
        membership: { voters, outgoing: [], learners: [] },
        quarantined
      },
      this.store,
      new Prng(seed)
    )
  }

  /**
   * Runs until nothing is left to do.
   * @returns the sent messages.
   */
  flush(): RaftMessage[] {
    const sent: RaftMessage[] = []
    while (this.raft.hasReady()) {
      const { append, now, afterAppend, committed } = this.raft.ready()
      if (append?.truncateFrom !== undefined) this.store.list.length = append.truncateFrom - 1
      for (const entry of append?.entries ?? []) this.store.list.push(entry)
      sent.push(...now)
      if (append !== undefined) this.raft.appended(append.ack)
      sent.push(...afterAppend)
      const last = committed[committed.length - 1]
      if (last !== undefined) this.raft.applied(last.index)
    }
    return sent
  }

  role(): string {
    return this.raft.status().role
  }
}
