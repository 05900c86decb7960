/* Each macro plants an error in a model, which one of the model's assertions must find. */

import { describe, expect, it } from 'vitest'
import { search } from '../models/spin.ts'

const witnesses = 'ROUTERS=1 ENTRIES=5'
const errors = {
  'slot-move': [
    'EPOCHS=6 OLD_TABLE_ENDS_MOVE',
    'EPOCHS=6 OLD_REPORT_ENDS_MOVE',
    'EPOCHS=6 MOVE_INTO_LOST_SET',
    'EPOCHS=6 COPY_WITHOUT_SEAL',
    'EPOCHS=6 TAKE_AFTER_ABORT',
    'EPOCHS=6 SPLIT SPLIT_DURING_MOVE',
    'EPOCHS=6 SPLIT PARENT_SERVES_OLD_TABLE',
    'EPOCHS=3 SLOTS=2 ONE_SEAL_FREEZES_BATCH',
    'EPOCHS=3 SLOTS=2 ONE_REPORT_ENDS_BATCH',
    'EPOCHS=3 SLOTS=2 FIRST_SLOT_DECIDES_BATCH'
  ],
  vouching: [
    'FAULTS=2 ANY_INCARNATION',
    'FAULTS=2 FOUNDING_BY_MAJORITY',
    'FAULTS=2 FOUNDING_IN_ONE_ROUND',
    'FAULTS=1 COPIED=1 ANY_POSITION',
    'FAULTS=1 COPIED=1 PEERS_KNOW_NOTHING'
  ],
  lineage: [
    'ENTRIES=3 TERMS_ONLY',
    `${witnesses} MARK_BEFORE_ANSWER`,
    `${witnesses} ROLLBACKS=3 PERMANENT_FENCE`,
    'ENTRIES=3 IDLE_BRANCH_HALTS',
    'ENTRIES=3 CHANGES_YIELD',
    `${witnesses} IDLE_MARK_FENCES`,
    'ENTRIES=3 ANY_DIFFERENCE_HALTS',
    'ENTRIES=3 HALT_IN_MEMORY',
    'ENTRIES=3 PERMANENT_HALT',
    'ENTRIES=3 ABANDONED_REPLICA_HALTS',
    `${witnesses} NO_FENCE`,
    `${witnesses} COPIES MERGE`,
    `${witnesses} COPIES CONFLICT_KEPT`,
    `${witnesses} MARK_WHILE_IDLE`,
    `${witnesses} LIFT_ANY_FENCE`,
    `${witnesses} ABANDONED_MARK_FENCES`,
    `${witnesses} MARK_OF_ORIGINAL_FENCES`
  ]
}

describe.each(Object.entries(errors))('the model %s', { timeout: 900_000 }, (model, all) => {
  it.each(all)('fails with %s', async macros => {
    expect(await search(model, macros)).toMatchObject({ isViolated: true })
  })
})
