import { PassLeader } from '../../src/raft/comparison/pass-leader.ts'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import { withMethods } from '../mutants/mutant.ts'

/** The third replica of each set stores a row that the others lack, and that no request reads. */
export function storesStrayRow(): Tampering {
  return {
    store(store, { group, replicaId }) {
      if (group === 'arbiter' || replicaId !== 3) return store
      return withMethods(store, {
        write(batch, done) {
          const rows = batch.rows && new Map([...batch.rows, ['stray', Buffer.from('row')]])
          store.write(rows ? { ...batch, rows } : batch, done)
        }
      })
    }
  }
}

/** The leader of a comparison ignores the hashes that the replicas send. */
export function comparesBlindly(): Tampering {
  const { onAnswer } = PassLeader.prototype
  PassLeader.prototype.onAnswer = function (answer) {
    onAnswer.call(this, { ...answer, data: Buffer.alloc(0) })
  }
  return {}
}
